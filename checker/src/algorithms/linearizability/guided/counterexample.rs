//! Reduces a history that the guided search has refuted to a minimal counterexample.
//!
//! It starts from a relaxation, if one is refuted too, and takes its shortest prefix without an order.
//! From that it leaves out reads and values, with the guided search as the test. Leaving out one update
//! of a value leaves out all of them ([`Model::part`](crate::model::Model::part)), so values are the
//! smallest units. A part that has an order keeps it when it shrinks further, so one pass suffices.

use hashbrown::{HashMap, HashSet};

use super::{Decision, Guided, Refutation, decide, refuted_part};
use crate::AnomalyKind;
use crate::algorithms::linearizability::explanation::{Explained, Witness, unnamed, up_to};
use crate::finding::Anomaly;
use crate::histories::prose::count;
use crate::ledger::Ledger;
use crate::search::{Budget, Found, Interval, Meter, observed, search};
use crate::shrink::{self, gallop};

/// The steps that shrinking may take for each operation.
const STEPS_PER_OPERATION: usize = 30;
/// The steps that it may take in any case.
const STEPS_MIN: usize = 300_000;
/// The steps in which the general search may find out how far the best order gets.
const STEPS_FOR_BEST_ORDER: usize = 30_000;

/// Explains why `intervals` have no valid order.
pub(crate) fn counterexample<M: Explained<Call: Guided>>(
    model: &M,
    ledger: &Ledger,
    intervals: Vec<Interval<M::Call>>,
    Refutation { part, suspects, line }: Refutation<M::Call>,
    budget: &Budget,
) -> Anomaly {
    let steps = STEPS_MIN + STEPS_PER_OPERATION * intervals.len();
    let budget = Budget { configurations: steps.min(budget.configurations), ..budget.clone() };
    let mut meter = Meter::default();
    let part = part.or_else(|| refuted_part(&intervals, &suspects, &budget, &mut meter));
    let mut shrinker = Shrinker { model, budget, meter, is_minimal: true };
    let prefix = shrinker.by_time(part.unwrap_or(intervals), line);
    let (model, part) = model.without(shrinker.by_values(&prefix), &HashSet::new());
    explain(&model, ledger, part, shrinker.is_minimal)
}

/// Explains `part`, which must have no valid order.
fn explain<M: Explained<Call: Guided>>(
    model: &M,
    ledger: &Ledger,
    part: Vec<Interval<M::Call>>,
    is_minimal: bool,
) -> Anomaly {
    let witness = Witness::of(ledger, part.clone());
    model.named(&witness).unwrap_or_else(|| {
        let budget = Budget { configurations: STEPS_FOR_BEST_ORDER, ..Budget::default() };
        if Guided::suit_general_search(&part)
            && let (Found::None(stuck), _) = search(model, &observed(model, part), &budget)
        {
            return unnamed(model, &witness, &stuck, is_minimal);
        }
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
    /// Whether every part that was tried has been decided.
    is_minimal: bool,
}

impl<M: Explained<Call: Guided>> Shrinker<'_, M> {
    /// Whether `part` is shown to have no valid order; `None` once the budget is spent. `cost` is
    /// the number of operations from which it was selected.
    fn is_refuted(&mut self, part: &[Interval<M::Call>], cost: usize) -> Option<bool> {
        let has_budget = (0..=cost / 4).all(|_| self.meter.take(&self.budget, 0).is_ok());
        let decision = has_budget.then(|| decide(part, &self.budget, &mut self.meter)).flatten();
        self.is_minimal &= matches!(decision, Some(Decision::Order(_) | Decision::Refuted(_)));
        has_budget.then_some(matches!(decision, Some(Decision::Refuted(_))))
    }

    /// Cuts `whole` after the first return up to which it is refuted. It has an order before `line`.
    fn by_time(&mut self, whole: Vec<Interval<M::Call>>, line: u32) -> Vec<Interval<M::Call>> {
        let returns = whole.iter().filter(|it| it.is_certain()).map(|it| it.returned);
        let mut lines: Vec<u32> = returns.filter(|own| *own >= line).collect();
        lines.sort_unstable();
        let mut shortest = None;
        gallop(&lines, |line| {
            let prefix = up_to(self.model, &whole, *line);
            let is_refuted = self.is_refuted(&prefix, prefix.len()) == Some(true);
            if is_refuted {
                shortest = Some(prefix);
            }
            !is_refuted
        });
        shortest.unwrap_or(whole)
    }

    /// Leaves out as many reads and whole values as possible.
    fn by_values(&mut self, whole: &[Interval<M::Call>]) -> Vec<Interval<M::Call>> {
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
            model.part(whole, &indexes).1
        };
        let groups: Vec<&Vec<usize>> = groups.iter().collect();
        let part =
            part(&shrink::minimal(&groups, |kept| self.is_refuted(&part(kept), whole.len())));
        Guided::relax(&part, &(0..part.len() as u32).collect::<Vec<_>>())
    }
}
