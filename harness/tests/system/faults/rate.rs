//! Tests that more than six hundred faults a minute all begin, have an effect, leave evidence and
//! end.
//!
//! How late they began is printed, but not asserted, because it also depends on the machine.
//!
//! ```text
//! cargo ci slow faults::rate --nocapture
//! ```

use std::time::Duration;

use checker::History;
use plan::Plan;

use crate::workspace::Workspace;

/// Ten faults a second are six hundred a minute. The nodes with clock faults are neither killed nor
/// paused, because they must answer for their time.
const HASTY: &str = "
suite: hasty
cluster:
  nodes: 5
  sync: 50ms
  keyspaces:
    register: { policy: register, n: 3, r: 2, w: 2 }
workloads:
  - workload: { register: { keyspace: register } }
    clients: 5
    rate: 200
phases: { warm-up: 500ms, faults: 6s, recovery: 500ms, quiesce: 60s }
faults:
  - partition: { shapes: [halves, isolate], every: 100ms, lasting: 300ms }
  - impair: { how: { delay: 5ms }, every: 100ms, lasting: 300ms }
  - clock: { nodes: [n1], skews: [{ offset: { by: 2s } }], every: 100ms, lasting: 200ms }
  - pause: { nodes: [n2, n3, n4, n5], every: 100ms, lasting: 200ms }
  - kill: { nodes: [n2, n3, n4, n5], every: 100ms, lasting: 200ms }
";
const FAULTS_MIN: usize = 60;

#[test]
#[ignore = "slow tier"]
fn ten_faults_a_second_all_bite() {
    let workspace = Workspace::empty();
    // The verdict is valid only if every planned fault took effect, left evidence and ended.
    workspace.run_suite(HASTY, "--seed 1", 0);
    let plan = workspace.read("runs/hasty/latest/plan.yaml");
    let plan = Plan::parse("plan.yaml", &plan).expect("as it was written");
    assert!(plan.faults.len() >= FAULTS_MIN, "only {} faults in six seconds", plan.faults.len());
    let late = lateness(&plan, &workspace.history("hasty"));
    let within = |part: f64| late[((late.len() - 1) as f64 * part) as usize];
    let (half, most, all) = (within(0.5), within(0.9), within(1.0));
    eprintln!(
        "{} faults; half began within {half:?}, most within {most:?}, all within {all:?}",
        late.len()
    );
}

/// Returns how much later each fault was requested than planned, relative to the most punctual one,
/// in ascending order.
fn lateness(plan: &Plan, history: &History) -> Vec<Duration> {
    let asked = history.faults();
    let since_plan = |fault: &plan::schedule::PlannedFault| {
        let window = asked.iter().find(|window| window.fault == fault.fault);
        let asked = window.and_then(|window| window.asked).expect("every fault was asked for");
        Duration::from_nanos(asked).saturating_sub(fault.at)
    };
    let mut late: Vec<Duration> = plan.faults.iter().map(since_plan).collect();
    late.sort_unstable();
    let punctual = late[0];
    late.iter().map(|late| late.saturating_sub(punctual)).collect()
}
