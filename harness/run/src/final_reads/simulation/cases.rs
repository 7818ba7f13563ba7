//! Servers that have had a wrong verdict, and the limits of the rule.

use checker::notes::TargetState;
use checker::{CheckSettings, Property, Rounds, Value, Verdict};

use super::run::{Outcome, RECOVERY, Scenario};
use super::server::{Data, Node, QUIESCE, Routing, Server, State, Update};

const EVENTUAL: &[&str] = &["lost-writes", "convergence"];

/// Returns an update of `key` that reaches the three nodes at these times.
pub(super) fn write(key: usize, value: i64, arrivals: [u64; 3]) -> Update {
    let arrivals = arrivals.map(|it| Some(it).filter(|it| *it != NEVER)).to_vec();
    Update { key, value, is_delete: false, is_acknowledged: true, arrivals }
}

pub(super) const NEVER: u64 = u64::MAX;

pub(super) fn indeterminate(key: usize, value: i64, arrivals: [u64; 3]) -> Update {
    Update { is_acknowledged: false, ..write(key, value, arrivals) }
}

/// Returns three nodes with local reads, whose target reports nothing.
pub(super) fn registers(updates: &[Update]) -> Scenario {
    let server = Server {
        data: Data::Register,
        nodes: vec![Node::default(); 3],
        replicas: 3,
        updates: updates.to_vec(),
        routing: Routing::Nearest,
        has_local_reads: true,
        repairs: false,
        has_repair_command: false,
        isolation: None,
        state: State::default(),
    };
    Scenario {
        seed: 1,
        server,
        checkers: EVENTUAL,
        target: TargetState::Ready,
        workloads: 1,
        background_work: 0,
        stall: 0..0,
        interruption: None,
    }
}

#[track_caller]
pub(super) fn check(scenario: &Scenario, verdict: Verdict) -> Outcome {
    let outcome = scenario.run();
    assert_eq!(outcome.verdict(), verdict, "{}", outcome.describe());
    outcome
}

pub(super) fn accused_keys(outcome: &Outcome) -> Vec<&str> {
    let anomalies = outcome.findings.iter().flat_map(|it| &it.anomalies);
    let mut keys: Vec<_> = anomalies.filter_map(|it| it.key.as_deref()).collect();
    keys.dedup();
    keys
}

#[test]
fn a_run_ends_early_after_three_rounds_of_each_kind() {
    let mut scenario = registers(&[write(0, 1, [0; 3])]);
    for target in [TargetState::Ready, TargetState::Idle] {
        scenario.target = target;
        let outcome = check(&scenario, Verdict::Valid);
        assert_eq!(Rounds::of(&outcome.history).all().len(), 6);
        assert!(outcome.duration < QUIESCE / 8, "{} ms", outcome.duration);
    }
}

#[test]
fn a_stall_during_the_round_of_another_workload_makes_nothing_due() {
    let scenario = registers(&[write(0, 1, [0, 0, QUIESCE / 2])]);
    check(&Scenario { workloads: 2, stall: 1..2 * QUIESCE, ..scenario }, Verdict::Valid);
}

#[test]
fn a_stall_takes_no_time_from_an_indeterminate_write() {
    let updates = [write(0, 1, [0; 3]), indeterminate(0, 2, [0, 900, QUIESCE / 2])];
    for target in [TargetState::Ready, TargetState::Idle] {
        check(&Scenario { target, stall: 500..2 * QUIESCE, ..registers(&updates) }, Verdict::Valid);
    }
}

#[test]
fn a_write_that_takes_effect_during_the_final_reads_gets_time_to_replicate() {
    for (last, verdict) in [(QUIESCE - 100, Verdict::Valid), (NEVER, Verdict::Invalid)] {
        let mut scenario = registers(&[write(0, 1, [0; 3]), indeterminate(0, 2, [4, 900, last])]);
        for target in [TargetState::Ready, TargetState::Idle] {
            scenario.target = target;
            check(&scenario, verdict);
        }
    }
}

#[test]
fn each_late_write_has_its_own_time() {
    let late = |key, start: u64| indeterminate(key, 2, [start, start, start + QUIESCE - 100]);
    let updates =
        [write(0, 1, [0; 3]), late(0, 0), late(1, QUIESCE - 200), late(2, 2 * QUIESCE - 400)];
    assert!(check(&registers(&updates), Verdict::Valid).duration > 2 * QUIESCE);
}

#[test]
fn an_indeterminate_write_excuses_no_flapping_of_its_own_key_or_another() {
    for key in [0, 1] {
        let mut scenario = registers(&[indeterminate(key, 1, [0; 3]), write(0, 2, [0; 3])]);
        scenario.server.nodes[2].flaps = 2;
        for checkers in [EVENTUAL, &["convergence"]] {
            check(&Scenario { checkers, ..scenario.clone() }, Verdict::Invalid);
        }
    }
}

#[test]
fn a_late_write_excuses_only_its_own_value() {
    let late = indeterminate(0, 2, [QUIESCE - 100, NEVER, NEVER]);
    let mut scenario = registers(&[write(0, 1, [0, 0, QUIESCE + 500]), late]);
    scenario.server.updates[1].arrivals[1..].fill(Some(QUIESCE + 1_000));
    check(&Scenario { checkers: &["convergence"], ..scenario }, Verdict::Invalid);
}

#[test]
fn workloads_without_local_reads_share_one_wait() {
    let mut scenario = registers(&[write(0, 1, [0, 0, NEVER])]);
    scenario.server.has_local_reads = false;
    scenario.workloads = 3;
    assert!(check(&scenario, Verdict::Invalid).duration < QUIESCE * 5 / 4);
}

#[test]
fn nodes_may_lag_alike_and_then_show_a_write_one_after_another() {
    for arrivals in [[3_000; 3], [1, 2_000, 4_000], [3_000, 3_001, 7_900]] {
        let mut scenario = registers(&[write(0, 1, arrivals)]);
        check(&scenario, Verdict::Valid);
        scenario.server.data = Data::Set;
        check(&Scenario { checkers: &["set", "convergence"], ..scenario }, Verdict::Valid);
    }
}

#[test]
fn balanced_reads_that_agree_by_chance_do_not_end_the_wait_for_an_old_write() {
    let mut scenario = registers(&[write(0, 1, [7_000, 7_000, 0]), write(1, 1, [0; 3])]);
    scenario.server.has_local_reads = false;
    scenario.server.routing = Routing::Balanced;
    check(&scenario, Verdict::Valid);
}

#[test]
fn a_named_convergence_is_a_gap_without_local_reads() {
    let mut scenario = registers(&[write(0, 1, [0; 3])]);
    scenario.server.has_local_reads = false;
    let findings = check(&scenario, Verdict::Valid).findings;
    let waived = findings.iter().filter(|it| it.is_waived());
    assert_eq!(waived.map(|it| &it.checker).collect::<Vec<_>>(), ["convergence"]);
    check(&Scenario { checkers: &["lost-writes"], ..scenario.clone() }, Verdict::Valid);
    check(&Scenario { checkers: &["convergence"], ..scenario }, Verdict::Unknown);
}

#[test]
fn checkers_of_every_read_give_an_ordinary_final_read_no_time() {
    for checkers in [&["linearizability"], &["stale-reads"]] {
        for has_local_reads in [false, true] {
            let mut scenario = Scenario { checkers, ..registers(&[write(0, 1, [0; 3])]) };
            scenario.server.has_local_reads = has_local_reads;
            check(&scenario, Verdict::Valid);
            scenario.server.nodes[2].cache = QUIESCE / 2;
            let history = check(&scenario, Verdict::Invalid).history;
            let proof =
                Property::Linearizability.certificate(&history, &CheckSettings::default()).unwrap();
            assert_eq!(checker::certificate::verify(&history, &proof).unwrap(), Verdict::Invalid);
        }
    }
}

#[test]
fn a_copy_that_went_back_must_hold_repeatedly_once_it_is_due() {
    let mut scenario = registers(&[write(0, 1, [0; 3])]);
    scenario.server.nodes[2].resynchronizes = 10..2_000;
    assert!(check(&scenario, Verdict::Valid).duration > QUIESCE);
    // Three rounds in a row hold, but the first miss has shown that they prove nothing.
    scenario.server.updates[0].arrivals[0] = Some(2_000);
    scenario.server.nodes[2] = Node { flaps: 7, ..Node::default() };
    check(&scenario, Verdict::Invalid);
}

#[test]
fn a_real_loss_does_not_make_the_late_writes_of_other_keys_count_as_lost() {
    let mut scenario = registers(&[write(0, 1, [0, 0, NEVER]), write(1, 1, [500, 3_000, 7_000])]);
    assert_eq!(accused_keys(&check(&scenario, Verdict::Invalid)), ["k0:0"]);
    scenario.server.repairs = true;
    assert_eq!(accused_keys(&check(&scenario, Verdict::Invalid)), ["k0:0"]);
}

#[test]
fn no_later_read_clears_a_miss_that_was_due_even_without_the_plan() {
    let outcome = check(&registers(&[write(0, 1, [0, 0, QUIESCE + 30])]), Verdict::Invalid);
    let last = outcome.history.operations().last().unwrap();
    assert_eq!((last.node.as_deref(), last.reply()), (Some("n3"), Some(&Value::Int(1))));
    let checkers = checker::for_history(&outcome.history, &CheckSettings::default());
    let findings = checker::check_all(&outcome.history, &checkers);
    let invalid = findings.iter().filter(|it| it.verdict() == Verdict::Invalid);
    assert_eq!(invalid.map(|it| &it.checker).collect::<Vec<_>>(), EVENTUAL);
}

#[test]
fn a_report_of_finished_background_work_makes_copies_due_at_once() {
    let mut scenario = registers(&[write(0, 1, [1_000; 3])]);
    scenario.target = TargetState::Converged;
    check(&scenario, Verdict::Valid);
    scenario.target = TargetState::Idle;
    assert!(check(&scenario, Verdict::Invalid).duration < 1_000);
}

#[test]
fn an_ordinary_read_gets_quiesce_even_after_a_report_of_finished_background_work() {
    let mut scenario = Scenario { target: TargetState::Idle, ..registers(&[write(0, 1, [0; 3])]) };
    for (cache, verdict) in
        [(50, Verdict::Valid), (QUIESCE - 100, Verdict::Valid), (2 * QUIESCE, Verdict::Invalid)]
    {
        scenario.server.nodes[2].cache = cache;
        assert!(check(&scenario, verdict).duration < cache.min(QUIESCE) + QUIESCE / 4);
    }
    // The three local reads hold. Every fifth read finds nothing, also once that is due.
    scenario.server.nodes[2] = Node { flaps: 5, ..Node::default() };
    assert!(check(&scenario, Verdict::Invalid).duration > QUIESCE);
}

#[test]
fn a_node_that_has_not_answered_may_hold_what_the_others_lack() {
    let start = RECOVERY - 3_000;
    let mut scenario = registers(&[write(0, 1, [start + 5_000, start + 7_000, 0])]);
    scenario.server.nodes[2].starts = start;
    check(&scenario, Verdict::Valid);
    let mut scenario = registers(&[write(0, 1, [0; 3])]);
    scenario.server.nodes[2].loads = NEVER;
    assert!(check(&scenario, Verdict::Unknown).duration < RECOVERY + 2_000);
}

#[test]
fn damage_after_the_copies_were_equal_is_found_with_background_work() {
    let mut scenario = registers(&[write(0, 1, [0; 3])]);
    scenario.server.nodes[2].forgets = Some(3_000);
    check(&scenario, Verdict::Valid);
    check(&Scenario { background_work: 4_000, ..scenario }, Verdict::Invalid);
}

#[test]
fn a_stall_extends_the_deadline_and_beyond_its_limit_nothing_is_decided() {
    let mut scenario = registers(&[write(0, 1, [0, 0, NEVER])]);
    scenario.stall = 100..2 * QUIESCE;
    assert!(check(&scenario, Verdict::Invalid).duration > 3 * QUIESCE - 100);
    scenario.stall = 100..5 * QUIESCE;
    check(&scenario, Verdict::Unknown);
}

#[test]
fn a_run_that_is_interrupted_between_its_rounds_is_unknown() {
    for arrival in [0, NEVER] {
        let mut scenario = registers(&[write(0, 1, [0, 0, arrival])]);
        scenario.target = TargetState::Converged;
        scenario.interruption = Some(1);
        check(&scenario, Verdict::Unknown);
    }
}

#[test]
fn an_indeterminate_update_excuses_no_cache_that_returns_it_for_ever() {
    let mut scenario = registers(&[indeterminate(0, 1, [0; 3]), write(0, 2, [0; 3])]);
    scenario.server.nodes[2] =
        Node { cache: NEVER / 2, cached: Some(Value::Int(1)), ..Node::default() };
    check(&scenario, Verdict::Invalid);
    scenario.server.has_local_reads = false;
    check(&scenario, Verdict::Invalid);
    scenario.server.has_local_reads = true;
    scenario.server.updates[0].is_delete = true;
    scenario.server.nodes[2].cached = None;
    check(&scenario, Verdict::Invalid);
}

#[test]
fn an_indeterminate_write_that_reached_only_one_replica_loses_nothing() {
    let mut scenario = registers(&[write(0, 1, [0; 3]), indeterminate(0, 2, [0, NEVER, NEVER])]);
    scenario.server.has_local_reads = false;
    check(&scenario, Verdict::Valid);
}

#[test]
fn a_counter_that_flaps_on_all_nodes_alike_is_invalid() {
    let mut scenario = registers(&[write(0, 1, [0; 3])]);
    scenario.server.data = Data::Counter;
    scenario.server.nodes.fill(Node { flaps: 3, ..Node::default() });
    check(&Scenario { checkers: &["counter"], ..scenario }, Verdict::Invalid);
}

#[test]
fn an_indeterminate_update_in_a_comparison_excuses_only_its_own_effect() {
    let unseen = indeterminate(0, 2, [NEVER; 3]);
    let seen = indeterminate(0, 2, [QUIESCE * 3 / 4, QUIESCE * 3 / 2, QUIESCE * 3 / 2]);
    for (last, verdict) in [(QUIESCE - 100, Verdict::Valid), (QUIESCE + 500, Verdict::Invalid)] {
        for late in [&unseen, &seen] {
            for scenario in compared(&[write(0, 1, [0, QUIESCE / 2, last]), late.clone()]) {
                check(&scenario, verdict);
            }
        }
    }
}

/// Returns a scenario for lists and one for a counter, whose final transactions are compared.
fn compared(updates: &[Update]) -> [Scenario; 2] {
    [(Data::Lists, &["lost-writes"]), (Data::Counter, &["counter"])].map(|(data, checkers)| {
        let mut scenario = registers(updates);
        scenario.server.data = data;
        Scenario { checkers, ..scenario }
    })
}

#[test]
fn an_indeterminate_update_that_all_nodes_show_excuses_no_other() {
    let everywhere = indeterminate(0, 5, [QUIESCE / 2; 3]);
    for (last, verdict) in [(QUIESCE - 100, Verdict::Valid), (QUIESCE * 11 / 8, Verdict::Invalid)] {
        for late in [write(0, 2, [0, 0, last]), indeterminate(0, 2, [0, 0, last])] {
            for scenario in compared(&[write(0, 1, [0; 3]), late.clone(), everywhere.clone()]) {
                check(&scenario, verdict);
            }
        }
    }
}

#[test]
fn adds_that_a_sum_does_not_tell_apart_share_their_time() {
    let late = |amount, start| indeterminate(0, amount, [start, start, start + QUIESCE - 100]);
    let never = indeterminate(0, 3, [NEVER; 3]);
    let updates = [write(0, 4, [0; 3]), late(1, 0), late(2, QUIESCE / 2), late(1, QUIESCE), never];
    let [_, counter] = compared(&updates);
    check(&counter, Verdict::Valid);
}

#[test]
fn an_update_that_takes_effect_after_the_comparison_must_reach_every_node() {
    let [lists, _] = compared(&[write(0, 1, [0; 3])]);
    let history = lists.run().history;
    let rounds = Rounds::of(&history);
    let start = (rounds.all()[4].began - rounds.all()[0].began) / 1_000_000;
    for (last, verdict) in [(QUIESCE, Verdict::Valid), (NEVER, Verdict::Invalid)] {
        let [lists, _] =
            compared(&[write(0, 1, [0; 3]), indeterminate(0, 2, [start, start, last])]);
        check(&lists, verdict);
    }
}

#[test]
fn an_update_that_appears_after_the_repair_gets_another() {
    for is_delete in [false, true] {
        let late = |key, time| Update { is_delete, ..indeterminate(key, 2, [time, NEVER, NEVER]) };
        let mut updates = vec![write(0, 1, [0; 3]), write(1, 1, [0; 3]), late(0, 0), late(1, 250)];
        updates.push(write(2, 1, [0, 0, QUIESCE / 2]));
        let mut scenario = registers(&updates);
        check(&scenario, Verdict::Invalid);
        scenario.server.has_repair_command = true;
        check(&scenario, Verdict::Valid);
    }
    // The first repair should have spread an acknowledged write.
    let mut scenario = registers(&[write(0, 1, [0, 0, NEVER])]);
    scenario.server.has_repair_command = true;
    check(&scenario, Verdict::Invalid);
}
