//! Finds the last write of a key that a vector clock covers, for each session.
//!
//! ```text
//! key 0: session 0 wrote at ranks 2 5 9 │ session 3 wrote at 1 4 │ key 1: …
//! ```
//!
//! A clock covers a prefix of each session, so the last covered write is found by its rank.
//! Consecutive look-ups are mostly close together, so each search starts where the last one ended.

use crate::algorithms::orders::registers::Registers;

/// The writes of every key, by session and rank.
pub(crate) struct Writers {
    /// The slots of key `k` are `slots[starts[k]..starts[k + 1]]`.
    starts: Vec<u32>,
    slots: Vec<Slot>,
    ranks: Vec<u32>,
    steps: Vec<u32>,
}

/// The writes of one key by one session: `ranks[from..to]`, ascending, and the same part of
/// `steps`.
#[derive(Clone, Copy)]
struct Slot {
    session: u32,
    from: u32,
    to: u32,
    /// Where the last search ended.
    near: u32,
    /// The last write reported and the value it was reported for, to avoid repetitions.
    said: (u32, u32),
}

/// The number of steps a search moves linearly before it switches to binary search.
const NEAR: usize = 8;

impl Writers {
    /// Collects the writes of `registers`.
    pub(crate) fn of(registers: &Registers<'_>) -> Writers {
        let keys = registers.keys.len();
        let mut next = vec![0_u32; keys + 1];
        for step in registers.steps.iter().filter(|step| step.writes) {
            next[step.key as usize + 1] += 1;
        }
        for key in 0..keys {
            next[key + 1] += next[key];
        }
        let total = next[keys] as usize;
        let (mut ranks, mut steps) = (vec![0; total], vec![0; total]);
        let ends: Vec<u32> = next[1..].to_vec();
        let begins = next.clone();
        for number in registers.sessions.iter().flatten().copied() {
            let step = registers.step(number);
            if step.writes {
                let at = &mut next[step.key as usize];
                ranks[*at as usize] = step.rank;
                steps[*at as usize] = number;
                *at += 1;
            }
        }
        let (mut starts, mut slots) = (vec![0], Vec::new());
        for key in 0..keys {
            let (begin, end) = (begins[key], ends[key]);
            let session = |at: &u32| registers.step(steps[*at as usize]).session;
            let mut from = begin;
            while from < end {
                let own = session(&from);
                let to = (from..end).find(|at| session(at) != own).unwrap_or(end);
                slots.push(Slot { session: own, from, to, near: from, said: (u32::MAX, u32::MAX) });
                from = to;
            }
            starts.push(slots.len() as u32);
        }
        Writers { starts, slots, ranks, steps }
    }

    fn range(&self, key: u32) -> std::ops::Range<usize> {
        self.starts[key as usize] as usize..self.starts[key as usize + 1] as usize
    }

    /// Calls `say` for each session with its last write of `key` that `past` covers and `known`
    /// does not. May skip a write that was reported for the same `kept` in the last call.
    pub(crate) fn each_last(
        &mut self,
        key: u32,
        kept: u32,
        past: &[u32],
        known: &[u32],
        mut say: impl FnMut(u32),
    ) {
        for slot in self.range(key) {
            let slot = &mut self.slots[slot];
            let (past, known) = (past[slot.session as usize], known[slot.session as usize]);
            if past <= known {
                continue;
            }
            let ranks = &self.ranks[slot.from as usize..slot.to as usize];
            let Some(at) = last_until(ranks, past, (slot.near - slot.from) as usize) else {
                continue;
            };
            slot.near = slot.from + at as u32;
            let lost = self.steps[slot.near as usize];
            if ranks[at] > known && slot.said != (lost, kept) {
                slot.said = (lost, kept);
                say(lost);
            }
        }
    }
}

/// Returns the index of the last of `ranks` that is at most `limit`; starts searching at `near`.
/// *Requires* that `ranks` ascend.
#[doc(hidden)]
pub fn last_until(ranks: &[u32], limit: u32, near: usize) -> Option<usize> {
    let mut at = near;
    for _ in 0..NEAR {
        if ranks[at] > limit {
            at = at.checked_sub(1)?;
        } else if ranks.get(at + 1).is_some_and(|next| *next <= limit) {
            at += 1;
        } else {
            return Some(at);
        }
    }
    ranks.partition_point(|rank| *rank <= limit).checked_sub(1)
}
