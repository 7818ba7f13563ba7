//! Checks that clients are always answered, whichever faults are in force.
//!
//! An outage is a time in which clients had requests open and got no answer
//! ([`Outage`](crate::algorithms::service::Outage)). A store may promise that there is none to clients whose requests
//! need nothing that the faults of a run affect: those that read and write with the quorums of one data
//! centre, while others are cut off or lost.
//!
//! The verdict is `Unknown` if nothing was asked, and if an outage was too long while the machine starved
//! the nodes.
//!
//! Source: Gilbert and Lynch, "Brewer's Conjecture", SIGACT News 2002 (every request to a non-failing node
//! is answered); the limit turns that into a safety property.

use std::time::Duration;

use crate::AnomalyKind;
use crate::algorithms::durability::Act;
use crate::algorithms::service::{NO_TIMES, Outage, asked_by_load};
use crate::finding::{Anomaly, Checker, Finding};
use crate::gaps::reason::Reason;
use crate::histories::prose::{LabelledOperations, count, ms};
use crate::history::History;
use crate::keyspace::Keyspace;

use super::starvation::starved;

/// Checks that clients never go without an answer for long.
pub struct Uninterrupted {
    keyspace: Keyspace,
    /// The longest outage that is accepted, in nanoseconds.
    limit: u64,
}

impl Uninterrupted {
    /// Checks that no outage of `keyspace` is longer than `limit`.
    pub fn new(keyspace: impl Into<Keyspace>, limit: Duration) -> Uninterrupted {
        let limit = u64::try_from(limit.as_nanos()).unwrap_or(u64::MAX);
        Uninterrupted { keyspace: keyspace.into(), limit }
    }

    fn judge(&self, history: &History) -> Finding {
        let asked = asked_by_load(history, &self.keyspace);
        let longest = Outage::longest(&asked).filter(|_| history.has_times());
        let Some(outage) = longest else {
            let why = if asked.is_empty() {
                Reason::NothingSucceeded.because("no operation was invoked")
            } else {
                Reason::NoRealTime.because(NO_TIMES)
            };
            return Finding::unknown(self.name(), &why.preceded_by("nothing was checked: "));
        };
        let answered = asked.iter().filter(|act| act.is_ok()).count();
        let summary = format!(
            "{} invoked, {answered} answered; longest outage {}",
            count(asked.len(), "operation"),
            ms(outage.length())
        );
        if outage.length() <= self.limit {
            return Finding::new(self.name(), summary);
        }
        if let Some(why) = starved(history) {
            let summary = format!("{summary}, while the machine was busy: {why}");
            return Finding::unknown(self.name(), &Reason::Starved.because(summary));
        }
        let is_open = |act: &&Act<'_>| {
            let ended = act.entry.completed_at();
            act.entry.began_at <= outage.to && ended.is_none_or(|ended| ended > outage.from)
        };
        let first = asked.iter().find(is_open).expect("an outage has an open request").operation();
        let cast = LabelledOperations::new([&first]);
        let because = format!(
            "{} From {} to {}, clients had requests open such as {}, and none was answered. \
             However they must be served within {}, whichever faults are active: a contradiction.",
            cast.introduction(),
            ms(outage.from),
            ms(outage.to),
            cast.label(&first),
            ms(self.limit),
        );
        let anomaly = Anomaly::new(AnomalyKind::Outage, first.key.clone(), cast.witness(), because);
        Finding::new(self.name(), summary).with_anomalies(vec![anomaly])
    }
}

impl Checker for Uninterrupted {
    fn name(&self) -> &'static str {
        "uninterrupted"
    }

    fn check(&self, history: &History) -> Finding {
        self.judge(history).in_keyspace(&self.keyspace)
    }
}
