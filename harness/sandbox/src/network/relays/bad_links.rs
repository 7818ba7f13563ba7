//! Impaired links of relays: all bytes arrive, in order, but late.
//!
//! Nodes use TCP, which hides from them what happens to packets. So a chunk is treated as the
//! packets into which TCP would split it, and is delayed until the last of them would have arrived:
//!
//! ```text
//! queue before the link (rate)  +  delay ± jitter  +  retransmission timeouts, doubled for each loss in a row
//! ```
//!
//! When the impairment of a link changes, a waiting chunk is due no later than if it had been sent again then.
//! Otherwise a healed fault would hold up the rest of its stream.
//!
//! Packets that are duplicated, reordered or corrupted would make no difference to a node, so these
//! impairments are refused before the run, see [`ensure_supported`].
//!
//! *Difference*: TCP often detects a loss from later packets, long before the timeout, and then
//! sends less. Here each loss costs the timeout, as it does if nodes wait for each other's replies.
//! Source: RFC 6298, §5; the first timeout is the shortest one of Linux.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::Duration;

use rand::RngExt;
use rand::rngs::ChaCha8Rng;
use tokio::sync::Notify;
use tokio::time::{Instant, sleep_until};

use super::RelayError;
use super::gates::Pair;
use crate::mutex::locked;
use crate::network::fabric::LinkCounters;
use crate::network::impairment::Impairment;

/// Payload and header bytes of a full TCP packet.
const PAYLOAD_BYTES: usize = 1448;
const HEADER_BYTES: usize = 66;
/// Time from a loss to the first retransmission.
const TIMEOUT: Duration = Duration::from_millis(200);
/// After this many losses (a quarter of an hour) TCP gives up.
const LOSSES_MAX: u32 = 15;

/// Refuses impairments that have no effect on a stream of bytes.
pub fn ensure_supported(how: &Impairment) -> Result<(), RelayError> {
    let parts = [(how.duplicate, "duplicate"), (how.reorder, "reorder"), (how.corrupt, "corrupt")];
    match parts.into_iter().find(|(share, _)| *share > 0.0) {
        Some((_, part)) => Err(RelayError::Unseen(part)),
        None => Ok(()),
    }
}

/// Every link that is or was impaired.
#[derive(Debug, Default)]
pub(super) struct BadLinks {
    links: Mutex<BTreeMap<Pair, BadLink>>,
    changed: Notify,
}

/// A chunk on an impaired link.
#[derive(Clone, Copy, Debug)]
pub(super) struct Passage {
    came: Instant,
    /// When its last packet arrives.
    due: Instant,
    /// The number of changes that the link had when `due` was set.
    changes: u64,
    bytes: usize,
    packets: u64,
}

#[derive(Debug)]
struct BadLink {
    how: Impairment,
    /// How often `how` has changed, and when it last did.
    changes: u64,
    changed: Instant,
    random: ChaCha8Rng,
    /// When everything sent before has entered the link.
    entered: Option<Instant>,
    /// The latest burst of a link with a tail.
    burst: Option<Instant>,
    carried: LinkCounters,
}

impl BadLinks {
    /// Replaces all impairments. A link that was never impaired before gets its random numbers from
    /// `random`.
    pub(super) fn set(
        &self,
        mut impairments: BTreeMap<Pair, Impairment>,
        random: impl Fn(Pair) -> ChaCha8Rng,
    ) {
        let mut links = locked(&self.links);
        for (pair, link) in &mut *links {
            link.impair(impairments.remove(pair).unwrap_or_default());
        }
        for (pair, how) in impairments {
            links.insert(pair, BadLink::new(how, random(pair)));
        }
        self.changed.notify_waiters();
    }

    pub(super) async fn wait(&self, link: Pair, mut passage: Passage) {
        loop {
            let changed = self.changed.notified();
            if let Some(link) = locked(&self.links).get_mut(&link) {
                link.revise(&mut passage);
            }
            tokio::select! {
                () = sleep_until(passage.due) => return,
                () = changed => {}
            }
        }
    }

    /// Records a chunk of `bytes` bytes on a link. Returns `None` if the link is not impaired.
    pub(super) fn enter(&self, link: Pair, bytes: usize) -> Option<Passage> {
        let mut links = locked(&self.links);
        let link = links.get_mut(&link).filter(|link| link.how != Impairment::default())?;
        Some(link.enter(Instant::now(), bytes))
    }

    /// Records that a chunk has arrived, with the measured delay.
    pub(super) fn leave(&self, link: Pair, passage: Passage) {
        if let Some(link) = locked(&self.links).get_mut(&link) {
            link.carried.delivered += passage.packets;
            link.carried.delay_us += passage.came.elapsed().as_micros() as u64 * passage.packets;
        }
    }

    pub(super) fn carried(&self) -> BTreeMap<Pair, LinkCounters> {
        locked(&self.links).iter().map(|(pair, link)| (*pair, link.carried)).collect()
    }
}

impl BadLink {
    fn new(how: Impairment, random: ChaCha8Rng) -> Self {
        let changed = Instant::now();
        BadLink {
            how,
            changes: 0,
            changed,
            random,
            entered: None,
            burst: None,
            carried: LinkCounters::default(),
        }
    }

    fn impair(&mut self, how: Impairment) {
        if how != self.how {
            self.how = how;
            self.changes += 1;
            self.changed = Instant::now();
            self.entered = None;
            self.burst = None;
        }
    }

    /// Applies a change of the impairment to a waiting chunk.
    fn revise(&mut self, passage: &mut Passage) {
        if passage.changes != self.changes {
            let carried = self.carried;
            passage.due = passage.due.min(self.enter(self.changed, passage.bytes).due);
            passage.changes = self.changes;
            self.carried = carried;
        }
    }

    fn enter(&mut self, now: Instant, bytes: usize) -> Passage {
        let Impairment { delay, jitter, rate, .. } = self.how;
        let packets = bytes.div_ceil(PAYLOAD_BYTES);
        let bits = 8.0 * (bytes + packets * HEADER_BYTES) as f64;
        let sending =
            rate.map_or(Duration::ZERO, |rate| Duration::from_secs_f64(bits / rate as f64));
        let is_busy = self.entered.is_some_and(|entered| entered > now);
        let waiting = if is_busy { packets } else { packets.saturating_sub(1) };
        self.carried.throttled += rate.map_or(0, |_| waiting as u64);
        let entered = self.entered.map_or(now, |entered| entered.max(now)) + sending;
        self.entered = Some(entered);
        let delay =
            delay.saturating_sub(jitter) + jitter.mul_f64(2.0 * self.random.random::<f64>());
        let arrival = self.next_burst(entered + delay);
        let sent_again = (0..packets).map(|_| self.lose()).max().unwrap_or_default();
        self.carried.packets += packets as u64;
        Passage {
            came: now,
            due: arrival + sent_again,
            changes: self.changes,
            bytes,
            packets: packets as u64,
        }
    }

    /// Returns when the link delivers a chunk that is `ready`.
    fn next_burst(&mut self, ready: Instant) -> Instant {
        if self.how.tail.is_zero() {
            return ready;
        }
        let pending = self.burst.filter(|burst| *burst >= ready);
        let since_burst = self.burst.map_or(Duration::MAX, |it| ready.duration_since(it));
        let burst =
            pending.unwrap_or_else(|| ready + self.how.tail_at(self.random.random(), since_burst));
        *self.burst.insert(burst)
    }

    /// Draws losses until a packet passes, and returns the time that the retransmissions take.
    fn lose(&mut self) -> Duration {
        let chances = std::iter::repeat_with(|| self.random.random::<f64>() < self.how.loss);
        let losses =
            chances.take(LOSSES_MAX as usize).take_while(|&is_lost| is_lost).count() as u32;
        self.carried.lost += u64::from(losses);
        TIMEOUT * (2u32.pow(losses) - 1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::seed::Seed;

    fn ms(count: u64) -> Duration {
        Duration::from_millis(count)
    }

    fn link(how: Impairment) -> BadLink {
        BadLink::new(how, Seed(1).stream("link"))
    }

    #[test]
    fn a_healed_impairment_holds_up_no_chunk_beyond_the_remaining_one() {
        let brief = Impairment { delay: ms(10), ..Impairment::default() };
        for healed in [
            Impairment { delay: ms(50_000), ..Impairment::default() },
            Impairment { loss: 1.0, ..Impairment::default() },
            Impairment { rate: Some(1000), ..Impairment::default() },
        ] {
            let mut link = link(healed.and(brief));
            let mut waiting = link.enter(Instant::now(), 10_000);
            link.impair(brief);
            link.revise(&mut waiting);
            assert_eq!(waiting.due, link.changed + ms(10), "{healed}");
            assert_eq!(link.enter(link.changed, 100).due, link.changed + ms(10), "{healed}");
        }
    }

    #[test]
    fn a_delay_stays_within_its_jitter_and_varies() {
        let (mut link, now) = (link(Impairment::slow()), Instant::now());
        let delays: Vec<Duration> = (0..1000).map(|_| link.enter(now, 100).due - now).collect();
        assert!(delays.iter().all(|delay| (ms(40)..=ms(60)).contains(delay)));
        assert!(delays.iter().min() < Some(&ms(41)) && delays.iter().max() > Some(&ms(59)));
    }

    #[test]
    fn each_loss_in_a_row_doubles_the_wait() {
        let (mut link, now) =
            (link(Impairment { loss: 0.5, ..Impairment::default() }), Instant::now());
        let mut waits: Vec<u128> =
            (0..1000).map(|_| (link.enter(now, 100).due - now).as_millis()).collect();
        let lost_once = waits.iter().filter(|&&wait| wait == 200).count();
        assert!((200..300).contains(&lost_once), "{lost_once} of 1000");
        waits.sort_unstable();
        waits.dedup();
        assert_eq!(waits[..4], [0, 200, 600, 1400]);
    }

    #[test]
    fn where_all_is_lost_nothing_arrives_within_any_run() {
        let (mut link, now) =
            (link(Impairment { loss: 1.0, ..Impairment::default() }), Instant::now());
        assert!(link.enter(now, 100).due - now > Duration::from_mins(15));
    }

    #[test]
    fn a_rate_holds_for_all_that_comes_together() {
        let how = Impairment { rate: Some(1_000_000), ..Impairment::default() };
        let (mut link, now) = (link(how), Instant::now());
        let last = (0..100).map(|_| link.enter(now, 1250 - HEADER_BYTES).due).max().unwrap();
        assert_eq!((last - now).as_millis(), 1000);
    }

    #[test]
    fn what_tcp_hides_is_refused() {
        assert!(ensure_supported(&Impairment::slow()).is_ok());
        let broken = Impairment { corrupt: 0.1, ..Impairment::slow() };
        let refused = ensure_supported(&broken).unwrap_err().to_string();
        assert!(refused.contains("cannot corrupt packets"), "{refused}");
    }
}
