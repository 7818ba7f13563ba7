//! The links that are cut, and how often each has held something back.
//!
//! A link is a directed pair of nodes, and has a gate. One lock guards all gates, so that a cut
//! closes all its links at once. A relay checks its gate and sends while it holds the lock
//! ([`Gates::pass`]), so that no byte passes a closed gate.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;

use tokio::sync::watch;

use crate::mutex::locked;

/// A link: a directed pair of nodes, by their numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Pair {
    pub(super) from: u8,
    pub(super) to: u8,
}

impl Pair {
    pub(super) fn back(self) -> Pair {
        Pair { from: self.to, to: self.from }
    }
}

#[derive(Debug, Default)]
pub(super) struct Gates {
    /// The closed gates. Relays that hold something back subscribe to changes.
    shut: watch::Sender<BTreeSet<Pair>>,
    held: Mutex<BTreeMap<Pair, u64>>,
}

impl Gates {
    /// Closes the gates of these links, and opens all others.
    pub(super) fn set_shut(&self, links: BTreeSet<Pair>) {
        self.shut.send_replace(links);
    }

    pub(super) fn held(&self) -> BTreeMap<Pair, u64> {
        locked(&self.held).clone()
    }

    /// Calls `send` if the link is open, with a lock that keeps gates from changing meanwhile.
    /// *Requires*: `send` does not block.
    pub(super) fn pass<T>(&self, link: Pair, send: impl FnOnce() -> T) -> Option<T> {
        let shut = self.shut.borrow();
        if shut.contains(&link) { None } else { Some(send()) }
    }

    pub(super) fn is_shut(&self, link: Pair) -> bool {
        self.shut.borrow().contains(&link)
    }

    pub(super) fn count(&self, link: Pair) {
        *locked(&self.held).entry(link).or_default() += 1;
    }

    pub(super) async fn opened(&self, link: Pair) {
        let mut shut = self.shut.subscribe();
        // This fails only if the sender is dropped, and `self` owns it.
        let _ = shut.wait_for(|shut| !shut.contains(&link)).await;
    }
}
