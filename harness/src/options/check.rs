//! The options of every command that checks a history.

use std::time::Duration;

use clap::Args;
use plan::words::duration_or_seconds;
use run::pipeline::TimeBudget;

const TIME_BUDGET: Duration = Duration::from_mins(1);

/// Options of every command that checks a history.
#[derive(Clone, Copy, Debug, Args)]
pub(crate) struct CheckerOptions {
    /// Time limit for checks that search for an order of the operations, per history. What is undecided by then is
    /// unknown (exit code 2); violations found by then count. 0s skips the searches
    #[arg(long, value_name = "DURATION", default_value = "1m", value_parser = duration_or_seconds)]
    pub(crate) time_budget: Duration,
    /// Print every checker's result, including the harness's checks of itself
    #[arg(short, long)]
    pub(crate) verbose: bool,
}

impl Default for CheckerOptions {
    fn default() -> CheckerOptions {
        CheckerOptions { time_budget: TIME_BUDGET, verbose: false }
    }
}

impl CheckerOptions {
    /// Starts the time limit.
    pub(crate) fn start(self) -> TimeBudget {
        TimeBudget::start(self.time_budget)
    }

    /// Returns the options for the command that repeats a run, or nothing for the defaults.
    pub(crate) fn words(self) -> String {
        if self.time_budget == TIME_BUDGET {
            return String::new();
        }
        format!(" --time-budget {}ms", self.time_budget.as_millis())
    }
}
