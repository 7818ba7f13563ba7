//! `schism store backup`, `restore`, `export`, `import` and `salvage`.

mod files;
mod json_lines;
mod load;
mod salvage;
mod save;

use clap::Subcommand;
use indicatif::{ProgressBar, ProgressFinish, ProgressStyle};
use store::backup::{BackupError, Header};

use crate::failure::CORRUPTION_FOUND;
use crate::host::host;
use crate::{Failure, HARNESS_FAILED, WRONG_USAGE};

#[derive(Debug, Subcommand)]
pub(crate) enum BackupCommand {
    /// Write all keys of a running cluster to an archive
    Backup(save::BackupArguments),
    /// Load an archive into an empty cluster of any size
    Restore(load::RestoreArguments),
    /// Write all keys of a cluster or an archive as JSON lines
    Export(save::ExportArguments),
    /// Write the keys in a file of JSON lines to a cluster
    Import(load::ImportArguments),
    /// Copy every readable key of a corrupted data directory to an archive, and list what is lost
    Salvage(salvage::SalvageArguments),
}

pub(crate) fn run(command: &BackupCommand) -> Result<u8, Failure> {
    let result = match command {
        BackupCommand::Backup(arguments) => save::backup(arguments).map(|()| 0),
        BackupCommand::Restore(arguments) => load::restore(arguments).map(|()| 0),
        BackupCommand::Export(arguments) => save::export(arguments).map(|()| 0),
        BackupCommand::Import(arguments) => load::import(arguments).map(|()| 0),
        BackupCommand::Salvage(arguments) => salvage::salvage(arguments),
    };
    result.map_err(|error| {
        let code = match error.downcast_ref() {
            Some(BackupError::Archive(_)) => CORRUPTION_FOUND,
            Some(BackupError::Refused(_)) => WRONG_USAGE,
            _ => HARNESS_FAILED,
        };
        Failure { code, error }
    })
}

/// An error that ends the command with the exit code for wrong usage.
fn refused(problem: impl Into<String>) -> anyhow::Error {
    BackupError::Refused(problem.into()).into()
}

/// A bar on standard error if that is a terminal. It disappears when it is dropped.
pub(crate) fn progress_bar(activity: &'static str, length: u64) -> ProgressBar {
    let style = ProgressStyle::with_template("{msg} [{wide_bar}] {percent:>3} %, {eta} left");
    ProgressBar::new(length)
        .with_style(style.expect("the template is valid").progress_chars("=> "))
        .with_message(activity)
        .with_finish(ProgressFinish::AndClear)
}

fn warn_if_incomplete(header: &Header) {
    if let Some(warning) = &header.warning {
        host().print_error(&format!("warning: {warning}"));
    }
}

pub(crate) fn count_keys(count: u64) -> String {
    format!("{count} {}", if count == 1 { "key" } else { "keys" })
}
