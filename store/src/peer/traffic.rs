//! The load on one link: a [`Backlog`] for each class of requests.
//!
//! A request is open until its answer arrives, so its wait includes the socket buffers, the network, and
//! the CPU and disk of the other node. The shortest recent round trip does not count as waiting.
//!
//! Clients are refused when their backlog is full. Background transfers wait for room instead. They aim
//! at half the delay, and send one request at a time while clients are limited, so they yield and still
//! finish.

use std::time::{Duration, Instant};

use super::backlog::{Backlog, Fill, Ticket, delay_goal};
use super::message::Ask;
use crate::Bug;

/// The shortest round trip is taken from the last one or two periods of so many deadlines.
const PERIOD_DEADLINES: u32 = 4;
/// The size of a page of records, and the usual limit of one record.
const PAGE_BYTES: usize = 256 << 10;
const RECORD_BYTES: usize = 8 << 10;

/// Who waits for a request, and what it waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Class {
    /// A client, for a read.
    Read,
    /// A client, for the disk of the other node.
    Write,
    /// Hints, repair or a hand-over.
    Background,
    /// Heartbeats, votes and reports: few and small, and never held back.
    Control,
}

impl Class {
    /// The class of a request that was not sent as background work.
    pub(super) fn of(ask: &Ask) -> Class {
        match ask {
            Ask::Read(_) => Class::Read,
            Ask::Write(_) | Ask::Update(_) | Ask::Propose(_) => Class::Write,
            _ => Class::Control,
        }
    }

    pub(super) fn is_of_client(self) -> bool {
        matches!(self, Class::Read | Class::Write)
    }
}

/// The expected size of the answer to `ask`, if that is large.
pub(super) fn answer_bytes(ask: &Ask) -> usize {
    match ask {
        Ask::Copies(_) => PAGE_BYTES,
        Ask::Fetch(_) => RECORD_BYTES,
        _ => 0,
    }
}

/// A request on a link.
#[derive(Clone, Copy, Debug)]
pub struct Sent {
    class: Class,
    ticket: Ticket,
}

impl Sent {
    pub(super) fn class(&self) -> Class {
        self.class
    }
}

/// The open requests of one connection.
#[derive(Debug)]
pub struct Traffic {
    /// The timeout of a client's request.
    deadline: Duration,
    /// By [`Class`].
    backlogs: [Backlog; 4],
    /// The shortest round trips of the previous and the current period, which ends at `period_end`.
    shortest: [Option<Duration>; 2],
    period_end: Instant,
}

impl Traffic {
    /// A connection that is opened `now`.
    pub fn new(deadline: Duration, now: Instant) -> Traffic {
        Traffic { deadline, backlogs: Default::default(), shortest: [None; 2], period_end: now }
    }

    /// Adds a request whose frame and expected answer have so many bytes.
    pub fn enter(&mut self, class: Class, bytes: usize, now: Instant) -> Sent {
        let goal = self.goal(class);
        Sent { class, ticket: self.backlogs[class as usize].enter(bytes, goal, now) }
    }

    /// Removes a request that was answered.
    pub fn answered(&mut self, sent: Sent, now: Instant) {
        if now >= self.period_end {
            self.shortest = [self.shortest[1], None];
            self.period_end = now + self.deadline * PERIOD_DEADLINES;
        }
        let took = now.saturating_duration_since(sent.ticket.entered);
        self.shortest[1] = Some(self.shortest[1].map_or(took, |it| it.min(took)));
        self.timed_out(sent, now);
    }

    /// Removes a request whose answer is no longer expected.
    pub fn timed_out(&mut self, Sent { class, ticket }: Sent, now: Instant) {
        let goal = self.goal(class);
        self.backlogs[class as usize].finish(ticket, goal, now);
    }

    /// Removes a request that never left this node.
    pub fn dropped(&mut self, Sent { class, ticket }: Sent) {
        self.backlogs[class as usize].cancel(ticket);
    }

    /// Whether no client's request would wait any longer for the answer to `sent`.
    pub(super) fn is_overdue(&self, sent: &Sent, now: Instant) -> bool {
        now >= sent.ticket.entered + self.deadline
    }

    /// How full the link is for requests of clients.
    pub fn fill(&self, class: Class, now: Instant) -> Fill {
        if Bug::UnboundedPeerQueue.is_planted() {
            return Fill::Open;
        }
        self.backlogs[class as usize].fill(now)
    }

    /// Whether a background request may be sent now.
    pub fn has_background_room(&self, now: Instant) -> bool {
        let [reads, writes, background, _] = &self.backlogs;
        if Bug::UnboundedPeerQueue.is_planted() {
            true
        } else if reads.is_enforced(now) || writes.is_enforced(now) {
            background.is_empty()
        } else {
            background.is_below_limit()
        }
    }

    /// See [`Backlog::may_be_full_until`].
    pub(super) fn may_be_full_until(&self, class: Class, now: Instant) -> Option<Instant> {
        let backlog = class.is_of_client().then(|| &self.backlogs[class as usize])?;
        backlog.may_be_full_until(delay_goal(self.deadline), now)
    }

    /// The round trip may be that of a standing queue, so it adds at most the goal itself.
    fn goal(&self, class: Class) -> Duration {
        let delay = delay_goal(self.deadline);
        let round_trip = self.shortest.into_iter().flatten().min().unwrap_or_default();
        match class {
            Class::Background => round_trip + delay / 2,
            _ => round_trip.min(delay) + delay,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: Duration = Duration::from_millis(1);

    /// Sends background requests while there is room, and answers them after `took`. Returns their number.
    fn send_window(traffic: &mut Traffic, now: &mut Instant, took: Duration) -> usize {
        let mut window = Vec::new();
        while traffic.has_background_room(*now) {
            window.push(traffic.enter(Class::Background, 0, *now));
        }
        *now += took;
        for sent in &window {
            traffic.answered(*sent, *now);
        }
        window.len()
    }

    #[test]
    fn background_work_uses_an_idle_link_and_goes_on_slowly_while_clients_wait() {
        let mut now = Instant::now();
        let mut traffic = Traffic::new(1000 * MS, now);
        let windows = [(); 3].map(|()| send_window(&mut traffic, &mut now, MS));
        assert_eq!(windows, [32, 64, 128]);
        let write = traffic.enter(Class::Write, 0, now);
        traffic.answered(write, now + 400 * MS);
        now += 600 * MS;
        assert_eq!(send_window(&mut traffic, &mut now, 2000 * MS), 1);
        assert_eq!(send_window(&mut traffic, &mut now, MS), 32);
    }

    #[test]
    fn distance_is_no_queue() {
        let mut now = Instant::now();
        let mut traffic = Traffic::new(1000 * MS, now);
        for _ in 0..5 {
            let writes = [(); 500].map(|()| traffic.enter(Class::Write, 0, now));
            assert_eq!(traffic.fill(Class::Write, now + 299 * MS), Fill::Open);
            now += 300 * MS;
            for write in writes {
                traffic.answered(write, now);
            }
        }
    }
}
