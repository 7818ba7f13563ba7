//! The output that all commands share: messages, help, exit codes and result files.
//!
//! To keep dependencies one-way, this module must not import `crate::options` or any command.

pub(crate) mod console;
pub(crate) mod failure;
pub(crate) mod github;
pub(crate) mod help;
pub(crate) mod invocation;
pub(crate) mod profile;
pub(crate) mod result;
mod snapshot;
mod terminal;
mod withhold;

pub(crate) use self::console::{
    buffer_stdout, print_error, print_stdout, print_text, print_verbatim, print_with_report_path,
    style,
};
pub(crate) use self::failure::{exit_code, failure_text};
pub(crate) use self::invocation::{command_line, default_runs_dir, program_name, runs_flag};
pub(crate) use self::result::{Reporter, ResultFormat, ResultOptions, SnapshotForm};
pub(crate) use self::snapshot::{FindingsOrigin, SnapshotDirectory, SnapshotOptions};
pub(crate) use self::terminal::{Terminal, print_run_header, print_verdict};
pub(crate) use self::withhold::withhold_secrets;
