//! The options of every command that checks a history: the checkers' time budget, and verbosity.

use std::time::Duration;

use clap::Args;
use plan::words::duration_or_seconds;

const DEFAULT_TIME_BUDGET: Duration = Duration::from_mins(1);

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
        CheckerOptions { time_budget: DEFAULT_TIME_BUDGET, verbose: false }
    }
}

impl CheckerOptions {
    /// Returns ` --time-budget …`, to append to a command that reproduces a run, or an empty string for the default.
    pub(crate) fn flags(self) -> String {
        if self.time_budget == DEFAULT_TIME_BUDGET {
            return String::new();
        }
        format!(" --time-budget {}ms", self.time_budget.as_millis())
    }
}
