//! Measures how far behind each read was, in versions and in time.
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
//! If a value is written several times, no read settles any of these writes, and a read is assumed
//! to show the last to end of those that began before it ended. The figures remain lower bounds.
//!
//! Versions are counted without iterating over the writes in between: subtract from the writes that
//! have begun by now those that began before the value was settled, and the few that are still
//! open.
//!
//! Source: Golab, Li and Shah, "Analyzing Consistency Properties for Fun and Profit", PODC 2011
//! (k-atomicity, delta-atomicity).

use hashbrown::HashMap;

use super::acts::{Act, Acts, Moment, NONE};
use super::numbering::NIL;
use super::unfit::Unfit;
use crate::ledger::Ledger;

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
    /// The act that settled the value, and its write.
    act: u32,
    writer: u32,
}

/// Measures the reads among `entries`, which are the operations of one key, ascending. `counts` selects
/// reads by the time at which they began.
pub(crate) fn lags(
    ledger: &Ledger,
    entries: &[u32],
    counts: impl Fn(u64) -> bool,
) -> Result<Lags, Unfit> {
    let acts = Acts::with_repeats(ledger, entries)?;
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
        let source = clock.source(&acts, at);
        if value != NIL && source.is_none() || value == NIL && acts.erased.is_some() {
            lags.unjudged += 1;
            continue;
        }
        lags.reads += 1;
        let settled = source.map_or(0, |writer| clock.settled(&acts, writer).0);
        let first = newer.get(newer.partition_point(|newer| newer.start <= settled));
        let Some(first) = first.filter(|first| first.settled < start) else { continue };
        let entry = |act: u32| entries[act as usize];
        let shown = ledger.entry(entry(first.act)).ended_at;
        lags.behind.push(Lag {
            read: number,
            versions: writes.between(settled, start),
            late: ledger.entry(number).began_at.saturating_sub(shown),
            writer: source.map(entry),
            settled: source.map(|writer| entry(clock.settled(&acts, writer).1)),
            newer: entry(first.writer),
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
    /// For each value that is written several times, sorted by start: when each write began, and the
    /// last to end of it and those before it.
    repeated: HashMap<u32, Vec<(Moment, u32)>>,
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
        let mut repeated = HashMap::<u32, Vec<(Moment, u32)>>::new();
        let end = |act: &u32| ends[*act as usize].wrapping_sub(1);
        for (act, it) in (0u32..).zip(&acts.all).filter(|(_, it)| !it.is_read()) {
            if acts.writer(it.value) != Some(act) || repeated.contains_key(&it.value) {
                let writes = repeated.entry(it.value).or_default();
                let before = writes.last().map_or(act, |(_, last)| *last);
                writes.push((it.start, std::cmp::max_by_key(before, act, end)));
            }
        }
        Clock { ends, first, repeated }
    }

    /// Returns the write that `read` is assumed to show.
    fn source(&self, acts: &Acts, read: u32) -> Option<u32> {
        let value = acts.all[read as usize].value;
        let Some(writes) = self.repeated.get(&value) else { return acts.writer(value) };
        let begun = writes.partition_point(|(start, _)| *start < self.ends[read as usize]);
        begun.checked_sub(1).map(|at| writes[at].1)
    }

    /// Returns when the value of `writer` was settled, and by which act; [`Moment::MAX`] and
    /// [`NONE`] if it never was.
    fn settled(&self, acts: &Acts, writer: u32) -> (Moment, u32) {
        let value = acts.all[writer as usize].value;
        let is_repeated = self.repeated.contains_key(&value);
        let act = if is_repeated { writer } else { self.first[value as usize] };
        let end = self.ends.get(act as usize).filter(|end| **end != 0);
        end.map_or((Moment::MAX, NONE), |end| (*end, act))
    }

    /// Returns, sorted by the start of writes, which value was settled first among each write's
    /// value and all later ones.
    fn newer(&self, acts: &Acts) -> Vec<Newer> {
        let writers = (0u32..).zip(&acts.all).filter(|(_, act)| !act.is_read());
        let mut newer: Vec<Newer> = writers
            .map(|(writer, &Act { start, .. })| {
                let (settled, act) = self.settled(acts, writer);
                Newer { start, settled, act, writer }
            })
            .collect();
        for at in (1..newer.len()).rev() {
            if newer[at].settled < newer[at - 1].settled {
                newer[at - 1] = Newer { start: newer[at - 1].start, ..newer[at] };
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
