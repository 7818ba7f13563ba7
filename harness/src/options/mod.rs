//! The command-line options that several commands share, and the code that loads the suites, plans and runs they name.
//!
//! This module may import `crate::output`, but nothing from `crate::commands`.

mod check;
pub(crate) mod compose;
pub(crate) mod crash_sandbox;
pub(crate) mod execution;
pub(crate) mod input;
pub(crate) mod preflight;
pub(crate) mod reproduction;
pub(crate) mod search;
pub(crate) mod single_run;
mod variables;
pub(crate) mod waive;

pub(crate) use self::check::CheckerOptions;
pub(crate) use self::execution::{ExecutorOptions, final_exit_code};
pub(crate) use self::input::{load_suite, read_plan, read_suite_text, seed_or_random};
pub(crate) use self::reproduction::{RecordedRun, UnpackLocation};
pub(crate) use self::variables::VariableOptions;
pub(crate) use self::waive::{WaiveOption, ensure_gaps_waived};
