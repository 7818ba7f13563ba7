//! What the commands share with the program that includes them.
//!
//! That program knows which secrets to mask and what else is on the terminal, so all output goes through it.

use std::io::Read;
use std::sync::OnceLock;

use crate::Failure;

/// The console of the program.
pub trait Host: Sync {
    /// Prints a line to standard output.
    fn print(&self, text: &str) -> Result<(), Failure>;

    /// Prints a line to standard error.
    fn print_error(&self, text: &str);

    /// Formats `rows` as left-aligned columns, without those that are empty.
    fn align_columns(&self, rows: &[Vec<String>]) -> String;

    /// Returns the lines of a node's output, as logs show them.
    fn log_lines(&self, output: Box<dyn Read>) -> Box<dyn Iterator<Item = String>>;
}

static HOST: OnceLock<&dyn Host> = OnceLock::new();

/// Sets the host of all commands. Only the first call has an effect.
pub fn set_host(host: &'static dyn Host) {
    HOST.get_or_init(|| host);
}

pub(crate) fn host() -> &'static dyn Host {
    *HOST.get().expect("the program calls `set_host` before any command")
}
