//! `schism run`, `demo` and `replay`: run a suite or a plan, and judge its history.
//!
//! Mistakes of the user are reported before the first namespace is created.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::Context;
use checker::Verdict;
use clap::Args;
use jiff::Timestamp;
use rand::TryRng;
use results::{RunDirectory, RunInfo, shell_word};

use super::batch::{self, BatchArguments};
use super::check::JudgeArguments;
use super::replays::{Replays, replays};
use super::settings::configuration;
use super::{
    Failure, default_runs, exit_code, faults, github, ground, print_error, say, text_file,
};
use crate::cluster::tier::Tier;
use crate::plan::Plan;
use crate::plan::bench::Benchmark;
use crate::plan::suite::{Embedded, Suite};
use crate::run::progress::Progress;
use crate::run::signals::{Interrupted, interrupted};

/// Arguments of `schism run`
#[derive(Debug, Args)]
#[command(after_help = faults::summary())]
pub(crate) struct RunArguments {
    /// Suite files, or names of embedded suites
    #[arg(value_name = "SUITE", default_value = "smoke")]
    pub(super) suites: Vec<String>,
    /// Random seed; generated if omitted, and always printed
    #[arg(long, value_parser = one_seed)]
    pub(super) seed: Option<u64>,
    /// Directory for runs; each run gets a directory of its own below it
    #[arg(long, value_name = "DIR", default_value = "runs")]
    pub(super) runs: PathBuf,
    /// Leave out the bug that the suite plants; the run must then be valid
    #[arg(long)]
    pub(super) healthy: bool,
    /// Print the plan, and start nothing
    #[arg(long)]
    pub(super) plan_only: bool,
    /// How nodes are isolated: network namespaces or userspace relays
    #[arg(long, value_enum, default_value_t)]
    pub(super) tier: Tier,
    #[command(flatten)]
    pub(super) judge: JudgeArguments,
    #[command(flatten)]
    pub(super) batch: BatchArguments,
}

impl RunArguments {
    /// Loads the suite `source`, without its bug if that is asked for.
    pub(super) fn load(&self, source: &str) -> Result<Suite, Failure> {
        let suite = load_suite(source)?;
        if self.healthy && suite.bug.is_none() {
            let message =
                anyhow::anyhow!("--healthy leaves out a planted bug, but {} has none", suite.suite);
            return Err(Failure::usage(message));
        }
        Ok(if self.healthy { suite.healthy() } else { suite })
    }
}

impl Default for RunArguments {
    fn default() -> RunArguments {
        RunArguments {
            suites: vec!["smoke".to_owned()],
            seed: None,
            runs: default_runs(),
            healthy: false,
            plan_only: false,
            tier: Tier::default(),
            judge: JudgeArguments::default(),
            batch: BatchArguments::default(),
        }
    }
}

/// Arguments of `schism demo`
#[derive(Debug, Args)]
pub(crate) struct DemoArguments {
    /// Random seed; generated if omitted
    #[arg(long)]
    seed: Option<u64>,
    /// Directory for runs
    #[arg(long, value_name = "DIR", default_value = "runs")]
    runs: PathBuf,
    /// How nodes are isolated: network namespaces or userspace relays
    #[arg(long, value_enum, default_value_t)]
    tier: Tier,
}

/// Arguments of `schism replay`
#[derive(Debug, Args)]
pub(crate) struct ReplayArguments {
    /// Run directory, or a plan such as its plan.yaml
    plan: PathBuf,
    /// Directory for the new runs
    #[arg(long, value_name = "DIR", default_value = "runs")]
    runs: PathBuf,
    /// How nodes are isolated: network namespaces or userspace relays
    #[arg(long, value_enum, default_value_t)]
    tier: Tier,
    /// Number of runs; with more than one, count how often each anomaly returns
    #[arg(long, value_name = "COUNT", default_value_t = 1, value_parser = clap::value_parser!(u16).range(1..))]
    times: u16,
    /// Runs at the same time, with --times
    #[arg(long, value_name = "COUNT", default_value_t = 2, value_parser = clap::value_parser!(u8).range(1..))]
    jobs: u8,
    #[command(flatten)]
    judge: JudgeArguments,
}

/// Runs a suite or a batch.
pub(crate) fn run(arguments: &RunArguments) -> Result<u8, Failure> {
    let done = match &arguments.suites[..] {
        [source] if arguments.batch == BatchArguments::default() => run_one(source, arguments),
        _ => batch::run(arguments),
    };
    done.inspect_err(github::publish_failure)
}

/// Runs a suite, or prints its plan.
fn run_one(source: &str, arguments: &RunArguments) -> Result<u8, Failure> {
    let suite = arguments.load(source)?;
    ground::check(&suite, arguments.tier)?;
    let seed = seed(arguments.seed)?;
    let plan = Plan::resolve(suite, seed);
    if arguments.plan_only {
        ground::announce(&plan.suite, plan.cuts_links());
        super::say_verbatim(plan_text(&plan)?.trim_end())?;
        return Ok(0);
    }
    let (command, kept) = (command_name(), runs_option(&arguments.runs));
    let (tier, judged) = (arguments.tier.words(), arguments.judge.words());
    let healthy = if arguments.healthy { " --healthy" } else { "" };
    let suite = shell_word(source);
    let repeat = format!("{command} run {suite} --seed {seed}{healthy}{kept}{tier}{judged}");
    let (directory, started) = create_directory(&plan, &arguments.runs)?;
    let done = carry_out(&plan, &directory, started, arguments.tier, &repeat, arguments.judge);
    github::publish_run(directory.path(), source);
    done
}

/// Runs the suite `stale-reads`, whose weak quorums return stale reads during a partition.
pub(crate) fn demo(arguments: &DemoArguments) -> Result<u8, Failure> {
    say("One replica may answer alone (N=3, R=1, W=1) while n1 is cut off from n2 and n3.")?;
    say("Clients are expected to read values that were overwritten long before.\n")?;
    run(&RunArguments {
        suites: vec!["stale-reads".to_owned()],
        seed: arguments.seed,
        runs: arguments.runs.clone(),
        tier: arguments.tier,
        ..RunArguments::default()
    })
}

/// Runs the plan of an earlier run again.
pub(crate) fn replay(arguments: &ReplayArguments) -> Result<u8, Failure> {
    let path = if arguments.plan.is_dir() {
        RunDirectory::open(&arguments.plan).map_err(Failure::usage)?.plan()
    } else {
        arguments.plan.clone()
    };
    let plan = read_plan(&path)?;
    ground::check(&plan.suite, arguments.tier)?;
    // The link `latest` will name the new run; the resolved path still names this plan.
    let path = path.canonicalize().unwrap_or(path);
    let (command, kept) = (command_name(), runs_option(&arguments.runs));
    let (tier, judged) = (arguments.tier.words(), arguments.judge.words());
    if arguments.times > 1 {
        let words = format!("{tier}{judged}");
        let many = Replays { times: arguments.times.into(), jobs: arguments.jobs.into(), words };
        return replays(&path, &arguments.runs, &many);
    }
    let repeat = format!("{command} replay {}{kept}{tier}{judged}", shell_word(&path));
    let (directory, started) = create_directory(&plan, &arguments.runs)?;
    let done = carry_out(&plan, &directory, started, arguments.tier, &repeat, arguments.judge);
    github::publish_run(directory.path(), &arguments.plan.to_string_lossy());
    done
}

/// Reads a plan from a file.
pub(crate) fn read_plan(path: &Path) -> Result<Plan, Failure> {
    let shown = path.display().to_string();
    let is_suite = || Failure::usage(anyhow::anyhow!("{shown} is a suite: `schism run {shown}`"));
    let text = match text_file::read(path) {
        Err(_) if Embedded::named(&shown).is_some() => return Err(is_suite()),
        text => text.with_context(|| format!("failed to read {shown}")).map_err(Failure::usage)?,
    };
    Plan::parse(&shown, &text).map_err(|error| match Suite::parse(&shown, &text) {
        Ok(_) => is_suite(),
        Err(_) => Failure::usage(error),
    })
}

pub(super) fn load_suite(name: &str) -> Result<Suite, Failure> {
    let embedded = Embedded::named(name).map(|embedded| embedded.text.to_owned());
    let is_plan = |what: &str| {
        Failure::usage(anyhow::anyhow!("{name} is a {what}, not a suite: `schism replay {name}`"))
    };
    if embedded.is_none() && Path::new(name).join("plan.yaml").is_file() {
        return Err(is_plan("run directory"));
    }
    let text = embedded
        .map_or_else(|| text_file::read(Path::new(name)), Ok)
        .with_context(|| {
            let known: Vec<&str> = crate::plan::suite::EMBEDDED.iter().map(|e| e.name).collect();
            format!(
                "failed to read the suite {name} (a file, or one of the embedded suites: {})",
                known.join(", ")
            )
        })
        .map_err(Failure::usage)?;
    // No context is added, because a `SuiteError` names the file and shows the line itself.
    if text.len() > store::yaml::BYTES_MAX / 8 {
        // Trying a large file as a plan and as a benchmark too would delay its refusal.
        return Suite::parse(name, &text).map_err(Failure::usage);
    }
    Suite::parse(name, &text).map_err(|error| match Plan::parse(name, &text) {
        Ok(_) => is_plan("plan"),
        Err(_) if Benchmark::is_in(&text) => {
            Failure::usage(anyhow::anyhow!("{name} is a benchmark: `schism bench {name}`"))
        }
        Err(_) => Failure::usage(error),
    })
}

fn one_seed(text: &str) -> Result<u64, &'static str> {
    text.parse().map_err(|_| "a seed is a whole number from 0; for several say --seeds 1..20")
}

pub(super) fn seed(asked: Option<u64>) -> Result<u64, Failure> {
    if let Some(seed) = asked {
        return Ok(seed);
    }
    // 32 bits keep the seed short enough to type.
    let drawn = rand::rngs::SysRng.try_next_u32().context("failed to draw a seed");
    Ok(u64::from(drawn.map_err(Failure::harness)?))
}

/// Returns how the user started this program, so that printed commands can be copied.
pub(crate) fn command_name() -> String {
    match std::env::var_os("CARGO") {
        Some(_) if super::profile::IS_OPTIMIZED => "cargo run --release --".to_owned(),
        Some(_) => "cargo run --".to_owned(),
        None => std::env::args_os().next().map_or_else(|| "schism".to_owned(), shell_word),
    }
}

/// Returns the option `--runs` for the command that repeats a run, or nothing for the default.
fn runs_option(runs: &Path) -> String {
    if runs == default_runs() { String::new() } else { format!(" --runs {}", shell_word(runs)) }
}

fn plan_text(plan: &Plan) -> Result<String, Failure> {
    serde_yaml::to_string(plan).context("failed to write the plan").map_err(Failure::harness)
}

/// Creates the directory of a run that starts now, with its plan. Returns it and that time.
fn create_directory(plan: &Plan, runs: &Path) -> Result<(RunDirectory, Timestamp), Failure> {
    let (suite, started) = (&plan.suite.suite, Timestamp::now());
    let directory = RunDirectory::create(runs, suite, started, plan.seed).map_err(|error| {
        let elsewhere = format!("{error} (--runs DIR keeps runs elsewhere)");
        Failure::usage(anyhow::anyhow!(elsewhere))
    })?;
    results::write_atomically(&directory.plan(), plan_text(plan)?.as_bytes())
        .map_err(Failure::usage)?;
    Ok((directory, started))
}

/// Enters the tier, runs the plan and judges its history.
pub(super) fn carry_out(
    plan: &Plan,
    directory: &RunDirectory,
    started: Timestamp,
    tier: Tier,
    repeat: &str,
    judge: JudgeArguments,
) -> Result<u8, Failure> {
    let suite = &plan.suite.suite;
    print_error(&format!("suite   {suite}: {}", plan.headline()));
    print_error(&format!("seed    {}", plan.seed));
    print_error(&format!("repeat  {repeat}"));
    print_error(&format!("plan    {}", directory.plan().display()));

    let info = RunInfo {
        suite: suite.clone(),
        seed: plan.seed,
        tier: ground::enter(plan, tier)?,
        started,
        repeat: repeat.to_owned(),
        nodes: plan.suite.node_names(),
        interrupted: false,
        configuration: configuration(plan),
    };
    record_and_judge(plan, directory, info, judge).map(exit_code)
}

/// Runs the cluster until its history is complete or a signal arrives, and judges the history.
fn record_and_judge(
    plan: &Plan,
    directory: &RunDirectory,
    info: RunInfo,
    arguments: JudgeArguments,
) -> Result<Verdict, Failure> {
    let progress = Progress::new(plan.faults.len());
    let incomplete = |error: anyhow::Error| {
        progress.done();
        let left = directory.path().display();
        Failure::harness(
            error.context(format!("the run did not complete; its files are in {left}")),
        )
    };
    let recorded = until_signal(async { Ok(record(plan, directory, &progress).await) });
    // After a signal, the history recorded so far is judged.
    let interrupted = match recorded.and_then(|done| done) {
        Err(signal) if signal.is::<Interrupted>() && progress.finish_history() => Some(signal),
        // Otherwise a retry of the failed run would clear the violation.
        Err(failure) if progress.finish_history() && has_violation(plan, directory, arguments) => {
            progress.note(&format!("the run did not complete: {failure:#}"));
            Some(failure)
        }
        done => done.map(|()| None).map_err(incomplete)?,
    };
    let info = RunInfo { interrupted: interrupted.is_some(), ..info };
    let judge = {
        let (plan, directory, progress) = (plan.clone(), directory.clone(), progress.clone());
        move || {
            progress.phase("judging");
            super::check::judge_and_render(&directory, &info, &plan, arguments, || progress.done())
        }
    };
    // The signal with which a batch stops its runs must not discard a history that is being judged.
    // The handlers stay installed, so it has no effect from here on.
    let judged = if crate::trials::is_child() {
        Ok(judge())
    } else {
        until_signal(async {
            tokio::task::spawn_blocking(judge).await.context("a checker panicked")
        })
    };
    let verdict = judged.map_err(incomplete)??;
    match interrupted {
        // A violation found by then counts. A valid beginning is no verdict on the whole run.
        Some(signal) if verdict != Verdict::Invalid => {
            let left = directory.path().display();
            Err(Failure::harness(anyhow::anyhow!(
                "{signal}: there is no verdict on the whole run; its files are in {left}"
            )))
        }
        _ => Ok(verdict),
    }
}

/// Returns whether a run that failed had recorded a violation before. One on hosts has no verdict,
/// because the loss of a host looks like an outage of the store.
fn has_violation(plan: &Plan, directory: &RunDirectory, arguments: JudgeArguments) -> bool {
    plan.suite.cluster.hosts.is_empty() && super::check::is_invalid(directory, plan, arguments)
}

/// Runs the cluster until its history is complete, and shows the progress.
async fn record(
    plan: &Plan,
    directory: &RunDirectory,
    progress: &Arc<Progress>,
) -> anyhow::Result<()> {
    let shown = tokio::spawn(Arc::clone(progress).show());
    let done = crate::run::run(plan, directory, progress).await;
    shown.abort();
    done
}

/// Runs `work` to its end, or until a signal arrives: then the error is an [`Interrupted`].
pub(super) fn until_signal<T>(work: impl Future<Output = anyhow::Result<T>>) -> anyhow::Result<T> {
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(2)
        .enable_all()
        .build()
        .context("failed to start the runtime")?;
    let done = runtime.block_on(async {
        tokio::select! {
            // Signal handlers are installed first: without them a signal would kill this process.
            biased;
            signal = interrupted() => Err(signal),
            done = work => done,
        }
    });
    // Checkers on blocking threads cannot be cancelled. They end with the process, so this does not
    // wait for them.
    runtime.shutdown_background();
    done
}

#[cfg(test)]
mod tests {
    use nix::sys::signal::{Signal, raise};

    use super::*;

    #[test]
    fn a_signal_ends_a_checker_that_never_returns() {
        let (_held, never) = std::sync::mpsc::channel::<()>();
        let done = until_signal(async {
            let judge = tokio::task::spawn_blocking(move || never.recv());
            raise(Signal::SIGTERM)?;
            Ok(judge.await?)
        });
        assert_eq!(done.expect_err("the signal must end the wait").to_string(), "terminated");
    }
}
