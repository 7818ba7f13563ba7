//! Measures how far reads are behind, in versions and in time.
//!
//! The result is a distribution, and a violation only if the user sets a bound. The summary also
//! has the staleness to expect from the store's quorums (see [`crate::pbs`]), and whether each key
//! is *1-atomic*, which is decided exactly. For k-atomicity beyond that, the largest number of
//! versions that a read was behind is a lower bound, because no efficient exact algorithm is known
//! for k of three and more.
//!
//! If a value was written more than once, a read is assumed to show the latest write that it can.
//! Whether such a key is 1-atomic takes a short search, which may leave it undecided.
//!
//! Source: Golab, Li and Shah, "Analyzing Consistency Properties for Fun and Profit", PODC 2011;
//! Bailis et al., "Probabilistically Bounded Staleness", VLDB 2012.

use std::collections::BTreeMap;
use std::time::Duration;

use rayon::prelude::*;

use crate::AnomalyKind;
use crate::algorithms::linearizability::decision::{Decision, decide};
use crate::finding::{Anomaly, Checker, Finding};
use crate::gaps::reason::Reason;
use crate::histories::prose::{LabelledOperations, count, ms};
use crate::history::History;
use crate::keyspace::Keyspace;
use crate::ledger::{Ledger, OfKey};
use crate::model::{FailedCas, Register};
use crate::operation::Operation;
use crate::pbs::PartialQuorum;
use crate::search::{Budget, recorded};
use crate::verdict::tally::{KeyResult, Tally};
use crate::zones::{Lag, Lags, Zoned, judge, lags};

/// The summary lists this many versions separately, and the others together.
const VERSIONS_SHOWN: u32 = 3;

/// The steps that deciding 1-atomicity may take for a key, and for each of its operations.
const SEARCH_STEPS: (usize, usize) = (100_000, 8);

/// Measures how far reads are behind.
pub struct Staleness {
    keyspace: Keyspace,
    bound: Option<Bound>,
    quorum: Option<PartialQuorum>,
}

#[derive(Clone, Copy)]
struct Bound {
    versions: u32,
    late: Duration,
}

/// How far the reads of some keys were behind.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Distribution {
    /// The number of reads measured.
    pub reads: usize,
    /// The number of reads for each number of versions behind.
    pub versions: BTreeMap<u32, usize>,
    /// The number of late reads by lateness, in nanoseconds, rounded up to a power of two. Reads
    /// that were not late are left out.
    pub late: BTreeMap<u64, usize>,
    /// The lateness of the latest read, in nanoseconds.
    pub latest: u64,
}

impl Distribution {
    fn take(&mut self, lags: &Lags) {
        self.reads += lags.reads;
        *self.versions.entry(0).or_default() += lags.reads - lags.behind.len();
        for lag in &lags.behind {
            *self.versions.entry(lag.versions).or_default() += 1;
            *self
                .late
                .entry(lag.late.checked_next_power_of_two().unwrap_or(u64::MAX))
                .or_default() += 1;
            self.latest = self.latest.max(lag.late);
        }
    }

    /// Returns the share of reads that returned one of the last `versions` versions.
    pub fn within(&self, versions: u32) -> f64 {
        let fresh: usize = self.versions.range(..versions).map(|(_, reads)| reads).sum();
        if self.reads == 0 { 1.0 } else { fresh as f64 / self.reads as f64 }
    }

    /// Returns the largest number of versions that a read was behind.
    pub fn most(&self) -> u32 {
        self.versions.iter().rev().find(|(_, reads)| **reads > 0).map_or(0, |(most, _)| *most)
    }

    fn told(&self, quorum: Option<PartialQuorum>, has_times: bool) -> String {
        let share = |share: f64| format!("{:.2} %", share * 100.0);
        let within = (1..=VERSIONS_SHOWN).map(|versions| {
            let expected =
                quorum.map(|quorum| format!(" (expected {})", share(quorum.within(versions))));
            format!("{versions}: {}{}", share(self.within(versions)), expected.unwrap_or_default())
        });
        let within: Vec<String> = within.collect();
        let late: usize = self.late.values().sum();
        let latest = if has_times {
            format!("the worst by {}", ms(self.latest))
        } else {
            "the lag is unknown, because the history has no times".to_owned()
        };
        format!(
            "{}, within the last versions {}; at most {} behind; {late} stale, {latest}",
            count(self.reads, "read"),
            within.join(", "),
            self.most(),
        )
    }
}

impl Staleness {
    /// Measures the keys of `keyspace`.
    pub fn new(keyspace: impl Into<Keyspace>) -> Staleness {
        Staleness { keyspace: keyspace.into(), bound: None, quorum: None }
    }

    /// Also reports a violation if a read is more than `versions` behind, or later than `late`.
    #[must_use]
    pub fn bounded(self, versions: u32, late: Duration) -> Staleness {
        Staleness { bound: Some(Bound { versions, late }), ..self }
    }

    /// Also reports the staleness to expect from `quorum`.
    #[must_use]
    pub fn expecting(self, quorum: PartialQuorum) -> Staleness {
        Staleness { quorum: Some(quorum), ..self }
    }

    /// Returns the staleness of the reads of `history`, over all keys that can be measured.
    pub fn distribution(&self, history: &History) -> Distribution {
        self.distribution_at(history, |_| true)
    }

    /// Returns the staleness of the reads that began at a time that `counts`, in nanoseconds.
    pub fn distribution_at(&self, history: &History, counts: impl Fn(u64) -> bool) -> Distribution {
        let mut distribution = Distribution::default();
        let keys = history.ledger().by_key(&self.keyspace);
        for lags in keys.iter().filter_map(|of| lags(history.ledger(), &of.entries, &counts).ok()) {
            distribution.take(&lags);
        }
        distribution
    }

    fn judge(&self, ledger: &Ledger, lags: &Lags) -> KeyResult {
        let Some(bound) = self.bound else { return KeyResult::Kept };
        let late = u64::try_from(bound.late.as_nanos()).unwrap_or(u64::MAX);
        let is_over = |lag: &&Lag| lag.versions > bound.versions || lag.late > late;
        let over = lags.behind.iter().filter(is_over);
        // The worst read, and the first of equals.
        let worst = over.rev().max_by_key(|lag| (lag.versions, lag.late));
        worst.map_or(KeyResult::Kept, |worst| {
            KeyResult::Broken(vec![anomaly(ledger, worst, &bound)])
        })
    }
}

impl Checker for Staleness {
    fn name(&self) -> &'static str {
        "staleness"
    }

    fn check(&self, history: &History) -> Finding {
        let ledger = history.ledger();
        let keys: Vec<OfKey> = ledger.by_key(&self.keyspace);
        let keys: Vec<&OfKey> = keys
            .iter()
            .filter(|of| of.entries.iter().any(|at| ledger.entry(*at).is_ok()))
            .collect();
        // The parallel iterator is indexed, so results keep the order of the keys.
        let measured =
            keys.par_iter().map(|of| (lags(ledger, &of.entries, |_| true), is_atomic(ledger, of)));
        let measured: Vec<_> = measured.collect();
        let (mut distribution, mut judged, mut atomic) = (Distribution::default(), Vec::new(), 0);
        let undecided = measured.iter().filter(|(lags, it)| lags.is_ok() && it.is_none()).count();
        for (of, (lags, is_atomic)) in keys.iter().zip(measured) {
            let key = of.key.map_or("", |key| ledger.words().str(key)).to_owned();
            let judgement = match &lags {
                Ok(lags) => {
                    distribution.take(lags);
                    self.judge(ledger, lags)
                }
                Err(unfit) => {
                    KeyResult::Open(Reason::UnsupportedOperation.because(unfit.to_string()))
                }
            };
            atomic += usize::from(is_atomic == Some(true));
            judged.push((key, of.entries.len(), judgement));
        }
        let good = if self.bound.is_some() { "within bounds" } else { "measured" };
        let mut finding = Tally::of(judged).finding(self.name(), &self.keyspace, good);
        if distribution.reads > 0 {
            let told = distribution.told(self.quorum, history.has_times());
            let rest = (undecided > 0).then(|| format!(", {undecided} undecided"));
            let (keys, rest) = (count(keys.len(), "key"), rest.unwrap_or_default());
            let atomic = format!("{atomic} of {keys} 1-atomic{rest}");
            finding.summary = format!("{told}; {atomic}; {}", finding.summary);
        }
        finding
    }
}

/// Whether the key is linearizable, so that every read returns the last write in some order.
/// `None` if that is not known.
fn is_atomic(ledger: &Ledger, of: &OfKey) -> Option<bool> {
    if let Ok(zoned) = judge(ledger, &of.entries, FailedCas::DidNotHappen) {
        return Some(matches!(zoned, Zoned::Linearizable(_)));
    }
    let model = Register { initial: ledger.initial(of.key), ..Register::default() };
    let intervals = recorded(&model, ledger, &of.entries).ok()?;
    let configurations = SEARCH_STEPS.0 + SEARCH_STEPS.1 * intervals.len();
    match decide(&model, &intervals, &Budget { configurations, ..Budget::default() }, false).0 {
        Decision::Valid(_) => Some(true),
        Decision::Invalid(_) => Some(false),
        Decision::Spent(..) => None,
    }
}

fn anomaly(ledger: &Ledger, lag: &Lag, bound: &Bound) -> Anomaly {
    let numbers = [lag.writer, lag.settled, Some(lag.newer), Some(lag.shown), Some(lag.read)];
    let operation = |number: u32| ledger.operation(number);
    let operations: Vec<Operation> = numbers.into_iter().flatten().map(operation).collect();
    let cast = LabelledOperations::new(&operations);
    let [newer, shown, read] = [lag.newer, lag.shown, lag.read].map(operation);
    let older = lag.writer.map(operation);
    let value = older.as_ref().map_or_else(
        || "the key's initial value".to_owned(),
        |older| format!("the value of {}", cast.label(older)),
    );
    Anomaly::new(
        AnomalyKind::StaleRead,
        read.key.clone(),
        cast.witness(),
        format!(
            "{} Then {} returned {value}, although {} began after that had taken effect, and {}: \
             {} later. {} definitely came in between. At most {} and {} are allowed.",
            cast.introduction(),
            cast.label(&read),
            cast.label(&newer),
            cast.before(&shown, &read),
            ms(lag.late),
            count(lag.versions as usize, "acknowledged write"),
            count(bound.versions as usize, "version"),
            ms(u64::try_from(bound.late.as_nanos()).unwrap_or(u64::MAX)),
        ),
    )
}
