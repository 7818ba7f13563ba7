//! The hints of one owner, in order and by key.

use std::collections::{BTreeSet, VecDeque};

use super::HintId;
use crate::cluster::ring::Token;

/// A queued hint. There may be a million, so it is kept small.
pub(super) struct Entry<T> {
    pub(super) id: HintId,
    /// The token of its key.
    pub(super) token: Token,
    pub(super) bytes: u32,
    /// When the hint was taken, since the start of the holder.
    pub(super) taken_nanos: u64,
    /// Whether the hint is from an earlier start of the holder, so that its age is unknown.
    pub(super) is_loaded: bool,
    /// Until a hint is durable, readers must not see it, because a crash may undo it.
    pub(super) is_durable: bool,
    /// The index of its heirs in the queue's list.
    pub(super) heirs: u32,
    pub(super) payload: T,
}

/// The hints of one owner.
pub(super) struct Line<T> {
    /// In ascending order of their ids.
    entries: VecDeque<Entry<T>>,
    /// For reads that this node answers as a fallback replica.
    by_token: BTreeSet<(Token, HintId)>,
}

impl<T> Default for Line<T> {
    fn default() -> Line<T> {
        Line { entries: VecDeque::new(), by_token: BTreeSet::new() }
    }
}

impl<T> Line<T> {
    pub(super) fn push(&mut self, entry: Entry<T>) {
        if self.entries.len() == self.entries.capacity() {
            // Doubling would waste up to half of the memory.
            self.entries.reserve_exact(self.entries.len() / 8 + 4);
        }
        self.by_token.insert((entry.token, entry.id));
        self.entries.push_back(entry);
    }

    fn position(&self, id: HintId) -> Option<usize> {
        self.entries.binary_search_by_key(&id, |entry| entry.id).ok()
    }

    /// Makes a hint visible to readers. Returns whether it is here.
    pub(super) fn confirm(&mut self, id: HintId) -> bool {
        self.position(id).map(|at| self.entries[at].is_durable = true).is_some()
    }

    pub(super) fn remove(&mut self, id: HintId) -> Option<Entry<T>> {
        let entry = self.entries.remove(self.position(id)?)?;
        self.by_token.remove(&(entry.token, id));
        if self.entries.len() < self.entries.capacity() / 4 {
            self.entries.shrink_to_fit();
        }
        Some(entry)
    }

    /// Removes the entries that are `unwanted`, and returns them.
    pub(super) fn extract(&mut self, unwanted: impl Fn(&Entry<T>) -> bool) -> Vec<Entry<T>> {
        let mut entries = Vec::from(std::mem::take(&mut self.entries));
        let extracted: Vec<_> = entries.extract_if(.., |entry| unwanted(entry)).collect();
        self.entries = entries.into();
        for entry in &extracted {
            self.by_token.remove(&(entry.token, entry.id));
        }
        extracted
    }

    pub(super) fn at_token(&self, token: Token, from: HintId) -> impl Iterator<Item = &Entry<T>> {
        let ids = self.by_token.range((token, from)..=(token, HintId(u64::MAX)));
        ids.filter_map(|(_, id)| self.entries.get(self.position(*id)?))
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &Entry<T>> {
        self.entries.iter()
    }

    pub(super) fn into_entries(self) -> impl Iterator<Item = Entry<T>> {
        self.entries.into_iter()
    }

    pub(super) fn len(&self) -> usize {
        self.entries.len()
    }
}
