//! `schism bisect`: finds the first of several builds in which a suite or plan is invalid.

use std::path::PathBuf;

use anyhow::anyhow;
use clap::Args;

use super::{Failure, print_error, say};
use crate::trials::bisect::{Bisect, first_bad};

const EXAMPLES: &str = "\
Examples:
  schism bisect smoke --seed 7 --good builds/v1 --bad builds/v4 builds/v2 builds/v3
  schism bisect smallest.yaml --good old/schism --bad new/schism

A build is bad if any of its runs is invalid.";

/// Arguments of `schism bisect`
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct BisectArguments {
    /// Suite (file or name of an embedded one), or a plan to replay
    what: String,
    /// Executable of a build without the violation
    #[arg(long, value_name = "BUILD")]
    good: PathBuf,
    /// Executable of a later build with the violation
    #[arg(long, value_name = "BUILD")]
    bad: PathBuf,
    /// Executables of the builds between them, in order from good to bad
    between: Vec<PathBuf>,
    /// Random seed, if a suite is run
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// Runs of each build
    #[arg(long, value_name = "COUNT", default_value_t = 3, value_parser = clap::value_parser!(u8).range(1..))]
    times: u8,
}

/// Finds and prints the first bad build.
pub(crate) fn bisect(arguments: &BisectArguments) -> Result<u8, Failure> {
    let scratch = std::env::temp_dir().join(format!("schism-bisect-{}", std::process::id()));
    let words = if super::run::read_plan(arguments.what.as_ref()).is_ok() {
        vec!["replay".to_owned(), arguments.what.clone()]
    } else {
        let seed = arguments.seed.to_string();
        ["run", &arguments.what, "--seed", &seed].map(str::to_owned).to_vec()
    };
    let times = usize::from(arguments.times);
    let bisect = Bisect { words, times: (times, times.min(2)), scratch };
    let is_bad = |build: &PathBuf| -> Result<bool, Failure> {
        let invalid = bisect.count(build).map_err(Failure::harness)?;
        print_error(&format!("{}: invalid in {invalid} of {times} runs", build.display()));
        Ok(invalid > 0)
    };
    if is_bad(&arguments.good)? {
        let message = anyhow!("{} is not good: it shows a violation", arguments.good.display());
        return Err(Failure::usage(message));
    }
    if !is_bad(&arguments.bad)? {
        let message = anyhow!("{} is not bad in {times} runs; try more", arguments.bad.display());
        return Err(Failure::usage(message));
    }
    let builds: Vec<&PathBuf> = arguments.between.iter().chain([&arguments.bad]).collect();
    let first = first_bad(builds.len(), |place| is_bad(builds[place]))?;
    say(&format!("{} is the first bad build", builds[first].display()))?;
    Ok(0)
}
