//! Decides whether an unknown initial value can explain a violation.
//!
//! A key that is invalid with nil is checked again with each value that the
//! [rule](crate::algorithms::initial_value) allows. If none of them is valid, the violation stands. If one
//! is, the verdict is unknown until the user gives the initial value.
//!
//! A failed compare-and-set may show only that the register did *not* hold a value. All values that
//! no operation names are equivalent, so one of them is a candidate if an early mismatch rules out nil.
//!
//! Each candidate costs a check of the whole history, so it is first tried on the counterexample alone.

use hashbrown::{HashMap, HashSet};

use super::initial_string;
use crate::algorithms::initial_value::{Overwrites, is_known};
use crate::canonical;
use crate::event::{Function, Value};
use crate::finding::{Anomaly, Checker, Finding, Needs, Verdict};
use crate::gaps::reason::Reason;
use crate::histories::prose::{abbreviate, count, of_key, shorten};
use crate::history::History;
use crate::keyspace::Keyspace;
use crate::ledger::{Datum, Entry, Ledger, OfKey, Text};
use crate::model::{FailedCas, ModelName};

/// How a property orders operations.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Order {
    /// A read may miss an update of another process that was acknowledged before it began.
    Process,
    /// A read may not miss such an update.
    RealTime,
    /// Each key has one order in real time, which its model accepts.
    Linearization,
}

/// Wraps another checker, for keys whose initial values are unknown.
pub(crate) struct UnknownInitial {
    pub(super) checker: Box<dyn Checker>,
    pub(super) order: Order,
    /// Whether the checker concludes from a failed compare-and-set that the value was another.
    pub(super) observes_mismatches: bool,
    /// The model of all keys, if the user named it and the checker uses it.
    model: Option<ModelName>,
}

/// The most values that are tried for a key. Only many concurrent clients produce so many.
pub(super) const CANDIDATES_MAX: usize = 16;

/// A possible initial value of a key, with an operation that may have read it.
#[derive(Clone)]
pub(crate) struct Candidate {
    pub(super) value: Value,
    pub(super) reader: Entry,
    pub(super) evidence: Evidence,
    /// Whether the reader was acknowledged, and no operation can have written the value by then.
    pub(super) is_unwritten: bool,
}

/// What the reader of a [`Candidate`] found.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Evidence {
    /// The value, before any update was acknowledged.
    Early,
    /// The value, later.
    Late,
    /// A string or a list that begins with the value.
    Prefix,
    /// Only that the value was not nil. The candidate stands for all values that no operation names.
    Mismatch,
}

/// The value that an operation read from its register, and the value that it wrote, if it happened.
pub(super) struct Access<'l> {
    pub(super) entry: &'l Entry,
    pub(super) found: Option<Datum>,
    pub(super) written: Option<Datum>,
    /// The value that a failed compare-and-set expected.
    pub(super) mismatch: Option<Datum>,
}

impl UnknownInitial {
    /// Returns `None` if a register has no such operation. A read of a list is one only if the user named
    /// that model; otherwise it lists siblings or elements.
    pub(super) fn access<'l>(&self, ledger: &Ledger, entry: &'l Entry) -> Option<Access<'l>> {
        let pair = ledger.words().members(entry.argument);
        let is_list = |value: Datum| matches!(value, Datum::List(_));
        let (found, written) = match ledger.function(entry) {
            Function::Read | Function::Write | Function::Delete | Function::Cas
                if ledger.was_declined(entry) =>
            {
                (None, None)
            }
            Function::ReadReplica => (entry.replied().filter(|it| !is_list(*it)), None),
            Function::Read => (entry.replied(), None),
            Function::Write => (None, Some(entry.argument)),
            Function::Delete => (None, Some(Datum::Nil)),
            Function::Cas if !entry.may_have_happened() => (None, None),
            Function::Cas => (pair?.first().copied(), pair?.get(1).copied()),
            _ => return None,
        };
        let is_mismatch = *ledger.function(entry) == Function::Cas && ledger.was_declined(entry);
        let mismatch = pair.filter(|_| is_mismatch).and_then(<[Datum]>::first).copied();
        let is_register = self.model == Some(ModelName::Register) || !found.is_some_and(is_list);
        is_register.then_some(Access { entry, found, written, mismatch })
    }
}

/// Returns a value that none of `accesses` reads, writes or expects.
pub(super) fn unnamed_value<'l>(accesses: impl Iterator<Item = Access<'l>>) -> Datum {
    let named: HashSet<_> = accesses.flat_map(|it| [it.found, it.written, it.mismatch]).collect();
    let mut values = (0..=i64::MAX).map(Datum::Int);
    values.find(|it| !named.contains(&Some(*it))).expect("histories are finite")
}

impl Candidate {
    /// Whether `anomalies` contain the read that this candidate should explain.
    fn is_refuted(&self, anomalies: &[Anomaly]) -> bool {
        let mut members = anomalies.iter().flat_map(|anomaly| &anomaly.witness);
        members.any(|operation| operation.invoked == self.reader.invoked as usize)
    }

    /// Returns `history` with the initial values of `candidates`.
    pub(crate) fn applied(candidates: &[Candidate], history: &History) -> History {
        history.with_initial(candidates.iter().map(|it| (it.reader.key, it.value.clone())))
    }

    /// Describes the first of `candidates`, and how to pass it.
    pub(crate) fn describe(candidates: &[Candidate], ledger: &Ledger) -> String {
        let Some(Candidate { value, reader, evidence, .. }) = candidates.first() else {
            return String::new();
        };
        // `--initial` parses a list as JSON.
        let is_list = matches!(value, Value::List(_) | Value::Set(_));
        let json = serde_json::to_string(value).ok().filter(|_| is_list);
        let value = json.map_or_else(|| shorten(value), |json| abbreviate(&json));
        let began_at = reader.began_at;
        // Where events have no times, the number of the line stands for it.
        let when = if ledger.is_untimed() {
            format!("line {began_at}")
        } else {
            format!("{}.{:03} ms", began_at / 1_000_000, began_at / 1000 % 1000)
        };
        let early = "before any update was acknowledged";
        let found = match evidence {
            Evidence::Early => format!("{value} ({when}) {early}"),
            Evidence::Late => format!("{value} ({when}), which no operation had written"),
            Evidence::Prefix => format!("the prefix {value} ({when}), which nothing had replaced"),
            Evidence::Mismatch => format!("a value other than nil ({when}) {early}"),
        };
        let read = format!("process {} found {found}", reader.process);
        // Quotes the value for a shell, which would otherwise remove its own quotes.
        let is_plain = value.chars().all(|letter| letter.is_ascii_alphanumeric() || letter == '-');
        let value = if is_plain { value } else { format!("'{}'", value.replace('\'', r"'\''")) };
        let is_named = *evidence != Evidence::Mismatch;
        let option = if is_named { &format!("--initial {value}") } else { "it with --initial" };
        let more = match candidates.len() - 1 {
            0 => String::new(),
            more => format!("; likewise for {}", count(more, "other key")),
        };
        format!(
            "possible initial value: {}: if it is the initial value, pass {option}, and \
             if there was none, --initial nil{more}",
            of_key(ledger.key(reader), &read)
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
    wrapper: &UnknownInitial,
    ledger: &Ledger,
    of: &OfKey,
    anomaly: &Anomaly,
) -> Option<HashSet<Datum>> {
    if anomaly.witness.len() > CANDIDATES_MAX {
        return None;
    }
    let lines: Vec<u32> = anomaly.witness.iter().map(|it| it.invoked as u32).collect();
    let mut values = Vec::new();
    for line in &lines {
        let at = of.entries.binary_search_by_key(line, |it| ledger.entry(*it).invoked).ok()?;
        let entry = ledger.entry(of.entries[at]);
        // A failed compare-and-set may have read any value.
        values.extend(wrapper.access(ledger, entry).filter(|it| it.mismatch.is_none())?.found);
    }
    for entry in of.entries.iter().map(|number| ledger.entry(*number)) {
        let is_read = wrapper.access(ledger, entry)?.written.is_some_and(|it| values.contains(&it));
        if is_read && !lines.contains(&entry.invoked) {
            return None;
        }
    }
    let alone = canonical::replay(&anomaly.witness);
    let explains = |initial: &Datum| {
        wrapper.checker.check(&alone.clone().starting_with(&ledger.value(*initial))).verdict()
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
    /// Wraps `checker`, which requires `order` and was built with `model` and `failed_cas`.
    pub(crate) fn new(
        checker: Box<dyn Checker>,
        order: Order,
        model: Option<ModelName>,
        failed_cas: FailedCas,
    ) -> Self {
        let is_linear = order == Order::Linearization;
        let observes_mismatches = is_linear && failed_cas == FailedCas::ObservedDifference;
        UnknownInitial { checker, order, observes_mismatches, model: model.filter(|_| is_linear) }
    }

    /// Returns the candidates of each key that has one of `anomalies` and was not `examined` before.
    fn candidates(
        &self,
        ledger: &Ledger,
        anomalies: &[Anomaly],
        examined: &mut HashSet<Option<Text>>,
    ) -> Vec<Vec<Candidate>> {
        let mut broken = broken_keys(ledger, anomalies);
        broken.retain(|key| examined.insert(*key));
        if broken.is_empty() {
            return Vec::new();
        }
        let by_key: HashMap<_, _> = anomalies.iter().map(|it| (it.key.as_deref(), it)).collect();
        let is_linear = self.order == Order::Linearization;
        let has_strings = self.model == Some(ModelName::KeyValue)
            || is_linear && ledger.functions().contains(&Function::Append);
        let candidates = |of: &OfKey| {
            let anomaly = by_key.get(&of.key.map(|key| ledger.words().str(key)));
            let anomaly = anomaly.filter(|_| is_linear);
            let useful = anomaly.and_then(|it| explaining_values(self, ledger, of, it));
            if useful.as_ref().is_some_and(HashSet::is_empty) {
                return None;
            }
            self.of_register(ledger, of, |it| useful.as_ref().is_none_or(|all| all.contains(it)))
                .or_else(|| has_strings.then(|| initial_string::candidates(ledger, of)))
                .filter(|all| !all.is_empty())
        };
        let keys = ledger.by_key(&Keyspace::all());
        keys.iter().filter(|of| broken.contains(&of.key)).filter_map(candidates).collect()
    }

    /// Returns the useful candidates of the key `of`, most likely first, or `None` if it is no register.
    fn of_register(
        &self,
        ledger: &Ledger,
        of: &OfKey,
        is_useful: impl Fn(&Datum) -> bool,
    ) -> Option<Vec<Candidate>> {
        let accesses = of.entries.iter().map(|it| self.access(ledger, ledger.entry(*it)));
        let accesses: Vec<_> = accesses.collect::<Option<_>>()?;
        let writes = accesses.iter().filter_map(|it| Some((it.written?, it.entry)));
        let writes = Overwrites::of(ledger, writes);
        let mut reads: Vec<_> = (accesses.iter().filter_map(|it| Some((it.found?, it.entry))))
            .filter(|(value, _)| !value.is_nil() && is_useful(value))
            .filter(|(value, it)| writes.allow_initial(*value, it, self.order != Order::Process))
            .collect();
        reads.sort_by_key(|(value, reader)| (writes.explain(*value, reader), reader.completed));
        let mut seen = HashSet::new();
        reads.retain(|(value, _)| seen.len() < CANDIDATES_MAX && seen.insert(*value));
        let named = reads.into_iter().map(|(value, reader)| Candidate {
            value: ledger.value(value),
            reader: *reader,
            evidence: if writes.is_early(reader) { Evidence::Early } else { Evidence::Late },
            is_unwritten: reader.is_ok() && !writes.explain(value, reader),
        });
        let mut mismatches = accesses.iter().filter(|it| it.mismatch == Some(Datum::Nil));
        let mismatch = mismatches.find(|it| self.observes_mismatches && writes.is_early(it.entry));
        let unnamed = mismatch.map(|it| *it.entry).and_then(|reader| {
            let value = ledger.value(Some(unnamed_value(accesses.into_iter())).filter(is_useful)?);
            Some(Candidate { value, reader, evidence: Evidence::Mismatch, is_unwritten: false })
        });
        Some(named.chain(unnamed).collect())
    }

    /// Returns for each broken key the candidate that explains it, or else its first, and the finding with
    /// those. `None` if no key has a candidate.
    fn try_all(&self, history: &History, strict: &Finding) -> Option<(Vec<Candidate>, Finding)> {
        let (ledger, mut examined, mut failures) = (history.ledger(), HashSet::new(), Vec::new());
        let mut all = self.candidates(ledger, &strict.anomalies, &mut examined);
        while !all.is_empty() {
            failures.resize(all.len(), 0);
            let chosen = all.iter().zip(&failures).map(|(own, at)| own[at % own.len()].clone());
            let chosen: Vec<Candidate> = chosen.collect();
            let finding = self.checker.check(&Candidate::applied(&chosen, history));
            let (broken, mut is_done) = (broken_keys(ledger, &finding.anomalies), true);
            // All keys move on in the same round, which saves checks.
            for (own, at) in all.iter().zip(&mut failures).filter(|(own, _)| own.len() > 1) {
                if *at < own.len() && broken.contains(&own[0].reader.key) {
                    (*at, is_done) = (*at + 1, false);
                }
            }
            // A cycle across keys may have hidden another.
            all.extend(self.candidates(ledger, &finding.anomalies, &mut examined));
            if is_done && all.len() == chosen.len() {
                return Some((chosen, finding));
            }
        }
        None
    }

    /// Returns the finding, and the candidates that it depends on.
    pub(crate) fn check_with_candidates(&self, history: &History) -> (Finding, Vec<Candidate>) {
        let (strict, ledger) = (self.checker.check(history), history.ledger());
        let is_open = strict.verdict() == Verdict::Invalid && !is_known(history);
        let retried = is_open.then(|| self.try_all(history, &strict)).flatten();
        let Some((mut kept, mut again)) = retried else { return (strict, Vec::new()) };
        let tried = kept.len();
        // A key that no value explains keeps its most likely one, unless its read is part of the anomaly.
        let broken = broken_keys(ledger, &again.anomalies);
        kept.retain(|it| {
            !broken.contains(&it.reader.key) || it.is_unwritten && !it.is_refuted(&again.anomalies)
        });
        // The strict check names the other violations best: as values that no operation wrote.
        if kept.is_empty() {
            return (strict, kept);
        }
        if kept.len() < tried {
            again = self.checker.check(&Candidate::applied(&kept, history));
        }
        let description = Candidate::describe(&kept, ledger);
        let again = Finding { summary: format!("{description}; then {}", again.summary), ..again };
        (again.with_undecided([Reason::InitialValue.because(description)]), kept)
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
