//! Runs a server's anti-entropy command (such as `nodetool repair`) after the faults, so that its replicas converge.

use anyhow::Result;
use checker::Reason;
use plan::targets::{Capability, Replicas};
use tokio::time::sleep;

use crate::supervisor::{RecoveryTimer, Supervisor};

/// Repairs all nodes, if the target has a repair command. Returns false if a repair failed.
/// The servers may still be updating replicas on their own, so this first waits for the suite's `background-work` time.
pub(super) async fn repair_after_background_work(supervisor: &mut Supervisor<'_>) -> Result<bool> {
    let run = supervisor.run;
    if !run.plan.suite.cluster.supports(Capability::Repair) {
        return Ok(true);
    }
    if let Some(time) = run.plan.suite.background_work {
        run.progress.print_note(&format!("waiting {time:?} for the end of `background-work`"));
        supervisor.cluster.supervise_during(sleep(time)).await?;
    }
    run.progress.set_phase("repair");
    repair_members(supervisor).await
}

/// Repairs the members in turn, and retries each for up to `timeouts.recovery`. Returns false if one still fails.
/// Replicas may then rightly differ, so the failure is recorded as a *gap*: a reason for an Unknown verdict.
pub(crate) async fn repair_members(supervisor: &mut Supervisor<'_>) -> Result<bool> {
    let run = supervisor.run;
    let suite = &run.plan.suite;
    let target = suite.cluster.target();
    let repairer = target.replicas().and_then(Replicas::repairer);
    let repairer = repairer.expect("the caller has checked the capability");
    let members: Vec<_> = supervisor.members().into_iter().map(|(name, _)| name).collect();
    for node in supervisor.cluster.node_contexts(&members) {
        let mut retries = RecoveryTimer::start(supervisor).retries(supervisor);
        loop {
            let repair = repairer.repair(&node, suite.recovery_timeout());
            let Err(error) = supervisor.cluster.supervise_during(repair).await? else { break };
            let failure = format!("`repair` failed for {}: {error:#}", node.name);
            if !retries.wait_to_retry(supervisor, &failure).await? {
                run.recorder.record_gap(Reason::RepairFailed.because(&failure))?;
                return Ok(false);
            }
        }
    }
    Ok(true)
}
