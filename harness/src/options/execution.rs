//! `--seeds`, `--jobs` and `--time-limit`, which configure the `Executor`: the pool that runs each test in a child
//! process. Each command sets its own defaults with clap's `mut_arg`.

use std::num::NonZeroU16;
use std::time::Duration;

use anyhow::Result;
use batch::Seeds;
use batch::executor::{Cancelled, Executor};
use checker::Verdict;
use clap::Args;
use cluster::network_mode::NetworkMode;
use plan::words::duration_or_seconds;
use store_cli::Failure;

use super::check::CheckerOptions;
use crate::output::{exit_code, print_error};

/// How long a cancelled run may take to stop its nodes and write its reports, apart from the time for its checkers.
const SHUTDOWN_GRACE: Duration = Duration::from_secs(30);

#[derive(Debug, Default, PartialEq, Args)]
pub(crate) struct ExecutorOptions {
    /// Seeds to run: a range such as 101..120, both ends included, or a count such as 20 for 1..20
    #[arg(long, value_name = "SEEDS")]
    pub(crate) seeds: Option<Seeds>,
    /// Concurrent runs, or `auto` to follow the CPU load; too many delay the nodes
    #[arg(long, value_name = "COUNT", value_parser = parse_jobs)]
    jobs: Option<Jobs>,
    /// Stop after this time, such as 90s or 20m; unfinished runs never count as valid
    #[arg(long, value_name = "DURATION", value_parser = duration_or_seconds)]
    pub(crate) time_limit: Option<Duration>,
}

/// The value of `--jobs`: the number of concurrent runs, or `None` for `auto`.
#[derive(Clone, Copy, Debug, PartialEq)]
struct Jobs(Option<usize>);

fn parse_jobs(text: &str) -> Result<Jobs, &'static str> {
    match text.parse::<NonZeroU16>() {
        Ok(count) => Ok(Jobs(Some(count.get().into()))),
        Err(_) if text == "auto" => Ok(Jobs(None)),
        Err(_) => Err("expected a number from 1 to 65535, or `auto`"),
    }
}

impl ExecutorOptions {
    /// Returns the value of `--seeds`. *Panics* if the option is absent and the command has set no default for it.
    pub(crate) fn seeds(&self) -> Seeds {
        self.seeds.expect("the command sets a default")
    }

    /// Returns an executor that kills unfinished runs at the time limit or on a signal.
    pub(crate) fn executor(&self, network_mode: NetworkMode) -> Result<Executor, Failure> {
        let jobs = self.jobs.and_then(|Jobs(count)| count);
        Executor::new(jobs, self.time_limit, network_mode.as_argument()).map_err(Failure::harness)
    }

    /// Returns an executor that gives cancelled runs time to check the history that they have recorded so far.
    pub(crate) fn executor_with_grace_period(
        &self,
        network_mode: NetworkMode,
        checkers: CheckerOptions,
    ) -> Result<Executor, Failure> {
        let mut executor = self.executor(network_mode)?;
        executor.run_options.extend(checkers.flags().split_whitespace().map(str::to_owned));
        executor.grace_period = checkers.time_budget.saturating_add(SHUTDOWN_GRACE);
        Ok(executor)
    }
}

/// Returns the exit code, given the `verdict` of the finished runs and the executor's `result`. If the time limit left
/// runs unfinished, a valid verdict becomes unknown. Any other error is a harness failure.
pub(crate) fn final_exit_code(verdict: Verdict, result: Result<()>) -> Result<u8, Failure> {
    match result {
        Ok(()) => Ok(exit_code(verdict)),
        Err(error) if error.downcast_ref() == Some(&Cancelled::TimeLimit) => {
            print_error(&format!("stopped early: {error}"));
            Ok(exit_code(verdict.max(Verdict::Unknown)))
        }
        Err(error) => Err(Failure::harness(error)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn valid_runs_before_a_stop_give_no_valid_verdict() {
        let code = |verdict, stop: Cancelled| {
            final_exit_code(verdict, Err(stop.into())).unwrap_or_else(|it| it.code)
        };
        assert_eq!(code(Verdict::Valid, Cancelled::TimeLimit), 2);
        assert_eq!(code(Verdict::Invalid, Cancelled::TimeLimit), 1);
        assert_eq!(code(Verdict::Valid, Cancelled::Signal), 255);
    }
}
