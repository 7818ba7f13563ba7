//! Reduces a history that the guided search has refuted to a counterexample.
//!
//! Leaving out one update of a value leaves out all of them, so a long history is first shrunk by
//! whole values and single reads, with the guided search as the test. The result is usually short
//! enough for the general [explanation](explain), which tries to leave out each operation.

use hashbrown::{HashMap, HashSet};

use super::{Decision, Guided, Refutation, decide, refuted_part};
use crate::AnomalyKind;
use crate::algorithms::linearizability::explanation::{Explained, Witness, explain, up_to};
use crate::finding::Anomaly;
use crate::histories::prose::count;
use crate::ledger::Ledger;
use crate::search::{Budget, Found, Interval, Meter, observed, search};
use crate::shrink::{self, gallop};

/// The most operations that the general explanation is given.
const SHORT: usize = 48;
/// The steps that shrinking may take for each operation.
const STEPS_PER_OPERATION: usize = 30;
/// The steps that it may take in any case, and that the general explanation gets.
const STEPS_MIN: usize = 300_000;

/// Explains why `intervals` have no valid order.
pub(crate) fn counterexample<M: Explained<Call: Guided>>(
    model: &M,
    ledger: &Ledger,
    intervals: Vec<Interval<M::Call>>,
    Refutation { part, suspects }: Refutation<M::Call>,
    budget: &Budget,
) -> Anomaly {
    let steps = STEPS_MIN + STEPS_PER_OPERATION * intervals.len();
    let budget = Budget { configurations: steps.min(budget.configurations), ..budget.clone() };
    let mut shrinker = Shrinker { model, budget, meter: Meter::default() };
    let part = part.or_else(|| {
        let Shrinker { budget, meter, .. } = &mut shrinker;
        (intervals.len() > SHORT).then(|| refuted_part(&intervals, &suspects, budget, meter))?
    });
    let mut part = part.unwrap_or(intervals);
    for shrink in [Shrinker::by_values, Shrinker::by_time, Shrinker::by_values] {
        if part.len() > SHORT {
            part = shrink(&mut shrinker, part);
        }
    }
    explain_part(model, ledger, part)
}

/// Explains `part`, which must have no valid order.
pub(crate) fn explain_part<M: Explained<Call: Guided>>(
    model: &M,
    ledger: &Ledger,
    part: Vec<Interval<M::Call>>,
) -> Anomaly {
    let (model, part) = model.without(part, &HashSet::new());
    let budget = Budget { configurations: STEPS_MIN, ..Budget::default() };
    if part.len() <= SHORT
        && Guided::suit_general_search(&part)
        && let (Found::None(stuck), _) = search(&model, &observed(&model, part.clone()), &budget)
    {
        return explain(&model, ledger, &part, &stuck, &budget);
    }
    let members = part.into_iter().map(|interval| (ledger.operation(interval.entry), interval));
    let witness = Witness { ledger, members: members.collect() };
    model.named(&witness).unwrap_or_else(|| {
        let sentence = format!(
            "Then these {} need an order that respects real time. However in each such order, some \
             operation has a result that is impossible in the state of the {}: a contradiction.",
            count(witness.members.len(), "operation"),
            model.noun(),
        );
        witness.anomaly(AnomalyKind::NotLinearizable, &sentence)
    })
}

/// Shrinks histories without a valid order. When the budget is spent, they stay larger.
struct Shrinker<'m, M> {
    model: &'m M,
    budget: Budget,
    meter: Meter,
}

impl<M: Explained<Call: Guided>> Shrinker<'_, M> {
    /// Whether `part` is shown to have no valid order; `None` once the budget is spent. `cost` is
    /// the number of operations from which it was selected.
    fn is_refuted(&mut self, part: &[Interval<M::Call>], cost: usize) -> Option<bool> {
        (0..cost / 4).try_for_each(|_| self.meter.take(&self.budget, 0)).ok()?;
        Some(matches!(decide(part, &self.budget, &mut self.meter), Some(Decision::Refuted(_))))
    }

    /// Leaves out as many reads and whole values as possible.
    #[expect(clippy::needless_pass_by_value, reason = "it has the signature of `by_time`")]
    fn by_values(&mut self, whole: Vec<Interval<M::Call>>) -> Vec<Interval<M::Call>> {
        let (mut groups, mut of_value) = (Vec::<Vec<usize>>::new(), HashMap::new());
        for (index, Interval { call, .. }) in whole.iter().enumerate() {
            let group = match self.model.written(call) {
                Some(value) => *of_value.entry(value).or_insert(groups.len()),
                None if self.model.is_read(call) => groups.len(),
                None => continue,
            };
            groups.resize_with(groups.len().max(group + 1), Vec::new);
            groups[group].push(index);
        }
        let model = self.model;
        let part = |kept: &[&Vec<usize>]| {
            let mut indexes: Vec<usize> = kept.iter().copied().flatten().copied().collect();
            indexes.sort_unstable();
            model.part(&whole, &indexes).1
        };
        let groups: Vec<&Vec<usize>> = groups.iter().collect();
        let part =
            part(&shrink::minimal(&groups, |kept| self.is_refuted(&part(kept), whole.len())));
        Guided::relax(&part, &(0..part.len() as u32).collect::<Vec<_>>())
    }

    /// Cuts `whole` after an early return up to which it is refuted.
    fn by_time(&mut self, whole: Vec<Interval<M::Call>>) -> Vec<Interval<M::Call>> {
        let certain = whole.iter().filter(|interval| interval.is_certain());
        let mut lines: Vec<u32> = certain.map(|interval| interval.returned).collect();
        lines.sort_unstable_by(|one, other| other.cmp(one));
        let mut shortest = None;
        gallop(&lines, |line| {
            let prefix = up_to(self.model, &whole, *line);
            let is_refuted = self.is_refuted(&prefix, whole.len()) == Some(true);
            if is_refuted {
                shortest = Some(prefix);
            }
            is_refuted
        });
        shortest.unwrap_or(whole)
    }
}
