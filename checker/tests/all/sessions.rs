//! Tests the session guarantees against their definitions, for every possible order of versions.
//!
//! The oracle tries each order of the writes of each key. For every two operations of a session it
//! checks what the guarantees require, and for every read whether it returned the newest write
//! among those that its server must hold. It computes that set naively, and shares no code with
//! arrows, clocks and components.

use crate::stores::{Act, Deed, Draw, deed, deeds, history_of, seen};
use crate::support::rng;
use checker::{Causal, Checker, Finding, SessionGuarantee, Sessions, Verdict, canonical};
use test_size::{sample, scaled};

/// Returns the position of the write of `value` in `order`; zero for the initial state.
fn place(order: &[Deed], value: i64) -> Option<usize> {
    if value == 0 {
        return Some(0);
    }
    Some(order.iter().position(|write| write.written() == Some(value))? + 1)
}

/// A write, identified by its key and value.
type Version = (u32, i64);

/// Returns for each write what a server that holds it must hold too: what the write's session had
/// written and read before.
fn hops(deeds: &[Deed], promises: &[SessionGuarantee]) -> Vec<(Version, Version)> {
    let has = |promise| promises.contains(&promise);
    let mut hops = Vec::new();
    for (at, deed) in deeds.iter().enumerate() {
        let Some(value) = deed.written() else { continue };
        let before = deeds[..at].iter().filter(|other| other.session == deed.session);
        for earlier in before {
            let written = earlier.written().filter(|_| has(SessionGuarantee::MonotonicWrites));
            let read = earlier.read().filter(|_| has(SessionGuarantee::WritesFollowReads));
            let held = written.into_iter().chain(read).filter(|value| *value != 0);
            hops.extend(held.map(|held| ((deed.key, value), (earlier.key, held))));
        }
        let found = deed.read().filter(|v| *v != 0 && has(SessionGuarantee::WritesFollowReads));
        hops.extend(found.map(|found| ((deed.key, value), (deed.key, found))));
    }
    hops
}

/// Returns `held` with everything that a server with these writes must hold.
fn closed(mut held: Vec<Version>, hops: &[(Version, Version)]) -> Vec<Version> {
    let mut at = 0;
    while at < held.len() {
        let write = held[at];
        for (_, more) in hops.iter().filter(|(of, _)| *of == write) {
            if !held.contains(more) {
                held.push(*more);
            }
        }
        at += 1;
    }
    held
}

/// Returns pairs: the write that a read returned, and another write of its key that its server must
/// have held. `None` if a write would have to be held before itself.
fn databases(deeds: &[Deed], promises: &[SessionGuarantee]) -> Option<Vec<(Version, Version)>> {
    let has = |promise| promises.contains(&promise);
    let hops = hops(deeds, promises);
    let precedes_itself = |(write, before): &(Version, Version)| {
        has(SessionGuarantee::WritesFollowReads) && closed(vec![*before], &hops).contains(write)
    };
    if hops.iter().any(precedes_itself) {
        return None;
    }
    let mut databases = Vec::new();
    // A write is newer than the writes that its server must hold with it.
    for deed in deeds {
        let Some(value) = deed.written() else { continue };
        let held = closed(vec![(deed.key, value)], &hops).into_iter();
        let held = held.filter(|(key, _)| *key == deed.key);
        databases.extend(held.map(|held| ((deed.key, value), held)));
    }
    for (at, deed) in deeds.iter().enumerate() {
        let Some(found) = deed.read() else { continue };
        let mut held = vec![(deed.key, found)];
        for earlier in deeds[..at].iter().filter(|other| other.session == deed.session) {
            let written = earlier.written().filter(|_| has(SessionGuarantee::ReadYourWrites));
            let read = earlier.read().filter(|_| has(SessionGuarantee::MonotonicReads));
            held.extend(written.into_iter().chain(read).map(|value| (earlier.key, value)));
        }
        held.retain(|(_, value)| *value != 0);
        let held = closed(held, &hops).into_iter().filter(|(key, _)| *key == deed.key);
        databases.extend(held.map(|held| ((deed.key, found), held)));
    }
    Some(databases)
}

/// Whether `promises` hold for the operations on one key, if its versions have this order.
fn hold(deeds: &[Deed], order: &[Deed], promises: &[SessionGuarantee]) -> Option<bool> {
    let mut all = true;
    for (at, later) in deeds.iter().enumerate() {
        if let (Some(found), Some(left)) = (later.read(), later.written()) {
            all &= place(order, found)? < place(order, left)?;
        }
        for earlier in deeds[..at].iter().filter(|deed| deed.session == later.session) {
            for promise in promises {
                let (from, to, is_strict) = match promise {
                    SessionGuarantee::ReadYourWrites => (earlier.written(), later.read(), false),
                    SessionGuarantee::MonotonicReads => (earlier.read(), later.read(), false),
                    SessionGuarantee::MonotonicWrites => (earlier.written(), later.written(), true),
                    SessionGuarantee::WritesFollowReads => (earlier.read(), later.written(), true),
                };
                let (Some(from), Some(to)) = (from, to) else { continue };
                let (from, to) = (place(order, from)?, place(order, to)?);
                all &= if is_strict { from < to } else { from <= to };
            }
        }
    }
    Some(all)
}

fn some_order(order: &mut Vec<Deed>, rest: &[Deed], ask: &dyn Fn(&[Deed]) -> bool) -> bool {
    if rest.is_empty() {
        return ask(order);
    }
    (0..rest.len()).any(|at| {
        let mut rest = rest.to_vec();
        order.push(rest.remove(at));
        let found = some_order(order, &rest, ask);
        order.pop();
        found
    })
}

/// Whether `promises` hold for some order of versions. `deeds` are sorted by real time.
pub(crate) fn oracle(deeds: &[Deed], promises: &[SessionGuarantee], is_real_time: bool) -> bool {
    let line = |deed: &Deed| deeds.iter().position(|other| other == deed);
    let is_written = |read: &Deed| {
        let writes = |other: &Deed| other.key == read.key && other.written() == read.read();
        read.read().is_none_or(|value| value == 0) || deeds.iter().any(writes)
    };
    let Some(databases) = databases(deeds, promises) else { return false };
    deeds.iter().all(is_written)
        && (0..2).all(|key| {
            let own: Vec<Deed> = deeds.iter().copied().filter(|deed| deed.key == key).collect();
            let writes: Vec<Deed> = own.iter().copied().filter(|d| d.written().is_some()).collect();
            some_order(&mut Vec::new(), &writes, &|order| {
                let in_time = order.iter().enumerate().all(|(at, newer)| {
                    let backwards = |older: &Deed| !older.is_crashed && line(older) < line(newer);
                    !order[at..].iter().any(backwards)
                });
                let mut of_key = databases.iter().filter(|((of, _), _)| *of == key);
                let returned_newest = of_key.all(|((_, returned), (_, held))| {
                    place(order, *returned).is_some_and(|at| place(order, *held) <= Some(at))
                });
                (!is_real_time || in_time)
                    && returned_newest
                    && hold(&own, order, promises) == Some(true)
            })
        })
}

const DRAW: Draw =
    Draw { operations: 7, sessions: 3, keys: 2, cas: 0, crashed: 0, is_unique: true };

fn subset(number: u64) -> Vec<SessionGuarantee> {
    let all = SessionGuarantee::ALL.into_iter().enumerate();
    all.filter(|(at, _)| number & 1 << at != 0).map(|(_, promise)| promise).collect()
}

fn judge(deeds: &[Deed], promises: &[SessionGuarantee], is_real_time: bool) -> Finding {
    let sessions = Sessions::new("k").promising(promises);
    let sessions = if is_real_time { sessions.in_real_time() } else { sessions };
    sessions.check(&history_of(deeds))
}

fn agree(draw: Draw, seeds: std::ops::Range<u64>) -> (usize, usize) {
    let (mut good, mut bad) = (0, 0);
    for seed in crate::stores::seeds(seeds) {
        let drawn = deeds(draw, &mut rng(seed));
        let (promises, is_real_time) = (subset(seed % 16), seed / 16 % 3 == 0);
        let known = seen(&drawn);
        if known.is_empty() {
            continue;
        }
        let truth = oracle(&known, &promises, is_real_time);
        let finding = judge(&drawn, &promises, is_real_time);
        let verdict = if truth { Verdict::Valid } else { Verdict::Invalid };
        assert_eq!(
            finding.verdict(),
            verdict,
            "seed {seed}: {promises:?} {is_real_time} {drawn:#?} {finding:#?}"
        );
        for anomaly in &finding.anomalies {
            let sessions = Sessions::new("k").promising(&promises);
            let sessions = if is_real_time { sessions.in_real_time() } else { sessions };
            let again = sessions.check(&canonical::replay(&anomaly.witness));
            let names: Vec<&str> = again.anomalies.iter().map(|a| a.name.as_str()).collect();
            // If no single guarantee is broken, the witness alone can show a different pair of
            // them.
            let is_pair = anomaly.name.contains('+') && !names.is_empty();
            assert!(
                is_pair || names.contains(&anomaly.name.as_str()),
                "seed {seed}: {anomaly:#?} {again:#?}"
            );
        }
        if truth { good += 1 } else { bad += 1 }
    }
    (good, bad)
}

#[test]
fn sessions_are_judged_as_by_every_order_of_versions() {
    let (good, bad) = agree(DRAW, 0..60_000);
    assert!(good > scaled(15_000) && bad > scaled(10_000), "{good} {bad}");
}

#[test]
fn sessions_on_one_key_are_judged_as_by_every_order_of_versions() {
    let (good, bad) = agree(Draw { keys: 1, sessions: 2, ..DRAW }, 60_000..90_000);
    assert!(good > scaled(5_000) && bad > scaled(10_000), "{good} {bad}");
}

#[test]
fn crashes_and_compare_and_sets_are_judged_as_by_every_order_of_versions() {
    let (good, bad) = agree(Draw { cas: 200, crashed: 150, ..DRAW }, 100_000..130_000);
    assert!(good > scaled(5_000) && bad > scaled(5_000), "{good} {bad}");
}

#[test]
fn a_causal_cycle_through_swaps_that_contradict_each_other_is_reported_as_those_swaps() {
    let seed = 139_100;
    let drawn = deeds(Draw { cas: 200, crashed: 150, ..DRAW }, &mut rng(seed));
    let anomalies = judge(&drawn, &subset(seed % 16), seed / 16 % 3 == 0).anomalies;
    let names: Vec<&str> = anomalies.iter().map(|it| it.name.as_str()).collect();
    assert_eq!(names, ["cyclic version order"]);
}

fn names(deeds: &[Deed]) -> Vec<(String, usize)> {
    let finding = judge(deeds, &SessionGuarantee::ALL, false);
    finding.anomalies.into_iter().map(|a| (a.name, a.witness.len())).collect()
}

use Act::{Cas, Read, Write};

#[test]
fn a_session_that_misses_its_own_write_breaks_read_your_writes() {
    let deeds = [deed(0, 0, Write(1)), deed(0, 0, Read(0))];
    assert_eq!(names(&deeds), [("read your writes".to_owned(), 2)]);
    let because = &judge(&deeds, &SessionGuarantee::ALL, false).anomalies[0].because;
    assert!(because.contains("because process 0 did W1 first (read your writes)"), "{because}");
}

#[test]
fn the_summary_of_a_violation_names_no_guarantee_that_held() {
    let deeds = [deed(0, 0, Write(1)), deed(0, 0, Read(0))];
    let summary = judge(&deeds, &SessionGuarantee::ALL, false).summary;
    assert!(summary.contains("read your writes") && !summary.contains("monotonic"), "{summary}");
}

#[test]
fn two_authors_who_each_find_the_other_lost_read_your_writes() {
    let deeds =
        [deed(0, 0, Write(1)), deed(1, 0, Write(2)), deed(0, 0, Read(2)), deed(1, 0, Read(1))];
    assert_eq!(names(&deeds), [("read your writes".to_owned(), 4)]);
    let because = &judge(&deeds, &SessionGuarantee::ALL, false).anomalies[0].because;
    let told = "W1 comes before W2, because process 0 did it before R1, which returned 2";
    assert!(because.contains(told), "{because}");
}

#[test]
fn alternating_reads_break_monotonic_reads() {
    let writes = [deed(0, 0, Write(1)), deed(1, 0, Write(2))];
    let reads = [1, 2, 1].map(|value| deed(2, 0, Read(value)));
    let deeds = [&writes[..], &reads].concat();
    assert_eq!(names(&deeds), [("monotonic reads".to_owned(), 5)]);
    let nothing = [deed(0, 0, Write(1)), deed(2, 0, Read(1)), deed(2, 0, Read(0))];
    assert_eq!(names(&nothing), [("monotonic reads".to_owned(), 3)]);
}

#[test]
fn the_values_that_a_session_read_in_between_are_no_part_of_a_counterexample() {
    let writes = (1..=20).map(|value| deed(value, 0, Write(value.into())));
    let reads = (1..=20).chain([1]).map(|value| deed(0, 0, Read(value)));
    assert_eq!(
        names(&writes.chain(reads).collect::<Vec<_>>()),
        [("monotonic reads".to_owned(), 5)]
    );
}

#[test]
fn writes_seen_in_the_wrong_order_lost_monotonic_writes_or_reads() {
    let writes = [deed(0, 0, Write(1)), deed(0, 0, Write(2))];
    let deeds = [&writes[..], &[deed(1, 0, Read(2)), deed(1, 0, Read(1))]].concat();
    assert_eq!(names(&deeds), [("monotonic reads + monotonic writes".to_owned(), 4)]);
    let reads_alone = [SessionGuarantee::MonotonicReads];
    assert_eq!(judge(&deeds, &reads_alone, false).verdict(), Verdict::Valid);
    assert_eq!(judge(&deeds, &reads_alone, true).verdict(), Verdict::Invalid);
}

#[test]
fn a_swap_of_what_its_session_writes_later_lost_monotonic_writes() {
    let deeds = [deed(0, 0, Write(1)), deed(1, 0, Cas(3, 2)), deed(1, 0, Write(3))];
    let both = [("monotonic writes".to_owned(), 2), ("writes follow reads".to_owned(), 2)];
    assert_eq!(names(&deeds), both);
    assert_eq!(
        judge(&deeds, &[SessionGuarantee::MonotonicWrites], false).verdict(),
        Verdict::Invalid
    );
    assert_eq!(judge(&deeds, &[SessionGuarantee::MonotonicReads], false).verdict(), Verdict::Valid);
}

#[test]
fn an_answer_before_what_it_answers_lost_writes_follow_reads() {
    let deeds = [
        deed(0, 0, Write(1)),
        deed(1, 0, Read(1)),
        deed(1, 0, Write(2)),
        deed(2, 0, Read(2)),
        deed(2, 0, Read(1)),
    ];
    assert_eq!(names(&deeds), [("monotonic reads + writes follow reads".to_owned(), 5)]);
}

#[test]
fn what_sessions_cannot_tell_keeps_every_promise() {
    // A stale read of another session's value: no session had seen the newer one before.
    let deeds = [deed(0, 0, Write(1)), deed(1, 0, Write(2)), deed(2, 0, Read(1))];
    assert_eq!(names(&deeds), []);
    assert_eq!(judge(&deeds, &SessionGuarantee::ALL, true).verdict(), Verdict::Valid);
}

#[test]
fn the_second_write_seen_without_the_first_lost_monotonic_writes() {
    let writes = [deed(0, 0, Write(1)), deed(0, 1, Write(2))];
    let deeds = [&writes[..], &[deed(1, 1, Read(2)), deed(1, 0, Read(0))]].concat();
    assert_eq!(names(&deeds), [("monotonic reads + monotonic writes".to_owned(), 4)]);
    let because = &judge(&deeds, &SessionGuarantee::ALL, false).anomalies[0].because;
    let told = "Then process 0 did W1 before W2 (monotonic writes) and process 1 did R1, which \
                returned 2, before R2 (monotonic reads), so that the server of R2 must hold W1. \
                However R2 returned nil, the key's initial value: a contradiction.";
    assert!(because.ends_with(told), "{because}");
    for alone in SessionGuarantee::ALL {
        assert_eq!(judge(&deeds, &[alone], false).verdict(), Verdict::Valid, "{alone}");
    }
}

#[test]
fn the_second_key_seen_without_the_newest_of_the_first_lost_monotonic_writes() {
    let writes = [deed(0, 0, Write(1)), deed(0, 0, Write(2)), deed(0, 1, Write(3))];
    let deeds = [&writes[..], &[deed(1, 1, Read(3)), deed(1, 0, Read(1))]].concat();
    assert_eq!(names(&deeds), [("monotonic reads + monotonic writes".to_owned(), 5)]);
    let because = &judge(&deeds, &SessionGuarantee::ALL, false).anomalies[0].because;
    assert!(
        because.contains("so that the server of R2 must hold W2, and R2 returned 1"),
        "{because}"
    );
}

#[test]
fn an_answer_on_another_key_seen_without_its_question_lost_writes_follow_reads() {
    let deeds = [
        deed(0, 0, Write(1)),
        deed(1, 0, Read(1)),
        deed(1, 1, Write(2)),
        deed(2, 1, Read(2)),
        deed(2, 0, Read(0)),
    ];
    assert_eq!(names(&deeds), [("monotonic reads + writes follow reads".to_owned(), 5)]);
}

#[test]
fn who_answers_and_then_misses_the_question_lost_it_by_the_own_write() {
    let deeds =
        [deed(0, 0, Write(1)), deed(1, 0, Read(1)), deed(1, 1, Write(2)), deed(1, 0, Read(0))];
    let promises = [SessionGuarantee::ReadYourWrites, SessionGuarantee::WritesFollowReads];
    let finding = judge(&deeds, &promises, false);
    assert_eq!(finding.anomalies[0].name, "read your writes + writes follow reads");
    assert_eq!(finding.anomalies[0].witness.len(), 4);
    // Without writes follow reads, or without read your writes, the history is valid.
    for fewer in
        [[SessionGuarantee::ReadYourWrites, SessionGuarantee::MonotonicWrites], [promises[1]; 2]]
    {
        assert_eq!(judge(&deeds, &fewer, false).verdict(), Verdict::Valid, "{fewer:?}");
    }
}

#[test]
fn an_answer_to_an_answer_follows_the_first_question() {
    // Only the last session reads both values of the key, and in the wrong order.
    let deeds = [
        deed(0, 0, Write(1)),
        deed(1, 0, Read(1)),
        deed(1, 1, Write(2)),
        deed(2, 1, Read(2)),
        deed(2, 0, Write(3)),
        deed(3, 0, Read(3)),
        deed(3, 0, Read(1)),
    ];
    assert_eq!(names(&deeds), [("monotonic reads + writes follow reads".to_owned(), 7)]);
}

#[test]
fn two_keys_ordered_against_each_other_keep_every_promise() {
    // Each session overwrites the other's write, as readers of each key see. Causal convergence
    // forbids this, but each key by itself has a valid order.
    let deeds = [
        deed(0, 0, Write(1)),
        deed(0, 1, Write(2)),
        deed(1, 1, Write(3)),
        deed(1, 0, Write(4)),
        deed(2, 0, Read(4)),
        deed(2, 0, Read(1)),
        deed(3, 1, Read(2)),
        deed(3, 1, Read(3)),
    ];
    assert_eq!(names(&deeds), []);
    assert_eq!(
        Causal::new("k").convergent().check(&history_of(&deeds)).verdict(),
        Verdict::Invalid
    );
}

#[test]
fn a_write_that_follows_a_read_of_itself_lost_writes_follow_reads() {
    let deeds =
        [deed(0, 1, Read(2)), deed(0, 0, Write(1)), deed(1, 0, Read(1)), deed(1, 1, Write(2))];
    assert_eq!(names(&deeds), [("writes follow reads".to_owned(), 4)]);
    let others = [
        SessionGuarantee::ReadYourWrites,
        SessionGuarantee::MonotonicReads,
        SessionGuarantee::MonotonicWrites,
    ];
    assert_eq!(judge(&deeds, &others, false).verdict(), Verdict::Valid);
}

#[test]
fn a_write_comes_after_what_it_follows_by_way_of_another_key() {
    let deeds = [
        deed(0, 0, Write(1)),
        deed(0, 1, Write(2)),
        deed(1, 1, Read(2)),
        deed(1, 0, Write(3)),
        deed(1, 0, Read(1)),
    ];
    let finding = judge(&deeds, &SessionGuarantee::ALL, false);
    assert_eq!(finding.verdict(), Verdict::Invalid);
    let promises = [SessionGuarantee::ReadYourWrites, SessionGuarantee::MonotonicWrites];
    assert_eq!(judge(&deeds, &promises, false).verdict(), Verdict::Valid);
}

#[test]
fn an_unanswered_swap_of_an_old_value_is_shown_by_who_read_what_it_left() {
    let swap = Deed { is_crashed: true, ..deed(1, 0, Cas(1, 3)) };
    let writes = [deed(0, 0, Write(1)), deed(0, 0, Write(2))];
    let deeds = [&writes[..], &[deed(1, 0, Read(2)), swap, deed(2, 0, Read(3))]].concat();
    assert_eq!(names(&deeds), [("monotonic reads + monotonic writes".to_owned(), 5)]);
    let because = &judge(&deeds, &SessionGuarantee::ALL, false).anomalies[0].because;
    assert!(because.contains("happened, because R2 read from it"), "{because}");
}

#[test]
fn what_sessions_do_besides_changes_nothing_of_what_is_told() {
    // Compares only the proofs: the introductions contain times, which differ.
    let told = |deeds: &[Deed], is_real_time| {
        let anomalies = judge(deeds, &SessionGuarantee::ALL, is_real_time).anomalies.into_iter();
        let proof = |because: &str| because.rsplit(" ms). ").next().map(str::to_owned);
        anomalies.map(|anomaly| (anomaly.name, proof(&anomaly.because))).collect::<Vec<_>>()
    };
    let mut bad = 0;
    for seed in sample(0..2_000) {
        let drawn = deeds(Draw { cas: 200, ..DRAW }, &mut rng(seed));
        // Each session also writes to a key of its own.
        let page = |session: u32, day: i64| deed(session, 10 + session, Write(day));
        let days = (101..).zip(&drawn);
        let mut busy: Vec<Deed> =
            days.flat_map(|(day, deed)| [page(deed.session, day), *deed]).collect();
        busy.extend((0..DRAW.sessions).map(|session| page(session, 100)));
        for is_real_time in [false, true] {
            let alone = told(&drawn, is_real_time);
            assert_eq!(told(&busy, is_real_time), alone, "seed {seed}: {drawn:#?}");
            bad += usize::from(!alone.is_empty());
        }
    }
    assert!(bad > scaled(1_000), "{bad}");
}
