//! Tests when a cluster grows, shrinks and stays as it is.

use rand::RngExt;

use super::*;
use crate::seed::Seed;

const POLICY: &str = "{ min: 3, max: 6, operations: { grow: 100, shrink: 50 }, \
                      p99: { grow: 50ms, shrink: 20ms }, disk-bytes: { grow: 1e9, shrink: 8e8 }, \
                      every: 1s, for: 10s, pause: 60s }";

fn scaler() -> Autoscaler {
    Autoscaler::new(serde_yaml::from_str(POLICY).expect("a policy"))
}

/// Returns the load of an idle cluster with `members` members.
fn load(members: usize) -> ClusterLoad {
    ClusterLoad {
        members,
        operations_per_second: 0.0,
        p99: None,
        fullest_bytes: 0,
        largest_n: 3,
        joinable: 6_usize.saturating_sub(members),
        removable: members,
    }
}

/// Returns the load of a cluster with `members` members that serve `operations` a second each.
fn busy(members: usize, operations: f64) -> ClusterLoad {
    ClusterLoad { operations_per_second: operations * members as f64, ..load(members) }
}

fn look(
    scaler: &mut Autoscaler,
    second: u64,
    load: Result<ClusterLoad, ScalingObstacle>,
) -> Decision {
    scaler.decide(&Observation { at: Duration::from_secs(second), load })
}

/// Returns the decision of a new scaler that has seen `load` every second for `seconds` seconds.
fn after(seconds: u64, load: &ClusterLoad) -> Decision {
    let mut scaler = scaler();
    let decisions = (0..=seconds).map(|second| look(&mut scaler, second, Ok(load.clone())));
    decisions.last().expect("at least one")
}

fn assert_holds(decision: &Decision, why: &str) {
    assert_eq!(decision.action, ScalingAction::Hold, "{decision:?}");
    assert!(decision.reason.contains(why), "`{}` does not say `{why}`", decision.reason);
}

#[test]
fn a_cluster_grows_once_a_threshold_was_exceeded_long_enough() {
    assert_holds(&after(9, &busy(4, 120.0)), "for 9 s of 10 s");
    let grown = after(10, &busy(4, 120.0));
    assert_eq!(grown.action, ScalingAction::Grow);
    assert_eq!(grown.reason, "120 operations/s for each member, above 100");
    let slow = ClusterLoad { p99: Some(Duration::from_millis(51)), ..load(4) };
    assert_eq!(after(10, &slow).reason, "a p99 latency of 51.0 ms, above 50 ms");
    assert_eq!(
        after(10, &ClusterLoad { fullest_bytes: 1_001_000_000, ..load(4) }).action,
        ScalingAction::Grow
    );
}

#[test]
fn a_cluster_shrinks_only_if_every_figure_is_low() {
    assert_eq!(after(10, &busy(5, 49.0)).action, ScalingAction::Shrink);
    assert_holds(&after(9, &busy(5, 49.0)), "for 9 s of 10 s");
    assert_holds(&after(10, &busy(5, 70.0)), "between the thresholds");
    let slow = ClusterLoad { p99: Some(Duration::from_millis(30)), ..load(5) };
    assert_holds(&after(10, &slow), "between the thresholds");
    assert_holds(
        &after(10, &ClusterLoad { fullest_bytes: 900_000_000, ..load(5) }),
        "between the thresholds",
    );
}

#[test]
fn a_threshold_that_is_crossed_with_interruptions_changes_nothing() {
    let mut scaler = scaler();
    for second in 0..100 {
        let operations = if second % 10 == 9 { 90.0 } else { 120.0 };
        let decision = look(&mut scaler, second, Ok(busy(4, operations)));
        assert_eq!(decision.action, ScalingAction::Hold, "at second {second}");
    }
    let gap = || Err(ScalingObstacle::Unknown("n2 is down".to_owned()));
    for second in 100..200 {
        let load = if second % 10 == 9 { gap() } else { Ok(busy(4, 120.0)) };
        let decision = look(&mut scaler, second, load);
        assert_eq!(decision.action, ScalingAction::Hold, "at second {second}");
    }
}

#[test]
fn limits_are_kept_whatever_the_load() {
    assert_holds(&after(10, &busy(6, 500.0)), "6 members are the most allowed");
    assert_holds(&after(10, &load(3)), "3 members are the fewest allowed");
    assert_eq!(after(0, &busy(2, 70.0)).reason, "2 members are fewer than min, 3");
    assert_eq!(after(0, &busy(7, 70.0)).reason, "7 members are more than max, 6");
    assert_holds(
        &after(0, &busy(7, 95.0)),
        "6 members would have 111 operations/s for each member",
    );
}

#[test]
fn members_that_the_data_needs_stay() {
    assert_holds(&after(10, &ClusterLoad { largest_n: 5, ..load(5) }), "5 replicas of each key");
    // Both thresholds leave room, but not for what the member that goes has stored.
    let full = ClusterLoad { fullest_bytes: 790_000_000, ..load(4) };
    assert_holds(
        &after(10, &full),
        "3 members would have 1053.3 MB on the fullest disk, above 1000 MB",
    );
    assert_eq!(
        after(10, &ClusterLoad { fullest_bytes: 740_000_000, ..load(4) }).action,
        ScalingAction::Shrink
    );
}

#[test]
fn without_a_node_to_add_or_remove_nothing_changes() {
    let full = ClusterLoad { joinable: 0, ..busy(4, 120.0) };
    assert_holds(&after(10, &full), "no node is left that could join");
    assert_holds(
        &after(10, &ClusterLoad { removable: 0, ..load(4) }),
        "none of the members may be removed",
    );
}

#[test]
fn the_pause_begins_when_the_last_change_ends() {
    let mut scaler = scaler();
    let changing = || Err(ScalingObstacle::Changing("n5 joins".to_owned()));
    assert_holds(&look(&mut scaler, 0, changing()), "n5 joins");
    assert_holds(&look(&mut scaler, 100, changing()), "n5 joins");
    for second in 101..160 {
        let decision = look(&mut scaler, second, Ok(busy(4, 120.0)));
        assert_holds(&decision, "the pause after the last change lasts");
    }
    assert_eq!(look(&mut scaler, 160, Ok(busy(4, 120.0))).action, ScalingAction::Grow);
    assert_holds(&look(&mut scaler, 161, Ok(busy(4, 120.0))), "lasts 59 s more");
}

/// A cluster that carries out decisions after a while, under a load that a seed draws.
struct Drawn {
    members: usize,
    /// The change under way, and the seconds until it is complete.
    change: Option<(ScalingAction, u64)>,
    decided: Vec<(u64, ScalingAction, usize)>,
}

/// Returns the decisions of `scaler` for the load that `next` returns for each second.
fn decided(
    mut scaler: Autoscaler,
    seed: u64,
    mut next: impl FnMut() -> f64,
) -> Vec<(u64, ScalingAction, usize)> {
    let mut rng = Seed(seed).stream("scale");
    let mut cluster = Drawn { members: rng.random_range(3..=6), change: None, decided: Vec::new() };
    for second in 0..2_000 {
        let operations_per_second = next();
        let now = match &mut cluster.change {
            Some((_, left)) if *left > 0 => {
                *left -= 1;
                Err(ScalingObstacle::Changing("a member joins or leaves".to_owned()))
            }
            _ if rng.random_bool(0.01) => Err(ScalingObstacle::Unknown("n1 is down".to_owned())),
            _ => {
                match cluster.change.take() {
                    Some((ScalingAction::Grow, _)) => cluster.members += 1,
                    Some((ScalingAction::Shrink, _)) => cluster.members -= 1,
                    _ => {}
                }
                // Only the policy limits the number of members.
                let (joinable, largest_n) = (9, 1);
                let load = load(cluster.members);
                Ok(ClusterLoad { operations_per_second, largest_n, joinable, ..load })
            }
        };
        let decision = look(&mut scaler, second, now);
        if decision.action != ScalingAction::Hold {
            cluster.decided.push((second, decision.action, cluster.members));
            // Some changes fail at once.
            let takes = rng.random_range(1..20);
            cluster.change = rng.random_bool(0.9).then_some((decision.action, takes));
        }
    }
    cluster.decided
}

#[test]
fn no_load_makes_a_cluster_flap_or_leave_its_limits() {
    let mut changes = [0, 0];
    for seed in 0..100 {
        let mut rng = Seed(seed).stream("load");
        let mut total = 300.0;
        let decided = decided(scaler(), seed, || {
            if rng.random_bool(0.02) {
                total = rng.random_range(0.0..900.0);
            }
            total * rng.random_range(0.9..1.1)
        });
        for pair in decided.windows(2) {
            let apart = pair[1].0 - pair[0].0;
            assert!(apart >= 60, "seed {seed}: {pair:?} are {apart} s apart, less than the pause");
        }
        for (second, action, members) in decided {
            let fits = match action {
                ScalingAction::Grow => members < 6,
                ScalingAction::Shrink => members > 3,
                ScalingAction::Hold => false,
            };
            assert!(fits, "seed {seed}, second {second}: {action} with {members} members");
            changes[usize::from(action == ScalingAction::Grow)] += 1;
        }
    }
    assert!(
        changes.iter().all(|&count| count > 100),
        "hardly any load changed members: {changes:?}"
    );
}

#[test]
fn a_steady_load_never_makes_a_cluster_grow_and_shrink() {
    // With thresholds so close, a member less is enough to get from one to the other.
    let close = POLICY.replace("grow: 100, shrink: 50", "grow: 100, shrink: 95");
    let policy: Policy = serde_yaml::from_str(&close).expect("a policy");
    let mut changed = 0;
    for seed in 0..100 {
        let total = Seed(seed).stream("load").random_range(0.0..900.0);
        let decided = decided(Autoscaler::new(policy.clone()), seed, || total);
        let first = decided.first().map(|(_, action, _)| *action);
        let is_one_way = decided.iter().all(|(_, action, _)| Some(*action) == first);
        assert!(is_one_way, "seed {seed}: {total} operations/s cause {decided:?}");
        changed += decided.len();
    }
    assert!(changed > 50, "hardly any load changed members: {changed}");
}
