//! Measures how far behind each read was, in versions and in time, if every value is written once.
//!
//! A value is *settled* once any operation on it has ended. Writes that begin after that are
//! certainly newer:
//!
//! ```text
//! versions   writes that began after the value was settled and were acknowledged before the read began
//! late       time from when a newer value was settled until the read began; newer means that its
//!            write began after the value read was settled
//! ```
//!
//! Both are lower bounds, and both are zero exactly if no newer value is certain. A read can be
//! late and zero versions behind: another client had read a newer value whose write was still
//! running. Of two values with concurrent writes, neither is certainly newer. Reads that return
//! them alternately are not linearizable, and yet not late.
//!
//! Versions are counted without iterating over the writes in between: subtract from the writes that
//! have begun by now those that began before the value was settled, and the few that are still
//! open.
//!
//! Source: Golab, Li and Shah, "Analyzing Consistency Properties for Fun and Profit", PODC 2011
//! (k-atomicity, delta-atomicity).

use super::acts::{Act, Acts, Moment, NONE};
use super::numbering::NIL;
use super::unfit::Unfit;
use crate::ledger::Ledger;
use crate::model::FailedCas;

/// A read that was behind. The fields that name operations are numbers of ledger entries.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Lag {
    pub(crate) read: u32,
    /// How many writes certainly came between the value and the read.
    pub(crate) versions: u32,
    /// How long a newer value had been settled when the read began, in nanoseconds.
    pub(crate) late: u64,
    /// The write of the value that was read; `None` for the initial value.
    pub(crate) writer: Option<u32>,
    /// The operation that settled the value; `None` for the initial value.
    pub(crate) settled: Option<u32>,
    /// The write of the newer value that was settled first.
    pub(crate) newer: u32,
    /// The operation that settled the newer value.
    pub(crate) shown: u32,
}

/// The staleness of the reads of one key.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Lags {
    /// The number of reads that were measured.
    pub(crate) reads: usize,
    /// The number of reads that cannot be measured: of a value without a write, or of a nil that
    /// may be the initial one or that of a delete.
    pub(crate) unjudged: usize,
    /// The reads that were behind, sorted by invocation.
    pub(crate) behind: Vec<Lag>,
}

/// For a write and all later ones, the value that was settled first.
#[derive(Clone, Copy)]
struct Newer {
    start: Moment,
    settled: Moment,
    act: u32,
}

/// Measures the reads among `entries`, which are the operations of one key, ascending. `counts` selects
/// reads by the time at which they began.
pub(crate) fn lags(
    ledger: &Ledger,
    entries: &[u32],
    counts: impl Fn(u64) -> bool,
) -> Result<Lags, Unfit> {
    let acts = Acts::of(ledger, entries, FailedCas::DidNotHappen)?;
    let clock = Clock::of(&acts);
    let newer = clock.newer(&acts);
    let mut writes = Writes::of(&acts, &clock);
    let mut lags = Lags::default();
    for (at, &number) in (0u32..).zip(entries) {
        let Act { start, value, .. } = acts.all[at as usize];
        writes.advance(start);
        if clock.ends[at as usize] == 0 || !acts.all[at as usize].is_read() {
            continue;
        }
        if !counts(ledger.entry(number).began_at) {
            continue;
        }
        let source = acts.writer(value);
        if value != NIL && source.is_none() || value == NIL && acts.erased.is_some() {
            lags.unjudged += 1;
            continue;
        }
        lags.reads += 1;
        let settled = if value == NIL { 0 } else { clock.settled(value).0 };
        let first = newer.get(newer.partition_point(|newer| newer.start <= settled));
        let Some(first) = first.filter(|first| first.settled < start) else { continue };
        let entry = |act: u32| entries[act as usize];
        let shown = ledger.entry(entry(first.act)).ended_at;
        let value_shown = acts.all[first.act as usize].value;
        lags.behind.push(Lag {
            read: number,
            versions: writes.between(settled, start),
            late: ledger.entry(number).began_at.saturating_sub(shown),
            writer: source.map(entry),
            settled: source.map(|_| entry(clock.settled(value).1)),
            newer: acts.writer(value_shown).map_or(entry(first.act), entry),
            shown: entry(first.act),
        });
    }
    Ok(lags)
}

/// When each act ended, and the first act to end on each value.
struct Clock {
    /// For each act, when it ended; zero if it never did.
    ends: Vec<Moment>,
    first: Vec<u32>,
}

impl Clock {
    fn of(acts: &Acts) -> Clock {
        let mut ends = vec![0; acts.all.len()];
        let mut first = vec![NONE; acts.writers.len()];
        for end in &acts.ends {
            let act = *end as u32;
            ends[act as usize] = (*end >> 32) as Moment;
            let value = acts.all[act as usize].value;
            if value != NONE && first[value as usize] == NONE {
                first[value as usize] = act;
            }
        }
        Clock { ends, first }
    }

    /// Returns when `value` was settled, and by which act; [`Moment::MAX`] and [`NONE`] if no
    /// operation on it ended.
    fn settled(&self, value: u32) -> (Moment, u32) {
        match self.first[value as usize] {
            NONE => (Moment::MAX, NONE),
            act => (self.ends[act as usize], act),
        }
    }

    /// Returns, sorted by the start of writes, which value was settled first among each write's
    /// value and all later ones.
    fn newer(&self, acts: &Acts) -> Vec<Newer> {
        let is_writer = |act: u32| {
            let value = acts.all[act as usize].value;
            acts.writer(value) == Some(act)
        };
        let writers = (0..acts.all.len() as u32).filter(|act| is_writer(*act));
        let mut newer: Vec<Newer> = writers
            .map(|writer| {
                let Act { start, value, .. } = acts.all[writer as usize];
                let (settled, act) = self.settled(value);
                Newer { start, settled, act }
            })
            .collect();
        for at in (1..newer.len()).rev() {
            if newer[at].settled < newer[at - 1].settled {
                (newer[at - 1].settled, newer[at - 1].act) = (newer[at].settled, newer[at].act);
            }
        }
        newer
    }
}

/// The acknowledged writes, counted while time advances.
struct Writes {
    /// Start and end of each write, sorted by start.
    spans: Vec<(Moment, Moment)>,
    /// How many writes have begun.
    begun: usize,
    /// The writes that were open at the last step.
    open: Vec<(Moment, Moment)>,
}

impl Writes {
    fn of(acts: &Acts, clock: &Clock) -> Writes {
        let writes = acts.all.iter().zip(&clock.ends);
        let writes = writes.filter(|(act, end)| **end != 0 && !act.is_read());
        let spans = writes.map(|(act, end)| (act.start, *end)).collect();
        Writes { spans, begun: 0, open: Vec::new() }
    }

    /// Advances to `now`.
    fn advance(&mut self, now: Moment) {
        while let Some(span) = self.spans.get(self.begun).filter(|(start, _)| *start < now) {
            self.open.push(*span);
            self.begun += 1;
        }
        self.open.retain(|(_, end)| *end > now);
    }

    /// Returns how many writes began after `settled` and had ended by `now`. *Requires*
    /// `advance(now)` before.
    fn between(&self, settled: Moment, now: Moment) -> u32 {
        let before = self.spans.partition_point(|(start, _)| *start <= settled);
        let open = self.open.iter().filter(|(start, end)| *start > settled && *end > now).count();
        (self.begun.saturating_sub(before).saturating_sub(open)) as u32
    }
}
