//! `schism explore`: coverage-guided fuzzing with random clusters, workloads and faults. An *exploration* (one such
//! search) keeps its state in a locked directory, so it can be resumed, or split into *shards* for parallel CI jobs.
//! The seed determines a numbered sequence of runs. A *coverage mark* is a point in the code that a run has reached.

use std::fs::File;
use std::path::{Path, PathBuf};

use anyhow::Context;
use batch::runs::Shard;
use bundled::explore::draw_suite;
use clap::Args;
use clap::builder::{PossibleValue, PossibleValuesParser, RangedU64ValueParser, TypedValueParser};
use cluster::network_mode::NetworkMode;
use plan::suite::{NODES_MAX, PlantedBug};
use search::explore::space::{SearchSpace, faults};
use search::explore::{ExplorationState, Explorer, lock};
use store_cli::{Failure, bail_usage};

use crate::options::{ExecutorOptions, VariableOptions, WaiveOption, load_suite, seed_or_random};
use crate::output::{
    Reporter, ResultOptions, exit_code, print_error, print_text, program_name, style,
};

/// The range of `--nodes`. It stays below `NODES_MAX`, because a generated cluster may get one node that joins later.
const NODE_COUNTS: std::ops::RangeInclusive<u64> = 1..=NODES_MAX as u64 - 1;

const DEFAULT_RUNS: &str = "runs/explore";

const SEEDS_HELP: &str = "Execute only these of the runs that --seed generates: a count such as 20, or a range such as 101..120";

const EXAMPLES: &str = "\
Each run is short and random, often a mutation of an earlier one that reached a rare coverage mark.
Each bug is reproduced, shrunk and reported once. A suite keeps its servers, keyspaces and properties.

Examples:
  schism explore --time-limit 1h                   the bundled store: 1 to 7 nodes, any N, R and W
  schism explore --bug ack-one-short --fail-fast   see a planted bug found
  schism explore etcd --nodes 3,5                  the faults of a suite, in other combinations
  schism explore mine.yaml --fault kill,power-loss
  schism explore --resume runs/explore/latest --time-limit 30m
  schism explore etcd --seed 1 --shard 2/4 --results shards/2

Exit codes: 0 no bug, 1 a bug, 2 unknown (incomplete runs, few verdicts, or no fault took effect),
254 wrong usage, 255 the harness failed or was interrupted before a bug was found.";

/// Arguments of `schism explore`
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES, mut_arg("jobs", |arg| arg.default_value("auto")))]
#[command(mut_arg("seeds", |arg| arg.help(SEEDS_HELP)))]
#[command(mut_arg("time_limit", |arg| arg.default_value("10m")))]
#[command(mut_arg("set", |arg| arg.requires("suites").conflicts_with("resume")))]
pub(crate) struct ExploreArguments {
    /// Suites to vary (files, or names of embedded ones); if omitted, random configurations of the bundled store
    #[arg(value_name = "SUITE")]
    suites: Vec<String>,
    #[command(flatten)]
    variables: VariableOptions,
    #[command(flatten)]
    execution: ExecutorOptions,
    #[command(flatten)]
    waive: WaiveOption, // `--waive` names reasons for an unknown verdict that the user tolerates.
    /// Resume the exploration in this directory; relative paths in its suites start at the working directory
    #[arg(long, value_name = "DIR", conflicts_with_all = ["suites", "seed", "seeds", "nodes", "fault", "bug"])]
    resume: Option<PathBuf>,
    /// Do only this part of the runs, such as 2/4, in a new directory; `schism merge` unites the parts
    #[arg(long, value_name = "M/N")]
    shard: Option<Shard>,
    /// Random seed; generated if omitted, and always printed
    #[arg(long)]
    seed: Option<u64>,
    /// Numbers of nodes from 1 to 49, separated by commas [default: the suite's, else 1 to 7]
    #[arg(long, value_name = "COUNT", value_delimiter = ',', value_parser = RangedU64ValueParser::<usize>::from(NODE_COUNTS))]
    nodes: Vec<usize>,
    /// Kinds of faults that the servers must survive, separated by commas [default: the suite's, else all]
    #[arg(long, value_name = "KIND", value_delimiter = ',', value_parser = fault_parser())]
    fault: Vec<String>,
    /// Plant this bug in the bundled store (see `schism bugs`)
    #[arg(long, value_name = "NAME")]
    bug: Option<PlantedBug>,
    /// Stop at the first new bug, without shrinking it
    #[arg(long)]
    fail_fast: bool,
    /// Directory for explorations; each gets a directory of its own below it
    #[arg(long, value_name = "DIR", default_value = DEFAULT_RUNS, conflicts_with = "results")]
    runs: PathBuf,
    /// How nodes are isolated: network namespaces or userspace relays
    #[arg(long = "network-mode", value_name = "MODE", value_enum, default_value_t)]
    network_mode: NetworkMode,
    #[command(flatten)]
    result: ResultOptions,
}

pub(crate) fn explore(arguments: &ExploreArguments) -> Result<u8, Failure> {
    arguments.result.with_reporter("explore", |reporter| search(arguments, reporter))
}

fn search(arguments: &ExploreArguments, reporter: &mut Reporter) -> Result<u8, Failure> {
    store_cli::require_planted_bugs(arguments.bug.is_some())?;
    let (dir, _lock, mut state) = open_exploration(arguments, reporter)?;
    // Record which shard and which runs this process executes, so that `schism merge` can combine the shards.
    let shard_record = state.begin_invocation(arguments.execution.seeds);
    reporter.recorder.set_exploration(shard_record).map_err(Failure::harness)?;
    let report_path = dir.join("report.html");
    let executor = arguments.execution.executor(arguments.network_mode)?;
    let explorer = Explorer {
        directory: dir,
        seeds: arguments.execution.seeds,
        fail_fast: arguments.fail_fast,
        command: program_name(),
        executor: executor.with_waivers(&arguments.waive.waivers),
        show_progress: print_error,
    };
    let (name, seed) = (&state.results.name, state.results.seed);
    print_error(&format!("explore {name}\nseed    {seed}\npage    {}", report_path.display()));
    let outcome = explorer.execute(&mut state, draw_suite); // `draw_suite` generates a random suite.
    let results = state.results;
    results.cases(&explorer.directory).into_iter().for_each(|case| reporter.add(case)); // Test cases for CI reports.
    print_text(&format!(
        "\n{}{}\nReport  {}\nResume  {}",
        results.scope.text(style()), // What the runs have and have not checked.
        results.text(style()),
        report_path.display(),
        results.resume
    ))?;
    match outcome {
        Err(error) if results.bugs.is_empty() => return Err(Failure::harness(error)),
        Err(error) => print_error(&format!("stopped early: {error:#}")),
        Ok(()) => {}
    }
    Ok(exit_code(results.conclusion()))
}

/// Parses `--fault`. It accepts `delay` as an alias of `impair`, because `schism sweep` uses that name.
fn fault_parser() -> impl TypedValueParser<Value = String> {
    let alias = PossibleValue::new("delay").hide(true);
    let values = faults::kinds().into_iter().map(PossibleValue::new).chain([alias]);
    PossibleValuesParser::new(values)
        .map(|name| if name == "delay" { "impair".to_owned() } else { name })
}

/// Creates or resumes an exploration. Returns its directory, the lock on that, and its state.
fn open_exploration(
    arguments: &ExploreArguments,
    reporter: &mut Reporter,
) -> Result<(PathBuf, File, ExplorationState), Failure> {
    let lock_dir = |dir: &Path| lock(dir).map_err(Failure::usage);
    match (&arguments.resume, arguments.shard) {
        (Some(_), None) if arguments.runs != Path::new(DEFAULT_RUNS) => {
            bail_usage!("--resume goes on in its directory, so --runs needs --shard")
        }
        (Some(path), None) => {
            let dir = locate(path).map_err(Failure::usage)?;
            let (lock, state) = (lock_dir(&dir)?, load_state(&dir)?);
            reporter.write_results_to(&dir).map(|()| (dir, lock, state))
        }
        // A shard continues the exploration in `base`, but in a new directory.
        (Some(base), Some(shard)) => {
            let base = locate(base).map_err(Failure::usage)?;
            let (state, dir) = (load_state(&base)?, reporter.create_output_dir(&arguments.runs)?);
            let lock = lock_dir(&dir)?;
            let state = state.into_shard(shard, &base, &dir).map_err(Failure::usage)?;
            Ok((dir, lock, state))
        }
        (None, Some(_)) if arguments.seed.is_none() => bail_usage!(
            "--shard needs --seed or --resume, because each shard would generate a different seed"
        ),
        (None, shard) => {
            let space = search_space(arguments)?;
            let dir = reporter.create_output_dir(&arguments.runs)?;
            let lock = lock_dir(&dir)?;
            Ok((dir, lock, ExplorationState::new(space, seed_or_random(arguments.seed)?, shard)))
        }
    }
}

fn search_space(arguments: &ExploreArguments) -> Result<SearchSpace, Failure> {
    let canonical_name = |name: &String| {
        plan::registry::find_fault(name).map_or(name.as_str(), |fault| fault.info.name).to_owned()
    };
    let space = SearchSpace {
        suites: arguments
            .suites
            .iter()
            .map(|name| load_suite(name, &arguments.variables.values()))
            .collect::<Result<_, _>>()?,
        nodes: arguments.nodes.clone(),
        faults: arguments.fault.iter().map(canonical_name).collect(),
        bug: arguments.bug,
        lacks_fuse: !sandbox::disk::has_fuse(),
    };
    space.validate(draw_suite).map_err(Failure::usage)?;
    Ok(space)
}

fn load_state(dir: &Path) -> Result<ExplorationState, Failure> {
    let state = ExplorationState::load(dir, draw_suite);
    state.context("there is no exploration to resume").map_err(Failure::usage)
}

/// Returns the exploration's directory: `path`, or `path/explore` if `path` is a `--results` directory.
fn locate(path: &Path) -> anyhow::Result<PathBuf> {
    let inner = path.join("explore");
    let dir = if inner.join(ExplorationState::FILE).exists() { &inner } else { path };
    // Symlinks are resolved now, because `latest` may point to another exploration before this one ends.
    dir.canonicalize().with_context(|| format!("failed to open {}", dir.display()))
}
