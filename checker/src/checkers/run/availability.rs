//! Checks which sides of a partition answer their clients.
//!
//! A partition forces a choice between consistency and availability, and a store may promise
//! either. A *consistent* store refuses requests where a majority of a key's replicas cannot be
//! reached, and answers elsewhere. An *available* store answers on every side, and repairs the
//! differences later. Each promise is checked from the history alone: the nemesis records which
//! nodes were partitioned and when, final reads show which nodes are replicas of a key, and each
//! operation has its node and its outcome.
//!
//! | | side with a majority of the key's replicas | any other side |
//! |---|---|---|
//! | `majority-availability` | answers | refuses; no later read shows a write that it failed |
//! | `total-availability` | answers | answers |
//!
//! One answer without a majority breaks the first promise. The modules `refusal` and `sides` define
//! when a side counts as not answering, and how many requests a verdict needs. The verdict is
//! `Unknown` if no partition had enough requests on all of its sides. It is also `Unknown` if a
//! side answered too little while the machine starved its nodes: a history cannot show whether a
//! side refused on purpose, because a node also refuses at once when the node that it needs is
//! late.
//!
//! Final reads show the replicas of a key since the last reconfiguration. So the first promise is
//! not checked for earlier partitions.
//!
//! Source: Gilbert and Lynch, "Brewer's Conjecture", SIGACT News 2002 (availability: every request
//! to a non-failing node is answered); Bailis et al., "Highly Available Transactions", VLDB 2013
//! (total availability, and that of a majority).

use crate::algorithms::durability::{Act, Copies, Key};
use crate::algorithms::service::cut::Cut;
use crate::algorithms::service::refusal::{self, UnansweredRequests};
use crate::algorithms::service::sides::{Duty, Sides};
use crate::finding::{Checker, Finding};
use crate::gaps::reason::Reason;
use crate::histories::prose::{count, grouped};
use crate::history::History;
use crate::keyspace::Keyspace;
use crate::operation::{Operation, Outcome};

use super::starvation::starved;

/// Checks which sides of a partition answer their clients.
pub struct Availability {
    keyspace: Keyspace,
    promise: Guarantee,
    replicas: Option<usize>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Guarantee {
    /// The side with a majority of the replicas answers, and the others refuse.
    Majority,
    /// Every side answers.
    Total,
}

impl Availability {
    /// Checks for `keyspace` that the side with a majority answers, and no other.
    pub fn majority(keyspace: impl Into<Keyspace>) -> Availability {
        Availability { keyspace: keyspace.into(), promise: Guarantee::Majority, replicas: None }
    }

    /// Checks for `keyspace` that every side answers.
    pub fn total(keyspace: impl Into<Keyspace>) -> Availability {
        Availability { keyspace: keyspace.into(), promise: Guarantee::Total, replicas: None }
    }

    /// Sets how many replicas each key has. A key of which fewer are known is not checked, because
    /// the majority could be on any side.
    #[must_use]
    pub fn with_replicas(self, replicas: usize) -> Availability {
        Availability { replicas: Some(replicas), ..self }
    }

    /// Returns whether `side` must answer or refuse requests for a key with these replicas; `None`
    /// if that is not known.
    fn duty(&self, side: &[String], key: &Key<'_>, copies: &Copies<'_>) -> Option<Duty> {
        if self.promise == Guarantee::Total {
            return Some(Duty::Answer);
        }
        if copies.lack(key, self.replicas).is_some() {
            return None;
        }
        let holders = copies.held.iter().map(Act::node);
        let here = holders.filter(|node| side.iter().any(|member| member == node)).count();
        Some(if here * 2 > copies.held.len() { Duty::Answer } else { Duty::Refuse })
    }

    /// Whether `cut` had enough requests for a verdict on every side. For majority availability, at
    /// least one side must have had to refuse: if no side did, the answers of a majority prove
    /// nothing.
    fn is_judged(&self, cut: &Cut, sides: &Sides<'_>) -> bool {
        let enough = |place: usize, duty: Duty| sides.were_asked_enough((cut.fault, place, duty));
        let places = 0..cut.sides.len();
        let refused = places.clone().any(|place| enough(place, Duty::Refuse));
        let any = |place: usize| enough(place, Duty::Answer) || enough(place, Duty::Refuse);
        places.into_iter().all(any) && (refused || self.promise == Guarantee::Total)
    }
}

impl Checker for Availability {
    fn name(&self) -> &'static str {
        match self.promise {
            Guarantee::Majority => "majority-availability",
            Guarantee::Total => "total-availability",
        }
    }

    fn check(&self, history: &History) -> Finding {
        let keys = Key::all(history, &self.keyspace);
        let mut cuts = Cut::all(history);
        if self.promise == Guarantee::Majority {
            let reconfigured = last_reconfiguration(history);
            cuts.retain(|cut| cut.began_after(reconfigured));
        }
        let mut sides = Sides::of(cuts);
        for key in &keys {
            let copies = Copies::of(key);
            let asked = key.acts().map(|act| &history.operations()[act.number as usize]);
            sides.assign(asked, |side| self.duty(side, key, &copies));
        }
        let mut anomalies = Vec::new();
        anomalies.extend(refusal::answered_without_majority(&sides));
        anomalies.extend(keys.iter().find_map(|key| refusal::refused_and_seen(key, &sides)));
        let silence = UnansweredRequests::first(&sides);
        let excuse = starved(history).zip(silence.as_ref());
        let excuse = excuse.map(|(why, silence)| format!("; only {}, but {why}", silence.told()));
        if excuse.is_none() {
            anomalies.extend(silence.and_then(|silence| silence.anomaly()));
        }
        let judged = sides.cuts().iter().filter(|cut| self.is_judged(cut, &sides)).count();
        let reason = match (anomalies.is_empty(), judged) {
            (false, _) => None,
            (true, 0) => Some(Reason::NotExercised),
            (true, _) => excuse.is_some().then_some(Reason::Starved),
        };
        let summary = summary(&sides, judged) + &excuse.unwrap_or_default();
        Finding::new(self.name(), &summary)
            .with_undecided(reason.map(|it| it.because(&summary)))
            .in_keyspace(&self.keyspace)
            .with_anomalies(anomalies)
    }
}

/// Returns when the assignment of keys to nodes last changed, in nanoseconds since the run began; 0
/// if it never did. Final reads show the replicas of a key since then, and not during earlier
/// partitions.
fn last_reconfiguration(history: &History) -> u64 {
    let faults = history.faults();
    let changes = faults.iter().filter(|fault| fault.kind == "reconfigure");
    changes.filter_map(|change| change.end.or(change.begin)).max().unwrap_or(0)
}

/// Formats the counts: `2 of 3 clean cuts …; where an answer was owed 412 of 412 operations
/// answered, elsewhere 0 of 97 (96 refused for certain)`.
fn summary(sides: &Sides<'_>, judged: usize) -> String {
    let asked = |duty| sides.count(duty, |_| true);
    let answered = |duty| grouped(sides.count(duty, Operation::is_ok));
    let told = format!(
        "{judged} of {} with enough requests on every side; where availability is required, {} of {} answered",
        count(sides.cuts().len(), "complete partition"),
        answered(Duty::Answer),
        count(asked(Duty::Answer), "operation"),
    );
    if asked(Duty::Refuse) == 0 {
        return told;
    }
    let certain = sides.count(Duty::Refuse, |operation| operation.outcome == Outcome::Fail);
    format!(
        "{told}, elsewhere {} of {} ({} definitely failed)",
        answered(Duty::Refuse),
        grouped(asked(Duty::Refuse)),
        grouped(certain)
    )
}
