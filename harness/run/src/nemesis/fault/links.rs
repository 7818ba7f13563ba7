//! Decides whether an *impairment* (delay, loss, duplication, reordering, corruption or a rate limit) took effect, from
//! the packet counters of the network emulator. `sum` always holds the counters summed over all impaired links.

use std::time::Duration;

use anyhow::{Result, bail};
use checker::notes::Wan;
use cluster::LinkStatistics;
use plan::fault::ImpairAct;
use plan::grudge::Grudge;
use plan::impairment::Impairment;
use sandbox::network::fabric::LinkCounters;
use serde_json::json;

use super::Evidence;

/// Size of an Ethernet frame with a TCP acknowledgement, in bits.
const PACKET_BITS_MIN: u64 = 66 * 8;
/// Above this rate limit in bits per second, the time to send a small packet is hidden by the emulator's own overhead.
/// The limit then shows only in throttled or dropped packets, not in the mean delay.
const MEASURABLE_RATE_MAX: u64 = 10_000_000;
/// If a fault is expected to lose or alter fewer packets than this, we blame any such packet on an overlapping fault.
const PLAUSIBLE_COUNT_MIN: f64 = 0.01;
/// An effect counts as certain if it is expected this many times: the chance of none is then one in half a billion.
const CERTAIN_COUNT_MIN: f64 = 20.0;

/// Compares two readings of the counters, and records in `evidence` (the history's account of a fault's effect) whether
/// the fault took effect on its links. `fault.how` holds the requested delay, probabilities and rate limit.
pub fn measure_links(
    fault: &ImpairAct,
    before: &LinkStatistics,
    after: &LinkStatistics,
    evidence: &mut Evidence,
) {
    let sum = sum_increase(&fault.links, before, after);
    evidence.set_effective(shows_impairment(&fault.how, &sum));
    for (name, value) in named_measurements(&sum) {
        evidence.note(name, value);
    }
}

/// Returns the counters of the links that emulate a WAN, which are impaired for the whole run.
///
/// *Errors*: if the counters prove that the configured impairment was not applied.
pub(crate) fn measure_wan(wan: &ImpairAct, counters: &LinkStatistics) -> Result<Wan> {
    let sum = sum_increase(&wan.links, &LinkStatistics::new(), counters);
    let measured =
        Wan(named_measurements(&sum).into_iter().map(|(name, it)| (name.to_owned(), it)).collect());
    if lacks_expected_effect(&wan.how, &sum) {
        bail!("the links did not show the impairment {}: {}", wan.how, json!(measured));
    }
    Ok(measured)
}

/// Returns the measurements with their names, without those that are zero.
fn named_measurements(sum: &LinkCounters) -> Vec<(&'static str, u64)> {
    let counts = [
        ("packets", sum.packets),
        ("packets lost", sum.lost),
        ("packets doubled", sum.duplicated),
        ("packets overtaken", sum.overtaken), // They left after a packet that was sent later.
        ("packets corrupted", sum.corrupted),
        ("packets throttled", sum.throttled),
        ("packets dropped for a full queue", sum.overflowed),
    ];
    let mean = sum.delay_us.checked_div(sum.delivered).map(|mean| ("mean delay in µs", mean));
    counts.into_iter().filter(|(_, count)| *count > 0).chain(mean).collect()
}

/// Returns the increase of the counters between two readings, summed over `links` (a `Grudge` is a set of links).
fn sum_increase(links: &Grudge, before: &LinkStatistics, after: &LinkStatistics) -> LinkCounters {
    let read = |reading: &LinkStatistics, link: &(String, String)| {
        reading.get(link).copied().unwrap_or_default()
    };
    links.pairs().fold(LinkCounters::default(), |sum, (from, to)| {
        let link = (from.to_owned(), to.to_owned());
        let difference = zip_counters(read(after, &link), read(before, &link), u64::saturating_sub);
        zip_counters(sum, difference, u64::saturating_add)
    })
}

fn zip_counters(
    left: LinkCounters,
    right: LinkCounters,
    combine: fn(u64, u64) -> u64,
) -> LinkCounters {
    LinkCounters {
        packets: combine(left.packets, right.packets),
        lost: combine(left.lost, right.lost),
        duplicated: combine(left.duplicated, right.duplicated),
        overtaken: combine(left.overtaken, right.overtaken),
        corrupted: combine(left.corrupted, right.corrupted),
        delivered: combine(left.delivered, right.delivered),
        delay_us: combine(left.delay_us, right.delay_us),
        overflowed: combine(left.overflowed, right.overflowed),
        cut: combine(left.cut, right.cut), // Packets still delayed when a partition cut their link.
        throttled: combine(left.throttled, right.throttled),
    }
}

/// Returns whether the counters show at least one requested effect, and lack none that was almost certain to occur.
fn shows_impairment(impairment: &Impairment, sum: &LinkCounters) -> bool {
    let mean = mean_delay(sum);
    // Reordered packets skip the delay, which lowers the mean. Otherwise, only jitter can lower it.
    let delay_min = if impairment.reorder > 0.0 {
        half_of_expected_delay(impairment)
    } else {
        impairment.delay.saturating_sub(impairment.jitter).max(impairment.delay / 2)
    };
    let was_delayed = !delay_min.is_zero() && mean >= delay_min;
    // With a limited rate, packets must take at least as long as sending the shortest one takes.
    let send_time = |rate| Duration::from_nanos(PACKET_BITS_MIN * 1_000_000_000 / rate);
    let was_rate_limited = impairment.rate.is_some_and(|rate| {
        sum.throttled + sum.overflowed > 0 || rate <= MEASURABLE_RATE_MAX && mean >= send_time(rate)
    });
    let probabilities_and_counts = [
        (impairment.loss, sum.lost),
        (impairment.duplicate, sum.duplicated),
        (impairment.reorder, sum.overtaken),
        (impairment.corrupt, sum.corrupted),
    ];
    // Ignore a count that this fault is very unlikely to have caused: it comes from an overlapping fault.
    let has_affected_packets = probabilities_and_counts.into_iter().any(|(probability, count)| {
        count > 0 && probability * sum.packets.max(sum.delivered) as f64 >= PLAUSIBLE_COUNT_MIN
    });
    (was_delayed || was_rate_limited || has_affected_packets)
        && !lacks_expected_effect(impairment, sum)
}

/// Returns whether an expected effect is missing that should almost certainly have occurred.
///
/// Three cases are excused. A rare effect may not occur in a short time. A full queue may drop the duplicates.
/// Reordering is never required, because a packet that skips the delay may have no other packet to overtake.
fn lacks_expected_effect(impairment: &Impairment, sum: &LinkCounters) -> bool {
    let delayed_packets = sum.delivered as f64 * (1.0 - impairment.reorder);
    let lacks_delay =
        delayed_packets > CERTAIN_COUNT_MIN && mean_delay(sum) < half_of_expected_delay(impairment);
    let random_effects = [
        (impairment.loss, sum.lost, sum.packets),
        (impairment.duplicate, sum.duplicated + sum.overflowed, sum.delivered),
        (impairment.corrupt, sum.corrupted, sum.delivered),
    ];
    let is_missing = |(probability, count, packets): (f64, u64, u64)| {
        count == 0 && probability * packets as f64 > CERTAIN_COUNT_MIN
    };
    lacks_delay || random_effects.into_iter().any(is_missing)
}

/// Returns half of the expected mean delay, as a lower bound that leaves room for jitter. The emulator reorders packets
/// by sending them without delay, so those count as zero.
fn half_of_expected_delay(impairment: &Impairment) -> Duration {
    impairment.delay.mul_f64((1.0 - impairment.reorder) / 2.0)
}

fn mean_delay(sum: &LinkCounters) -> Duration {
    Duration::from_micros(sum.delay_us.checked_div(sum.delivered).unwrap_or(0))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_impairment_is_credited_with_what_its_own_links_showed_meanwhile() {
        let link = |from: &str, to: &str| (from.to_owned(), to.to_owned());
        let carried = |packets, lost| LinkCounters { packets, lost, ..LinkCounters::default() };
        let before = LinkStatistics::from([(link("n1", "n2"), carried(10, 3))]);
        let after = LinkStatistics::from([
            (link("n1", "n2"), carried(25, 4)),
            (link("n2", "n1"), carried(9, 9)),
        ]);
        let links = Grudge::one_way(&["n1".to_owned()], &["n2".to_owned()]);
        assert_eq!(sum_increase(&links, &before, &after), carried(15, 1));
    }

    #[test]
    fn links_between_data_centres_that_delay_nothing_fail_the_run() {
        let links = Grudge::split(&[vec!["n1".to_owned()], vec!["n2".to_owned()]]);
        let wan = ImpairAct { links, how: Impairment::slow() };
        let measured = |delay_us| {
            let sum =
                LinkCounters { packets: 50, delivered: 50, delay_us, ..LinkCounters::default() };
            measure_wan(&wan, &LinkStatistics::from([(("n1".to_owned(), "n2".to_owned()), sum)]))
        };
        let note = measured(50 * 50_000).expect("as slow as it should be");
        assert_eq!(json!(note), json!({ "packets": 50, "mean delay in µs": 50_000 }));
        let why = measured(50 * 100).expect_err("much too fast").to_string();
        assert!(why.contains("did not show the impairment 50ms ± 10ms"), "{why}");
    }

    #[test]
    fn a_high_rate_has_an_effect_only_on_traffic_that_exceeds_it() {
        let impairment = Impairment { rate: Some(1_000_000_000), ..Impairment::default() };
        let light = LinkCounters {
            packets: 100,
            delivered: 100,
            delay_us: 100 * 60,
            ..LinkCounters::default()
        };
        assert!(!shows_impairment(&impairment, &light));
        assert!(shows_impairment(&impairment, &LinkCounters { throttled: 30, ..light }));
    }

    #[test]
    fn the_losses_of_an_overlapping_fault_are_no_evidence() {
        let sum = LinkCounters { packets: 100, lost: 50, delivered: 50, ..LinkCounters::default() };
        let shows = |loss| shows_impairment(&Impairment { loss, ..Impairment::default() }, &sum);
        assert_eq!([0.5, 1e-9].map(shows), [true, false]);
    }

    #[test]
    fn packets_sent_ahead_are_not_expected_to_be_late() {
        let impairment =
            Impairment { delay: Duration::from_millis(20), reorder: 0.9, ..Impairment::default() };
        let one_late = LinkCounters {
            delivered: 21,
            delay_us: 20_000,
            overtaken: 1,
            ..LinkCounters::default()
        };
        assert!(shows_impairment(&impairment, &one_late));
        let none_late = LinkCounters {
            delivered: 400,
            delay_us: 400 * 50,
            overtaken: 1,
            ..LinkCounters::default()
        };
        assert!(
            !shows_impairment(&impairment, &none_late),
            "without reordering, about forty packets should have been late"
        );
        let mostly_late =
            LinkCounters { delivered: 5, delay_us: 4 * 20_000, ..LinkCounters::default() };
        assert!(shows_impairment(&Impairment { reorder: 0.1, ..impairment }, &mostly_late));
    }

    #[test]
    fn a_link_without_packets_and_one_that_was_not_late_have_shown_nothing() {
        let sum =
            |delivered, delay_us| LinkCounters { delivered, delay_us, ..LinkCounters::default() };
        assert!(!shows_impairment(&Impairment::slow(), &sum(0, 0)));
        assert!(!shows_impairment(&Impairment::slow(), &sum(10, 10 * 39_000)));
        assert!(shows_impairment(&Impairment::slow(), &sum(10, 10 * 51_000)));
        assert!(!shows_impairment(&Impairment::flaky(), &sum(10, 500)), "no packet was lost");
        assert!(shows_impairment(&Impairment::flaky(), &LinkCounters { lost: 1, ..sum(10, 500) }));
        let both = Impairment { duplicate: 0.1, ..Impairment::slow() };
        assert!(
            shows_impairment(&both, &sum(100, 100 * 51_000)),
            "ten expected duplicates may fail to occur"
        );
        assert!(
            !shows_impairment(&both, &sum(1000, 1000 * 51_000)),
            "at least one of a hundred expected duplicates must occur"
        );
        let crowded = LinkCounters { overflowed: 1, ..sum(1000, 1000 * 51_000) };
        assert!(
            shows_impairment(&both, &crowded),
            "duplicates may have been dropped by a full queue"
        );
        let late_and_lossy = Impairment { loss: 0.01, ..Impairment::slow() };
        let punctual = LinkCounters { lost: 1, ..sum(100, 100 * 500) };
        assert!(
            !shows_impairment(&late_and_lossy, &punctual),
            "the link lost a packet, but delayed none"
        );
        let lost = LinkCounters { lost: 1, ..sum(10, 500) };
        assert!(
            !shows_impairment(&Impairment::slow(), &lost),
            "a lost packet does not show the requested delay"
        );
    }
}
