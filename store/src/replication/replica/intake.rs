//! Decides which sources may repair this node now, so that a record reaches it about once.
//!
//! A node that has missed much would get each record from hints, from its own exchange, and from that of
//! every other replica. So the first source that delivers in bulk has the turn, and periodic exchanges
//! with others end until it is done. Hints always take the turn, because they cannot be left out.
//!
//! A source in another data centre that delivers in bulk must wait until this node has compared with
//! the replicas in its own. It then sends only what these lack too.
//!
//! Small differences defer nothing. Neither do the exchanges of `KV.REPAIR`, of reaping and of catching
//! up, for which something waits. All times are those since the start of the node.

use std::collections::BTreeMap;
use std::sync::{MutexGuard, PoisonError};
use std::time::Duration;

use super::Replica;
use crate::cluster::ring::NodeId;

/// A source delivers in bulk if it sends so many bytes within a period.
const BULK_BYTES: usize = 256 << 10;
const PERIOD: Duration = Duration::from_secs(1);
/// A source loses its turn after this time without a record.
const PAUSE: Duration = Duration::from_millis(500);
/// After this time without a distant source in bulk, near replicas come first again.
const FAR_PAUSE: Duration = Duration::from_secs(10);

/// Where missed records come from.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Source {
    Hints,
    /// An exchange that this node has begun with another.
    Pull(NodeId),
    /// An exchange that another node has begun.
    Push(NodeId),
}

/// The source that repairs this node.
#[derive(Debug)]
struct Turn {
    source: Source,
    last_record: Duration,
    last_bulk: Duration,
}

/// The repairs that this node receives.
#[derive(Debug, Default)]
pub(crate) struct Intake {
    /// The bytes of each source in the period that ends at `period_end`.
    bytes: BTreeMap<Source, usize>,
    period_end: Duration,
    turn: Option<Turn>,
    last_far_bulk: Option<Duration>,
    must_ask_near: bool,
}

impl Intake {
    /// Notes a record from `source`, which `is_far` if it is in another data centre.
    fn receive(&mut self, source: Source, is_far: bool, bytes: usize, now: Duration) {
        if now >= self.period_end {
            self.bytes.clear();
            self.period_end = now + PERIOD;
        }
        let total = self.bytes.entry(source.clone()).or_default();
        *total += bytes;
        let is_bulk = *total >= BULK_BYTES;
        if is_bulk && is_far {
            self.must_ask_near |= self.last_far_bulk.is_none_or(|it| now > it + FAR_PAUSE);
            self.last_far_bulk = Some(now);
        }
        if is_bulk && (source == Source::Hints || self.has_turn(&source, now)) {
            self.turn = Some(Turn { source, last_record: now, last_bulk: now });
        } else if let Some(turn) = self.turn.as_mut().filter(|turn| turn.source == source) {
            turn.last_record = now;
        }
    }

    /// Whether a periodic exchange may go on.
    fn admits(&self, source: &Source, is_far: bool, now: Duration) -> bool {
        self.has_turn(source, now) && !(is_far && self.must_ask_near)
    }

    /// Whether the turn is free, or that of `source`.
    fn has_turn(&self, source: &Source, now: Duration) -> bool {
        self.turn.as_ref().is_none_or(|turn| {
            turn.source == *source
                || now > (turn.last_record + PAUSE).min(turn.last_bulk + 2 * PERIOD)
        })
    }

    /// Whether distant sources wait for comparisons with the replicas in this data centre.
    pub(crate) fn must_ask_near(&self) -> bool {
        self.must_ask_near
    }

    /// Notes that these comparisons are done.
    pub(crate) fn asked_near(&mut self, now: Duration) {
        self.must_ask_near = false;
        self.last_far_bulk = Some(now);
    }
}

impl Replica {
    /// Notes that `source` has delivered records that this node may have missed.
    pub(crate) fn note_repair(&self, source: Source, bytes: usize) {
        let is_far = self.is_far(&source);
        self.intake().receive(source, is_far, bytes, self.age());
    }

    /// Whether a periodic exchange may go on.
    pub(crate) fn admits_repair(&self, source: &Source) -> bool {
        self.intake().admits(source, self.is_far(source), self.age())
    }

    pub(crate) fn intake(&self) -> MutexGuard<'_, Intake> {
        self.intake.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn is_far(&self, source: &Source) -> bool {
        matches!(source, Source::Pull(node) | Source::Push(node) if !self.placement.get().is_near(node))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::replication::version::test_records::node;

    fn ms(millis: u64) -> Duration {
        Duration::from_millis(millis)
    }

    #[test]
    fn one_source_repairs_in_bulk_at_a_time_and_hints_come_first() {
        let [pull, push] = [Source::Pull(node("n1")), Source::Push(node("n2"))];
        let mut intake = Intake::default();
        intake.receive(pull.clone(), false, 1000, ms(0));
        assert!(intake.admits(&push, false, ms(1)), "a small repair defers nothing");
        intake.receive(pull.clone(), false, BULK_BYTES, ms(2));
        intake.receive(push.clone(), false, BULK_BYTES, ms(3));
        assert!(intake.admits(&pull, false, ms(4)) && !intake.admits(&push, false, ms(4)));
        intake.receive(Source::Hints, false, BULK_BYTES, ms(5));
        assert!(!intake.admits(&pull, false, ms(500)) && intake.admits(&push, false, ms(506)));
    }

    #[test]
    fn a_trickle_does_not_keep_the_turn() {
        let mut intake = Intake::default();
        intake.receive(Source::Hints, false, BULK_BYTES, ms(0));
        (10..40).for_each(|tick| intake.receive(Source::Hints, false, 100, ms(tick * 100)));
        assert!(intake.admits(&Source::Pull(node("n1")), false, ms(3900)));
    }

    #[test]
    fn a_distant_source_goes_on_after_the_near_ones_were_asked() {
        let far = Source::Push(node("east"));
        let mut intake = Intake::default();
        intake.receive(far.clone(), true, BULK_BYTES, ms(0));
        assert!(intake.must_ask_near() && !intake.admits(&far, true, ms(60_000)));
        intake.asked_near(ms(60_000));
        intake.receive(far.clone(), true, BULK_BYTES, ms(61_000));
        assert!(intake.admits(&far, true, ms(61_000)));
    }
}
