//! Reduces a history that has no valid order to the fewest operations that show why, and names the
//! anomaly.
//!
//! The search stops at a line past which no order can be continued. The violation is therefore in
//! what was invoked before that line, and operations that had not returned by then need not have
//! taken effect. From these operations `shrink` keeps the fewest that still have no valid order.
//! The result is small enough to recognise a named anomaly ([`Explained::named`]). A witness
//! without a name comes with a report of how far its best order gets.

use hashbrown::HashSet;

use super::backjumping::Accesses;
use crate::AnomalyKind;
use crate::finding::Anomaly;
use crate::histories::prose::{LabelledOperations, enumerate};
use crate::ledger::{Entry, Ledger};
use crate::model::Model;
use crate::operation::Operation;
use crate::search::{Budget, Found, Interval, Meter, Stuck, metered, observed};
use crate::shrink::{self, gallop};

/// The parts of an explanation that depend on the model.
pub(crate) trait Explained: Model {
    /// The weaker properties to suggest when the search gives up, as an argument of `-p`.
    const WEAKER_PROPERTIES: Option<&'static str> = None;

    /// Returns an anomaly of `all` that can be recognised without a search, if there is one.
    fn find_without_search(
        &self,
        _ledger: &Ledger,
        _all: &[Interval<Self::Call>],
    ) -> Option<Anomaly> {
        None
    }

    /// Whether [`Explained::find_without_search`] finds every violation that `all` can have, so that no search
    /// is needed.
    fn is_decided_without_search(&self, _all: &[Interval<Self::Call>]) -> bool {
        false
    }

    /// Converts `calls` for the search by backjumping, if that supports the model.
    fn accesses(&self, _calls: &[Interval<Self::Call>]) -> Option<Accesses> {
        None
    }

    /// Returns an update that leaves what `update` leaves, and requires no more of the state.
    fn relaxed(&self, update: &Self::Call) -> Self::Call {
        update.clone()
    }

    /// Returns the named anomaly that a minimal witness shows, if its pattern has a name.
    fn named(&self, witness: &Witness<'_, Self::Call>) -> Option<Anomaly>;
}

/// The fewest operations that have no valid order, sorted by invocation.
pub(crate) struct Witness<'l, C> {
    pub(crate) ledger: &'l Ledger,
    /// Each operation with its interval, reduced to what the violation needs.
    pub(crate) members: Vec<(Operation, Interval<C>)>,
}

impl<'l, C> Witness<'l, C> {
    /// Pairs each of `intervals` with its operation.
    pub(crate) fn of(ledger: &'l Ledger, intervals: impl IntoIterator<Item = Interval<C>>) -> Self {
        let members = intervals.into_iter().map(|it| (ledger.operation(it.entry), it));
        Witness { ledger, members: members.collect() }
    }

    /// Returns the operations, each with a label.
    pub(crate) fn cast(&self) -> LabelledOperations<'_> {
        LabelledOperations::new(self.operations())
    }

    /// Returns the operations without their intervals.
    pub(crate) fn operations(&self) -> impl Iterator<Item = &Operation> {
        self.members.iter().map(|(operation, _)| operation)
    }

    /// Builds an anomaly of this `kind` with all operations of the witness; `sentence` explains it
    /// by their labels.
    pub(crate) fn anomaly(&self, kind: AnomalyKind, sentence: &str) -> Anomaly {
        let cast = self.cast();
        Anomaly::new(
            kind,
            self.members.first().and_then(|(operation, _)| operation.key.clone()),
            cast.witness(),
            format!("{} {sentence}", cast.introduction()),
        )
    }
}

/// Shrinks a few `intervals` without a valid order to the fewest that have none, and explains them.
pub(crate) fn explain<M: Explained>(
    model: &M,
    ledger: &Ledger,
    intervals: &[Interval<M::Call>],
) -> Anomaly {
    let start = Stuck { line: 0, state: model.init() };
    explain_without(model, ledger, intervals, &HashSet::new(), &start, &Budget::default())
}

/// Shrinks `intervals` to the fewest that have no valid order, and explains them. *Requires* that they
/// have none even without the entries `left_out`. These are never part of the witness.
pub(crate) fn explain_without<M: Explained>(
    model: &M,
    ledger: &Ledger,
    intervals: &[Interval<M::Call>],
    left_out: &HashSet<u32>,
    stuck: &Stuck<M::State>,
    budget: &Budget,
) -> Anomaly {
    let prefix = shortest_failing_prefix(model, intervals, left_out, stuck.line, budget);
    let places = indexes_without(&prefix, left_out);
    // All searches of one explanation share one budget. When it is spent, the witness stays larger.
    let (mut meter, mut minimal) = (Meter::default(), true);
    let kept = shrink::minimal(&places, |kept| {
        let (model, part) = model.part(&prefix, kept);
        match metered(&model, &observed(&model, part), budget, &mut meter) {
            Found::None(_) => Some(true),
            Found::Order => Some(false),
            Found::Spent(..) => {
                minimal = false;
                None
            }
        }
    });
    let (model, part) = model.part(&prefix, &kept);
    let found = metered(&model, &observed(&model, part.clone()), budget, &mut Meter::default());
    let stuck = match found {
        Found::None(stuck) => stuck,
        Found::Order | Found::Spent(..) => stuck.clone(),
    };
    let witness = Witness::of(ledger, part);
    model.named(&witness).unwrap_or_else(|| unnamed(&model, &witness, &stuck, minimal))
}

/// Returns the indexes of the `intervals` whose entries are not `left_out`.
pub(super) fn indexes_without<C>(intervals: &[Interval<C>], left_out: &HashSet<u32>) -> Vec<usize> {
    (0..intervals.len()).filter(|at| !left_out.contains(&intervals[*at].entry)).collect()
}

/// Returns the shortest prefix of `intervals` that has no valid order. It can end after `line`,
/// where the search stopped, because the search drops an order as soon as it contradicts a later
/// reply.
fn shortest_failing_prefix<M: Model>(
    model: &M,
    intervals: &[Interval<M::Call>],
    left_out: &HashSet<u32>,
    line: u32,
    budget: &Budget,
) -> Vec<Interval<M::Call>> {
    let returns = intervals.iter().filter(|interval| interval.is_certain());
    let mut lines: Vec<u32> = returns.map(|i| i.returned).filter(|own| *own >= line).collect();
    lines.sort_unstable();
    let mut meter = Meter::default();
    let has_order = |line: &u32| {
        let prefix = up_to(model, intervals, *line);
        let (model, part) = model.part(&prefix, &indexes_without(&prefix, left_out));
        metered(&model, &observed(&model, part), budget, &mut meter) == Found::Order
    };
    let earliest = lines.get(gallop(&lines, has_order)).or(lines.last());
    up_to(model, intervals, earliest.copied().unwrap_or(line))
}

/// Returns the history up to `line`. Updates that had not returned by then become ones that may
/// never have happened; reads are left out.
pub(super) fn up_to<M: Model>(
    model: &M,
    intervals: &[Interval<M::Call>],
    line: u32,
) -> Vec<Interval<M::Call>> {
    let in_time = |interval: &Interval<M::Call>| interval.returned <= line;
    let cut = |interval: &Interval<M::Call>| {
        let returned = if in_time(interval) { interval.returned } else { Entry::NEVER };
        Interval { returned, ..interval.clone() }
    };
    let is_in_prefix = |interval: &&Interval<M::Call>| {
        interval.invoked < line && (in_time(interval) || !model.is_read(&interval.call))
    };
    intervals.iter().filter(is_in_prefix).map(cut).collect()
}

/// Explains a witness without a named anomaly: no order works, and this is how far the best one
/// gets.
pub(super) fn unnamed<M: Model>(
    model: &M,
    witness: &Witness<'_, M::Call>,
    stuck: &Stuck<M::State>,
    minimal: bool,
) -> Anomaly {
    let cast = witness.cast();
    let labels: Vec<String> =
        witness.operations().map(|operation| cast.label(operation).to_owned()).collect();
    let returns = |operation: &&Operation| operation.completed == Some(stuck.line as usize);
    let stop = witness.operations().find(returns).map(|operation| {
        format!(
            " The best of them ends in a {} that holds {}, from which {} cannot follow in time.",
            model.noun(),
            model.describe(witness.ledger, &stuck.state),
            cast.label(operation)
        )
    });
    let sentence = format!(
        "Every order of {} was tried in which an operation that had ended before another began \
         comes first: in each, some operation has a result that is impossible in the state of the \
         {}.{}{}",
        enumerate(&labels),
        model.noun(),
        stop.unwrap_or_default(),
        if minimal { " Leave out any one of them, and an order exists." } else { "" },
    );
    witness.anomaly(AnomalyKind::NotLinearizable, &sentence)
}
