//! Workloads that run in containers of the target: their test templates, or their own commands.

use std::time::Duration;

use anyhow::Result;
use compose::test_commands;
use results::RunDirectory;
use tokio::time::{Instant, sleep};
use workloads::WorkloadSpec;

use super::GLANCE;
use super::supervisor::Supervisor;
use crate::cluster::Cluster;
use crate::plan::Plan;

/// What a run knows of its containers once they have started.
#[derive(Default)]
pub(super) struct ContainerWorkloads {
    /// The plan with the directory of the test commands, if it lacked one.
    pub(super) plan: Option<Plan>,
    pub(super) not_checked: Vec<String>,
    /// The containers whose own command is the workload.
    self_driven: Vec<String>,
    has_drivers: bool,
    /// How long a command may go on after the faults.
    timeout: Duration,
}

impl ContainerWorkloads {
    pub(super) fn find(
        plan: &Plan,
        directory: &RunDirectory,
        _cluster: &mut Cluster,
    ) -> Result<ContainerWorkloads> {
        let mut found = ContainerWorkloads::default();
        let Some(project) = plan.suite.cluster.project() else { return Ok(found) };
        for load in &mut found.plan.insert(plan.clone()).suite.workloads {
            if let WorkloadSpec::TestTemplate(options) = &mut load.workload
                && options.is_in_containers()
            {
                let staged = test_commands::stage(
                    project,
                    &std::path::absolute(directory.path())?,
                    plan.seed,
                )?;
                found.has_drivers = staged.has_drivers;
                options.directory = staged.directory;
                found.not_checked.extend(staged.not_checked);
                (found.self_driven, found.timeout) =
                    (staged.self_driven, Duration::from_secs(options.seconds));
            }
        }
        Ok(found)
    }

    /// Whether the only workload runs on its own and has ended, so that waiting for its requests is futile.
    pub(super) fn has_load_ended(&self, supervisor: &mut Supervisor<'_>) -> bool {
        let is_alone = supervisor.run.plan.suite.workloads.len() == 1
            && !self.has_drivers
            && !self.self_driven.is_empty();
        is_alone && !self.self_driven.iter().any(|it| supervisor.cluster.is_running(it))
    }

    /// Gives workloads that run on their own the time for a final check. One that neither ends nor asserts anything has
    /// checked nothing.
    pub(super) async fn await_self_driven(&self, supervisor: &mut Supervisor<'_>) -> Result<()> {
        let Supervisor { run, cluster, .. } = supervisor;
        let deadline = Instant::now() + self.timeout;
        for name in &self.self_driven {
            run.progress.phase("workload");
            while cluster.is_running(name) && Instant::now() < deadline {
                cluster.supervising(sleep(GLANCE)).await?;
            }
            if !cluster.is_running(name) {
                continue;
            }
            let reports = cluster.local_assertions();
            if self.has_drivers
                || reports
                    .values()
                    .any(|all| all.iter().any(|(_, it)| !it.is_coverage && it.passes > 0))
            {
                run.recorder.not_checked(&format!(
                    "what {name} checks at its end: it was still running after `seconds`"
                ))?;
            } else {
                run.recorder.lacks_evidence(&format!(
                    "nothing was checked: the command of {name} did not end within `seconds` after the faults, and no `always` assertion was evaluated"
                ))?;
            }
        }
        supervisor.record_crashes()
    }
}
