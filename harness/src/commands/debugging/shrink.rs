//! `schism shrink`: minimizes a failing test case. It tries *candidates*, copies of the failing plan with fewer
//! operations or faults, and saves the smallest one that still shows the same anomaly.

use std::path::PathBuf;
use std::time::{Duration, Instant};

use checker::Verdict;
use clap::Args;
use cluster::network_mode::NetworkMode;
use plan::words::duration_or_seconds;
use results::batch::Run;
use results::{Bundle, shell_word};
use search::shrink::{
    AnomalyFilter, NoViolation, ShrinkOptions, SmallestPlan, describe_faults, describe_operations,
};
use store_cli::{Failure, OutputGuard};

use crate::options::{ExecutorOptions, RecordedRun, UnpackLocation};
use crate::output::{
    Reporter, ResultOptions, default_runs_dir, print_error, print_text, program_name,
};

const AFTER_HELP: &str = "\
The whole plan is replayed first, and no plan is saved unless it has failed.

Each candidate is run several times, and must show the same anomaly in most of these runs. The
result is a plan without random choices. Use it as a regression test: `schism replay` exits with 1
until the bug is fixed, and then with 0, or with 2 if the server now refuses its reads or writes.";

/// Arguments of `schism shrink`
#[derive(Debug, Args)]
#[command(after_help = AFTER_HELP)]
pub(crate) struct ShrinkArguments {
    /// Directory of an invalid run, or its archive from `schism bundle`
    directory: PathBuf,
    /// Checker whose anomaly must remain; if omitted, the one that the suite expects to fail, or the first that failed
    #[arg(long, value_name = "NAME")]
    checker: Option<String>,
    /// Time after which to stop, such as 90s or 10m; a number alone is seconds; if omitted, two minutes plus ten times the length of the plan
    #[arg(long, value_name = "DURATION", value_parser = parse_time_limit)]
    time_limit: Option<Duration>,
    /// Runs of each candidate; more than half must show the anomaly
    #[arg(long, value_name = "COUNT", default_value_t = 3, value_parser = clap::value_parser!(u8).range(1..))]
    times: u8,
    /// File for the resulting plan, saved whenever a smaller one is found; if omitted, `smallest.yaml` in the run directory
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
    /// How nodes are isolated: network namespaces or userspace relays
    #[arg(long = "network-mode", value_name = "MODE", value_enum, default_value_t)]
    network_mode: NetworkMode,
    #[command(flatten)]
    result: ResultOptions,
}

fn parse_time_limit(text: &str) -> Result<Duration, String> {
    const LIMIT_MAX: Duration = Duration::from_hours(7 * 24);
    let limit = duration_or_seconds(text)?;
    if limit > LIMIT_MAX { Err("at most a week, 604800s".to_owned()) } else { Ok(limit) }
}

pub(crate) fn shrink(arguments: &ShrinkArguments) -> Result<u8, Failure> {
    arguments.result.with_reporter("shrink", |reporter| search(arguments, reporter))
}

fn search(arguments: &ShrinkArguments, reporter: &mut Reporter) -> Result<u8, Failure> {
    let recorded =
        RecordedRun::open(&arguments.directory, UnpackLocation::KeepUnder(&default_runs_dir()))?;
    recorded.require_shrinkable()?;
    let directory = recorded.directory()?;
    let out = arguments.out.clone().unwrap_or_else(|| Bundle::shrunk_plan_path(&directory));
    let out = recorded.absolute_path(&out)?;
    if arguments.out.is_some() {
        let guard = OutputGuard::new([&arguments.directory, &recorded.plan_file()]);
        let is_earlier_result = || search::shrink::is_shrunk_plan(&out);
        guard
            .check_overwrite("--out", &out, "an earlier result of shrink", is_earlier_result)
            .map_err(Failure::usage)?;
    }
    // The run may come from a bundle (an archive). Its plan then has paths relative to the unpacked directory.
    let _dir_guard = recorded.enter_working_dir()?;
    let plan = recorded.plan()?;
    let default_limit = Duration::from_mins(2) + plan.workload_duration() * 10;
    let start = Instant::now();
    let shrinker = ShrinkOptions {
        runs_per_candidate: arguments.times.into(),
        was_replayed: false, // So the shrinker first confirms that the whole plan fails.
        deadline: start + arguments.time_limit.unwrap_or(default_limit),
        scratch: batch::timestamped_dir(&out.with_file_name("shrinking")),
        output_file: out.clone(),
        executor: ExecutorOptions::default().executor(arguments.network_mode)?,
    };
    // A *signature* identifies an anomaly by its kind and its checker. `None` accepts any.
    let anomaly = AnomalyFilter { checker: arguments.checker.as_deref(), signature: None };
    let result = shrinker.run(plan, &directory, anomaly, &print_error);
    let SmallestPlan { plan, signature, rate: failure_rate } = result.map_err(|error| {
        if error.is::<NoViolation>() { Failure::usage(error) } else { Failure::harness(error) }
    })?;
    let (size, faults) = (describe_operations(&plan), describe_faults(&plan));
    print_text(&format!("{signature}: {size}, {faults}, in {:.0?}", start.elapsed()))?;
    print_text(&format!("Fails   in {failure_rate}"))?;
    print_text(&format!("Plan    {}", out.display()))?;
    let network_flag = arguments.network_mode.as_argument();
    let repeat = format!("{} replay {}{}", program_name(), shell_word(&out), network_flag);
    print_text(&format!("Repeat  {repeat}"))?;
    if let Some(unpacked_dir) = recorded.working_directory() {
        print_text(&format!("        in {}", unpacked_dir.display()))?;
    }
    if arguments.result.results.is_some() {
        let copy = reporter.create_output_dir(&default_runs_dir())?.join("smallest.yaml");
        batch::write_yaml(&plan, &copy).map_err(Failure::harness)?; // `--results DIR` gets a copy of the plan.
    }
    // The report has one test case, which says that shrinking succeeded. So it is valid, although the plan fails.
    let (suite_name, case_name) = (&plan.suite.suite, format!("reproduces {signature}"));
    let case = reporter.new_case(suite_name, &case_name, Verdict::of(false, &[]));
    let details = format!("{size}, {faults}; fails in {failure_rate}");
    reporter.add(Run { details, repeat, ..case });
    Ok(0)
}
