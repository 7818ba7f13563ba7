//! Guesses sources for ambiguous reads at the levels that are defined by visibility.
//!
//! The less a transaction sees, the less it can miss. So each read gets the earliest write of its value that
//! no visible write has replaced. Visibility is tracked only within a window of the order, and all that is
//! older counts as visible. The search starts from the guess, and does not rely on it.

use hashbrown::HashMap;

use super::clause::Slot;
use super::order::Order;
use crate::algorithms::isolation::ambiguity::{Ambiguity, AmbiguousRegister};
use crate::algorithms::isolation::reads_from::ReadsFrom;
use crate::algorithms::isolation::table::Txn;
use crate::algorithms::isolation::versions::INITIAL;
use crate::ledger::Datum;

/// The size of the window, in words of 64 positions.
const WORDS: usize = 64;
const WINDOW: usize = 64 * WORDS;

/// How often the reads of one transaction are adjusted to each other.
const PASSES: usize = 6;

/// The positions that one position sees, in the words up to its own.
#[derive(Clone)]
struct Past {
    position: usize,
    /// It sees no other position after this one.
    latest: usize,
    /// The latest word first.
    words: [u64; WORDS],
}

impl Past {
    fn of(position: usize) -> Past {
        let mut words = [0; WORDS];
        words[0] = 1 << (position % 64);
        Past { position, latest: position.saturating_sub(WINDOW - 64), words }
    }

    fn contains(&self, position: usize) -> bool {
        let word = self.words.get(self.position / 64 - position / 64);
        word.is_none_or(|word| word >> (position % 64) & 1 == 1)
    }

    /// Adds the past of an earlier `position`. `recent` has those of the window.
    fn add(&mut self, recent: &[Past], position: usize) {
        self.latest = self.latest.max(position);
        let own = self.words.iter_mut().skip(self.position / 64 - position / 64);
        own.zip(&recent[position % WINDOW].words).for_each(|(own, other)| *own |= other);
    }
}

/// Returns sources for those reads of `ambiguity` that have a plausible one in `order`.
pub(super) fn sources(
    order: &Order<'_>,
    ambiguity: &Ambiguity,
    reads: &ReadsFrom,
) -> HashMap<Slot, Txn> {
    let (view, mut sources) = (order.view, HashMap::new());
    let nodes: Vec<_> = order.vertices().collect();
    let mut positions = vec![usize::MAX; view.len() as usize];
    for (position, node) in nodes.iter().enumerate() {
        positions[*node as usize] = position;
    }
    let commits_of = |(_, register): &(usize, AmbiguousRegister)| {
        let all = register.writes.iter().map(|it| (positions[it.writer as usize], it.value));
        let mut commits: Vec<(usize, Datum)> = all.collect();
        commits.sort_unstable();
        commits
    };
    let commits: Vec<_> = ambiguity.registers.iter().map(commits_of).collect();
    let mut recent = Vec::new();
    for (position, &node) in nodes.iter().enumerate() {
        let mut past = Past::of(position);
        let certain =
            reads.reads.get(node).iter().filter_map(|it| reads.sources(it).last().copied());
        for earlier in view.client_predecessors(node).chain(certain) {
            past.add(&recent, positions[earlier as usize]);
        }
        for _ in 0..PASSES {
            let mut has_changed = false;
            for (register, read) in ambiguity.register_reads_of(node) {
                let (ambiguous, commits) = (&ambiguity.registers[register].1, &commits[register]);
                let commits = &commits[..commits.partition_point(|it| it.0 < position)];
                let old = &commits[..commits.partition_point(|it| it.0 <= past.latest)];
                let latest = old.iter().rposition(|it| past.contains(it.0));
                let value = ambiguous.reads[read].0.value;
                let source = if latest.is_none() && value == ambiguous.initial {
                    INITIAL
                } else if let Some(commit) =
                    commits[latest.unwrap_or(0)..].iter().find(|it| it.1 == value)
                {
                    past.add(&recent, commit.0);
                    nodes[commit.0]
                } else {
                    continue;
                };
                let slot = Slot::Read { register: register as u32, read: read as u32 };
                has_changed |= sources.insert(slot, source) != Some(source);
            }
            if !has_changed {
                break;
            }
        }
        match recent.get_mut(position % WINDOW) {
            Some(old) => *old = past,
            None => recent.push(past),
        }
    }
    sources
}
