//! `schism run` with several suites or seeds, and `schism merge`: batches of runs with one set of reports.

mod child;
mod merge;
mod output;
mod progress;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, anyhow};
use clap::Args;

pub(super) use self::child::{ChildArguments, child};
pub(super) use self::merge::{MergeArguments, merge};
use self::output::Output;
use self::progress::Progress;
use super::run::{RunArguments, command_name, seed};
use super::{Failure, github, ground, print_error};
use crate::plan::words::duration;
use crate::trials::batch::{Batch, Keep, Member, Seeds, Selection, Shard, claim};
use crate::trials::home;

/// The time that a stopped run has to stop its nodes and write its reports, besides the time budget of its checkers.
const GRACE: Duration = Duration::from_secs(30);

/// The options of `schism run` that make a batch.
#[derive(Debug, Default, PartialEq, Args)]
#[command(next_help_heading = "Batches (several suites, or any of these options)")]
pub(super) struct BatchArguments {
    /// Run each suite with these seeds: a range such as 101..120, both ends included, or a count such as 20 for 1..20
    #[arg(long, value_name = "SEEDS", conflicts_with = "seed")]
    seeds: Option<Seeds>,
    /// Runs at the same time [default: as many as the machine bears]
    #[arg(long, value_name = "COUNT", value_parser = clap::value_parser!(u16).range(1..))]
    jobs: Option<u16>,
    /// Do only this part of the runs, such as 2/4; `schism merge` joins the parts
    #[arg(long, value_name = "M/N")]
    shard: Option<Shard>,
    /// Stop after this time; runs under way judge what they have recorded. Runs left undone give exit code 2
    #[arg(long, value_name = "DURATION", value_parser = duration)]
    time_limit: Option<Duration>,
    /// Stop at the first run that is invalid, or in which the harness fails
    #[arg(long)]
    fail_fast: bool,
    /// Which run directories to keep [default: failed]
    #[arg(long, value_enum)]
    keep: Option<Keep>,
    /// What to print to standard output [default: text]
    #[arg(long, value_enum, value_name = "FORMAT")]
    output: Option<Output>,
    /// Directory for batch.json, junit.xml, report.md and the runs [default: a new one, linked as runs/batch/latest]
    #[arg(long, value_name = "DIR", conflicts_with = "runs")]
    results: Option<PathBuf>,
}

/// Runs a batch, and prints its result.
pub(super) fn run(arguments: &RunArguments) -> Result<u8, Failure> {
    let options = &arguments.batch;
    let suites = members(arguments)?;
    let selection = selection(arguments, &suites)?;
    let program = std::env::current_exe().context("failed to find this program");
    let program = program.map_err(Failure::harness)?;
    let names = suites.keys().map(String::as_str);
    let (directory, _lock) = new_directory(options.results.as_deref(), &arguments.runs, names)?;
    for Member { suite, .. } in suites.values() {
        ground::announce(suite, suite.may_cut_links());
    }
    let batch = Batch {
        suites,
        selection,
        directory,
        jobs: options.jobs.map(usize::from),
        time_limit: options.time_limit,
        grace: arguments.judge.time_budget().saturating_add(GRACE),
        fail_fast: options.fail_fast,
        keep: options.keep.unwrap_or_default(),
        program,
        words: shared_options(arguments).split_whitespace().map(str::to_owned).collect(),
    };
    let (output, mut progress) = (options.output.unwrap_or_default(), Progress::new(&batch));
    let report = batch.carry_out(&mut |event| {
        progress.show(&event);
        output.event(&batch, &event);
    });
    progress.clear();
    output.conclude(&report.map_err(Failure::harness)?, &batch.directory)
}

fn selection(
    arguments: &RunArguments,
    suites: &BTreeMap<String, Member>,
) -> Result<Selection, Failure> {
    let BatchArguments { seeds, shard, .. } = arguments.batch;
    if arguments.plan_only {
        return Err(Failure::usage(anyhow!(
            "--plan-only takes one suite, and no option of a batch"
        )));
    }
    if shard.is_some() && seeds.is_none() && arguments.seed.is_none() {
        let why = "--shard needs --seeds or --seed, because each shard would draw another seed";
        return Err(Failure::usage(anyhow!(why)));
    }
    let seeds = seeds.map_or_else(|| seed(arguments.seed).map(Seeds::only), Ok)?;
    let selection = Selection {
        suites: suites.keys().cloned().collect(),
        seeds,
        shard: shard.unwrap_or(Shard::WHOLE),
    };
    selection.validate().map_err(Failure::usage)?;
    Ok(selection)
}

/// Loads all suites. Prints every mistake but the last, which it returns.
fn members(arguments: &RunArguments) -> Result<BTreeMap<String, Member>, Failure> {
    let (mut members, mut sources) = (BTreeMap::<String, Member>::new(), BTreeMap::new());
    let mut failures = Vec::new();
    for source in &arguments.suites {
        match member(source, arguments) {
            Err(failure) => failures.push(failure),
            Ok(member) => {
                let name = member.suite.suite.clone();
                let first = *sources.entry(name.clone()).or_insert(source);
                // Patterns that overlap name a suite twice, which is no mistake.
                if members.get(&name).is_some_and(|known| known.suite != member.suite) {
                    failures.push(Failure::usage(anyhow!(
                        "{first} and {source} are both called `{name}`: give one another name with its key `suite`"
                    )));
                }
                members.entry(name).or_insert(member);
            }
        }
    }
    let last = failures.pop();
    for failure in &failures {
        print_error(&failure.to_string());
        github::publish_failure(failure);
    }
    last.map_or(Ok(members), Err)
}

fn member(source: &str, arguments: &RunArguments) -> Result<Member, Failure> {
    let suite = arguments.load(source)?;
    ground::check(&suite, arguments.tier)?;
    let quoted = results::shell_word(source);
    let healthy = if arguments.healthy { " --healthy" } else { "" };
    let command = format!("{} run {quoted}{healthy}{}", command_name(), shared_options(arguments));
    Ok(Member { suite, file: github::suite_file(source), command })
}

/// Returns the options that every run gets, each after a space.
fn shared_options(arguments: &RunArguments) -> String {
    format!("{}{}", arguments.tier.words(), arguments.judge.words())
}

/// Claims the directory that was `named`, or a new one below `runs`. Returns it with its lock.
fn new_directory<'s>(
    named: Option<&Path>,
    runs: &Path,
    suites: impl Iterator<Item = &'s str>,
) -> Result<(PathBuf, std::fs::File), Failure> {
    let directory = named.map_or_else(|| home(&runs.join("batch")), Path::to_owned);
    let lock = claim(&directory, suites).map_err(Failure::usage)?;
    if named.is_none() {
        results::mark_as_latest(&directory).map_err(Failure::usage)?;
    }
    Ok((directory, lock))
}
