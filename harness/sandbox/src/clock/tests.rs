//! Tests the properties of wrong clocks, and their path from a suite to the file and back.

use std::time::Duration;

use proptest::prelude::*;

use super::*;
use crate::clock::skew::{ClockFunction, Skew};

const SECOND: u64 = 1_000_000;
/// An arbitrary time in microseconds since 1970.
const NOW: u64 = 1_700_000_000 * SECOND;

fn skew(yaml: &str) -> Skew {
    serde_yaml::with::singleton_map::deserialize(serde_yaml::Deserializer::from_str(yaml)).unwrap()
}

/// Returns how far a clock with this error since `NOW` is ahead `elapsed` microseconds later.
fn ahead(yaml: &str, elapsed: u64) -> i64 {
    skew(yaml).since(NOW).ahead(NOW + elapsed)
}

#[test]
fn a_jump_is_an_offset_from_its_moment_on() {
    let jump = skew("jump: { by: -2s, after: 3s }").since(NOW);
    let offset = skew("offset: { by: -2s }").since(NOW);
    assert_eq!(jump.shown(NOW + 3 * SECOND - 1), NOW + 3 * SECOND - 1);
    for elapsed in [3 * SECOND, 3 * SECOND + 1, 900 * SECOND] {
        assert_eq!(jump.shown(NOW + elapsed), offset.shown(NOW + elapsed));
    }
    assert_eq!(offset.ahead(NOW), -2_000_000);
    assert_eq!(ahead("jump: { by: 500ms }", 0), 500_000);
}

#[test]
fn a_drift_begins_at_zero_and_grows_with_time() {
    assert_eq!(ahead("drift: { ppm: 20000 }", 0), 0);
    assert_eq!(ahead("drift: { ppm: 20000 }", 10 * SECOND), 200_000);
    assert_eq!(ahead("drift: { ppm: -500000 }", 10 * SECOND), -5_000_000);
    let stopped = skew("drift: { ppm: -1000000 }").since(NOW);
    assert_eq!(stopped.shown(NOW + 77), NOW);
}

#[test]
fn a_strobe_changes_sides_with_every_spell() {
    let strobe = "strobe: { by: 200ms, back-to: -50ms, every: 5ms }";
    let sides = [0, 4_999, 5_000, 9_999, 10_000, 15_000].map(|elapsed| ahead(strobe, elapsed));
    assert_eq!(sides, [200_000, 200_000, -50_000, -50_000, 200_000, -50_000]);
    assert_eq!(
        ahead("strobe: { by: 200ms, every: 5ms }", 5_000),
        0,
        "the clock must be right in every second period"
    );
}

#[test]
fn a_skew_is_written_as_it_is_read_and_told_in_a_few_words() {
    for (yaml, told) in [
        ("offset: { by: 500ms }", "+500ms"),
        ("offset: { by: -1h }", "-1h"),
        ("jump: { by: -2s }", "jumps by -2s"),
        ("jump: { by: 2s, after: 1s }", "jumps by +2s after 1s"),
        ("drift: { ppm: 20000 }", "drifts by 2%"),
        ("drift: { ppm: -150 }", "drifts by -150 ppm"),
        (
            "strobe: { by: 200ms, back-to: -50ms, every: 5ms }",
            "strobes between +200ms and -50ms every 5ms",
        ),
    ] {
        let skew = skew(yaml);
        assert_eq!(skew.to_string(), told);
        let written = serde_json::to_string(&skew).unwrap();
        assert_eq!(serde_json::from_str::<Skew>(&written).unwrap(), skew, "{written}");
    }
}

#[test]
fn what_nobody_reads_in_a_skew_is_refused() {
    for wrong in [r#"{"offset":{"by":"1s","after":"1s"}}"#, r#"{"offset":{"by":"soon"}}"#] {
        assert!(serde_json::from_str::<Skew>(wrong).is_err(), "{wrong}");
    }
}

#[test]
fn a_clock_follows_its_hand_and_keeps_its_file() {
    let home = tempfile::tempdir().unwrap();
    let path = home.path().join("clock");
    let hand = ClockController::create(&path).unwrap();
    let clock = ClockReader::follow(&path).unwrap();
    // A stopped clock, so that every reading gives the same time.
    let stopped = skew("drift: { ppm: -1000000 }");
    let bend = hand.set(&stopped).unwrap();
    assert_eq!(clock.micros(), bend.since_micros);
    drop(hand);
    assert_eq!(
        clock.micros(),
        bend.since_micros,
        "the clock must stay wrong when its ClockController is dropped"
    );
    let before = true_micros();
    ClockController::create(&path).unwrap();
    let shown = clock.micros();
    assert!(
        (before..=true_micros()).contains(&shown),
        "another ClockController must have set it right, not to {shown}"
    );
}

#[test]
fn skews_add_up_and_each_keeps_its_slot() {
    let home = tempfile::tempdir().unwrap();
    let controller = ClockController::create(&home.path().join("clock")).unwrap();
    let clock = ClockReader::follow(controller.path()).unwrap();
    let add = |yaml| controller.add(&skew(yaml)).unwrap();
    assert_eq!(add("drift: { ppm: -1000000 }"), Some(0));
    let stopped = clock.micros();
    assert_eq!(add("offset: { by: 1ns }"), Some(1));
    for slot in 2..SKEWS_MAX {
        assert_eq!(add("offset: { by: 1s }"), Some(slot));
    }
    assert_eq!(add("offset: { by: 1h }"), None);
    assert_eq!(clock.micros(), stopped + 14 * SECOND);
    controller.remove(5).unwrap();
    assert_eq!(add("offset: { by: -3s }"), Some(5));
    assert_eq!(clock.micros(), stopped + 10 * SECOND);
}

#[test]
fn the_bounds_of_an_error_cover_every_moment_of_a_period() {
    for yaml in [
        "offset: { by: -3us }",
        "jump: { by: 7us, after: 4us }",
        "drift: { ppm: -2000000 }",
        "strobe: { by: 5us, back-to: -2us, every: 3us }",
    ] {
        let function = skew(yaml).since(NOW + 2);
        for period in (NOW..NOW + 12).flat_map(|start| (start..NOW + 12).map(move |it| start..=it))
        {
            let errors = period.clone().map(|time| function.ahead(time));
            let exact = errors.clone().min().unwrap()..=errors.max().unwrap();
            assert_eq!(function.ahead_during(&period), exact, "{yaml}, {period:?}");
        }
    }
}

#[test]
fn what_is_no_clocks_file_is_not_followed() {
    let home = tempfile::tempdir().unwrap();
    let path = home.path().join("clock");
    assert!(ClockReader::follow(&path).is_err());
    for bytes in [&[0; 47][..], &[1; 48]] {
        std::fs::write(&path, bytes).unwrap();
        assert!(ClockReader::follow(&path).is_err());
    }
}

#[test]
fn a_reading_is_no_surer_than_its_question_was_quick() {
    let reading = Reading::new(NOW, NOW + 500_000 + 1_000, Duration::from_micros(1_999));
    assert_eq!(reading, Reading { offset_micros: 500_000, delay_micros: 2_000 });
    assert_eq!(reading.to_string(), "+500.0ms, give or take 2.0ms");
    assert!(reading.is_wrong() && reading.admits(498_000) && !reading.admits(497_999));
    let slow = Reading::new(NOW, NOW + 500_000, Duration::from_secs(2));
    assert!(!slow.is_wrong(), "{slow}");
}

prop_compose! {
    fn any_bend()(
        since_micros: u64,
        by_micros: i64,
        other_micros: i64,
        spell_micros: u64,
        ppm: i64,
    ) -> ClockFunction {
        ClockFunction { since_micros, by_micros, other_micros, spell_micros, ppm }
    }
}

proptest! {
    #[test]
    fn a_clock_that_is_not_bent_is_right(now: u64) {
        prop_assert_eq!(ClockFunction::NONE.shown(now), now);
    }

    #[test]
    fn a_clock_is_right_before_its_moment(bend in any_bend(), now: u64) {
        let shown = bend.shown(now);
        prop_assert!(now >= bend.since_micros || shown == now);
    }

    #[test]
    fn a_bend_is_read_as_it_was_written(bend in any_bend()) {
        prop_assert_eq!(ClockFunction::from_bytes(&bend.to_bytes()), Some(bend));
    }

    #[test]
    fn half_an_old_file_and_half_a_new_one_are_neither(
        old in any_bend(),
        new in any_bend(),
        torn_at in 1..format::BYTES,
    ) {
        let (old, new) = (old.to_bytes(), new.to_bytes());
        let mut torn = new;
        torn[torn_at..].copy_from_slice(&old[torn_at..]);
        prop_assert!(torn == old || torn == new || ClockFunction::from_bytes(&torn).is_none());
    }
}
