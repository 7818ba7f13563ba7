//! Checks counters for which the user named neither a property nor a model.
//!
//! Each indeterminate add can double the search for a linearization. So the search gets a number of
//! steps in proportion to the history, and then `counter` decides. The finding names which did.

use super::parse::Counter;
use super::{Window, for_each_read};
use crate::checkers::consistency::linearizability::Linearizability;
use crate::checkers::objects::frontier::{Frontier, Mark};
use crate::checkers::objects::values::show;
use crate::checkers::objects::{Decided, PerKey, Report};
use crate::finding::{Checker, Finding, Verdict};
use crate::history::History;
use crate::keyspace::Keyspace;
use crate::ledger::Entry;
use crate::search::Budget;

const CONFIGURATIONS_MIN: usize = 100_000;
const CONFIGURATIONS_PER_OPERATION: usize = 50;

/// Checks linearizability if that is cheap, and else `counter`.
pub(crate) struct InferredCounter {
    pub(crate) keyspace: Keyspace,
    pub(crate) budget: Budget,
}

impl Checker for InferredCounter {
    fn name(&self) -> &'static str {
        "linearizability"
    }

    fn checks_linearizability(&self) -> bool {
        true
    }

    fn check(&self, history: &History) -> Finding {
        let searched = self.search(history);
        if searched.verdict != Verdict::Unknown {
            return searched;
        }
        let check = |name, check_key| {
            PerKey { name, keyspace: self.keyspace.clone(), check_key }.check(history)
        };
        let mut sums = check("counter", super::check);
        if sums.verdict == Verdict::Valid {
            let order = check(self.name(), observed_adds_stay);
            if order.verdict == Verdict::Invalid {
                return order;
            }
            sums.summary += "; linearizability was not decided: -p linearizability tries harder";
        }
        if sums.verdict == Verdict::Unknown { searched } else { sums }
    }
}

impl InferredCounter {
    fn search(&self, history: &History) -> Finding {
        let keys = history.ledger().by_key(&self.keyspace);
        let operations = keys.iter().map(|key| key.entries.len()).fold(0, usize::max);
        let steps = CONFIGURATIONS_MIN.max(CONFIGURATIONS_PER_OPERATION * operations);
        let budget =
            Budget { configurations: steps.min(self.budget.configurations), ..self.budget.clone() };
        Linearizability::guessed(self.keyspace.clone()).within(budget).check(history)
    }
}

/// Checks what linearizability implies for two reads in a row: a grow-only counter does not fall,
/// and the indeterminate increments that one read needs remain in the next.
fn observed_adds_stay(report: &mut Report<'_>, entries: &[&Entry]) -> Decided {
    let (ledger, counter) = (report.ledger, Counter::parse(report.ledger, entries)?);
    let only_grows = counter.adds.iter().all(|add| add.amount >= 0);
    let acked = |window: &Window<'_, '_>| window.concurrent.bounds().shifted_by(window.due_sum);
    let (mut sums, mut surpluses) = (Vec::new(), Vec::new());
    for_each_read(&counter, &mut |window| {
        let sum = Mark { entry: window.read.entry, position: window.read.sum.low };
        sums.extend(only_grows.then_some(sum));
        surpluses.push(Mark { position: sum.position - acked(window).high, ..sum });
    });
    let (sums, surpluses) = (Frontier::new(sums), Frontier::new(surpluses));
    for_each_read(&counter, &mut |window| {
        let (read, lowest) = (window.read, acked(window).low + window.indeterminate.bounds().low);
        let surplus = surpluses.reached_before(read.entry);
        let with_surplus = surplus.map(|mark| Mark { position: lowest + mark.position, ..mark });
        for floor in sums.reached_before(read.entry).into_iter().chain(with_surplus) {
            if read.sum.high < floor.position {
                report.add("new-old inversion", [floor.entry, read.entry], |[first, second]| {
                    format!(
                        "Then {first} completed before {second} began. With the adds in between, \
                         the counter was at least {}. However {second} returned {}",
                        counter.show(floor.position),
                        show(ledger, read.entry.reply)
                    )
                });
            }
        }
    });
    Err("the search gave up".to_owned())
}
