//! Checks counters without final reads, for which the user named neither a property nor a model.
//!
//! Each indeterminate add can double the search for a linearization. If the search gives up, `counter`
//! decides. The finding names which did.

use crate::checkers::objects::{PerKey, counter};
use crate::finding::{Checker, Finding, Verdict};
use crate::gaps::reason::Reason;
use crate::history::History;
use crate::keyspace::Keyspace;
use crate::properties::Property;

/// Checks linearizability if that is cheap, and else `counter`.
pub(super) struct InferredCounter {
    pub(super) keyspace: Keyspace,
    pub(super) search: Box<dyn Checker>,
}

impl Checker for InferredCounter {
    fn name(&self) -> &'static str {
        self.search.name()
    }

    fn check(&self, history: &History) -> Finding {
        let searched = self.search.check(history);
        if searched.verdict() != Verdict::Unknown {
            return searched;
        }
        let check = |name, check_key| {
            PerKey { name, keyspace: self.keyspace.clone(), check_key }.check(history)
        };
        let mut sums = check(Property::Counter.name(), counter::check);
        if sums.verdict() == Verdict::Valid {
            let order = check(self.name(), |report, entries| {
                counter::check_monotonic(report, entries)
                    .and(Err(Reason::SearchLimit.because("the search gave up")))
            });
            if order.verdict() == Verdict::Invalid {
                return order;
            }
            sums.summary += "; linearizability was not decided: -p linearizability tries harder";
        }
        if sums.verdict() == Verdict::Unknown { searched } else { sums }
    }
}
