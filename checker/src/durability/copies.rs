//! What each replica held of a key at the end, according to its final reads.
//!
//! Each node is asked directly for the key. A node that answers holds a copy. One that fails with
//! `NOTREPLICA` is not responsible for the key. Nothing is known about any other node. If a node
//! was read several times, the last read counts.

use std::collections::BTreeMap;

use super::key::{Act, Key, Role};

/// The error with which a node says that it is no replica of a key.
const NOT_RESPONSIBLE: &str = "NOTREPLICA";

/// The last reads of each replica of one key.
#[derive(Default)]
pub(crate) struct Copies<'h> {
    /// The answered reads, one for each node.
    pub(crate) held: Vec<Act<'h>>,
    /// Nodes whose last read failed, so that nothing is known about them.
    silent: Vec<&'h str>,
}

impl<'h> Copies<'h> {
    /// Collects the last read of each replica of `key`.
    pub(crate) fn of(key: &Key<'h>) -> Copies<'h> {
        let mut last = BTreeMap::<&str, Act<'_>>::new();
        for read in key.acts().filter(|act| act.role == Role::ReplicaRead) {
            last.insert(read.node(), read);
        }
        let mut copies = Copies::default();
        for (node, read) in last {
            if read.is_ok() {
                copies.held.push(read);
            } else if !read.error().is_some_and(|error| error.starts_with(NOT_RESPONSIBLE)) {
                copies.silent.push(node);
            }
        }
        copies
    }

    /// Whether any replica was read.
    pub(crate) fn were_asked(&self) -> bool {
        !self.held.is_empty() || !self.silent.is_empty()
    }

    /// Returns why copies of the key may be missing here, or `None` if all are known. Once
    /// `promised` replicas have answered, a silent node cannot be another one. Without a promised
    /// number, or with 0, it may be.
    pub(crate) fn lack(&self, promised: Option<usize>) -> Option<String> {
        if !self.were_asked() {
            return Some("no replica was read".to_owned());
        }
        let promised = promised.filter(|promised| *promised > 0);
        let answered = self.held.len();
        if promised.map_or(self.silent.is_empty(), |promised| answered >= promised) {
            return None;
        }
        let wanted = promised.map(|promised| format!(" of {promised}")).unwrap_or_default();
        let silent = match self.silent.as_slice() {
            [] => String::new(),
            nodes => format!(", {} did not answer", nodes.join(" ")),
        };
        Some(format!("{answered}{wanted} replicas answered{silent}"))
    }
}
