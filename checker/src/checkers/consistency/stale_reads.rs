//! Checks that every read sees what had been acknowledged before it began.
//!
//! This is the promise of a keyspace with overlapping quorums (R + W > N, strict). It is weaker
//! than linearizability: two reads during a write may disagree about it. A read is stale if it
//! began after an update had been acknowledged, and misses it:
//!
//! | key | a read misses an update if |
//! |---|---|
//! | register | the update began after the value shown had certainly been written, and must win over it |
//! | set | the element is not shown |
//! | siblings | the value is not shown, and no update may have replaced it |
//!
//! Values need not be unique: if several writes have the same value, the read is assumed to show
//! the latest. The summary counts every stale read, and reports the latest one: the time from the
//! acknowledgement of the missed update to the begin of the read. There is one anomaly for each
//! key, the first. A read of a value that no operation wrote is neither fresh nor stale, but also a
//! violation.
//!
//! Source: Gifford, "Weighted Voting for Replicated Data", SOSP 1979 (overlapping quorums); Golab,
//! Li and Shah, "Analyzing Consistency Properties for Fun and Profit", PODC 2011 (how late a read
//! is).

use hashbrown::HashMap;

use crate::AnomalyKind;
use crate::algorithms::durability::{
    Act, Conflicts, Key, Origins, Overwrites, RequiredWrites, Role, Usage, missed_write,
};
use crate::finding::{Anomaly, Checker, Finding, Needs};
use crate::histories::prose::{LabelledOperations, count, ms, shorten};
use crate::history::History;
use crate::keyspace::Keyspace;
use crate::ledger::{Datum, Ledger};
use crate::model::FailedCas;
use crate::verdict::tally::{KeyResult, Tally};
use crate::zones::{self, Zoned};

/// Checks that reads see what had been acknowledged before they began.
pub struct StaleReads {
    keyspace: Keyspace,
    conflicts: Conflicts,
}

impl StaleReads {
    /// Checks the registers, siblings and sets of `keyspace`.
    pub fn new(keyspace: impl Into<Keyspace>) -> StaleReads {
        StaleReads { keyspace: keyspace.into(), conflicts: Conflicts::RealTime }
    }

    /// Sets which updates of a register must win over earlier ones. By default all do.
    #[must_use]
    pub fn with_conflicts(self, conflicts: Conflicts) -> StaleReads {
        StaleReads { conflicts, ..self }
    }
}

impl Checker for StaleReads {
    fn name(&self) -> &'static str {
        "stale-reads"
    }

    fn needs(&self) -> Needs {
        Needs { ordinary_reads: true, ..Needs::default() }
    }

    fn check(&self, history: &History) -> Finding {
        let history = &*history.with_final_client_reads();
        let (mut judged, mut stale, mut reads) = (Vec::new(), Vec::new(), 0);
        for key in Key::resolving(history, &self.keyspace, self.conflicts) {
            let clients = key.acts().filter(Act::is_coordinated);
            let (asked, sights) = (clients.clone().count(), clients.filter(Act::is_sight));
            let sights: Vec<Act<'_>> = sights.collect();
            if sights.is_empty() {
                continue;
            }
            let usage = Usage::of(&key);
            let judgement = usage.unknown(&key).map_or_else(
                || {
                    let mut found = stale_reads(&key, usage, &sights);
                    if usage == Usage::Register && self.conflicts != Conflicts::RealTime {
                        // Another rule can only withdraw what real time has found.
                        found.retain_mut(|stale| {
                            missed_write(&key, &stale.read)
                                .map(|it| stale.missed = it.write)
                                .is_some()
                        });
                    }
                    let unsourced = Origins::of(&key).first_fault(sights.iter().copied());
                    let first = found.first().map(|first| first.anomaly(history.ledger()));
                    stale.extend(found);
                    let anomalies: Vec<Anomaly> = unsourced.into_iter().chain(first).collect();
                    if anomalies.is_empty() {
                        KeyResult::Kept
                    } else {
                        KeyResult::Broken(anomalies)
                    }
                },
                KeyResult::Open,
            );
            judged.push((key.name().to_owned(), asked, judgement));
            reads += sights.len();
        }
        let mut finding =
            Tally::of(judged).finding(self.name(), &self.keyspace, "free of stale reads");
        if !stale.is_empty() {
            finding.summary = format!("{}; {}", counted(&stale, reads), finding.summary);
        }
        finding
    }
}

/// Formats the counts: `2 of 1 000 reads stale, the latest by 31.000 ms`.
fn counted(stale: &[Stale<'_>], reads: usize) -> String {
    let latest = stale.iter().map(Stale::late).max().unwrap_or_default();
    format!("{} of {} stale, the worst by {}", stale.len(), count(reads, "read"), ms(latest))
}

/// A read that misses an update acknowledged before it began.
struct Stale<'h> {
    read: Act<'h>,
    /// The missed update that was acknowledged first.
    missed: Act<'h>,
    /// For a register: the write of the value shown, and the first operation that had seen that
    /// value.
    known: Vec<Act<'h>>,
}

/// Returns the stale reads among `sights`, sorted by invocation.
fn stale_reads<'h>(key: &Key<'h>, usage: Usage, sights: &[Act<'h>]) -> Vec<Stale<'h>> {
    match usage {
        Usage::Register => {
            let register = Register::of(key, sights);
            sights.iter().filter_map(|read| register.missed_by(read)).collect()
        }
        Usage::Siblings => {
            let owed = RequiredWrites::of(key);
            let stale = |read: &Act<'h>| Some(Stale::of(*read, owed.missed_by(read)?));
            sights.iter().filter_map(stale).collect()
        }
        Usage::Set => {
            let mut adds: Vec<Act<'h>> =
                key.acts().filter(|act| act.role == Role::Add && act.is_ok()).collect();
            adds.sort_by_key(Act::end);
            let stale = |read: &Act<'h>| Some(Stale::of(*read, missing(&adds, read)?));
            sights.iter().filter_map(stale).collect()
        }
    }
}

/// Returns the first of `adds` whose element `read` must show and does not. *Requires* that `adds`
/// are sorted by end.
fn missing<'h>(adds: &[Act<'h>], read: &Act<'h>) -> Option<Act<'h>> {
    let mut shown = read.members()?.to_vec();
    shown.sort_unstable();
    let due = adds.partition_point(|add| add.end() < read.begin());
    let is_missed = |add: &&Act<'h>| shown.binary_search(&add.entry.argument).is_err();
    adds[..due].iter().find(is_missed).copied()
}

/// The writes of a register, and the first operation to see each value.
struct Register<'k, 'h> {
    origins: Origins<'k, 'h>,
    overwrites: Overwrites<'h>,
    seen: HashMap<Datum, Act<'h>>,
    initial: Datum,
}

impl<'k, 'h> Register<'k, 'h> {
    fn of(key: &'k Key<'h>, sights: &[Act<'h>]) -> Register<'k, 'h> {
        let mut seen = HashMap::<Datum, Act<'h>>::new();
        for read in sights {
            let first = seen.entry(read.entry.reply).or_insert(*read);
            if read.end() < first.end() {
                *first = *read;
            }
        }
        let overwrites = Overwrites::of(key.acts().filter(Act::is_overwrite));
        Register { origins: Origins::of(key), overwrites, seen, initial: key.initial() }
    }

    fn missed_by(&self, read: &Act<'h>) -> Option<Stale<'h>> {
        let value = read.entry.reply;
        let mut known = match self.origins.able(value, read.end()) {
            // The initial value needs no write.
            None if value == self.initial => Vec::new(),
            None => return None,
            // If a value was written only once, any operation that shows it proves that it had been
            // written by then.
            Some(able) if able.count == 1 && value != self.initial => {
                vec![able.last, *self.seen.get(&value)?]
            }
            Some(able) => vec![able.last],
        };
        let settled = known.iter().map(Act::end).min().unwrap_or(0);
        known.retain(|act| act.is_overwrite() || act.end() == settled);
        let missed = self.overwrites.first_after(settled)?;
        (missed.end() < read.begin()).then_some(Stale { read: *read, missed, known })
    }
}

impl<'h> Stale<'h> {
    fn of(read: Act<'h>, missed: Act<'h>) -> Stale<'h> {
        Stale { read, missed, known: Vec::new() }
    }

    /// Returns how long the update had been acknowledged when the read began, in nanoseconds.
    fn late(&self) -> u64 {
        self.read.entry.began_at.saturating_sub(self.missed.entry.ended_at)
    }

    fn anomaly(&self, ledger: &Ledger) -> Anomaly {
        let members = self.known.iter().chain([&self.missed, &self.read]);
        let mut numbers: Vec<u32> = members.map(|act| act.number).collect();
        numbers.sort_unstable();
        numbers.dedup();
        // These few operations form a history of their own in which each value is written once, so
        // zones can explain it.
        if !matches!(self.read.entry.reply, Datum::List(_))
            && let Ok(Zoned::Broken(violation)) =
                zones::judge(ledger, &numbers, FailedCas::default())
        {
            return violation.anomaly(ledger);
        }
        let (missed, read) = (self.missed.operation(), self.read.operation());
        let cast = LabelledOperations::new([&missed, &read]);
        let (early, late) = (cast.label(&missed), cast.label(&read));
        let unread = |_| {
            let value = shorten(&missed.argument);
            format!("; and no update that may have happened had read {value} by then")
        };
        Anomaly::new(
            AnomalyKind::StaleRead,
            read.key.clone(),
            cast.witness(),
            format!(
                "{} Then {early} comes before {late}, because {}{}. However {late} does not see \
                 {early}, {} after it was acknowledged: a contradiction.",
                cast.introduction(),
                cast.before(&missed, &read),
                missed.replaced().map_or_default(unread),
                ms(self.late()),
            ),
        )
    }
}
