//! Decides the fate of one packet on an impaired link. The detour carries the decision out.
//!
//! ```text
//!            loss      queue (200 ms)     delay ± jitter
//!   packet ───┬──────── ▯▯▯▯ ═ rate ═ ──┬────────────────── due
//!             ╳                         └─ reorder: no delay ─ due
//! ```
//!
//! *Invariants*: packets that do not skip the delay leave in the order in which they came, and no
//! closer together than the rate allows. So the rate holds over every period, at either end of the
//! link. (With `reorder`, packets that skip the delay have passed the same queue, but leave between
//! the others, so the receiver may see up to twice the rate for as long as the delay.)
//!
//! Every packet uses the same number of random draws, whatever the impairment. So a seed loses the
//! same packets of a link with and without a delay.

use std::time::Duration;

use rand::{Rng, RngExt};

use crate::network::impairment::Impairment;

/// How long a packet may queue for a link with a limited rate, about as long as in home routers.
const QUEUE_MAX: Duration = Duration::from_millis(200);
/// The largest number of delayed packets on one link, about 15 MB. The default of netem is 1,000.
const UNDER_WAY_MAX: usize = 10_000;
/// Length of the Ethernet header. Its bits are never flipped, because the frame would then be
/// addressed to another host instead of being corrupt.
const ETHERNET_BYTES: usize = 14;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Fate {
    Lost,
    /// The packet is dropped, because the queue is full.
    Refused,
    /// The packet arrives, perhaps twice.
    Passes(Passage, Option<Passage>),
}

/// A copy of a packet that will be delivered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Passage {
    /// When the copy leaves the link, on the same clock as `now`.
    pub(super) due: Duration,
    /// Index of the flipped bit, counted from the start of the frame.
    pub(super) turned: Option<usize>,
}

/// The state that a directed link keeps between packets.
#[derive(Debug, Default)]
pub(super) struct Line {
    /// When the last bit of the last packet will have entered the link.
    entered: Duration,
    /// When the last packet that keeps its order is due.
    last_due: Duration,
    /// Number of copies that are not delivered yet.
    under_way: usize,
}

#[derive(Debug)]
struct Dice {
    jitter: f64,
    reorder: f64,
    corrupt: f64,
    bit: f64,
}

impl Dice {
    fn throw(random: &mut impl Rng) -> Self {
        let [jitter, reorder, corrupt, bit] = random.random();
        Dice { jitter, reorder, corrupt, bit }
    }
}

impl Line {
    /// Decides on a frame of `bytes` bytes that arrives `now`.
    ///
    /// *Requires*: a valid impairment, and a clock that never goes backwards.
    pub(super) fn decide(
        &mut self,
        impairment: &Impairment,
        random: &mut impl Rng,
        now: Duration,
        bytes: usize,
    ) -> Fate {
        let [loss, duplicate]: [f64; 2] = random.random();
        let dice = [Dice::throw(random), Dice::throw(random)];
        if loss < impairment.loss {
            return Fate::Lost;
        }
        let Some(first) = self.pass(impairment, &dice[0], now, bytes) else { return Fate::Refused };
        let is_doubled = duplicate < impairment.duplicate;
        let second = is_doubled.then(|| self.pass(impairment, &dice[1], now, bytes)).flatten();
        Fate::Passes(first, second)
    }

    /// Returns whether earlier packets are still entering the link.
    pub(super) fn is_busy(&self, now: Duration) -> bool {
        self.entered > now
    }

    /// Forgets the waits that only an earlier impairment explains. Returns when a packet that arrives `now` is due
    /// at the latest: copies that are due later no longer hold up others.
    pub(super) fn adapt(
        &mut self,
        earlier: &Impairment,
        next: &Impairment,
        now: Duration,
    ) -> Duration {
        if earlier.rate != next.rate {
            self.entered = now;
        }
        let horizon = self.entered.max(now) + next.delay + next.jitter;
        self.last_due = self.last_due.min(horizon);
        horizon
    }

    pub(super) fn leave(&mut self, copies: usize) {
        self.under_way -= copies;
    }

    fn pass(
        &mut self,
        it: &Impairment,
        dice: &Dice,
        now: Duration,
        bytes: usize,
    ) -> Option<Passage> {
        if self.entered > now + QUEUE_MAX || self.under_way >= UNDER_WAY_MAX {
            return None;
        }
        self.under_way += 1;
        let sending = it.rate.map_or(Duration::ZERO, |rate| time_to_send(bytes, rate));
        self.entered = self.entered.max(now) + sending;
        let due = if dice.reorder < it.reorder {
            self.entered + it.kept_delay
        } else {
            let delay = it.delay.saturating_sub(it.jitter) + it.jitter.mul_f64(2.0 * dice.jitter);
            let mut due = self.entered + delay;
            // An earlier packet that still waits has drawn the time of the next burst.
            if due > self.last_due {
                // Overlapping faults may have both, which must be independent.
                let quantile = if it.jitter.is_zero() { dice.jitter } else { dice.bit };
                due += it.tail_at(quantile, due.saturating_sub(self.last_due));
            }
            self.last_due = due.max(self.last_due + sending);
            self.last_due
        };
        let bits = bytes.saturating_sub(ETHERNET_BYTES) * 8;
        let is_corrupt = bits > 0 && dice.corrupt < it.corrupt;
        let turned = is_corrupt.then(|| ETHERNET_BYTES * 8 + (dice.bit * bits as f64) as usize);
        Some(Passage { due, turned })
    }
}

/// Returns the time it takes to send `bytes`, rounded up so that sums are never too short.
fn time_to_send(bytes: usize, rate: u64) -> Duration {
    Duration::from_nanos((bytes as u64 * 8 * 1_000_000_000).div_ceil(rate))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::seed::Seed;

    const MTU: usize = 1514;

    fn ms(count: u64) -> Duration {
        Duration::from_millis(count)
    }

    /// Returns the fates of packets that arrive at these times. All copies are delivered at once.
    fn fates(impairment: &Impairment, seed: u64, arrivals: &[(Duration, usize)]) -> Vec<Fate> {
        let (mut line, mut random) = (Line::default(), Seed(seed).stream("link"));
        let mut decide = |&(now, bytes)| {
            line.under_way = 0;
            line.decide(impairment, &mut random, now, bytes)
        };
        arrivals.iter().map(&mut decide).collect()
    }

    /// Returns when each copy is due, and its size.
    fn due(fates: &[Fate], arrivals: &[(Duration, usize)]) -> Vec<(Duration, usize)> {
        let copies = |(fate, &(_, bytes)): (&Fate, &(Duration, usize))| match fate {
            Fate::Passes(first, second) => {
                let copies = [Some(*first), *second].into_iter().flatten();
                copies.map(|copy| (copy.due, bytes)).collect()
            }
            Fate::Lost | Fate::Refused => vec![],
        };
        fates.iter().zip(arrivals).flat_map(copies).collect()
    }

    fn share(fates: &[Fate], is: impl Fn(&Fate) -> bool) -> f64 {
        fates.iter().filter(|fate| is(fate)).count() as f64 / fates.len() as f64
    }

    fn every_ms(count: u64) -> Vec<(Duration, usize)> {
        (0..count).map(|i| (ms(i), MTU)).collect()
    }

    #[test]
    fn a_tail_has_its_distribution_at_any_load_and_keeps_the_order() {
        let delay = Duration::from_millis(2);
        let tail = Duration::from_millis(5);
        // The shares of packets that wait longer than one mean, and than five.
        let exponential = (None, [f64::exp(-1.0), f64::exp(-5.0)]);
        let pareto = (Some(2.5), [1.0, 5.0].map(|it: f64| (1.0 + it / 1.5).powf(-2.5)));
        let gaps = [tail / 2, tail * 4, tail * 200];
        for ((tail_shape, expected), gap) in
            [exponential, pareto].into_iter().flat_map(|it| gaps.map(|gap| (it, gap)))
        {
            let impairment = Impairment { delay, tail, tail_shape, ..Impairment::default() };
            let mut line = Line::default();
            let mut random = <rand::rngs::ChaCha8Rng as rand::SeedableRng>::seed_from_u64(1);
            let mut previous = Duration::ZERO;
            let mut beyond = [0, 0];
            for now in (0..50_000).map(|packet| gap * packet) {
                let Fate::Passes(passage, None) = line.decide(&impairment, &mut random, now, 100)
                else {
                    panic!("the link only delays packets")
                };
                line.leave(1);
                assert!(passage.due >= previous.max(now + delay));
                previous = passage.due;
                beyond[0] += u32::from(passage.due > now + delay + tail);
                beyond[1] += u32::from(passage.due > now + delay + tail * 5);
            }
            for (count, expected) in beyond.into_iter().zip(expected) {
                let ratio = f64::from(count) / 50_000.0 / expected;
                assert!((0.75..1.25).contains(&ratio), "{ratio} for {tail_shape:?} at {gap:?}");
            }
        }
    }

    #[test]
    fn an_empty_impairment_lets_packets_pass_at_once() {
        let arrivals = every_ms(100);
        let fates = fates(&Impairment::default(), 1, &arrivals);
        assert_eq!(due(&fates, &arrivals), arrivals);
    }

    #[test]
    fn packets_are_lost_doubled_and_broken_as_often_as_asked() {
        let impairment =
            Impairment { loss: 0.2, duplicate: 0.1, corrupt: 0.3, ..Impairment::default() };
        let fates = fates(&impairment, 1, &every_ms(20_000));
        let lost = share(&fates, |fate| *fate == Fate::Lost);
        let doubled = share(&fates, |fate| matches!(fate, Fate::Passes(_, Some(_))));
        let broken =
            share(&fates, |fate| matches!(fate, Fate::Passes(Passage { turned: Some(_), .. }, _)));
        // The seed is fixed, so this test is deterministic.
        assert!((lost - 0.2).abs() < 0.01, "{lost}");
        assert!((doubled - 0.8 * 0.1).abs() < 0.01, "{doubled}");
        assert!((broken - 0.8 * 0.3).abs() < 0.01, "{broken}");
    }

    #[test]
    fn the_same_packets_are_lost_with_a_delay_and_without() {
        let lost = |impairment: Impairment| -> Vec<bool> {
            let fates = fates(&impairment, 7, &every_ms(1000));
            fates.iter().map(|fate| *fate == Fate::Lost).collect()
        };
        let delayed = Impairment { loss: 0.2, duplicate: 0.5, ..Impairment::slow() };
        assert_eq!(lost(Impairment::flaky()), lost(delayed));
    }

    #[test]
    fn a_packet_that_skips_the_delay_overtakes_those_before_it() {
        let impairment = Impairment { reorder: 0.25, delay: ms(20), ..Impairment::default() };
        let arrivals = every_ms(1000);
        let due = due(&fates(&impairment, 1, &arrivals), &arrivals);
        let early = due.iter().zip(&arrivals).filter(|((due, _), (now, _))| due == now).count();
        assert!((200..300).contains(&early), "{early} of 1000");
        assert!(
            due.iter()
                .zip(&arrivals)
                .all(|((due, _), (now, _))| { *due == *now || *due == *now + ms(20) })
        );
    }

    #[test]
    fn reordered_packets_keep_the_delay_of_another_fault() {
        let reordering = Impairment { reorder: 0.5, delay: ms(20), ..Impairment::default() };
        let both = reordering.and(Impairment { delay: ms(300), ..Impairment::default() });
        let arrivals = every_ms(100);
        let due = due(&fates(&both, 1, &arrivals), &arrivals);
        let delays = due.iter().zip(&arrivals).map(|((due, _), (now, _))| due.saturating_sub(*now));
        assert_eq!(delays.collect::<std::collections::BTreeSet<_>>(), [ms(300), ms(320)].into());
    }

    #[test]
    fn a_full_queue_refuses_and_takes_again_once_it_has_drained() {
        // At 1 Mbit/s a packet takes 12 ms, so 17 packets fit into the queue of 200 ms.
        let impairment = Impairment { rate: Some(1_000_000), ..Impairment::default() };
        let mut arrivals = vec![(ms(0), MTU); 100];
        arrivals.push((ms(1000), MTU));
        let fates = fates(&impairment, 1, &arrivals);
        assert_eq!(fates.iter().position(|fate| *fate == Fate::Refused), Some(17));
        assert!(matches!(fates[100], Fate::Passes(..)));
    }

    #[test]
    fn no_more_than_so_many_packets_are_under_way() {
        let (mut line, mut random) = (Line::default(), Seed(1).stream("link"));
        let mut decide = |line: &mut Line| line.decide(&Impairment::slow(), &mut random, ms(0), 60);
        for _ in 0..UNDER_WAY_MAX {
            assert!(matches!(decide(&mut line), Fate::Passes(..)));
        }
        assert_eq!(decide(&mut line), Fate::Refused);
        line.leave(1);
        assert!(matches!(decide(&mut line), Fate::Passes(..)));
    }

    fn arrivals() -> impl Strategy<Value = Vec<(Duration, usize)>> {
        prop::collection::vec((0u64..3000, 60usize..=MTU), 1..200).prop_map(|steps| {
            let mut now = Duration::ZERO;
            let mut arrive = |(gap_us, bytes)| {
                now += Duration::from_micros(gap_us);
                (now, bytes)
            };
            steps.into_iter().map(&mut arrive).collect()
        })
    }

    /// Generates all impairments except reordering.
    fn orderly() -> impl Strategy<Value = Impairment> {
        let rate = prop::option::of(100_000u64..100_000_000);
        (0u64..100, 0u64..=100, 0.0..0.5f64, 0.0..0.5f64, rate).prop_map(
            |(delay, jitter_percent, loss, duplicate, rate)| Impairment {
                delay: ms(delay),
                jitter: ms(delay) * u32::try_from(jitter_percent).unwrap() / 100,
                loss,
                duplicate,
                rate,
                ..Impairment::default()
            },
        )
    }

    proptest! {
        #[test]
        fn packets_keep_their_order_unless_asked_to_lose_it(
            it in orderly(), seed in any::<u64>(), arrivals in arrivals(),
        ) {
            let due = due(&fates(&it, seed, &arrivals), &arrivals);
            prop_assert!(due.is_sorted_by_key(|(due, _)| *due));
        }

        #[test]
        fn a_delay_stays_within_its_jitter(
            it in orderly(), seed in any::<u64>(), arrivals in arrivals(),
        ) {
            let it = Impairment { loss: 0.0, duplicate: 0.0, rate: None, ..it };
            let due = due(&fates(&it, seed, &arrivals), &arrivals);
            for ((due, _), (now, _)) in due.iter().zip(&arrivals) {
                let delay = due.saturating_sub(*now);
                prop_assert!(delay + Duration::from_nanos(1) >= it.delay.saturating_sub(it.jitter), "{delay:?}");
                prop_assert!(delay <= it.delay + it.jitter + Duration::from_nanos(1), "{delay:?}");
            }
        }

        #[test]
        fn the_rate_is_exceeded_over_no_window(
            it in orderly(), seed in any::<u64>(), arrivals in arrivals(),
        ) {
            let Some(rate) = it.rate else { return Ok(()) };
            let due = due(&fates(&it, seed, &arrivals), &arrivals);
            for first in 0..due.len() {
                // The bits sent between the end of the first packet and the end of another.
                let mut bits = 0.0;
                for (end, bytes) in &due[first + 1..] {
                    bits += *bytes as f64 * 8.0;
                    let window = end.saturating_sub(due[first].0).as_secs_f64();
                    prop_assert!(bits <= window * rate as f64 * (1.0 + 1e-9) + 1e-6);
                }
            }
        }

        #[test]
        fn a_turned_bit_lies_within_the_packet(seed in any::<u64>(), bytes in 15usize..=MTU) {
            let impairment = Impairment { corrupt: 1.0, ..Impairment::default() };
            match fates(&impairment, seed, &[(ms(0), bytes)])[0] {
                Fate::Passes(Passage { turned: Some(bit), .. }, None) => {
                    prop_assert!((14 * 8..bytes * 8).contains(&bit));
                }
                other => prop_assert!(false, "{other:?}"),
            }
        }
    }
}
