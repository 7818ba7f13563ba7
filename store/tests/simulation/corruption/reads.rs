//! Checks every read of a run with corruption, for the policies that the checker of registers does not cover.

use std::collections::BTreeSet;

use store::Policy;
use store::replication::request::Outcome as Reply;

use super::Extent;
use crate::operation::{Operation, Outcome};
use crate::plan::{KEYS, name};
use crate::witness::number;
use crate::world::World;

impl World {
    /// Checks all answers so far, and then accepts what cannot be repaired. *Requires* an idle cluster.
    pub(crate) fn conclude_corruption(&mut self) -> Vec<String> {
        let Some(extent) = self.plan.corruption else { return Vec::new() };
        // Faults may have failed every operation so far. The final check has the last reads too.
        let is_answered = |it: &Operation| {
            KEYS[it.key].policy == Policy::Register && matches!(it.outcome, Outcome::Ok(_))
        };
        let has_answers = self.clients.operations.iter().any(is_answered);
        let mut violations = if has_answers { self.check_registers() } else { Vec::new() };
        violations.extend(self.check_reads());
        if self.accept_losses() {
            self.corruption.count("accepted loss");
            // The earlier answers are checked, and later ones may be stale.
            self.careless.may_be_stale.extend(&self.corruption.forfeited);
            let is_wrong = extent == Extent::Tolerable;
            violations.extend(
                is_wrong
                    .then(|| "enough copies were intact, and a range is not repaired".to_owned()),
            );
        }
        violations
    }

    /// Checks that each read with a strict quorum has seen the writes that were acknowledged before it began.
    fn check_reads(&self) -> Vec<String> {
        let (operations, mut violations) = (&self.clients.operations, Vec::new());
        let mut acknowledged = Vec::<&Operation>::new();
        for (_, index, begins) in &self.clients.story {
            let operation = &operations[*index];
            let (key, policy) = (operation.key, self.plan.policy(operation.key));
            if !*begins && operation.is_written() {
                acknowledged.push(operation);
            }
            let Outcome::Ok(Reply::Read(record)) = &operation.outcome else { continue };
            if !*begins || KEYS[key].is_sloppy || policy == Policy::Register {
                continue;
            }
            let values = record.iter().flat_map(|it| it.record().values());
            let values: BTreeSet<u64> = values.map(|it| number(&it)).collect();
            let all = || operations.iter().filter(|it| it.key == key);
            let is_missed = |write: &&&Operation| {
                if policy == Policy::Lww {
                    // All clocks agree, so a write wins over those that began before it.
                    !all().filter(|it| it.began >= write.began).any(|later| {
                        later.is_write() && values == later.value().into_iter().collect()
                    })
                } else {
                    let is_replaced = |value| all().any(|it| it.saw().contains(&value));
                    write.value().is_some_and(|it| !values.contains(&it) && !is_replaced(it))
                        || write.saw().iter().any(|it| values.contains(it))
                }
            };
            if let Some(write) = acknowledged.iter().filter(|it| it.key == key).find(is_missed) {
                let (read, write) = (operation.number, write.number);
                violations.push(format!(
                    "{}: the read {read} of {values:?} has missed {write}",
                    name(key)
                ));
            }
        }
        violations
    }
}
