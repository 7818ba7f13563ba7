//! Classifies every element of a set as stable, lost or never read, like Jepsen's `set-full`.
//!
//! Only reads by clients are used. The terms are Jepsen's:
//!
//! | | |
//! |---|---|
//! | stable | in every read from some moment on |
//! | stale | stable, but missed for a while after it was known; the summary says for how long |
//! | lost | known, and missed by the last reads to begin |
//! | never read | no read began after it was known |
//! | recovered | read, although its add was never acknowledged |
//! | unexpected | read, although no add can explain it by then |
//! | duplicated | listed twice by one read |
//!
//! An element is known once its add is acknowledged, or a read that shows it has ended. Lost,
//! unexpected and duplicated elements are `Invalid`; stale ones only if the set must be
//! linearizable. If no element became stable, nothing was shown and the verdict is `Unknown`. Keys
//! with removes are not checked.
//!
//! In a run, the last reads of clients may only lag. There an element is lost if a final read misses it
//! when it is due, whatever other reads show: see `durability/deadline`.
//!
//! Source: Jepsen's `set-full` checker; `durability/elements` lists the differences.

mod final_reads;

use crate::AnomalyKind;
use crate::algorithms::durability::{
    Decision, Element, Elements, Fate, Key, Origins, Usage, obligations,
};
use crate::finding::{Anomaly, AwaitedData, Checker, Finding, Needs};
use crate::gaps::reason::Reason;
use crate::histories::prose::{LabelledOperations, began, count, grouped, ms};
use crate::history::History;
use crate::keyspace::Keyspace;
use crate::notes::RoundKind;
use crate::verdict::obligation::{Obligation, Requirement, Status};
use crate::verdict::tally::{KeyResult, Tally};

/// The rounds that read a set as clients do.
pub(super) const ROUND_KINDS: [RoundKind; 2] = [RoundKind::Ordinary, RoundKind::Transactions];

const LOST: AnomalyKind = AnomalyKind::LostElement;

/// Checks every element that clients added to a set.
pub struct SetFull {
    keyspace: Keyspace,
    is_linearizable: bool,
    is_inserted: bool,
}

impl SetFull {
    /// Checks the keys of `keyspace`. Elements may appear late, but must then stay.
    pub fn new(keyspace: impl Into<Keyspace>) -> SetFull {
        SetFull { keyspace: keyspace.into(), is_linearizable: false, is_inserted: false }
    }

    /// Also requires that no read misses an element once it is known.
    #[must_use]
    pub fn linearizable(self) -> SetFull {
        SetFull { is_linearizable: true, ..self }
    }

    /// Treats a write as the insert of an element, instead of an overwrite.
    #[must_use]
    pub fn of_inserts(self) -> SetFull {
        SetFull { is_inserted: true, ..self }
    }
}

impl Checker for SetFull {
    fn name(&self) -> &'static str {
        "set"
    }

    fn needs(&self) -> Needs {
        let requirement = Requirement::Elements { is_inserted: self.is_inserted };
        Needs {
            awaited_data: Some(AwaitedData::Elements),
            missing_as: Some(AnomalyKind::LostElement),
            obligations: Some(requirement.in_keyspace(&self.keyspace)),
            ..Needs::default()
        }
    }

    fn check(&self, history: &History) -> Finding {
        let mut sum = Sum::default();
        let mut judged = Vec::new();
        for key in sets(history, &self.keyspace, self.is_inserted) {
            let elements = Elements::of(&key);
            if elements.len() > 0 {
                let judgement = self.judge(&key, &elements, &mut sum);
                judged.push((key.name().to_owned(), key.len(), judgement));
            }
        }
        let good =
            if self.is_linearizable { "without a stale element" } else { "without a lost element" };
        let mut finding = Tally::of(judged).finding(self.name(), &self.keyspace, good);
        if let Some(sum) = sum.summary(history.has_times()) {
            finding.summary = format!("{}; {sum}", finding.summary);
        }
        finding
    }
}

/// Returns the obligation of each set that the rounds of one `kind` have read.
pub(super) fn evaluate(
    history: &History,
    keyspace: &Keyspace,
    is_inserted: bool,
    kind: RoundKind,
) -> Vec<Obligation> {
    obligations(&sets(history, keyspace, is_inserted), |key| {
        Some(final_reads::decide(key, &Elements::of(key), kind)?.0)
    })
}

fn sets<'h>(history: &'h History, keyspace: &Keyspace, is_inserted: bool) -> Vec<Key<'h>> {
    let mut keys = Key::all(history, keyspace);
    for key in &mut keys {
        key.is_inserted = is_inserted;
    }
    keys
}

impl SetFull {
    fn judge<'h>(&self, key: &Key<'h>, elements: &Elements<'_, 'h>, sum: &mut Sum) -> KeyResult {
        if Usage::of(key) != Usage::Set {
            return KeyResult::Open(
                Reason::UnsupportedOperation.because("it is not used as a set"),
            );
        }
        if let Some(why) = Usage::Set.unknown(key) {
            return KeyResult::Open(why);
        }
        let mut worst = Worst::default();
        elements.iter().for_each(|element| worst.see(&element));
        let decided = ROUND_KINDS.iter().find_map(|it| final_reads::decide(key, elements, *it));
        // In a run, only the final reads tell a lost element from a late one.
        let seems_lost = worst.lost.take_if(|_| !key.rounds().all().is_empty()).is_some();
        let (status, loss) =
            decided.map_or((Status::Unobserved, None), |(it, loss)| (it.status, loss));
        let is_undecided =
            matches!(status, Status::Pending { .. }) || seems_lost && status == Status::Unobserved;
        if !is_undecided {
            sum.add(elements.iter());
        }
        let mut anomalies = worst.anomalies(key, self.is_linearizable);
        anomalies.extend(loss);
        match (anomalies.is_empty(), worst.is_stable) {
            (false, _) => KeyResult::Broken(anomalies),
            (true, _) if is_undecided => Decision::not_due(),
            (true, true) => KeyResult::Kept,
            (true, false) if elements.were_read() => {
                KeyResult::Open(Reason::NoFinalRead.because("no read showed a stable element"))
            }
            (true, false) => {
                KeyResult::Open(Reason::NothingSucceeded.because("no read was answered"))
            }
        }
    }
}

/// For each kind of violation, the first element that shows it and how many others there are.
#[derive(Default)]
struct Worst<'h> {
    is_stable: bool,
    lost: Option<(Element<'h>, usize)>,
    stale: Option<(Element<'h>, usize)>,
    unexpected: Option<(Element<'h>, usize)>,
    doubled: Option<(Element<'h>, usize)>,
}

impl<'h> Worst<'h> {
    fn see(&mut self, element: &Element<'h>) {
        let fate = element.fate();
        self.is_stable |= fate == Fate::Stable;
        if element.is_unexpected() {
            keep(&mut self.unexpected, element, |it| it.shown_by.map(|read| read.end()));
        }
        if element.doubled.is_some() {
            keep(&mut self.doubled, element, |it| it.doubled.map(|read| read.end()));
        }
        if fate == Fate::Lost {
            keep(&mut self.lost, element, |it| it.known_by().map(|known| known.end()));
        } else if element.missed_when_known().is_some() {
            keep(&mut self.stale, element, |it| it.known_by().map(|known| known.end()));
        }
    }

    fn anomalies(&self, key: &Key<'h>, is_linearizable: bool) -> Vec<Anomaly> {
        let unexpected = self.unexpected.and_then(|(element, _)| {
            Some(Origins::of(key).accuse(element.value, &element.shown_by?))
        });
        let stale = self.stale.filter(|_| is_linearizable);
        let found = [
            unexpected,
            self.doubled.and_then(|(element, more)| doubled(&element, more)),
            self.lost.and_then(|(element, more)| missed(&element, more, true)),
            stale.and_then(|(element, more)| missed(&element, more, false)),
        ];
        found.into_iter().flatten().collect()
    }
}

/// Counts `element`, and keeps the one with the earliest `moment`.
fn keep<'h, M: Ord>(
    place: &mut Option<(Element<'h>, usize)>,
    element: &Element<'h>,
    moment: impl Fn(&Element<'h>) -> Option<M>,
) {
    match place {
        None => *place = Some((*element, 0)),
        Some((first, more)) => {
            *more += 1;
            if moment(element) < moment(first) {
                *first = *element;
            }
        }
    }
}

fn others(more: usize, fate: &str) -> String {
    let verb = if more == 1 { "is" } else { "are" };
    match more {
        0 => String::new(),
        more => format!(" {} of this key {verb} {fate} too.", count(more, "other element")),
    }
}

/// Explains a known element that a read misses, permanently or for a while.
fn missed(element: &Element<'_>, more: usize, is_lost: bool) -> Option<Anomaly> {
    let (known_by, missed_by) = (element.known_by()?, element.missed_when_known()?);
    // If a read made the element known, the proof also needs the add that the element came from.
    let add = element.first_add;
    let told: Vec<_> =
        add.into_iter().chain([known_by, missed_by]).map(|act| act.operation()).collect();
    let (known, missed) = (&told[told.len() - 2], &told[told.len() - 1]);
    let cast = LabelledOperations::new(&told);
    let (late, value) = (cast.label(missed), missed_by.value(element.value));
    let since = cast.before(known, missed);
    let end = match (is_lost, element.shown) {
        (true, None) => format!(
            "However {late} misses {value}, and so does every read that began later: it is lost"
        ),
        (true, Some(last)) => format!(
            "However {late} misses {value}, and no read that began later shows it: the last to show it \
             began at {}. It is lost",
            began(&last.operation())
        ),
        (false, _) if missed.untimed => format!("However {late} misses {value}"),
        (false, _) => format!("However {late} misses {value}, {} later", ms(element.stale_for())),
    };
    let fate = if is_lost { "lost" } else { "stale" };
    Some(Anomaly::new(
        if is_lost { LOST } else { AnomalyKind::StaleRead },
        missed.key.clone(),
        cast.witness(),
        format!(
            "{} Then {value} was known before {late} began, because {since}. {end}: a contradiction.{}",
            cast.introduction(),
            others(more, fate)
        ),
    ))
}

fn doubled(element: &Element<'_>, more: usize) -> Option<Anomaly> {
    let told: Vec<_> =
        element.first_add.into_iter().chain(element.doubled).map(|act| act.operation()).collect();
    let read = told.last()?;
    let cast = LabelledOperations::new(&told);
    Some(Anomaly::new(
        AnomalyKind::DuplicatedElement,
        read.key.clone(),
        cast.witness(),
        format!(
            "{} Then {} lists {} more than once. However a set holds an element once: a contradiction.{}",
            cast.introduction(),
            cast.label(read),
            element.doubled?.value(element.value),
            others(more, "duplicated"),
        ),
    ))
}

/// The number of elements for each fate, over all keys, and how long the stable ones took to become
/// so.
#[derive(Default)]
struct Sum {
    lost: usize,
    never_read: usize,
    stale: usize,
    recovered: usize,
    unexpected: usize,
    duplicated: usize,
    /// For each stable element, how long reads missed it after it was known, in nanoseconds.
    stable_after: Vec<u64>,
}

impl Sum {
    fn add<'h>(&mut self, elements: impl Iterator<Item = Element<'h>>) {
        for element in elements {
            match element.fate() {
                Fate::Lost => self.lost += 1,
                Fate::NeverRead => self.never_read += 1,
                Fate::Stable => {
                    self.stable_after.push(element.stale_for());
                    self.stale += usize::from(element.missed_when_known().is_some());
                }
            }
            self.recovered += usize::from(element.is_recovered());
            self.unexpected += usize::from(element.is_unexpected());
            self.duplicated += usize::from(element.doubled.is_some());
        }
    }

    /// Formats the counts: `40 elements: 38 stable (2 of them stale for a while), 1 lost, 1 never
    /// read; 3 recovered, 0 unexpected, 0 duplicated; known and missed for 0.000 ms (least), 0.000
    /// ms (half), …`.
    fn summary(mut self, has_times: bool) -> Option<String> {
        let stable = self.stable_after.len();
        let elements = stable + self.lost + self.never_read;
        if elements == 0 {
            return None;
        }
        let told = format!(
            "{}: {} stable ({} of them temporarily stale), {} lost, {} never read; {} recovered, \
             {} unexpected, {} duplicated",
            count(elements, "element"),
            grouped(stable),
            grouped(self.stale),
            grouped(self.lost),
            grouped(self.never_read),
            grouped(self.recovered),
            grouped(self.unexpected),
            grouped(self.duplicated),
        );
        if self.stale == 0 || !has_times {
            return Some(told);
        }
        self.stable_after.sort_unstable();
        let quantile = |permille: usize| ms(self.stable_after[(stable - 1) * permille / 1000]);
        let [least, half, most, nearly, worst] = [0, 500, 950, 990, 1000].map(quantile);
        Some(format!(
            "{told}; stale for {least} (min), {half} (p50), {most} (p95), {nearly} (p99), {worst} \
             (max)"
        ))
    }
}
