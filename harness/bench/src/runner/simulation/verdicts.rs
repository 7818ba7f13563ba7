//! Tests which verdict a simulated step gets.

use checker::{Reason, Verdict};

use super::super::evidence;
use super::*;

/// Returns the verdict on the step of `file`, and the reasons of its gaps.
fn rule(file: &str, conditions: Conditions<'_>) -> (Verdict, Vec<Reason>) {
    let (_, ruling) = measure_under(file, conditions);
    (ruling.verdict(), ruling.undecided.iter().map(|it| it.reason).collect())
}

#[tokio::test(start_paused = true)]
async fn over_one_percent_of_failures_need_a_threshold_that_allows_them() {
    let verdict = |thresholds: &str, one_in: u32| {
        let file = file_with(&format!("duration: 1s, thresholds: {{ {thresholds} }}"), "");
        rule(&file, Conditions { fails: &|ms| ms % one_in == 0, ..Conditions::PERFECT }).0
    };
    for thresholds in ["", "p50: 1s", "errors: 1%"] {
        assert_eq!(
            [100, 50].map(|it| verdict(thresholds, it)),
            [Verdict::Valid, Verdict::Invalid],
            "{thresholds}"
        );
    }
    assert_eq!(verdict("errors: 2%", 50), Verdict::Valid);
}

#[tokio::test(start_paused = true)]
async fn a_server_that_hangs_in_the_last_moments_is_unknown() {
    let reply_time = |_, sent_ms| reply_after(10_970..u32::MAX, sent_ms);
    let ruled = rule(FILE, Conditions { reply_time: &reply_time, ..Conditions::PERFECT });
    assert_eq!(ruled, (Verdict::Unknown, vec![Reason::SilentNode]));
}

#[tokio::test(start_paused = true)]
async fn a_rare_kind_of_operation_must_succeed_too() {
    // Updates are answered at odd milliseconds, when all replies are errors.
    let reply_time = |in_flight: InFlight, sent_ms: u32| {
        (sent_ms + 2) & !1 | u32::from(in_flight.operation.kind == workloads::bench::Kind::Update)
    };
    let conditions =
        Conditions { reply_time: &reply_time, fails: &|ms| ms % 2 == 1, ..Conditions::PERFECT };
    let ruled = rule(&file_with("mix: 'read=995,update=5'", ""), conditions);
    assert_eq!(ruled, (Verdict::Unknown, vec![Reason::OperationUnused]));
}

#[tokio::test(start_paused = true)]
async fn a_fault_explains_only_the_failures_during_it_and_soon_after() {
    let with = |thresholds: &str, failing_ms: Range<u32>| {
        let file = file_with(
            &format!("duration: 5s, thresholds: {{ {thresholds} }}"),
            "faults: [pause: { at: 2s, lasting: 1s }]",
        );
        let fails = |ms| failing_ms.contains(&ms) && ms % 3 == 0;
        rule(&file, Conditions { fault_ms: Some(3000..4000), fails: &fails, ..Conditions::PERFECT })
    };
    let (valid, unknown) =
        ((Verdict::Valid, vec![]), (Verdict::Unknown, vec![Reason::FailedOperations]));
    assert_eq!(with("", 2950..4900), valid);
    for (failing_ms, period) in [(2000..4000, "before"), (3000..7000, "after")] {
        assert_eq!(with("during.errors: 100%", failing_ms.clone()), unknown, "{period}");
        assert_eq!(with(&format!("{period}.errors: 60%"), failing_ms), valid, "{period}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_server_that_falls_behind_is_unknown_unless_the_file_accepts_that() {
    let with = |thresholds: &str, more: &str| {
        let file = file_with(&format!("timeout: 1m, thresholds: {{ {thresholds} }}"), more);
        rule(&file, Conditions { reply_time: &queue(|_| 1250), ..Conditions::PERFECT })
    };
    assert_eq!(with("p50: 1m", ""), (Verdict::Unknown, vec![Reason::RateNotReached]));
    assert_eq!(with("throughput: 700", ""), (Verdict::Valid, vec![]));
    assert_eq!(
        with("", "waive: [{ gap: rate-not-reached, reason: a test }]"),
        (Verdict::Valid, vec![])
    );
}

#[tokio::test(start_paused = true)]
async fn a_perfect_server_meets_its_rate_under_poisson_arrivals_and_a_slower_one_does_not() {
    let file = file_with("arrivals: poisson, timeout: 1m, thresholds: { throughput: 98 }", "")
        .replace("[1000]", "[100]");
    let mut shares = Vec::new();
    for seed in 1..=12 {
        let (recording, ruling) = measure_under(&file, Conditions { seed, ..Conditions::PERFECT });
        assert_eq!(ruling.verdict(), Verdict::Valid, "seed {seed}");
        shares.push(recording.scheduled_share(None));
        let slower = Conditions { seed, reply_time: &queue(|_| 15_000), ..Conditions::PERFECT };
        assert_eq!(rule(&file, slower).0, Verdict::Invalid, "seed {seed}");
    }
    assert!(shares.iter().any(|it| *it < 0.97), "no seed scheduled too few operations: {shares:?}");
}

#[tokio::test(start_paused = true)]
async fn a_generator_that_stands_still_blames_no_server_and_excuses_no_slow_one() {
    let with = |rates: &str, thresholds: &str, stopped_ms: u32, delay_ms: u32| {
        let file = file_with(&format!("thresholds: {{ {thresholds} }}"), "").replace("1000", rates);
        let (reply_time, is_stopped) =
            (|_, sent_ms| sent_ms + delay_ms, |ms| ms % 200 < stopped_ms);
        rule(
            &file,
            Conditions { reply_time: &reply_time, is_stopped: &is_stopped, ..Conditions::PERFECT },
        )
    };
    let late = (Verdict::Unknown, vec![Reason::LateGenerator]);
    assert_eq!(with("200", "", 170, 20), late);
    assert_eq!(with("200", "p90: 100ms", 50, 20), (Verdict::Valid, vec![]));
    for (rates, threshold) in [("200", "p90: 30ms"), ("closed-loop", "throughput: 2900")] {
        assert_eq!(with(rates, threshold, 0, 20), (Verdict::Valid, vec![]), "{rates}");
        assert_eq!(with(rates, threshold, 50, 20), late, "{rates}");
        assert_eq!(with(rates, threshold, 50, 60), (Verdict::Invalid, vec![]), "{rates}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_ramp_that_the_generator_has_ended_misses_no_throughput() {
    let file = file_with("duration: 1s, thresholds: { p90: 10ms, throughput: 5000 }", "");
    let session = session(&file, 1);
    let is_limited =
        |conditions| session.is_limited_by_generator(&measure_under(&file, conditions).0);
    assert!(is_limited(Conditions { is_stopped: &|ms| ms % 200 < 50, ..Conditions::PERFECT }));
    assert!(!is_limited(Conditions {
        reply_time: &|_, sent_ms| sent_ms + 20,
        ..Conditions::PERFECT
    }));
    let steps = [measure_under(&file, Conditions::PERFECT).0];
    let verdicts = [None, Some(2000)].map(|it| session.conclude(&steps, it).ruling(&[]).verdict());
    assert_eq!(verdicts, [Verdict::Invalid, Verdict::Unknown]);
}

#[tokio::test(start_paused = true)]
async fn a_node_that_the_other_one_stands_in_for_makes_the_verdict_unknown() {
    let verdict = |delay_ms: u32, from_ms: u32| {
        let is_slow = |request: InFlight, sent_ms| request.node == 1 && sent_ms >= from_ms;
        let file = file_with("duration: 10s, timeout: 1m, thresholds: { errors: 0 }", "");
        measure_file(&file, None, &|request, sent_ms| {
            sent_ms + if is_slow(request, sent_ms) { delay_ms } else { 20 }
        })
        .1
        .verdict()
    };
    assert_eq!(
        [20, 30, 1000].map(|it| verdict(it, 0)),
        [Verdict::Valid, Verdict::Valid, Verdict::Unknown]
    );
    assert_eq!(verdict(5000, 8000), Verdict::Unknown, "it hangs only at the end");
}

#[tokio::test(start_paused = true)]
async fn a_node_is_not_underused_while_requests_that_a_fault_dropped_hold_its_connections() {
    let file = file_with("duration: 6s, timeout: 4s", "faults: [pause: { at: 2s, lasting: 1s }]");
    let with = |held_ms: u32, later_ms: u32| {
        let reply_time = |in_flight: InFlight, sent_ms| match (in_flight.node, sent_ms) {
            (1, 3000..4000) => sent_ms + held_ms,
            (1, 4000..) => sent_ms + later_ms,
            _ => sent_ms + 1,
        };
        let fault_ms = Some(3000..4000);
        rule(&file, Conditions { fault_ms, reply_time: &reply_time, ..Conditions::PERFECT })
    };
    assert_eq!(with(3900, 1), (Verdict::Valid, vec![]));
    assert_eq!(with(500, 2000), (Verdict::Unknown, vec![Reason::UnderusedNode]));
}

#[tokio::test(start_paused = true)]
async fn thresholds_apply_to_their_periods_and_to_the_recovery() {
    let verdict = |thresholds: &str| {
        let file = file_with(
            &format!("duration: 8s, thresholds: {thresholds}"),
            "faults: [pause: { at: 2s, lasting: 1s }]",
        );
        // The fault stalls the server, which then needs 30 ms for two seconds.
        let reply_time = |_, sent_ms| {
            reply_after(3000..4000, sent_ms) + if (4000..6000).contains(&sent_ms) { 30 } else { 0 }
        };
        measure_file(&file, Some(3000..4000), &reply_time).1.verdict()
    };
    let met = "{ before: { p99: 2ms, errors: 0 }, during.p99: 2s, after.throughput: 1000, recovery: 2500ms }";
    assert_eq!(verdict(met), Verdict::Valid);
    for missed in ["{ during: { p50: 100ms } }", "{ after.p99: 2ms }", "{ recovery: 1500ms }"] {
        assert_eq!(verdict(missed), Verdict::Invalid, "{missed}");
    }
    assert_eq!(verdict("{ during.p99.9: 1h }"), Verdict::Unknown);
}

#[tokio::test(start_paused = true)]
async fn only_a_server_that_is_overloaded_and_recovers_passes_a_spike() {
    let verdict = |reply_time: ReplyTime<'_>| {
        let file = file_with("spike: { rate: 5000, at: 2s, lasting: 2s }, duration: 14s", "");
        measure_file(&file, None, reply_time).1.verdict()
    };
    assert_eq!(verdict(&queue(|_| 400)), Verdict::Valid);
    let healthy = queue(|_| 400);
    let one_hangs = |request: InFlight, sent_ms| {
        if request.node == 1 && sent_ms > 4000 { sent_ms + 1900 } else { healthy(request, sent_ms) }
    };
    assert_eq!(verdict(&one_hangs), Verdict::Invalid, "the other node hides it");
    assert_eq!(verdict(&queue(|_| 100)), Verdict::Unknown, "the spike is within its capacity");
    assert_eq!(verdict(&queue(|_| 1200)), Verdict::Unknown, "the first rate is beyond it");
    assert_eq!(
        verdict(&queue(|sent_ms| if sent_ms < 4000 { 400 } else { 1100 })),
        Verdict::Invalid
    );
}

#[test]
fn a_spike_on_few_connections_leaves_the_queues_of_the_server_unchecked() {
    let gaps = |connections: &str| {
        let file = file_with(&format!("spike: {{ rate: 5000 }}, {connections}"), "");
        let benchmark = Benchmark::parse("file", &file, &Options::default()).unwrap();
        evidence::not_checked(&benchmark, &Recording::default()).len()
    };
    assert_eq!(["pipeline: 1", "connections: 32"].map(gaps), [0, 1]);
}
