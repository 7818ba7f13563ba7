//! A map that keeps its most recently stored entries within a budget.

use std::collections::HashMap;
use std::hash::Hash;

/// Entries in two generations. When the newer has half of the budget, the older is dropped.
#[derive(Debug)]
pub(crate) struct Recent<K, V> {
    newer: HashMap<K, (V, usize)>,
    older: HashMap<K, (V, usize)>,
    newer_bytes: usize,
    budget_bytes: usize,
}

impl<K: Hash + Eq, V> Recent<K, V> {
    pub(crate) fn new(budget_bytes: usize) -> Recent<K, V> {
        Recent { newer: HashMap::new(), older: HashMap::new(), newer_bytes: 0, budget_bytes }
    }

    /// Removes the value of `key`, and returns it.
    pub(crate) fn take(&mut self, key: &K) -> Option<V> {
        let newer = self.newer.remove(key).inspect(|(_, bytes)| self.newer_bytes -= bytes);
        newer.or_else(|| self.older.remove(key)).map(|(value, _)| value)
    }

    /// Stores an entry that owns `heap_bytes`. *Requires* that its key was [taken](Recent::take).
    pub(crate) fn put(&mut self, key: K, value: V, heap_bytes: usize) {
        // A hash table may be half empty.
        let bytes = heap_bytes + 2 * size_of::<(K, V, usize)>();
        if self.newer_bytes + bytes > self.budget_bytes / 2 {
            self.older = std::mem::take(&mut self.newer);
            self.newer_bytes = 0;
        }
        self.newer_bytes += bytes;
        self.newer.insert(key, (value, bytes));
    }

    pub(crate) fn clear(&mut self) {
        *self = Recent::new(self.budget_bytes);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_entry_that_is_used_stays_while_others_pass_through() {
        let mut recent = Recent::new(10_000);
        recent.put(0, 0, 100);
        for key in 1..1000_u32 {
            recent.put(key, key, 100);
            let used = recent.take(&0).expect("it was stored lately");
            recent.put(0, used, 100);
        }
        let kept = (1..1000).filter(|key| recent.take(key).is_some()).count();
        assert!((30..100).contains(&kept), "{kept}");
    }
}
