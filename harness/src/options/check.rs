//! The options of every command that checks a history: the checkers' time budget, and verbosity.

use std::time::Duration;

use clap::Args;
use plan::words::duration_or_seconds;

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
    /// Formats the time budget as a flag with a leading space, for a repro command. It is empty for the default.
    pub(crate) fn flags(self) -> String {
        if self.time_budget == TIME_BUDGET {
            return String::new();
        }
        format!(" --time-budget {}ms", self.time_budget.as_millis())
    }
}
