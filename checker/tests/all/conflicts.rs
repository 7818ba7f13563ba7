//! Tests which earlier updates of a register an update must win over.

use checker::{Checker, Conflicts, History, LostWrites, Reason, Resurrection, StaleReads, Verdict};
use rand::RngExt;
use serde_json::{Value, json};
use test_size::scaled;

use crate::stores::seeds;
use crate::support::rng;

const RULES: [Conflicts; 4] =
    [Conflicts::RealTime, Conflicts::WallClock, Conflicts::LogicalClock, Conflicts::Session];
const SECOND: usize = 1_000_000_000;

/// Parses sequential steps, with a second between events. A step is `PROCESS NODE F VALUE` with an optional
/// error, `skew` of n1, `heal MS` for a clock that was so far ahead, or `restart NODE`.
fn history(script: &str) -> History {
    let mut events = Vec::new();
    for step in script.split("; ") {
        let words: Vec<_> = step.split(' ').collect();
        let fault = |kind, f, ahead: u64| {
            let value = json!({ "fault": 1, "kind": "clock", "nodes": ["n1"], "evidence": { "ms ahead": ahead } });
            json!({ "process": "nemesis", "type": kind, "f": f, "value": value })
        };
        let (process, node, f, value, error) = match words[..] {
            ["skew"] => {
                events.extend(["invoke", "info"].map(|kind| fault(kind, "begin", 0)));
                continue;
            }
            ["heal", ms] => {
                events.extend(["invoke", "info"].map(|it| fault(it, "end", ms.parse().unwrap())));
                continue;
            }
            ["restart", node] => {
                let evidence = json!({ "ms until it answered": 1 });
                let value = json!({ "fault": events.len() + 2, "kind": "kill", "nodes": [node], "evidence": evidence });
                events.extend(["invoke", "info"].map(|kind| json!({ "process": "nemesis", "type": kind, "f": "end", "value": value })));
                continue;
            }
            [process, node, f, value, ref error @ ..] => (process, node, f, value, error.first()),
            _ => panic!("{step}"),
        };
        let value: Value = serde_json::from_str(value).unwrap();
        let argument = if f == "write" { value.clone() } else { Value::Null };
        let outcome = if error.is_some() { "fail" } else { "ok" };
        events.extend([("invoke", argument, None), (outcome, value, error)].map(
            |(kind, value, error)| {
                json!({
                    "process": process.parse::<u32>().unwrap(), "node": node, "type": kind, "f": f,
                    "key": "k:1", "value": value, "error": error,
                })
            },
        ));
    }
    let lines = events.into_iter().enumerate().map(|(line, mut event)| {
        event["time"] = json!(line * SECOND);
        format!("{event}\n")
    });
    History::parse(lines.collect::<String>().as_bytes()).unwrap()
}

/// Returns a letter for each rule: `I` if it is violated, and otherwise `-`.
fn violations<C: Checker>(script: &str, checker: impl Fn(Conflicts) -> C) -> String {
    let letter = |rule| match checker(rule).check(&history(script)).verdict() {
        Verdict::Valid => '-',
        Verdict::Invalid => 'I',
        Verdict::Unknown => panic!("{script} is unknown"),
    };
    RULES.map(letter).iter().collect()
}

#[test]
fn a_write_is_lost_or_missed_only_for_one_that_it_must_win_over() {
    for (updates, copy, expected) in [
        ("1 n1 write 1; 2 n2 write 2", "1", "II--"),
        ("1 n1 write 1; 2 n1 write 2", "1", "III-"),
        ("1 n1 write 1; 1 n1 write 2", "1", "IIII"),
        ("1 n1 write 1; 3 n2 read 1; 2 n2 write 2", "1", "III-"),
        ("1 n1 write 1; 2 n2 read 1; 2 n2 write 2", "1", "IIII"),
        ("1 n1 write 1; 2 n2 write 2; 2 n2 read 1", "1", "II--"),
        // A client's clock ends with its connection.
        ("1 n1 write 1; 1 n2 write 2", "1", "II--"),
        // The first write to follow is concurrent, but the second is not.
        ("1 n1 write 1; 2 n2 write 2; 1 n1 write 3", "1", "IIII"),
        ("1 n1 write 1; 2 n2 write 2", "2", "----"),
        ("skew; 1 n1 write 1; heal 0", "null", "IIII"),
        ("1 n1 delete null; 2 n2 delete null; 1 n1 write 1", "null", "II--"),
        ("1 n1 delete null; 1 n1 delete null; 1 n1 write 1", "null", "IIII"),
        ("skew; 1 n1 write 1; heal 0; 2 n2 write 2", "1", "I---"),
        ("1 n1 write 1; skew; 2 n2 write 2; heal 0", "1", "I---"),
        ("1 n1 write 1; skew; heal 0; 2 n2 write 2", "1", "II--"),
        // A server may keep the time at which it started.
        ("skew; restart n1; heal 0; 2 n2 write 1; 1 n1 write 2", "1", "I---"),
        ("skew; restart n1; heal 0; restart n1; 2 n2 write 1; 1 n1 write 2", "1", "II--"),
        ("skew; restart n2; heal 0; 2 n2 write 1; 1 n1 write 2", "1", "II--"),
        // A clock that was a minute ahead may stay there for a minute.
        ("skew; heal 60000; 1 n1 write 1; 2 n2 write 2", "1", "I---"),
        ("skew; heal 500; 1 n1 write 1; 2 n2 write 2", "1", "II--"),
    ] {
        let script = format!("{updates}; 9 n1 read-replica {copy}");
        let found = violations(&script, |rule| LostWrites::new("k").with_conflicts(rule));
        assert_eq!(found, expected, "{script}");
        let script = format!("{updates}; 9 n3 read {copy}");
        let found = violations(&script, |rule| StaleReads::new("k").with_conflicts(rule));
        assert_eq!(found, expected, "{script}");
    }
}

#[test]
fn a_delete_removes_only_the_values_that_it_must_win_over() {
    for (script, expected) in [
        ("1 n1 write 1; 2 n2 delete null; 3 n3 read 1", "II--"),
        ("1 n1 write 1; 1 n1 delete null; 3 n3 read 1", "IIII"),
        ("skew; 1 n1 write 1; heal 0; 2 n2 delete null; 3 n3 read 1", "I---"),
    ] {
        let found = violations(script, |rule| Resurrection::new("k").with_conflicts(rule));
        assert_eq!(found, expected, "{script}");
    }
}

#[test]
fn a_counterexample_has_the_read_that_orders_its_updates() {
    let history = history("1 n1 write 1; 2 n2 read 1; 2 n2 delete null; 9 n1 read-replica 1");
    let lost = LostWrites::new("k").with_conflicts(Conflicts::Session).check(&history);
    let returned = Resurrection::new("k").with_conflicts(Conflicts::Session).check(&history);
    for anomaly in [&lost.anomalies[0], &returned.anomalies[0]] {
        assert_eq!(anomaly.witness.len(), 4);
        assert!(anomaly.because.ends_with("because its client had completed R1."), "{anomaly:?}");
    }
}

#[test]
fn updates_are_counted_as_skewed_while_a_clock_may_be_ahead() {
    let history = history("1 n1 write 1; skew; heal 2500; 1 n1 write 2; 1 n1 write 3");
    let updates: Vec<_> = history.operations().iter().collect();
    assert_eq!(RULES.map(|rule| rule.count_skewed(&history, &updates)), [0, 1, 0, 0]);
}

#[test]
fn a_key_needs_all_its_replicas_however_many_nodes_disown_it() {
    for (copies, replicas, is_valid) in [
        (["1", "1", "null NOTREPLICA"], 2, true),
        (["1", "1", "null NOTREPLICA"], 3, false),
        (["null NOTREPLICA"; 3], 0, false),
    ] {
        let reads =
            copies.iter().zip(1..).map(|(it, node)| format!("; 9 n{node} read-replica {it}"));
        let history = history(&format!("1 n1 write 1{}", reads.collect::<String>()));
        let finding = LostWrites::new("k").with_replicas(replicas).check(&history);
        assert_eq!(finding.verdict() == Verdict::Valid, is_valid, "{}", finding.summary);
        assert_eq!(finding.reasons().contains(&Reason::ReplicaCount), !is_valid);
    }
}

/// An operation on a register, with its times in ticks. Zero stands for nil.
#[derive(Clone, Copy, Debug)]
struct Call {
    process: usize,
    node: Option<u32>,
    f: &'static str,
    value: usize,
    begin: usize,
    end: usize,
    is_ok: bool,
}

/// Three of these are just over the resolution of a wall clock.
const TICK: usize = 350_000;

/// Overlapping operations, the last of which reads a replica, and the ticks at which clocks were
/// skewed.
#[derive(Debug)]
struct Scenario {
    calls: Vec<Call>,
    skews: Vec<[usize; 2]>,
}

impl Scenario {
    fn draw(seed: u64) -> Scenario {
        let (rng, mut calls) = (&mut rng(seed), Vec::<Call>::new());
        let (mut processes, mut idle_from) = ([0, 1, 2], [0; 3]);
        let count = rng.random_range(3..10);
        for at in 1..=count {
            let client = rng.random_range(0..3);
            let begin = idle_from[client].max(calls.last().map_or(0, |it| it.begin)) + 1;
            let begin = if at == count { idle_from.iter().sum::<usize>() + 1 } else { begin };
            let earlier = calls.get(rng.random_range(0..=calls.len())).map_or(0, |it| it.value);
            let (f, value) = match rng.random_range(0..7) {
                _ if at == count => ("read-replica", earlier),
                0 | 1 => ("read", earlier),
                2 | 3 => ("delete", 0),
                _ => ("write", if seed.is_multiple_of(2) { at } else { 1 + at % 2 }),
            };
            let node = (!seed.is_multiple_of(5)).then(|| rng.random_range(1..3));
            let (end, is_ok) =
                (begin + rng.random_range(1..4), at == count || rng.random_bool(0.9));
            calls.push(Call { process: processes[client], node, f, value, begin, end, is_ok });
            idle_from[client] = end;
            processes[client] += if is_ok { 0 } else { 3 };
        }
        let skew = |_| [0, rng.random_range(1..6)].map(|it| it + seed as usize % 7);
        let mut skews: Vec<_> = (0..seed % 3).map(skew).collect();
        skews.iter_mut().skip(1).for_each(|skew| *skew = skew.map(|it| it + seed as usize % 11));
        Scenario { calls, skews }
    }

    /// Within a tick, invocations come first, then faults, then completions.
    fn history(&self) -> History {
        let mut events = Vec::new();
        for call in &self.calls {
            let value = Some(call.value).filter(|it| *it > 0);
            let outcome = if call.is_ok { "ok" } else { "info" };
            let argument = value.filter(|_| call.f == "write");
            for (kind, time, value) in
                [("invoke", call.begin * TICK, argument), (outcome, call.end * TICK + 2, value)]
            {
                events.push(json!({
                    "time": time, "process": call.process, "type": kind, "f": call.f, "key": "k:1",
                    "node": call.node.map(|it| format!("n{it}")), "value": value,
                }));
            }
        }
        for (fault, skew) in (1..).zip(&self.skews) {
            for (f, tick) in ["begin", "end"].into_iter().zip(skew) {
                events.extend(["invoke", "info"].map(|kind| {
                    json!({
                        "time": tick * TICK + 1, "process": "nemesis", "type": kind, "f": f,
                        "value": { "fault": fault, "kind": "clock", "nodes": ["n1"] },
                    })
                }));
            }
        }
        events.sort_by_key(|event| event["time"].as_u64());
        let lines: Vec<String> = events.iter().map(Value::to_string).collect();
        History::parse(lines.join("\n").as_bytes()).unwrap()
    }

    fn wins(&self, rule: Conflicts, later: &Call, earlier: &Call) -> bool {
        let is_skewed =
            |it: &Call| self.skews.iter().any(|[from, to]| it.begin <= *to && *from <= it.end);
        let reads = self
            .calls
            .iter()
            .filter(|it| it.f == "read" && it.value == earlier.value && it.value > 0);
        let mut sights =
            reads.chain([earlier]).filter(|it| it.precedes(later) && it.node == later.node);
        let is_ordered = match rule {
            Conflicts::RealTime => true,
            Conflicts::WallClock => {
                earlier.end + 3 <= later.begin && !is_skewed(earlier) && !is_skewed(later)
            }
            Conflicts::LogicalClock if later.node.is_some() => sights.next().is_some(),
            _ => sights.any(|it| it.process == later.process),
        };
        later.is_ok && earlier.precedes(later) && is_ordered
    }

    fn updates(&self) -> impl Iterator<Item = &Call> {
        self.calls.iter().filter(|it| ["write", "delete"].contains(&it.f))
    }

    fn loses_a_write(&self, rule: Conflicts) -> bool {
        let held = self.calls.last().unwrap().value;
        let mut sources = self.updates().filter(|it| it.value == held);
        self.updates().any(|it| it.is_ok)
            && sources.all(|source| self.updates().any(|it| self.wins(rule, it, source)))
    }

    fn resurrects(&self, rule: Conflicts) -> bool {
        let mut reads =
            self.calls.iter().filter(|it| it.f.starts_with("read") && it.is_ok && it.value > 0);
        reads.any(|read| {
            let sources =
                || self.updates().filter(|it| it.value == read.value && it.begin <= read.end);
            let mut deletes = self.updates().filter(|it| it.f == "delete" && it.precedes(read));
            (rule == Conflicts::RealTime || sources().count() == 1)
                && deletes.any(|delete| sources().all(|source| self.wins(rule, delete, source)))
        })
    }
}

impl Call {
    fn precedes(&self, other: &Call) -> bool {
        self.is_ok && self.end < other.begin
    }
}

#[test]
fn every_rule_agrees_with_a_comparison_of_all_pairs() {
    let mut counts = [[0; 2]; 4];
    for seed in seeds(0..6_000) {
        let scenario = Scenario::draw(seed);
        let history = scenario.history();
        for (rule, counts) in RULES.into_iter().zip(&mut counts) {
            let lost = LostWrites::new("k").with_conflicts(rule).check(&history);
            let back = Resurrection::new("k").with_conflicts(rule).check(&history);
            let found = [lost, back].map(|it| it.verdict() == Verdict::Invalid);
            let expected = [scenario.loses_a_write(rule), scenario.resurrects(rule)];
            assert_eq!(found, expected, "seed {seed}: {rule:?} {scenario:#?}");
            counts.iter_mut().zip(found).for_each(|(count, found)| *count += usize::from(found));
        }
    }
    assert!(counts.as_flattened().iter().all(|count| *count >= scaled(20)), "{counts:?}");
}
