//! The links that are cut, and how often each has held something back.
//!
//! A link is a directed pair of nodes, and has a gate. One lock guards all gates, so that a cut
//! closes all its links at once. A relay checks its gate and sends while it holds the lock
//! ([`Gates::pass`]), so that no byte passes a closed gate.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, PoisonError};

use tokio::sync::watch;

/// A link: a directed pair of nodes, by their numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Pair {
    pub(super) from: u8,
    pub(super) to: u8,
}

impl Pair {
    /// Returns the opposite direction.
    pub(super) fn back(self) -> Pair {
        Pair { from: self.to, to: self.from }
    }
}

/// The gates of all links.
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

    /// Returns how often each link has held something back.
    pub(super) fn held(&self) -> BTreeMap<Pair, u64> {
        self.held.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Calls `send` if the link is open, with a lock that keeps gates from changing meanwhile.
    /// *Requires*: `send` does not block.
    pub(super) fn pass<T>(&self, link: Pair, send: impl FnOnce() -> T) -> Option<T> {
        let shut = self.shut.borrow();
        if shut.contains(&link) { None } else { Some(send()) }
    }

    /// Returns whether the link is cut.
    pub(super) fn is_shut(&self, link: Pair) -> bool {
        self.shut.borrow().contains(&link)
    }

    /// Records that the link holds something back.
    pub(super) fn count(&self, link: Pair) {
        *self.held.lock().unwrap_or_else(PoisonError::into_inner).entry(link).or_default() += 1;
    }

    /// Waits until the link is open.
    pub(super) async fn opened(&self, link: Pair) {
        let mut shut = self.shut.subscribe();
        // This fails only if the sender is dropped, and `self` owns it.
        let _ = shut.wait_for(|shut| !shut.contains(&link)).await;
    }
}
