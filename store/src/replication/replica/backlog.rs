//! The [backlog](crate::peer::backlog) of this node's own disk.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use super::Replica;
use crate::config::Limits;
use crate::peer::backlog::{Alarm, Backlog, Fill, Ticket, delay_goal};

/// The writes that are queued in the engine.
pub(super) struct DiskBacklog {
    /// With the time for which a write may wait.
    backlog: Mutex<(Backlog, Duration)>,
    alarm: Alarm,
}

impl Default for DiskBacklog {
    fn default() -> DiskBacklog {
        let goal = delay_goal(Duration::from_millis(Limits::default().deadline_ms));
        DiskBacklog { backlog: Mutex::new((Backlog::default(), goal)), alarm: Alarm::default() }
    }
}

impl DiskBacklog {
    /// Adds a batch of this size.
    pub(super) fn enter(&self, bytes: usize) -> Ticket {
        let now = Instant::now();
        let (backlog, goal) = &mut *self.lock();
        let ticket = backlog.enter(bytes, *goal, now);
        self.alarm.raise(backlog.may_be_full_until(*goal, now));
        ticket
    }

    /// Removes a batch that is durable or has failed.
    pub(super) fn finish(&self, ticket: Ticket) {
        let now = Instant::now();
        let (backlog, goal) = &mut *self.lock();
        backlog.finish(ticket, *goal, now);
        self.alarm.raise(backlog.may_be_full_until(*goal, now));
    }

    fn lock(&self) -> MutexGuard<'_, (Backlog, Duration)> {
        self.backlog.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Replica {
    /// Sets the timeout of a client's request, from which the limit of the backlog follows.
    pub(crate) fn set_deadline(&self, deadline: Duration) {
        self.shared.backlog.lock().1 = delay_goal(deadline);
        self.note_deadline(deadline);
    }

    /// Whether the queue of the disk may be full. This is far cheaper than [`Replica::fill`].
    pub(crate) fn may_be_full(&self) -> bool {
        self.shared.backlog.alarm.is_raised()
    }

    /// How full the queue of the disk is.
    pub(crate) fn fill(&self, now: Instant) -> Fill {
        self.shared.backlog.lock().0.fill(now)
    }
}
