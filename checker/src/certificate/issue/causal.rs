//! Builds certificates of causal consistency and of the session guarantees.

use crate::algorithms::orders::patterns::convergent_order;
use crate::algorithms::orders::registers::Registers;
use crate::algorithms::orders::sorting::causal_order;
use crate::certificate::Certificate;
use crate::checkers::{Causal, Sessions};
use crate::history::History;
use crate::keyspace::Keyspace;
use crate::properties::Property;
use crate::search::Budget;

/// Returns a certificate of causal consistency. A valid one has causes before effects.
pub(super) fn of_causality(history: &History, budget: &Budget) -> Certificate {
    let (registers, finding) = Causal::new(Keyspace::all()).within(budget.clone()).decide(history);
    let order = || lines(&registers, &causal_order(&registers).unwrap_or_default());
    Certificate::unverified(Property::Causal, history, finding, order).verified(history)
}

/// Returns a certificate of the session guarantees. If possible, a valid one also has the writes in
/// the order of their versions, which makes it cheap to verify.
pub(super) fn of_sessions(history: &History, budget: &Budget) -> Certificate {
    let (registers, finding) =
        Sessions::new(Keyspace::all()).within(budget.clone()).decide(history);
    let order = || {
        let causal = causal_order(&registers).unwrap_or_default();
        lines(&registers, &convergent_order(&registers, &causal, budget).unwrap_or(causal))
    };
    Certificate::unverified(Property::Sessions, history, finding, order).verified(history)
}

fn lines(registers: &Registers<'_>, order: &[u32]) -> Vec<usize> {
    order.iter().map(|step| registers.entry(*step).invoked as usize + 1).collect()
}
