//! Tests `src/checkers/run/starvation.rs`.

use std::time::Duration;

use checker::notes::Period;
use checker::{Checker, History, Starvation, Verdict};

fn told(value: &str) -> String {
    let line = format!(
        "{{\"time\":1,\"process\":\"nemesis\",\"type\":\"info\",\"f\":\"starved\",\"value\":{value}}}"
    );
    let finding = Starvation.check(&History::parse(line.as_bytes()).unwrap());
    assert_eq!(finding.verdict(), Verdict::Valid, "starvation is no violation by the store");
    finding.summary
}

#[test]
fn a_period_is_starved_if_it_lost_half_of_its_time_and_200_ms() {
    for (length_ms, lost_ms, is_starved) in
        [(200, 200, true), (199, 199, false), (60_000, 30_000, true), (60_000, 29_999, false)]
    {
        let [length, lost] = [length_ms, lost_ms].map(Duration::from_millis);
        assert_eq!(Period::new(length, lost).is_starved(), is_starved, "{lost:?} of {length:?}");
    }
}

#[test]
fn many_short_stalls_count_like_a_busy_machine() {
    let of = |lost| told(&format!(r#"{{"of ms":9000,"harness stall ms":90,"lost ms":{lost}}}"#));
    assert!(of(5000).starts_with("the machine was busy: CPU waits and stalls took 5000 of"));
    assert!(of(4000).starts_with("not measured"));
}

#[test]
fn the_node_that_waited_longest_is_named_if_that_was_long() {
    let of = |stretch: u64| {
        told(&format!(
            "{{\"of ms\":1000,\"nodes\":{{\"n1\":{{\"waited ms\":90,\"at a stretch ms\":9}},\
             \"n2\":{{\"waited ms\":310,\"at a stretch ms\":{stretch}}}}}}}"
        ))
    };
    assert!(of(300).starts_with("the machine was busy: n2 waited for a CPU 31 %"), "{}", of(300));
    let calm = "no node waited for a CPU longer than 20 ms at a stretch, 31 % of the time";
    assert_eq!(of(20), calm);
}

#[test]
fn a_slow_disk_starves_nodes_as_well() {
    let of = |sync: u64| {
        told(&format!(
            "{{\"of ms\":100,\"nodes\":{{\"n1\":{{\"waited ms\":9,\"at a stretch ms\":9}}}},\
             \"slowest sync ms\":{sync}}}"
        ))
    };
    let calm = "no node waited for a CPU longer than 9 ms at a stretch, 9 % of the time";
    assert_eq!(of(12), format!("{calm}; no fsync took longer than 12 ms"));
    assert!(
        of(700).starts_with("the machine was busy: an fsync took 700 ms; delays"),
        "{}",
        of(700)
    );
}

#[test]
fn a_stalled_link_to_a_host_counts_like_a_busy_machine() {
    assert!(told(r#"{"latest host ms":3500}"#).contains("answered the harness 3500 ms late"));
    assert!(told(r#"{"latest host ms":20}"#).starts_with("not measured"));
}

#[test]
fn a_stall_of_the_harness_counts_like_a_busy_machine() {
    assert!(told(r#"{"harness stall ms":4000}"#).contains("the harness did not run for 4000 ms"));
    assert!(told(r#"{"harness stall ms":20}"#).starts_with("not measured"));
}

#[test]
fn what_was_not_measured_is_not_called_calm() {
    for value in ["{}", r#"{"of ms":0,"nodes":{}}"#, r#"{"of ms":9,"nodes":{"n1":7}}"#] {
        assert!(told(value).starts_with("not measured"), "{value}");
    }
}
