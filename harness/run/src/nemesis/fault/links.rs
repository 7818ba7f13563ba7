//! Measures whether impaired links were as bad as requested.

use std::time::Duration;

use anyhow::{Result, bail};
use checker::notes::Wan;
use cluster::LinkStatistics;
use plan::fault::Impaired;
use plan::grudge::Grudge;
use plan::impairment::Impairment;
use sandbox::network::fabric::Carried;
use serde_json::json;

use super::Evidence;

/// Size of an Ethernet frame with a TCP acknowledgement, in bits.
const PACKET_BITS_MIN: u64 = 66 * 8;
/// Above this rate in bits per second, sending the shortest packet takes less time than its detour. A limit then shows
/// only in packets that exceed it.
const SLOW_RATE_MAX: u64 = 10_000_000;
/// The least number of affected packets that a fault must lead one to expect.
const EXPECTED_MIN: f64 = 0.01;
/// If so many events are expected, the probability that none occurs is one in half a billion.
const SURE: f64 = 20.0;

/// Records what the `impaired` links carried between two readings.
pub fn measure_links(
    impaired: &Impaired,
    before: &LinkStatistics,
    after: &LinkStatistics,
    evidence: &mut Evidence,
) {
    let sum = carried_by(&impaired.links, before, after);
    evidence.set_effective(has_shown(&impaired.how, &sum));
    for (name, value) in describe(&sum) {
        evidence.note(name, value);
    }
}

/// Returns what permanently impaired links have carried since the start of the cluster.
///
/// *Errors*: if they were certainly better than the suite demands.
pub(crate) fn measure_wan(wan: &Impaired, carried: &LinkStatistics) -> Result<Wan> {
    let sum = carried_by(&wan.links, &LinkStatistics::new(), carried);
    let note = Wan(describe(&sum).into_iter().map(|(name, it)| (name.to_owned(), it)).collect());
    if lacks(&wan.how, &sum) {
        bail!("the links did not show the impairment {}: {}", wan.how, json!(note));
    }
    Ok(note)
}

/// Returns the measurements with their names, without those that are zero.
fn describe(sum: &Carried) -> Vec<(&'static str, u64)> {
    let counts = [
        ("packets", sum.packets),
        ("packets lost", sum.lost),
        ("packets doubled", sum.duplicated),
        ("packets overtaken", sum.overtaken),
        ("packets corrupted", sum.corrupted),
        ("packets throttled", sum.throttled),
        ("packets dropped for a full queue", sum.overflowed),
    ];
    let mean = sum.delay_us.checked_div(sum.delivered).map(|mean| ("mean delay in µs", mean));
    counts.into_iter().filter(|(_, count)| *count > 0).chain(mean).collect()
}

/// Returns what the links of `links` carried between two readings, in total.
fn carried_by(links: &Grudge, before: &LinkStatistics, after: &LinkStatistics) -> Carried {
    let read = |reading: &LinkStatistics, link: &(String, String)| {
        reading.get(link).copied().unwrap_or_default()
    };
    links.pairs().fold(Carried::default(), |sum, (from, to)| {
        let link = (from.to_owned(), to.to_owned());
        let meanwhile = combined(read(after, &link), read(before, &link), u64::saturating_sub);
        combined(sum, meanwhile, u64::saturating_add)
    })
}

fn combined(one: Carried, other: Carried, with: fn(u64, u64) -> u64) -> Carried {
    Carried {
        packets: with(one.packets, other.packets),
        lost: with(one.lost, other.lost),
        duplicated: with(one.duplicated, other.duplicated),
        overtaken: with(one.overtaken, other.overtaken),
        corrupted: with(one.corrupted, other.corrupted),
        delivered: with(one.delivered, other.delivered),
        delay_us: with(one.delay_us, other.delay_us),
        overflowed: with(one.overflowed, other.overflowed),
        cut: with(one.cut, other.cut),
        throttled: with(one.throttled, other.throttled),
    }
}

/// Returns whether the measurements show the requested impairment: at least one effect, and no
/// effect that is missing.
fn has_shown(how: &Impairment, sum: &Carried) -> bool {
    let mean = mean_delay(sum);
    let least = if how.reorder > 0.0 {
        half_of_delay(how)
    } else {
        how.delay.saturating_sub(how.jitter).max(how.delay / 2)
    };
    let was_late = !least.is_zero() && mean >= least;
    // With a limited rate, packets must take at least as long as sending the shortest one takes.
    let sending = |rate| Duration::from_nanos(PACKET_BITS_MIN * 1_000_000_000 / rate);
    let was_slow = how.rate.is_some_and(|rate| {
        sum.throttled + sum.overflowed > 0 || rate <= SLOW_RATE_MAX && mean >= sending(rate)
    });
    let asked = [
        (how.loss, sum.lost),
        (how.duplicate, sum.duplicated),
        (how.reorder, sum.overtaken),
        (how.corrupt, sum.corrupted),
    ];
    // A count that this fault can hardly explain belongs to one that overlaps it.
    let came = asked.into_iter().any(|(share, count)| {
        count > 0 && share * sum.packets.max(sum.delivered) as f64 >= EXPECTED_MIN
    });
    (was_late || was_slow || came) && !lacks(how, sum)
}

/// Returns whether an expected effect is missing that should almost certainly have occurred.
///
/// Rare effects may not occur in a short time, duplicates may be dropped because a queue is full,
/// and a packet that skips the delay overtakes others only if there are any.
fn lacks(how: &Impairment, sum: &Carried) -> bool {
    let late = sum.delivered as f64 * (1.0 - how.reorder);
    let is_punctual = late > SURE && mean_delay(sum) < half_of_delay(how);
    let by_chance = [
        (how.loss, sum.lost, sum.packets),
        (how.duplicate, sum.duplicated + sum.overflowed, sum.delivered),
        (how.corrupt, sum.corrupted, sum.delivered),
    ];
    let is_missing = |(share, count, of): (f64, u64, u64)| count == 0 && share * of as f64 > SURE;
    is_punctual || by_chance.into_iter().any(is_missing)
}

/// Returns half of the expected mean delay, in which packets that skip the delay count as zero.
/// Half leaves room for jitter.
fn half_of_delay(how: &Impairment) -> Duration {
    how.delay.mul_f64((1.0 - how.reorder) / 2.0)
}

fn mean_delay(sum: &Carried) -> Duration {
    Duration::from_micros(sum.delay_us.checked_div(sum.delivered).unwrap_or(0))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_impairment_is_credited_with_what_its_own_links_showed_meanwhile() {
        let link = |from: &str, to: &str| (from.to_owned(), to.to_owned());
        let carried = |packets, lost| Carried { packets, lost, ..Carried::default() };
        let before = LinkStatistics::from([(link("n1", "n2"), carried(10, 3))]);
        let after = LinkStatistics::from([
            (link("n1", "n2"), carried(25, 4)),
            (link("n2", "n1"), carried(9, 9)),
        ]);
        let links = Grudge::one_way(&["n1".to_owned()], &["n2".to_owned()]);
        assert_eq!(carried_by(&links, &before, &after), carried(15, 1));
    }

    #[test]
    fn links_between_data_centres_that_delay_nothing_fail_the_run() {
        let links = Grudge::split(&[vec!["n1".to_owned()], vec!["n2".to_owned()]]);
        let wan = Impaired { links, how: Impairment::slow() };
        let measured = |delay_us| {
            let sum = Carried { packets: 50, delivered: 50, delay_us, ..Carried::default() };
            measure_wan(&wan, &LinkStatistics::from([(("n1".to_owned(), "n2".to_owned()), sum)]))
        };
        let note = measured(50 * 50_000).expect("as slow as it should be");
        assert_eq!(json!(note), json!({ "packets": 50, "mean delay in µs": 50_000 }));
        let why = measured(50 * 100).expect_err("much too fast").to_string();
        assert!(why.contains("did not show the impairment 50ms ± 10ms"), "{why}");
    }

    #[test]
    fn a_high_rate_has_an_effect_only_on_traffic_that_exceeds_it() {
        let how = Impairment { rate: Some(1_000_000_000), ..Impairment::default() };
        let light =
            Carried { packets: 100, delivered: 100, delay_us: 100 * 60, ..Carried::default() };
        assert!(!has_shown(&how, &light));
        assert!(has_shown(&how, &Carried { throttled: 30, ..light }));
    }

    #[test]
    fn the_losses_of_an_overlapping_fault_are_no_evidence() {
        let sum = Carried { packets: 100, lost: 50, delivered: 50, ..Carried::default() };
        let shows = |loss| has_shown(&Impairment { loss, ..Impairment::default() }, &sum);
        assert_eq!([0.5, 1e-9].map(shows), [true, false]);
    }

    #[test]
    fn packets_sent_ahead_are_not_expected_to_be_late() {
        let how =
            Impairment { delay: Duration::from_millis(20), reorder: 0.9, ..Impairment::default() };
        let one_late =
            Carried { delivered: 21, delay_us: 20_000, overtaken: 1, ..Carried::default() };
        assert!(has_shown(&how, &one_late));
        let none_late =
            Carried { delivered: 400, delay_us: 400 * 50, overtaken: 1, ..Carried::default() };
        assert!(
            !has_shown(&how, &none_late),
            "without reordering, about forty packets should have been late"
        );
        let mostly_late = Carried { delivered: 5, delay_us: 4 * 20_000, ..Carried::default() };
        assert!(has_shown(&Impairment { reorder: 0.1, ..how }, &mostly_late));
    }

    #[test]
    fn a_link_without_packets_and_one_that_was_not_late_have_shown_nothing() {
        let sum = |delivered, delay_us| Carried { delivered, delay_us, ..Carried::default() };
        assert!(!has_shown(&Impairment::slow(), &sum(0, 0)));
        assert!(!has_shown(&Impairment::slow(), &sum(10, 10 * 39_000)));
        assert!(has_shown(&Impairment::slow(), &sum(10, 10 * 51_000)));
        assert!(!has_shown(&Impairment::flaky(), &sum(10, 500)), "no packet was lost");
        assert!(has_shown(&Impairment::flaky(), &Carried { lost: 1, ..sum(10, 500) }));
        let both = Impairment { duplicate: 0.1, ..Impairment::slow() };
        assert!(
            has_shown(&both, &sum(100, 100 * 51_000)),
            "ten expected duplicates may fail to occur"
        );
        assert!(
            !has_shown(&both, &sum(1000, 1000 * 51_000)),
            "at least one of a hundred expected duplicates must occur"
        );
        let crowded = Carried { overflowed: 1, ..sum(1000, 1000 * 51_000) };
        assert!(has_shown(&both, &crowded), "duplicates may have been dropped by a full queue");
        let late_and_lossy = Impairment { loss: 0.01, ..Impairment::slow() };
        let punctual = Carried { lost: 1, ..sum(100, 100 * 500) };
        assert!(!has_shown(&late_and_lossy, &punctual), "the link lost a packet, but delayed none");
        let lost = Carried { lost: 1, ..sum(10, 500) };
        assert!(
            !has_shown(&Impairment::slow(), &lost),
            "a lost packet does not show the requested delay"
        );
    }
}
