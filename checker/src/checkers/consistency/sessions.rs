//! Checks the session guarantees: no client finds the store older than it had seen it before.
//!
//! There are four guarantees for single sessions, which can be selected separately: read your
//! writes, monotonic reads, monotonic writes, writes follow reads. A session is a process. Replies
//! contain no versions, so a guarantee counts as broken if no order of the writes of each key
//! explains what the sessions saw. The guarantees hold across keys: a session that sees a write
//! also sees what the writer's session had done before, on any key. `orders::versions` describes
//! the assumptions, the algorithm, and what it cannot find.
//!
//! Source: Terry et al., "Session Guarantees for Weakly Consistent Replicated Data", 1994.
//!
//! By default real time does not order writes, which suits stores that order versions by a clock or a quorum.
//! Under clock skew, a lost update appears as a violated session guarantee.

use super::sources::check_store;
use crate::algorithms::orders::patterns::thin_air_reads;
use crate::algorithms::orders::registers::Registers;
use crate::algorithms::orders::sessions::promises::SessionGuarantee;
use crate::algorithms::orders::sessions::versions;
use crate::finding::{Checker, Finding};
use crate::history::History;
use crate::keyspace::Keyspace;
use crate::search::Budget;

/// Checks the session guarantees.
pub struct Sessions {
    keyspace: Keyspace,
    promises: Vec<SessionGuarantee>,
    is_real_time: bool,
    budget: Budget,
}

impl Sessions {
    /// Checks all four guarantees on the keys of `keyspace`.
    pub fn new(keyspace: impl Into<Keyspace>) -> Sessions {
        Sessions {
            keyspace: keyspace.into(),
            promises: SessionGuarantee::ALL.to_vec(),
            is_real_time: false,
            budget: Budget::default(),
        }
    }

    /// Checks only the guarantees in `promises`.
    #[must_use]
    pub fn promising(self, promises: &[SessionGuarantee]) -> Sessions {
        let asked = SessionGuarantee::ALL.into_iter().filter(|promise| promises.contains(promise));
        Sessions { promises: asked.collect(), ..self }
    }

    /// Also assumes real-time order for writes: one that was acknowledged before another write of
    /// its key began is the older one.
    #[must_use]
    pub fn in_real_time(self) -> Sessions {
        Sessions { is_real_time: true, ..self }
    }

    /// Sets the budget, which limits the search for the sources of repeated values.
    #[must_use]
    pub fn within(self, budget: Budget) -> Sessions {
        Sessions { budget, ..self }
    }

    /// Returns the finding, with the store that it is about.
    pub(crate) fn decide<'h>(&self, history: &'h History) -> (Registers<'h>, Finding) {
        let (registers, ruling) =
            check_store(history.ledger(), &self.keyspace, &self.budget, |store| {
                let mut anomalies = thin_air_reads(store);
                match versions::broken(store, &self.promises, self.is_real_time, &self.budget) {
                    Ok(broken) => anomalies.extend(broken),
                    Err(spent) if anomalies.is_empty() => return Err(spent),
                    Err(_) => {}
                }
                Ok(anomalies)
            });
        let names: Vec<String> = self.promises.iter().map(SessionGuarantee::to_string).collect();
        // The anomalies name what is violated. A list of all guarantees would accuse the others too.
        let good = if ruling.is_broken() {
            "consistent with the session guarantees".to_owned()
        } else {
            format!("consistent with {}", names.join(", "))
        };
        (registers, ruling.finding(self.name(), &self.keyspace, &good))
    }
}

impl Checker for Sessions {
    fn name(&self) -> &'static str {
        "session guarantees"
    }

    fn check(&self, history: &History) -> Finding {
        self.decide(history).1
    }
}
