//! Replays a report in the order of its revisions.
//!
//! Where several unanswered requests fit a revision, a first pass keeps all their outcomes for each
//! key. That takes polynomial time and accuses no correct store, but forgets how the keys depend on
//! each other. So a bounded search then tries these requests one by one.

use hashbrown::HashSet;

use super::index::{Index, Revision, Source};
use super::store::Store;
use super::unanswered::{Candidate, Gap, apply_any, explains};
use super::violation::{Checked, Violation, describe_sighting};
use crate::AnomalyKind;
use crate::gaps::reason::{Reason, Undecided};
use crate::histories::etcd::Operation;
use crate::histories::prose::{abbreviate, enumerate};
use crate::search::{Budget, Spent};

/// The search may take this many steps more than the first pass did.
const SEARCH_STEPS: usize = 100_000;

/// Why a report is not valid.
pub(super) enum Stop<'r> {
    Invalid(Violation<'r>),
    Unknown(Undecided),
}

impl<'r> From<Violation<'r>> for Stop<'r> {
    fn from(violation: Violation<'r>) -> Stop<'r> {
        Stop::Invalid(violation)
    }
}

/// Returns the number of revisions that remain ambiguous, which is 0 if an execution was found.
pub(super) fn check<'r>(index: &Index<'r>, budget: &Budget) -> Result<usize, Stop<'r>> {
    match (Replay { index, budget: budget.clone(), steps: 0 }).run() {
        // Earlier requests may have left keys, and unanswered ones may be among them.
        Err(Stop::Invalid(violation))
            if index.first > 1
                && (violation.evidence.is_none()
                    || index.revisions.range(..index.first).next().is_some()
                    || !index.unplaced_before(index.first).is_empty()) =>
        {
            Err(Stop::Unknown(Reason::InitialValue.because(format!(
                "the report begins at revision {}, and its results depend on earlier ones",
                index.first
            ))))
        }
        result => result,
    }
}

/// The state of a replay after some revision.
#[derive(Clone)]
struct Execution<'r> {
    store: Store<'r>,
    /// The updates that certainly have taken effect, among those that were candidates.
    used: HashSet<*const Operation>,
    /// How many of the unplaced updates have taken effect, at least.
    unplaced_used: usize,
}

/// A revision for which the search has candidates left.
struct Choice<'r> {
    before: Execution<'r>,
    untried: Vec<Candidate<'r>>,
}

struct Replay<'a, 'r> {
    index: &'a Index<'r>,
    budget: Budget,
    steps: usize,
}

impl<'r> Replay<'_, 'r> {
    fn run(&mut self) -> Result<usize, Stop<'r>> {
        let mut store = Store::empty_at(self.index.first);
        for (_, slot) in self.index.revisions.range(..self.index.first) {
            slot.observers.iter().try_for_each(|observer| store.execute(observer))?;
        }
        let start = Execution { store, used: HashSet::new(), unplaced_used: 0 };
        let mut execution = start.clone();
        let mut ambiguous = 0;
        while let Some(candidates) = self.advance(&mut execution)? {
            self.apply(&mut execution, &candidates);
            ambiguous += 1;
        }
        if ambiguous == 0 {
            return Ok(0);
        }
        self.budget.configurations = 2 * self.steps + SEARCH_STEPS;
        match self.search(start) {
            Err(Stop::Unknown(_)) if !self.budget.is_stopped() => Ok(ambiguous),
            result => result.map(|()| 0),
        }
    }

    /// Searches depth-first, most recent request first. Reports the attempt that got furthest.
    fn search(&mut self, mut execution: Execution<'r>) -> Result<(), Stop<'r>> {
        let mut choices = Vec::new();
        let mut furthest = None;
        loop {
            match self.advance(&mut execution) {
                Ok(None) => return Ok(()),
                Ok(Some(untried)) => choices.push(Choice { before: execution, untried }),
                Err(Stop::Invalid(violation)) => {
                    furthest.take_if(|(revision, _)| *revision < execution.store.revision);
                    furthest.get_or_insert((execution.store.revision, violation));
                }
                Err(unknown) => return Err(unknown),
            }
            while choices.pop_if(|choice| choice.untried.is_empty()).is_some() {}
            let Some(choice) = choices.last_mut() else { break };
            execution = choice.before.clone();
            self.steps += execution.store.size() + execution.used.len();
            self.apply(&mut execution, choice.untried.pop().as_slice());
        }
        let (_, mut violation) = furthest.expect("each attempt ended with a violation");
        violation.claim += ", and no other choice of unanswered requests gets further";
        Err(violation.into())
    }

    /// Replays up to the next revision that has several candidates, and returns them.
    fn advance(
        &mut self,
        execution: &mut Execution<'r>,
    ) -> Result<Option<Vec<Candidate<'r>>>, Stop<'r>> {
        let index = self.index;
        let unseen = Revision::default();
        let slot = |revision| index.revisions.get(&revision).unwrap_or(&unseen);
        loop {
            let store = &mut execution.store;
            let observers = &slot(store.revision).observers;
            self.charge(1 + observers.len())?;
            observers.iter().try_for_each(|observer| store.execute(observer))?;
            if store.revision >= index.last {
                return Ok(None);
            }
            let next = slot(store.revision + 1);
            if let Some(update) = next.updates.first() {
                store.execute(update)?;
                store.revision += 1;
                update_explains_sightings(update, next)?;
                continue;
            }
            let candidates = self.candidates(execution, next);
            match candidates.len() {
                0 => return Err(self.unexplained(execution.store.revision + 1, next).into()),
                1 => self.apply(execution, &candidates),
                _ => return Ok(Some(candidates)),
            }
        }
    }

    fn candidates(&mut self, execution: &Execution<'r>, slot: &Revision<'r>) -> Vec<Candidate<'r>> {
        let revision = execution.store.revision + 1;
        let mut requests: Vec<_> = slot.sole_writer.into_iter().collect();
        let unplaced = self.index.unplaced_before(revision);
        if requests.is_empty() && execution.unplaced_used < unplaced.len() {
            let is_unused = |it: &&Operation| !execution.used.contains(&std::ptr::from_ref(*it));
            requests.extend(unplaced.iter().copied().filter(is_unused));
        }
        requests.extend(slot.observers.iter().filter(|it| it.input.revoked_lease().is_some()));
        let deadline = self.index.first_to_reach(revision).time;
        requests.retain(|request| request.call <= deadline);
        self.steps += requests.len();
        let gap = Gap { index: self.index, store: &execution.store, sightings: &slot.sightings };
        // Equal requests that have all begun are interchangeable.
        let mut distinct = HashSet::new();
        let mut candidates = Vec::new();
        for request in requests {
            let fitting = gap.candidates(request);
            if !fitting.is_empty() && distinct.insert((&request.input, request.revision())) {
                candidates.extend(fitting);
            }
        }
        candidates
    }

    fn apply(&self, execution: &mut Execution<'r>, candidates: &[Candidate<'r>]) {
        apply_any(&mut execution.store, candidates);
        execution.store.revision += 1;
        let slot = self.index.revisions.get(&execution.store.revision);
        if slot.is_none_or(|slot| slot.sole_writer.is_none())
            && candidates.iter().all(|candidate| candidate.operation.revision().is_none())
        {
            execution.unplaced_used += 1;
            if let [only] = candidates {
                execution.used.insert(only.operation);
            }
        }
    }

    fn charge(&mut self, steps: usize) -> Result<(), Stop<'r>> {
        self.steps += steps;
        let spent = if self.budget.is_stopped() {
            Spent::Stopped
        } else if self.steps > self.budget.configurations {
            Spent::Configurations(self.budget.configurations)
        } else {
            return Ok(());
        };
        Err(Stop::Unknown(spent.reason().because(format!("the replay gave up {spent}"))))
    }

    fn unexplained(&self, revision: i64, slot: &Revision<'r>) -> Violation<'r> {
        let mark = self.index.first_to_reach(revision);
        let changes: Vec<_> = slot.sightings.iter().map(describe_sighting).collect();
        let with = if changes.is_empty() { "" } else { " with " };
        let fact = format!("revision {revision} exists{with}{}", abbreviate(&enumerate(&changes)));
        let evidence = slot.sightings.last().map_or(mark.source, |sighting| sighting.source);
        let kind = AnomalyKind::UnexplainedRevision;
        let violation = if let Some(writer) = slot.sole_writer {
            let why = if writer.call > mark.time {
                "began after that revision"
            } else {
                "its guard or its other steps do not fit that revision"
            };
            Violation::new(kind, writer, format!("alone writes that value, and {why}"))
        } else {
            let claim = "found it, and no request that had begun can have created it";
            Violation::new(kind, mark.source, claim.to_owned())
        };
        violation.given(Some(evidence), fact)
    }
}

/// Checks the sightings that the replay does not reach: events, and reads without a revision.
fn update_explains_sightings<'r>(update: &'r Operation, slot: &Revision<'r>) -> Checked<'r> {
    for sighting in &slot.sightings {
        let is_replayed = matches!(sighting.source, Source::Request(it) if it.revision().is_some());
        if !is_replayed && !explains(update.steps(), sighting) {
            let claim = format!("has {} there", abbreviate(&describe_sighting(sighting)));
            let fact = format!("revision {} was taken", update.output.revision);
            return Err(Violation::new(AnomalyKind::ConflictingRevisions, sighting.source, claim)
                .given(Some(Source::Request(update)), fact));
        }
    }
    Ok(())
}
