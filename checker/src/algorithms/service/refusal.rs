//! Three violations by one side of a partition: it answers although it must refuse, a write that it
//! refused is read later, or it refuses although it must answer.
//!
//! One answer proves the first, and one read the second. The third needs a threshold: a busy
//! machine causes single timeouts, but a side that refuses on purpose does so every time. Therefore
//! a side counts as refusing if it acknowledged fewer than nine of ten operations, or fewer than
//! half of the reads or of the updates of one key.

use std::collections::BTreeMap;

use hashbrown::HashSet;

use crate::AnomalyKind;
use crate::algorithms::durability::{Act, Key, Origins};
use crate::algorithms::service::sides::{ASKED_MIN, Duty, Side, Sides};
use crate::finding::Anomaly;
use crate::histories::prose::{LabelledOperations, count};
use crate::ledger::Datum;
use crate::operation::{Operation, Outcome};

/// Of ten operations, a side that answers acknowledges at least this many.
const ANSWERED_OF_TEN: usize = 9;

/// Returns the first answer of a side that could not reach a majority.
pub(crate) fn answered_without_majority(sides: &Sides<'_>) -> Option<Anomaly> {
    let answers = sides.with(Duty::Refuse).flat_map(|(side, asked)| {
        let answered = asked.iter().filter(|operation| operation.is_ok());
        answered.map(move |operation| (side, asked, *operation))
    });
    let (side, asked, first) = answers.min_by_key(|(_, _, operation)| operation.completed)?;
    let cast = LabelledOperations::new([first]);
    let because = format!(
        "{} Then {} was answered by {} while {}, and that side has no majority of the key's \
         replicas. However requests must fail without a majority, and {} of {} sent there \
         succeeded: a contradiction.",
        cast.introduction(),
        cast.label(first),
        first.node.as_deref().unwrap_or("a node"),
        sides.told(side),
        answered(asked),
        count(asked.len(), "operation"),
    );
    let kind = AnomalyKind::AnswerWithoutMajority;
    Some(Anomaly::new(kind, first.key.clone(), cast.witness(), because))
}

/// Returns the first read of `key` that shows an update which a side without a majority had failed.
pub(crate) fn refused_and_seen(key: &Key<'_>, sides: &Sides<'_>) -> Option<Anomaly> {
    let refused = sides.with(Duty::Refuse).flat_map(|(_, asked)| asked);
    let refused = refused.filter(|operation| operation.outcome == Outcome::Fail);
    let refused: HashSet<usize> = refused.map(|operation| operation.invoked).collect();
    let updates = key.acts().filter(|act| refused.contains(&(act.entry.invoked as usize)));
    let refused: HashSet<Datum> = updates.filter_map(|update| update.written()).collect();
    let shows = |read: &Act<'_>| read.shown().iter().any(|value| refused.contains(value));
    let reads = key.acts().filter(|act| !act.is_update()).filter(shows);
    Origins::of(key).first_fault(reads)
}

/// A side of a partition that had to answer and did not.
pub(crate) struct UnansweredRequests<'s, 'h> {
    sides: &'s Sides<'h>,
    side: &'s Side,
    /// The unanswered requests: all of that side, or those of one kind for one key.
    asked: Vec<&'h Operation>,
    /// Whether `asked` holds only reads, or only updates, of one key.
    alike: bool,
}

impl<'s, 'h> UnansweredRequests<'s, 'h> {
    /// Returns the first side of `sides` that had to answer and did not, either for one key or in
    /// general.
    pub(crate) fn first(sides: &'s Sides<'h>) -> Option<UnansweredRequests<'s, 'h>> {
        sides.with(Duty::Answer).find_map(|(side, asked)| {
            let silence = |asked, alike| UnansweredRequests { sides, side, asked, alike };
            let refused = refused_alike(asked).map(|refused| silence(refused, true));
            refused.or_else(|| is_silent(asked).then(|| silence(asked.to_vec(), false)))
        })
    }

    /// Describes the violation: `0 of 5 updates of k:2 were answered while fault 1 cut n1 off from
    /// n2 n3`.
    pub(crate) fn told(&self) -> String {
        let what = match self.asked.first().filter(|_| self.alike) {
            Some(first) if first.is_update() => "update",
            Some(_) => "read",
            None => "operation",
        };
        let key = self.asked.first().filter(|_| self.alike).and_then(|first| first.key.as_deref());
        let (answered, asked) = (answered(&self.asked), count(self.asked.len(), what));
        let of = key.map_or_default(|key| format!(" of {key}"));
        format!("{answered} of {asked}{of} were answered while {}", self.sides.told(self.side))
    }

    /// Returns the violation as an anomaly whose witness is the first operation without an answer.
    pub(crate) fn anomaly(&self) -> Option<Anomaly> {
        let open = self.asked.iter().filter(|operation| !operation.is_ok());
        let first = *open.min_by_key(|operation| operation.completed)?;
        let cast = LabelledOperations::new([first]);
        let because = format!(
            "{} Then {} was sent to {} while {}, and got no answer ({}). However that side must \
             stay available: of {} like it sent there, {} were answered.",
            cast.introduction(),
            cast.label(first),
            first.node.as_deref().unwrap_or("a node"),
            self.sides.told(self.side),
            first.error.as_deref().unwrap_or("no reason was given"),
            count(self.asked.len(), "operation"),
            answered(&self.asked),
        );
        let kind = AnomalyKind::AvailabilityViolation;
        Some(Anomaly::new(kind, first.key.clone(), cast.witness(), because))
    }
}

/// Whether a side answered fewer than nine of ten operations.
fn is_silent(asked: &[&Operation]) -> bool {
    asked.len() >= 2 * ASKED_MIN && answered(asked) * 10 < asked.len() * ANSWERED_OF_TEN
}

/// Returns all reads, or all updates, of the first key for which most of them were refused.
fn refused_alike<'h>(asked: &[&'h Operation]) -> Option<Vec<&'h Operation>> {
    let mut alike = BTreeMap::<(Option<&str>, bool), Vec<&Operation>>::new();
    for operation in asked {
        let kind = (operation.key.as_deref(), operation.is_update());
        alike.entry(kind).or_default().push(operation);
    }
    let refused =
        |asked: &Vec<&Operation>| asked.len() >= ASKED_MIN && answered(asked) * 2 < asked.len();
    alike.into_values().find(refused)
}

fn answered(asked: &[&Operation]) -> usize {
    asked.iter().filter(|operation| operation.is_ok()).count()
}
