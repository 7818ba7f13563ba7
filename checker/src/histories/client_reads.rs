//! The ordinary final reads that count as those of clients.
//!
//! A run records them as replica reads, so that they are no part of its load, and so that the checkers of
//! eventual guarantees can give them time. A property that holds for every read covers them too.

use std::borrow::Cow;

use super::rounds::Rounds;
use crate::event::Function;
use crate::history::History;
use crate::ledger::Entry;

impl History {
    /// Returns this history with a `read` for each such operation that succeeded, on the same lines.
    pub(crate) fn with_final_client_reads(&self) -> Cow<'_, History> {
        let (rounds, ledger) = (Rounds::of(self), self.ledger());
        let Some(first) = rounds.all().iter().find(|it| !it.note.client_nodes.is_empty()) else {
            return Cow::Borrowed(self);
        };
        let is_of_client = |entry: &Entry| {
            let node = entry.node.map(|it| ledger.words().str(it));
            entry.invoked as usize >= first.lines.start
                && entry.is_ok()
                && *ledger.function(entry) == Function::ReadReplica
                && rounds.at(ledger.key(entry), entry.invoked as usize).is_some_and(|round| {
                    round.note.client_nodes.iter().any(|it| Some(it.as_str()) == node)
                })
        };
        let mut view = self.with_initial([]);
        let read = view.ledger_mut().number_of(&Function::Read, false);
        let read = read.expect("a run has few functions");
        for (number, _) in (0..).zip(ledger.entries()).filter(|(_, entry)| is_of_client(entry)) {
            view.ledger_mut().entry_mut(number).f = read;
        }
        Cow::Owned(view)
    }
}
