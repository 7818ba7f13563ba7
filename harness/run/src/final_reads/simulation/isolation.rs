//! Servers whose own copies can be read only in isolation. The reader asserts that this happens at most
//! twice, with a whole `quiesce` in between.

use checker::notes::{ReadIsolation, TargetState};
use checker::{Reason, Verdict};

use super::cases::{NEVER, check, indeterminate, registers, write};
use super::draw::{Defect, Draw};
use super::run::{Outcome, RECOVERY, Scenario};
use super::server::{Data, Isolation, Node, QUIESCE, Routing, Update};
use super::{expect, for_each_seed};

const ISOLATION: Isolation =
    Isolation { read: "read-replica", detection: QUIESCE * 3 / 2, answers_any_key: false };

/// Returns three replicas whose ordinary reads would hide a difference, and repair it.
fn isolated(updates: &[Update]) -> Scenario {
    let mut scenario = registers(updates);
    scenario.server.isolation = Some(ISOLATION);
    scenario.server.routing = Routing::Forwarded;
    scenario.server.repairs = true;
    scenario
}

/// Adds two nodes that do not own key 0.
fn sharded(mut scenario: Scenario) -> Scenario {
    scenario.server.nodes.resize(5, Node::default());
    scenario.server.updates.iter_mut().for_each(|it| it.arrivals.resize(5, None));
    scenario
}

fn isolations(outcome: &Outcome) -> usize {
    let notes: Vec<_> = outcome.history.notes_of::<ReadIsolation>().collect();
    assert!(notes.last().is_none_or(|it| !it.is_active), "the nodes stay isolated");
    notes.len() / 2
}

#[test]
fn only_a_miss_after_an_uninterrupted_quiesce_is_a_violation() {
    for (arrival, verdict, count) in [
        (0, Verdict::Valid, 1),
        (QUIESCE - 100, Verdict::Valid, 2),
        (QUIESCE + 500, Verdict::Invalid, 2),
    ] {
        let scenario = Scenario { workloads: 2, ..isolated(&[write(0, 1, [0, 0, arrival])]) };
        let mut by_ordinary_reads = scenario.clone();
        by_ordinary_reads.server.isolation = Some(Isolation { read: "read", ..ISOLATION });
        for scenario in [sharded(scenario), by_ordinary_reads] {
            assert_eq!(isolations(&check(&scenario, verdict)), count);
        }
    }
}

#[test]
fn an_empty_answer_that_may_come_from_a_node_without_the_key_is_no_loss() {
    let mut scenario = sharded(isolated(&[write(0, 1, [0; 3])]));
    scenario.server.isolation = Some(Isolation { answers_any_key: true, ..ISOLATION });
    let findings = check(&scenario, Verdict::Unknown).findings;
    assert!(findings.iter().any(|it| it.reasons().contains(&Reason::ReplicaCount)));
    // Now there are no more answers than replicas.
    scenario.server.nodes[1..3].iter_mut().for_each(|it| it.loads = NEVER);
    assert_eq!(isolations(&check(&scenario, Verdict::Unknown)), 1);
}

#[test]
fn nodes_that_never_answer_alone_are_not_accused() {
    let mut scenario = isolated(&[write(0, 1, [0; 3])]);
    scenario.server.isolation = Some(Isolation { detection: NEVER, ..ISOLATION });
    assert!(check(&scenario, Verdict::Unknown).duration < RECOVERY + QUIESCE);
}

#[test]
fn a_client_that_declines_is_read_like_any_without_local_reads() {
    let mut scenario = isolated(&[write(0, 1, [0; 3])]);
    scenario.server.has_local_reads = false;
    assert_eq!(isolations(&check(&scenario, Verdict::Valid)), 1);
}

#[test]
fn an_update_that_only_the_last_isolation_shows_leaves_the_run_unknown() {
    let late = indeterminate(1, 2, [QUIESCE - 100, QUIESCE + 500, QUIESCE + 500]);
    let scenario = isolated(&[write(0, 1, [0, 0, 500]), late]);
    for checkers in [scenario.checkers, &["lost-writes"]] {
        check(&Scenario { checkers, ..scenario.clone() }, Verdict::Unknown);
    }
}

#[test]
fn a_repair_follows_a_first_isolation_that_shows_a_difference() {
    let mut scenario = isolated(&[write(0, 1, [0; 3]), indeterminate(0, 2, [0, NEVER, NEVER])]);
    check(&scenario, Verdict::Invalid);
    scenario.server.has_repair_command = true;
    assert_eq!(isolations(&check(&scenario, Verdict::Valid)), 2);
}

#[test]
fn isolation_passes_correct_servers_and_finds_lasting_losses() {
    for_each_seed(|seed| {
        let mut draw = Draw::new(seed);
        let mut scenario = draw.scenario(seed);
        let server = &mut scenario.server;
        let is_of_keys = matches!(server.data, Data::Register | Data::Siblings | Data::Set);
        if !is_of_keys || scenario.target != TargetState::Ready {
            return;
        }
        server.has_local_reads = true;
        server.isolation = Some(Isolation { detection: seed * 13 % QUIESCE, ..ISOLATION });
        // The model's clock stands still in isolation, so a node could not start meanwhile.
        server.nodes.iter_mut().for_each(|it| *it = Node { cache: it.cache, ..Node::default() });
        let may_be_late = server.updates.iter().any(|it| !it.is_acknowledged);
        let undecided = if may_be_late { Verdict::Unknown } else { Verdict::Valid };
        expect(&scenario, &[Verdict::Valid, undecided], "a correct server");
        let defect = draw.plant(&mut scenario);
        if matches!(defect, Defect::LostEverywhere | Defect::LostOnOneNode | Defect::StaleForEver) {
            expect(&scenario, &[Verdict::Invalid], &format!("{defect:?}"));
        }
    });
}
