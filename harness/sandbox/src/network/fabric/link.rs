//! A directed link that is impaired: its state, and the totals of what happened to its packets.

use std::ops::Range;
use std::time::Duration;

use rand::rngs::ChaCha8Rng;
use serde::{Deserialize, Serialize};

use super::Pair;
use super::cable::Attachment;
use super::fate::{Fate, Line, Passage};
use super::tap::Tap;
use crate::network::impairment::Impairment;

/// Two packets that are sent together wait for each other at any rate, but not this long.
const THROTTLED_MIN: Duration = Duration::from_millis(1);

/// What the detour did with the packets of a directed pair of nodes since the fabric was built.
///
/// Except for packets that are still delayed or have outlasted their impairment, `packets + duplicated == lost + overflowed + cut +
/// delivered`. (`overflowed` may be slightly higher, because a tap can miss whole frames before
/// they are split into packets.)
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct LinkCounters {
    /// Packets received from the sender.
    pub packets: u64,
    /// Packets lost because of the impairment.
    pub lost: u64,
    /// Packets that were duplicated.
    pub duplicated: u64,
    /// Copies that left after one of a later packet.
    pub overtaken: u64,
    /// Copies that left with a flipped bit.
    pub corrupted: u64,
    /// Copies sent to the receiver.
    pub delivered: u64,
    /// Time from arrival to departure in microseconds, summed over all delivered copies.
    pub delay_us: u64,
    /// Packets dropped because a queue was full: that of a link with a limited rate, or one of the
    /// machine.
    pub overflowed: u64,
    /// Copies that were still delayed when their pair was cut.
    pub cut: u64,
    /// Packets that waited over a millisecond for earlier ones because of a limited rate.
    #[serde(default)]
    pub throttled: u64,
}

#[derive(Debug)]
pub(super) struct Route {
    pub(super) from: Attachment,
    pub(super) to: Attachment,
    pub(super) random: ChaCha8Rng,
}

impl Route {
    pub(super) fn pair(&self) -> Pair {
        Pair { from: self.from.port, to: self.to.port }
    }
}

/// A directed link that is or was impaired.
#[derive(Debug)]
pub(super) struct Link {
    pub(super) route: Route,
    impairment: Impairment,
    /// Open while the detour carries the pair.
    pub(super) tap: Option<Tap>,
    line: Line,
    /// Number of the latest packet that has left.
    latest: u64,
    carried: LinkCounters,
}

impl Link {
    pub(super) fn new(route: Route) -> Self {
        Link {
            route,
            impairment: Impairment::default(),
            tap: None,
            line: Line::default(),
            latest: 0,
            carried: LinkCounters::default(),
        }
    }

    /// Applies `impairment` from `now` on. If that is a change, returns the time after which no copy is due unless
    /// an earlier impairment has delayed it.
    pub(super) fn impair(&mut self, impairment: Impairment, now: Duration) -> Option<Duration> {
        let earlier = std::mem::replace(&mut self.impairment, impairment);
        (earlier != impairment).then(|| self.line.adapt(&earlier, &impairment, now))
    }

    /// Removes copies from the link's queue and totals, although they are still under way.
    pub(super) fn disown(&mut self, copies: usize) {
        self.line.leave(copies);
    }

    /// Records a packet from the sender. Returns the copies that will be delivered.
    pub(super) fn arrive(&mut self, now: Duration, bytes: usize) -> impl Iterator<Item = Passage> {
        let carried = &mut self.carried;
        carried.packets += 1;
        carried.throttled += u64::from(self.line.is_busy(now + THROTTLED_MIN));
        let fate = self.line.decide(&self.impairment, &mut self.route.random, now, bytes);
        let copies = match fate {
            Fate::Passes(first, second) => [Some(first), second],
            Fate::Lost | Fate::Refused => [None; 2],
        };
        carried.lost += u64::from(fate == Fate::Lost);
        carried.overflowed += u64::from(fate == Fate::Refused);
        carried.duplicated += u64::from(copies[1].is_some());
        copies.into_iter().flatten()
    }

    /// Records that copies of these packets were sent to the receiver, `delay` after they arrived.
    pub(super) fn depart(&mut self, packets: Range<u64>, delay: Duration, is_corrupt: bool) {
        let copies = packets.end - packets.start;
        self.line.leave(copies as usize);
        self.carried.delivered += copies;
        self.carried.delay_us += delay.as_micros() as u64 * copies;
        self.carried.corrupted += u64::from(is_corrupt);
        if packets.start < self.latest {
            self.carried.overtaken += copies;
        }
        self.latest = self.latest.max(packets.end - 1);
    }

    /// Records that `copies` copies were dropped, because the receiver's cable was full.
    pub(super) fn overflow(&mut self, copies: usize) {
        self.line.leave(copies);
        self.carried.overflowed += copies as u64;
    }

    /// Records that the pair was cut, which discards `copies` delayed copies.
    pub(super) fn sever(&mut self, copies: usize) {
        self.line = Line::default();
        self.carried.cut += copies as u64;
    }

    pub(super) fn carried(&mut self) -> LinkCounters {
        self.carried.overflowed += self.tap.as_ref().map_or(0, Tap::missed);
        self.carried
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::network::nftables::Port;
    use crate::seed::Seed;

    fn link(impairment: Impairment) -> Link {
        let end = |index| Attachment { port: Port(index), mac: [0; 6], tap: index, outlet: index };
        let mut link =
            Link::new(Route { from: end(1), to: end(2), random: Seed(1).stream("link") });
        link.impair(impairment, Duration::ZERO);
        link
    }

    #[test]
    fn every_packet_is_accounted_for() {
        let impairment =
            Impairment { duplicate: 0.3, rate: Some(1_000_000), ..Impairment::flaky() };
        let mut link = link(impairment);
        let mut copies = 0;
        for number in 1..=1000 {
            let now = Duration::from_millis(number);
            let passages: Vec<Passage> = link.arrive(now, 1000).collect();
            copies += passages.len();
            if number % 2 == 0 {
                for passage in &passages {
                    link.depart(number..number + 1, passage.due.saturating_sub(now), false);
                }
                copies -= passages.len();
            }
        }
        link.sever(copies);
        let it = link.carried();
        assert!(
            [it.lost, it.duplicated, it.overflowed, it.cut, it.delivered].iter().all(|&n| n > 0)
        );
        assert_eq!(it.packets + it.duplicated, it.lost + it.overflowed + it.cut + it.delivered);
    }

    #[test]
    fn an_impairment_inherits_no_wait_from_the_one_before() {
        let now = Duration::from_secs(1);
        let brief = Impairment { delay: Duration::from_millis(10), ..Impairment::default() };
        for healed in [
            Impairment { delay: Duration::from_secs(10), ..Impairment::default() },
            Impairment { rate: Some(1000), ..Impairment::default() },
        ] {
            let mut link = link(healed.and(brief));
            assert!(link.arrive(now, 1500).all(|copy| copy.due > now * 10));
            link.impair(brief, now);
            assert_eq!(link.arrive(now, 1500).next().map(|copy| copy.due), Some(now + brief.delay));
        }
    }

    #[test]
    fn only_packets_that_exceed_the_rate_count_as_throttled() {
        let mut link = link(Impairment { rate: Some(100_000_000), ..Impairment::default() });
        // A packet takes 120 µs, so the tenth of a burst is the first to wait a millisecond.
        for micros in [0, 1, 2].into_iter().chain([2000; 11]) {
            assert_eq!(link.arrive(Duration::from_micros(micros), 1500).count(), 1);
        }
        assert_eq!(link.carried().throttled, 2);
    }

    #[test]
    fn a_packet_is_overtaken_when_it_leaves_after_a_later_one() {
        let mut link = link(Impairment::default());
        let now = Duration::ZERO;
        assert_eq!((0..4).flat_map(|_| link.arrive(now, 60).collect::<Vec<_>>()).count(), 4);
        for packets in [1..2, 3..4, 3..4, 2..3] {
            link.depart(packets, Duration::from_micros(5), false);
        }
        let it = link.carried();
        assert_eq!((it.overtaken, it.delivered, it.delay_us), (1, 4, 20));
    }
}
