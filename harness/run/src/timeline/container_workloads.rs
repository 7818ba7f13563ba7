//! Finds and awaits workloads that run inside the target's containers, in the style of the Antithesis test platform.
//!
//! A *test template* is a directory of programs, the *test commands*. *Drivers* generate load, `anytime_` commands
//! check invariants during faults, and *final checks* run afterwards. A *workload container* is a client that tests
//! the others. It is *self-driven* if its own command is the test. The *manifest* lists the chosen test commands and
//! their containers. A *gap* is a check that could not be made, which makes the verdict Unknown.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Result, ensure};
use checker::{Reason, Undecided};
use cluster::Cluster;
use itertools::Itertools as _;
use plan::Plan;
use results::RunDirectory;
use sandbox::antithesis::templates::{TEMPLATES, programs_of};
use sandbox::antithesis::{MOUNT_POINT, library, pause_flag, shared_directory};
use sandbox::image::EXEC_SCRIPT;
use sandbox::isolation::exec::PID_FILE;
use tokio::time::{Instant, sleep};
use workloads::WorkloadSpec;
use workloads::antithesis::Assertions;
use workloads::test_template::containers::{
    Command, Container, Manifest, is_driver, is_final_check, runs_under_faults,
};

use crate::POLL_INTERVAL;
use crate::supervisor::Supervisor;
use crate::timeline::template_choice::{ContainerPrograms, TemplateChoice};

/// The workloads that were found in a run's containers after these started.
#[derive(Default)]
pub struct ContainerWorkloads {
    /// A copy of the plan that points to the containers' test commands, if the suite named no `directory` for them.
    pub(crate) plan: Option<Plan>,
    pub(crate) not_checked: Vec<String>, // Omissions for the report. Unlike gaps, they leave the verdict alone.
    self_driven: Vec<String>,            // The names of the self-driven containers.
    /// Whether any test command runs during the faults: a driver or an `anytime_` command.
    has_commands_under_faults: bool,
    has_final_checks: bool,
    /// The gaps known at the start: skipped commands, and Antithesis SDK assertions that the harness may not receive.
    gaps: BTreeSet<Undecided>,
    /// How long a command may go on after the faults.
    timeout: Duration,
}

impl ContainerWorkloads {
    pub(crate) fn find(
        plan: &Plan,
        directory: &RunDirectory,
        cluster: &mut Cluster,
    ) -> Result<ContainerWorkloads> {
        let mut found =
            ContainerWorkloads { gaps: assertion_gaps(cluster), ..ContainerWorkloads::default() };
        let runs_locally = |it: &WorkloadSpec| matches!(it, WorkloadSpec::TestTemplate(it) if !it.is_in_containers());
        if plan.suite.workloads.iter().any(|it| runs_locally(it.workload.without_check_command())) {
            let why_lost = library::find_assertion_loss_on_machine();
            found.gaps.extend(why_lost.map(|reason| lost_assertions_gap("test commands", &reason)));
        }
        let (containers, mut manifest) = inspect_containers(cluster)?;
        let mut plan = plan.clone();
        for entry in &mut plan.suite.workloads {
            if let WorkloadSpec::TestTemplate(options) = &mut entry.workload
                && options.is_in_containers()
            {
                found.choose_commands(&containers, plan.seed, &mut manifest)?;
                found.timeout = Duration::from_secs(options.seconds);
                options.directory = std::path::absolute(directory.path())?.join("commands");
                manifest.save(&options.directory)?;
                return Ok(ContainerWorkloads { plan: Some(plan), ..found });
            }
        }
        let with_commands = containers.iter().filter(|it| it.commands().next().is_some());
        for ContainerPrograms { name, .. } in with_commands {
            // A node that only takes its binary from an image has no container for commands, so that is no gap.
            if cluster.node(name)?.launch.container.is_none() {
                found.not_checked.push(format!("the test commands in the image of {name}"));
                continue;
            }
            found.gaps.insert(Reason::CommandSkipped.because(format!(
                "the test commands of {name} were skipped: add the workload `test-template` without a `directory`, or mount a tmpfs at {TEMPLATES}"
            )));
        }
        Ok(found)
    }

    fn choose_commands(
        &mut self,
        containers: &[ContainerPrograms],
        seed: u64,
        manifest: &mut Manifest,
    ) -> Result<()> {
        let TemplateChoice { mut commands, other_templates: alternatives, skipped } =
            TemplateChoice::new(containers, seed)?;
        if !alternatives.is_empty() {
            let names = alternatives.join(", ");
            self.not_checked.push(format!("test templates that other seeds choose: {names}"));
        }
        if !skipped.is_empty() {
            let detail = format!("test commands were skipped: {}", skipped.join(", "));
            self.gaps.insert(Reason::CommandSkipped.because(detail));
        }
        self.has_commands_under_faults = commands.keys().any(|name| runs_under_faults(name));
        self.has_final_checks = commands.keys().any(|name| is_final_check(name));
        // `anytime_` commands generate no load, so without a driver the workload containers must drive themselves.
        let has_load = commands.keys().any(|name| is_driver(name));
        for workload in containers.iter().filter(|container| container.is_workload) {
            if !self.has_commands_under_faults {
                // Add a placeholder driver. It only waits until the container's own command gets a network reply.
                let command = Command { container: workload.name.clone(), program: None };
                commands
                    .insert(format!("parallel_driver_await_reply_to_{}", workload.name), command);
            }
            if !has_load || workload.commands().next().is_none() {
                self.self_driven.push(workload.name.clone());
            }
        }
        ensure!(
            self.has_commands_under_faults || !self.self_driven.is_empty(),
            "`test-template` needs a `directory`: no running container has a driver or an `anytime_` command in {TEMPLATES}"
        );
        manifest.commands = commands;
        Ok(())
    }

    /// Records skipped commands and lost assertions, which prevent a valid verdict.
    pub(crate) fn record_gaps(&self, supervisor: &mut Supervisor<'_>) -> Result<()> {
        let lost = assertion_gaps(&mut supervisor.cluster);
        // Record one gap per reason, so that a suite that waives one reason does not waive the others.
        let by_reason = self.gaps.union(&lost).into_group_map_by(|gap| gap.reason);
        for (reason, gaps) in by_reason.into_iter().sorted() {
            let details = gaps.iter().map(|gap| &gap.detail).join(". ");
            supervisor.run.recorder.record_gap(reason.because(details))?;
        }
        Ok(())
    }

    /// Whether the only workload is self-driven and has exited, so that no more requests will come.
    pub(crate) fn has_workload_exited(&self, supervisor: &mut Supervisor<'_>) -> bool {
        let is_alone = supervisor.run.plan.suite.workloads.len() == 1
            && !self.has_commands_under_faults
            && !self.self_driven.is_empty();
        is_alone && !self.self_driven.iter().any(|name| supervisor.cluster.is_running(name))
    }

    /// Waits for self-driven containers to exit, since they may end with a check. One that neither exits nor evaluates
    /// an assertion has checked nothing.
    pub(crate) async fn await_self_driven_exits(
        &self,
        supervisor: &mut Supervisor<'_>,
    ) -> Result<()> {
        let Supervisor { run, cluster, .. } = supervisor;
        let deadline = Instant::now() + self.timeout;
        for name in &self.self_driven {
            if self.has_commands_under_faults && cluster.local_instance(name)?.is_idle() {
                continue;
            }
            run.progress.set_phase("workload");
            while cluster.is_running(name) && Instant::now() < deadline {
                cluster.supervise_during(sleep(POLL_INTERVAL)).await?;
            }
            if !cluster.is_running(name) {
                continue;
            }
            let reports = cluster.local_assertions();
            let mut assertions = reports.values().flat_map(Assertions::iter);
            let has_passed = assertions.any(|(_, it)| !it.is_coverage && it.passes > 0);
            if self.has_commands_under_faults || self.has_final_checks || has_passed {
                run.recorder.record_unchecked(format!(
                    "what {name} checks at its end: it was still running after `seconds`"
                ))?;
            } else {
                run.recorder.record_gap(Reason::CommandUnfinished.because(format!(
                    "nothing was checked: the command of {name} did not end within `seconds` after the faults, and no `always` assertion was evaluated"
                )))?;
            }
        }
        supervisor.record_crashes()
    }
}

/// Returns the nodes that run from images, and a manifest that says how to run commands in them, but lists none yet.
fn inspect_containers(cluster: &mut Cluster) -> Result<(Vec<ContainerPrograms>, Manifest)> {
    let mut containers = Vec::new();
    let mut manifest = Manifest::default();
    for name in cluster.nodes().keys().cloned().collect_vec() {
        if !cluster.local_instance(&name).is_ok_and(|it| it.has_image()) {
            continue;
        }
        let node = cluster.node(&name)?;
        let node_dir = std::path::absolute(&node.directory)?;
        let is_workload = node.launch.is_workload;
        let container = Container {
            exec: node_dir.join(EXEC_SCRIPT),
            pid_file: node_dir.join(PID_FILE),
            pause_flag: pause_flag(&node_dir),
            shared: shared_directory(&node_dir),
            mount_point: MOUNT_POINT.into(),
            must_keep_running: is_workload && !node.receives_faults(),
        };
        manifest.containers.insert(name.clone(), container);
        // An exited workload container does not count as exited, so that running its commands reports an error.
        let has_ended = !is_workload && !cluster.is_running_or_restarting(&name);
        let programs = programs_of(&node_dir);
        containers.push(ContainerPrograms { name, programs, is_workload, has_exited: has_ended });
    }
    Ok((containers, manifest))
}

fn assertion_gaps(cluster: &mut Cluster) -> BTreeSet<Undecided> {
    let names = cluster.nodes().keys().cloned().collect_vec();
    let loss = |name: String| {
        let reason = cluster.local_instance(&name).ok()?.find_assertion_loss()?;
        Some(lost_assertions_gap(&name, &reason))
    };
    names.into_iter().filter_map(loss).collect()
}

fn lost_assertions_gap(source: &str, reason: &str) -> Undecided {
    Reason::AssertionsLost
        .because(format!("Antithesis assertions of {source} may be lost: {reason}"))
}
