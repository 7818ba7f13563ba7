//! `schism up`: starts a cluster, runs the user's command or shell in its network, and checks the run when that command
//! exits. During this *session* the user injects faults with `schism ctl`, which are saved as a replayable suite.
//!
//! The process forks. The child runs the cluster as in an ordinary test, and listens on a Unix *control socket*. The
//! parent keeps the terminal, runs the user's command, and then tells the child over that socket to end the session.

use std::ffi::OsString;
use std::os::fd::AsFd;
use std::os::unix::net::UnixListener;
use std::path::PathBuf;
use std::sync::Mutex;
use std::time::Duration;

use anyhow::{Result, ensure};
use checker::Verdict;
use clap::{Args, ValueEnum};
use cluster::network_mode::NetworkMode;
use itertools::Itertools as _;
use plan::Plan;
use plan::fault::FaultTag;
use plan::references::to_yaml;
use plan::scenario::live::LiveRecording;
use plan::suite::{Suite, store_options};
use plan::targets::Capability;
use results::batch::Status;
use results::{RunDirectory, shell_word};
use run::nemesis::control::{ConnectionInfo, ControlRequest, LiveSession, SessionOutcome};
use run::pipeline::{run_cluster, setup};
use run::progress::ProgressDisplay;
use sandbox::isolation::attach::{Background, NetworkAccess};
use store_cli::{Failure, HARNESS_FAILED};

use super::attach::{command_or_shell, run_attached};
use super::client::ControlClient;
use super::sockets::{SocketDirectory, parse_name};
use super::source;
use crate::options::single_run::{adjust_exit_code, check_run, create_run_dir};
use crate::options::{CheckerOptions, VariableOptions, WaiveOption, preflight, seed_or_random};
use crate::output::invocation::{command_line_with, quote};
use crate::output::{
    Reporter, ResultFormat, ResultOptions, Terminal, exit_code, failure_text, print_error,
    program_name, runs_flag,
};

const SAVED_SUITE: &str = "suite.yaml";

/// Arguments of `schism up`
#[derive(Debug, Args)]
#[command(
    after_help = "`schism ctl` injects the faults; a suite's own schedule does not run. The cluster stops when \
    the command exits. The exit code is the verdict's, or that of a failed command.\n\n\
    Examples:\n  schism up\n  schism up etcd -- pytest"
)]
pub(crate) struct UpArguments {
    /// A target, suite or Compose file, or several targets to run together; default: five nodes of the bundled store
    #[arg(value_name = "SOURCE", default_value = source::BUNDLED_TARGET, hide_default_value = true)]
    sources: Vec<String>,
    /// The program to run in the cluster's network, and its arguments; default: your shell
    #[arg(last = true)]
    command: Vec<OsString>,
    /// Name of the cluster for `ctl` and `exec`; default: that of the suite
    #[arg(long, value_parser = parse_name)]
    name: Option<String>,
    /// Run a workload and check its history; the default for a suite
    #[arg(long)]
    workload: bool,
    /// Run no workload; the default for a target
    #[arg(long, conflicts_with = "workload")]
    no_workload: bool,
    /// Start the servers without the clock library or FUSE disk that these faults need
    #[arg(long, value_enum, value_name = "FAULTS", value_delimiter = ',')]
    without: Vec<FaultPreparation>,
    #[command(flatten)]
    variables: VariableOptions,
    /// Random seed; generated if omitted
    #[arg(long)]
    seed: Option<u64>,
    /// Directory for runs
    #[arg(long, value_name = "DIR", default_value = "runs", conflicts_with = "results")]
    runs: PathBuf,
    /// How nodes are isolated: network namespaces or userspace relays
    #[arg(long, value_name = "MODE", value_enum, default_value_t)]
    network_mode: NetworkMode,
    #[command(flatten)]
    checkers: CheckerOptions,
    #[command(flatten)]
    waive: WaiveOption,
    #[command(flatten)]
    result: ResultOptions,
}

/// Faults that must be prepared when a server starts: with a preloaded clock library, or a FUSE data directory.
#[derive(Clone, Copy, Debug, PartialEq, ValueEnum)]
enum FaultPreparation {
    Clock,
    Disk,
}

/// A session that is planned and has its run directory, but whose cluster has not started yet.
struct PendingSession<'a> {
    arguments: &'a UpArguments,
    /// The suite to which the session's faults are added when it is saved. It keeps its workloads even if none runs.
    suite: Suite,
    plan: Plan,
    directory: RunDirectory,
}

pub(crate) fn up(arguments: &UpArguments) -> Result<u8, Failure> {
    arguments.result.with_reporter("up", |reporter| {
        let (suite, plan) =
            arguments.resolve(seed_or_random(arguments.seed)?).map_err(Failure::usage)?;
        preflight::check(&suite, arguments.network_mode)?;
        setup::prepare(&plan, &Terminal).map_err(Failure::harness)?;
        let sockets = SocketDirectory::open().map_err(Failure::usage)?;
        let (given_name, suite_name) = (arguments.name.as_deref(), &suite.suite);
        let (name, listener) = sockets.bind(given_name, suite_name).map_err(Failure::usage)?;
        // A `LiveRecording` lists the faults that the user has injected. There are none yet, so the plan has none.
        let plan_without_faults =
            Plan::resolve(LiveRecording::default().to_suite(&plan.suite), plan.seed);
        let directory = create_run_dir(&plan_without_faults, &arguments.runs, reporter)?;
        let session = PendingSession { arguments, suite, plan, directory };
        let Some(child) = Background::fork().map_err(Failure::harness)? else {
            return session.run_harness(listener, reporter);
        };
        drop(listener);
        let client = ControlClient { sockets, name };
        session.run_command(&client, &child);
        let code = child.wait().map_err(Failure::harness)?;
        // Listing the sessions also deletes stale sockets, such as ours. If it fails, a later listing deletes ours.
        let _ = client.sockets.running();
        // The child process has already written the result, so the parent must not write another.
        std::process::exit(code)
    })
}

impl UpArguments {
    /// Returns the suite to save, and the plan to run. The plan has workloads only if the user wants them to run.
    fn resolve(&self, seed: u64) -> Result<(Suite, Plan)> {
        let mut suite = source::load_suite(&self.sources, &self.variables.values())?;
        suite.waive.extend_from_slice(&self.waive.waivers);
        let source = &self.sources[0];
        ensure!(!self.workload || !suite.workloads.is_empty(), "{source} has no workload");
        let wants_workload = self.workload || !(self.no_workload || source::is_target(source));
        let running_suite = if wants_workload && !suite.workloads.is_empty() {
            source::prefix_keyspaces(&mut suite)?; // Keeps the workloads' keys apart from the user's own.
            suite.clone()
        } else {
            let mut idle = Suite { workloads: Vec::new(), must_recover: false, ..suite.clone() };
            idle.timeouts.connect = Some(suite.connect_timeout());
            idle.phases.warm_up = Duration::ZERO;
            idle.phases.recovery = Duration::ZERO;
            idle
        };
        let has_test = !self.command.is_empty() || !running_suite.workloads.is_empty();
        ensure!(
            self.result.results.is_none() || has_test,
            "--results needs a test: give a command after `--`, or run a workload"
        );
        Ok((suite, Plan::live(&running_suite, seed, self.fault_tags(&running_suite))))
    }

    fn fault_tags(&self, suite: &Suite) -> Vec<FaultTag> {
        let mut tags = vec![FaultTag::CutsLinks, FaultTag::ChangesMembers];
        if !self.without.contains(&FaultPreparation::Clock) {
            tags.push(FaultTag::SkewsClock);
        }
        let lacks_fuse =
            suite.cluster.supports(Capability::FileOperations) && !sandbox::disk::has_fuse();
        if !self.without.contains(&FaultPreparation::Disk) && !lacks_fuse {
            tags.push(FaultTag::InterceptsDisk);
        }
        tags
    }
}

impl PendingSession<'_> {
    /// In the parent: runs the user's command once the cluster is ready, and then tells the child to end the session.
    fn run_command(&self, client: &ControlClient, child: &Background) {
        let Ok(connection) = client.send(&ControlRequest::Attach) else { return };
        if matches!(child.await_readable(connection.as_fd()), Ok(false)) {
            return;
        }
        let result = client.receive_attachment(&connection).and_then(|attachment| {
            self.announce(&client.name, &attachment);
            let mut command = command_or_shell(&self.arguments.command);
            if self.arguments.result.output() != ResultFormat::Text {
                command.stdout(std::io::stderr());
            }
            run_attached(&mut command, client, &attachment, &connection)
        });
        if result.as_ref().is_ok_and(|exit| exit.is_cancelled) {
            // The command was cancelled, so its exit code is meaningless. `interrupt` fails only if the child is gone.
            let _ = child.interrupt();
            return;
        }
        let exit_code = result.as_ref().map_or(HARNESS_FAILED, |exit| exit.code);
        let sent = client.send(&ControlRequest::Finish { exit_code });
        if let (Ok(_), Err(failure)) = (sent, result) {
            print_error(&failure_text(&failure));
        }
    }

    fn announce(&self, name: &str, attachment: &ConnectionInfo) {
        let has_names = attachment.network.as_ref().is_some_and(NetworkAccess::guarantees_names);
        let mut nodes = attachment.nodes.iter().map(|(node, address)| match address.port() {
            port if has_names => format!("{node}:{port}"),
            _ => format!("{node}={address}"),
        });
        print_error(&format!("cluster {name} is up: {}", nodes.join(" ")));
        print_error(&format!("files   {}", self.directory.path().display()));
        if !self.plan.suite.workloads.is_empty() {
            print_error(&format!("checks  {}; do not change these keys", self.checked_keys()));
        }
        if self.arguments.command.is_empty() {
            print_error("This is a new shell. Try `schism ctl status`; `exit` stops the cluster.");
        }
    }

    fn checked_keys(&self) -> String {
        let workloads = self.plan.suite.workloads.iter();
        workloads.map(|entry| format!("{}:*", entry.workload.keyspace())).join(", ")
    }

    fn run_harness(&self, listener: UnixListener, reporter: &mut Reporter) -> Result<u8, Failure> {
        let PendingSession { arguments, plan, directory, .. } = self;
        let session = LiveSession {
            listener,
            scenario: plan.live_scenario().expect("the plan is that of a session").clone(),
            outer_pid: std::process::id(),
            command: secrets::mask(&quote(arguments.command.iter().cloned())),
            outcome: Mutex::default(),
        };
        let network_mode = setup::enter_network(plan, arguments.network_mode, &Terminal)
            .map_err(Failure::harness)?;
        let progress = ProgressDisplay::with_fault_total(None);
        let outcome = run_cluster(plan, directory, network_mode, &progress, Some(&session));
        let SessionOutcome { recording, exit_code: command_code } =
            std::mem::take(&mut *session.outcome());
        let plan = self.save(&recording).map_err(|error| match &outcome.error {
            // The run's own error is shown too, because a full disk may have caused both errors.
            Some(cause) => Failure::harness(error.context(cause.clone())),
            None => Failure::harness(error),
        })?;
        let repro = self.repro_command(command_code);
        let result =
            check_run(&plan, directory, &outcome, &repro, arguments.checkers, Some(progress));
        let status = reporter.add_run(directory.path(), &arguments.sources.join(" "));
        let verdict_code = adjust_exit_code(result?, status);
        if status == Some(Status::Invalid) && !plan.suite.workloads.is_empty() {
            let keys = self.checked_keys();
            print_error(&format!(
                "note: this verdict assumes that only the workload changed {keys}"
            ));
        }
        let Some(failed) = command_code.filter(|code| *code != 0) else { return Ok(verdict_code) };
        // The user's command has failed. schism exits with that command's code, unless the history is invalid too.
        reporter.exit_code = (verdict_code != exit_code(Verdict::Invalid)).then_some(failed);
        Ok(exit_code(Verdict::Invalid))
    }

    fn save(&self, recording: &LiveRecording) -> Result<Plan> {
        let suite = store_options::to_yaml_without_ignored(&recording.to_suite(&self.suite))?;
        results::write_atomically(&self.directory.path().join(SAVED_SUITE), suite.as_bytes())?;
        let plan = Plan::resolve(recording.to_suite(&self.plan.suite), self.plan.seed);
        results::write_atomically(&self.directory.plan(), to_yaml(&plan)?.as_bytes())?;
        Ok(plan)
    }

    /// Returns the command that reproduces the session: this `schism up` command line if the user's command decided the
    /// result (a suite cannot hold that command), and otherwise a run of the saved suite or plan.
    fn repro_command(&self, command_code: Option<u8>) -> String {
        let has_failed = command_code.is_some_and(|code| code != 0);
        let command_decides = has_failed || self.plan.suite.workloads.is_empty();
        if !self.arguments.command.is_empty() && command_decides {
            let seed = ["--seed".to_owned(), self.plan.seed.to_string()];
            return command_line_with(if self.arguments.seed.is_some() { &[] } else { &seed });
        }
        let run = self.directory.path();
        let call = if self.suite.workloads.is_empty() {
            format!("replay {}", shell_word(run))
        } else {
            format!("run {} --seed {}", shell_word(run.join(SAVED_SUITE)), self.plan.seed)
        };
        let UpArguments { runs, network_mode, checkers, .. } = self.arguments;
        let options = runs_flag(runs) + network_mode.as_argument() + &checkers.flags();
        format!("{} {call}{options}", program_name())
    }
}
