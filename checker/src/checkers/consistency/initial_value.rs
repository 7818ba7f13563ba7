//! Decides whether an unknown initial value of a register can explain a violation.
//!
//! Histories do not contain what registers held before the first line: nil, or, as in many of
//! Jepsen's tests, 0. If the user does not say it either, only violations that exist for every
//! initial value are reported. A register that is invalid with nil is checked again with each value
//! that it may have begun with. If none of them is valid, the violation stands. If one is, the
//! verdict is unknown until the user gives the initial value.
//!
//! Only an operation that was invoked before any update was acknowledged can have read the initial
//! value, because in every order the first update comes after that operation. So the values that
//! such operations read are the candidates. For properties that ignore real time, a later read can
//! have seen the initial value too, so its value is a candidate if nothing wrote it.
//!
//! A failed compare-and-set may show only that the register did *not* hold a value. All values that
//! no operation names are equivalent, so one of them is a candidate if an early mismatch rules out nil.
//!
//! Each candidate costs a check of the whole history, so it is first tried on the counterexample alone.

use hashbrown::{HashMap, HashSet};

use crate::canonical;
use crate::event::Function;
use crate::finding::{Anomaly, Checker, Finding, Needs, Verdict};
use crate::gaps::reason::Reason;
use crate::histories::prose::{count, of_key, shorten};
use crate::history::History;
use crate::keyspace::Keyspace;
use crate::ledger::{Datum, Entry, Ledger, OfKey, Text};
use crate::model::FailedCas;

/// Wraps another checker, for registers whose initial values are unknown.
pub(crate) struct UnknownInitial {
    pub(super) checker: Box<dyn Checker>,
    /// Whether the checker concludes from a failed compare-and-set that the value was another.
    pub(super) observes_mismatches: bool,
}

/// The most values that are tried for a key. Only many clients that began at the same time can
/// produce so many.
const CANDIDATES_MAX: usize = 16;

/// The checkers under which a read may miss an update that was acknowledged before it began.
const WITHOUT_REAL_TIME: [&str; 4] =
    ["causal consistency", "causal convergence", "sequential consistency", "session guarantees"];

/// A possible initial value of a register, with an early operation that read it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Candidate {
    pub(crate) key: Option<Text>,
    pub(crate) value: Datum,
    /// The line on which that operation was invoked, from zero.
    pub(crate) read: u32,
    /// When it was invoked, and by which process.
    began_at: u64,
    process: u32,
    /// Whether no operation can have written the value by then.
    is_unwritten: bool,
    /// Whether it was invoked before any update was acknowledged.
    is_early: bool,
    /// Whether it found only that the value was not nil, so that `value` stands for any unnamed one.
    pub(super) is_unnamed: bool,
}

/// The candidates for one key, most likely first.
struct Candidates {
    all: Vec<Candidate>,
    /// The index of the candidate that is being tried.
    at: usize,
}

/// The value that an operation read from its register, and the value that it left there, if it
/// happened.
pub(super) struct RegisterAccess<'l> {
    pub(super) entry: &'l Entry,
    pub(super) found: Option<Datum>,
    pub(super) written: Option<Datum>,
    /// The value that a failed compare-and-set expected.
    pub(super) mismatch: Option<Datum>,
}

impl RegisterAccess<'_> {
    /// Returns `None` if a register has no such operation.
    pub(super) fn of<'l>(ledger: &Ledger, entry: &'l Entry) -> Option<RegisterAccess<'l>> {
        let pair = ledger.words().members(entry.argument);
        let (found, written) = match ledger.function(entry) {
            Function::Read | Function::Write | Function::Delete | Function::Cas
                if ledger.was_declined(entry) =>
            {
                (None, None)
            }
            Function::ReadReplica => (None, None),
            Function::Read => (entry.replied(), None),
            Function::Write => (None, Some(entry.argument)),
            Function::Delete => (None, Some(Datum::Nil)),
            Function::Cas if !entry.may_have_happened() => (None, None),
            Function::Cas => (pair?.first().copied(), pair?.get(1).copied()),
            _ => return None,
        };
        let is_list = |value: Datum| matches!(value, Datum::List(_));
        let is_mismatch = *ledger.function(entry) == Function::Cas && ledger.was_declined(entry);
        let mismatch = pair.filter(|_| is_mismatch).and_then(<[Datum]>::first).copied();
        (!found.is_some_and(is_list)).then_some(RegisterAccess { entry, found, written, mismatch })
    }
}

/// Returns a value that none of `accesses` reads, writes or expects.
pub(super) fn unnamed_value<'l>(accesses: impl Iterator<Item = RegisterAccess<'l>>) -> Datum {
    let named: HashSet<Datum> = accesses
        .flat_map(|access| [access.found, access.written, access.mismatch])
        .flatten()
        .collect();
    (0..=i64::MAX).map(Datum::Int).find(|it| !named.contains(it)).expect("histories are finite")
}

impl Candidates {
    /// Collects candidates for the keys in which `checker` has found `anomalies`.
    fn all(history: &History, wrapper: &UnknownInitial, anomalies: &[Anomaly]) -> Vec<Candidates> {
        // Runs of schism begin with an empty store. They are recognised by their phases.
        if !history.phases().is_empty() {
            return Vec::new();
        }
        let ledger = history.ledger();
        let keys = ledger.by_key(&Keyspace::all());
        let broken = broken_keys(ledger, anomalies);
        let by_key: HashMap<_, _> = anomalies.iter().map(|it| (it.key.as_deref(), it)).collect();
        let candidates = |of: &OfKey| {
            let anomaly = by_key.get(&of.key.map(|key| ledger.words().str(key)));
            let useful =
                anomaly.and_then(|it| explaining_values(&*wrapper.checker, ledger, of, it));
            if useful.as_ref().is_some_and(HashSet::is_empty) {
                return None;
            }
            Candidates::of(ledger, of, wrapper, |value| {
                useful.as_ref().is_none_or(|it| it.contains(value))
            })
        };
        keys.iter().filter(|of| broken.contains(&of.key)).filter_map(candidates).collect()
    }

    fn of(
        ledger: &Ledger,
        of: &OfKey,
        wrapper: &UnknownInitial,
        is_useful: impl Fn(&Datum) -> bool,
    ) -> Option<Candidates> {
        let ignores_real_time = WITHOUT_REAL_TIME.contains(&wrapper.name());
        let accesses =
            of.entries.iter().map(|number| RegisterAccess::of(ledger, ledger.entry(*number)));
        let accesses = accesses.collect::<Option<Vec<RegisterAccess<'_>>>>()?;
        let updates = || accesses.iter().filter(|access| access.written.is_some());
        let first_ack = updates().filter_map(|access| access.entry.returned()).min();
        let written: HashSet<Datum> = updates().filter_map(|access| access.written).collect();
        let is_early = |entry: &Entry| first_ack.is_none_or(|line| entry.invoked < line);
        let early_value = |access: &RegisterAccess<'_>| {
            let is_early = is_early(access.entry);
            let is_unwritten =
                |value: &Datum| !written.contains(value) && !matches!(value, Datum::List(_));
            match ledger.function(access.entry) {
                Function::ReadReplica => {
                    access.entry.replied().filter(|it| is_early && is_unwritten(it))
                }
                _ => access.found.filter(|it| is_early || ignores_real_time && is_unwritten(it)),
            }
        };
        let mut found: Vec<(Datum, &Entry)> = accesses
            .iter()
            .filter_map(|access| Some((early_value(access)?, access.entry)))
            .filter(|(value, _)| !value.is_nil() && is_useful(value))
            .collect();
        let mut began = HashMap::<Datum, u32>::new();
        let last = found.iter().map(|(_, entry)| entry.completed).max().unwrap_or(0);
        for access in updates().take_while(|access| access.entry.invoked < last) {
            began.entry(access.written?).or_insert(access.entry.invoked);
        }
        // A value that no operation can have written by then is more likely the initial one than a
        // value whose write had begun.
        let may_be_written = |value: &Datum, entry: &Entry| {
            began.get(value).is_some_and(|line| *line < entry.completed)
        };
        found.sort_by_key(|(value, entry)| (may_be_written(value, entry), entry.completed));
        let mut seen = HashSet::new();
        let candidate = |value: Datum, entry: &Entry, is_unnamed: bool| {
            let is_unwritten = !is_unnamed && entry.is_ok() && !may_be_written(&value, entry);
            let Entry { invoked: read, began_at, process, .. } = *entry;
            let (key, is_early) = (of.key, is_early(entry));
            Candidate { key, value, read, began_at, process, is_unwritten, is_early, is_unnamed }
        };
        let rules_out_nil = |access: &&RegisterAccess<'_>| {
            wrapper.observes_mismatches
                && access.mismatch == Some(Datum::Nil)
                && is_early(access.entry)
        };
        let mismatch = accesses.iter().find(rules_out_nil).map(|access| access.entry);
        let unnamed =
            mismatch.map(|entry| candidate(unnamed_value(accesses.into_iter()), entry, true));
        let all: Vec<Candidate> = found
            .into_iter()
            .filter(|(value, _)| seen.insert(*value))
            .take(CANDIDATES_MAX)
            .map(|(value, entry)| candidate(value, entry, false))
            .chain(unnamed.filter(|it| is_useful(&it.value)))
            .collect();
        (!all.is_empty()).then_some(Candidates { all, at: 0 })
    }

    fn current(&self) -> Candidate {
        self.all[self.at]
    }

    /// Moves to the next candidate. Returns false if there is none.
    fn advance(&mut self) -> bool {
        let has_next = self.at + 1 < self.all.len();
        self.at += usize::from(has_next);
        has_next
    }
}

impl Candidate {
    /// Whether `anomalies` contain the read that this candidate should explain.
    pub(crate) fn is_refuted(&self, anomalies: &[Anomaly]) -> bool {
        let mut members = anomalies.iter().flat_map(|anomaly| &anomaly.witness);
        members.any(|operation| operation.invoked == self.read as usize)
    }

    /// Returns `history` with the initial values of `candidates`.
    pub(crate) fn applied(candidates: &[Candidate], history: &History) -> History {
        let initial: Vec<_> =
            candidates.iter().map(|candidate| (candidate.key, candidate.value)).collect();
        history.with_initial(&initial)
    }

    /// Describes the candidates: `possible initial value: x: line 1 found 0 before any update was
    /// acknowledged: …`.
    pub(crate) fn describe(candidates: &[Candidate], ledger: &Ledger) -> String {
        let Some(first) = candidates.first() else { return String::new() };
        let value = shorten(&ledger.value(first.value));
        // Where events have no times, the number of the line stands for it.
        let when = if ledger.is_untimed() {
            format!("line {}", first.began_at)
        } else {
            format!("{}.{:03} ms", first.began_at / 1_000_000, first.began_at / 1000 % 1000)
        };
        let why = if first.is_early {
            " before any update was acknowledged"
        } else {
            ", which no operation wrote"
        };
        let found = if first.is_unnamed { "a value other than nil" } else { &value };
        let read = format!("process {} found {found} ({when}){why}", first.process);
        // Quotes the value for a shell, which would otherwise remove quotes that belong to the
        // value.
        let is_plain = value.chars().all(|letter| letter.is_ascii_alphanumeric() || letter == '-');
        let value = if is_plain { value } else { format!("'{}'", value.replace('\'', r"'\''")) };
        let option =
            if first.is_unnamed { "it with --initial" } else { &format!("--initial {value}") };
        let key = first.key.map_or("", |key| ledger.words().str(key));
        let more = match candidates.len() - 1 {
            0 => String::new(),
            more => format!("; likewise for {}", count(more, "other key")),
        };
        format!(
            "possible initial value: {}: if it is the initial value, pass {option}, and \
             if there was none, --initial nil{more}",
            of_key(key, &read)
        )
    }
}

/// Returns the only initial values of the register `of` that may explain `anomaly`, or `None` if its
/// counterexample does not tell.
///
/// If the counterexample has every write of the values that it reads, then a valid order of the key is
/// also one of the counterexample. An initial value can only help if it makes the counterexample valid,
/// and for that it must be read there.
fn explaining_values(
    checker: &dyn Checker,
    ledger: &Ledger,
    of: &OfKey,
    anomaly: &Anomaly,
) -> Option<HashSet<Datum>> {
    if checker.name() != super::linearizability::NAME || anomaly.witness.len() > CANDIDATES_MAX {
        return None;
    }
    let lines: Vec<u32> = anomaly.witness.iter().map(|it| it.invoked as u32).collect();
    let mut values = Vec::new();
    for line in &lines {
        let at = of.entries.binary_search_by_key(line, |it| ledger.entry(*it).invoked).ok()?;
        let entry = ledger.entry(of.entries[at]);
        // A failed compare-and-set may have read any value.
        values.extend(RegisterAccess::of(ledger, entry).filter(|it| it.mismatch.is_none())?.found);
    }
    for entry in of.entries.iter().map(|number| ledger.entry(*number)) {
        let is_read =
            RegisterAccess::of(ledger, entry)?.written.is_some_and(|it| values.contains(&it));
        if is_read && !lines.contains(&entry.invoked) {
            return None;
        }
    }
    let alone = canonical::replay(&anomaly.witness);
    let explains = |initial: &Datum| {
        checker.check(&alone.clone().starting_with(&ledger.value(*initial))).verdict()
            != Verdict::Invalid
    };
    (!explains(&Datum::Nil)).then(|| values.into_iter().filter(explains).collect())
}

/// Returns the keys that `anomalies` are about.
fn broken_keys(ledger: &Ledger, anomalies: &[Anomaly]) -> HashSet<Option<Text>> {
    let keys = anomalies.iter().flat_map(|anomaly| {
        let of_witness = anomaly.witness.iter().map(|operation| &operation.key);
        std::iter::once(&anomaly.key).chain(of_witness)
    });
    keys.map(|key| key.as_deref().and_then(|key| ledger.words().find(key))).collect()
}

impl UnknownInitial {
    /// Wraps `checker`, which was built with `failed_cas`.
    pub(crate) fn new(checker: Box<dyn Checker>, failed_cas: FailedCas) -> UnknownInitial {
        let observes_mismatches = failed_cas == FailedCas::ObservedDifference
            && checker.name() == super::linearizability::NAME;
        UnknownInitial { checker, observes_mismatches }
    }

    /// Returns the finding for `history` with the combination of candidates that explains most keys.
    fn try_all(&self, candidates: &mut [Candidates], history: &History) -> Finding {
        loop {
            let current: Vec<Candidate> = candidates.iter().map(Candidates::current).collect();
            let finding = self.checker.check(&Candidate::applied(&current, history));
            let broken = broken_keys(history.ledger(), &finding.anomalies);
            let open = candidates.iter_mut().filter(|it| broken.contains(&it.current().key));
            // All keys move to their next candidate in the same round, so that the number of rounds
            // does not grow with the number of keys.
            if open.filter_map(|it| it.advance().then_some(())).count() == 0 {
                return finding;
            }
        }
    }

    /// Returns possible initial values of the keys that are invalid only if they began with nil.
    pub(crate) fn explaining_candidates(&self, history: &History) -> Vec<Candidate> {
        self.check_with_candidates(history).1
    }

    /// Returns the finding, and the candidates that it depends on.
    pub(super) fn check_with_candidates(&self, history: &History) -> (Finding, Vec<Candidate>) {
        let strict = self.checker.check(history);
        if strict.verdict() != Verdict::Invalid {
            return (strict, Vec::new());
        }
        let ledger = history.ledger();
        let mut candidates = Candidates::all(history, self, &strict.anomalies);
        if candidates.is_empty() {
            return (strict, Vec::new());
        }
        let mut again = self.try_all(&mut candidates, history);
        // A key that no value explains is checked with its most likely candidate, unless that candidate
        // itself is part of the anomaly.
        let broken = broken_keys(ledger, &again.anomalies);
        let stuck =
            candidates.iter_mut().filter(|it| broken.contains(&it.current().key) && it.at > 0);
        if stuck.map(|it| it.at = 0).count() > 0 {
            let current: Vec<Candidate> = candidates.iter().map(Candidates::current).collect();
            again = self.checker.check(&Candidate::applied(&current, history));
        }
        let broken = broken_keys(ledger, &again.anomalies);
        let is_kept = |candidate: &Candidate| {
            !broken.contains(&candidate.key)
                || candidate.is_unwritten && !candidate.is_refuted(&again.anomalies)
        };
        let (kept, refuted): (Vec<Candidate>, Vec<Candidate>) =
            candidates.iter().map(Candidates::current).partition(is_kept);
        // Violations that exist in any case are reported from the strict check, which names them
        // best: as values that no operation wrote.
        if kept.is_empty() {
            return (strict, kept);
        }
        if !refuted.is_empty() {
            again = self.checker.check(&Candidate::applied(&kept, history));
        }
        let description = Candidate::describe(&kept, ledger);

        let summary = format!("{description}; then {}", again.summary);
        (
            Finding { summary, ..again }
                .with_undecided([Reason::InitialValue.because(description)]),
            kept,
        )
    }
}

impl Checker for UnknownInitial {
    fn name(&self) -> &'static str {
        self.checker.name()
    }

    fn needs(&self) -> Needs {
        self.checker.needs()
    }

    fn check(&self, history: &History) -> Finding {
        let mut finding = self.check_with_candidates(history).0;
        self.complete_counterexamples(history, &mut finding);
        finding
    }
}
