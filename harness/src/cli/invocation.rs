//! How this process was invoked, for printed commands that users can copy.

use std::path::{Path, PathBuf};

use itertools::Itertools as _;
use results::shell_word;

/// Returns the command that started this process, quoted for a shell.
pub(super) fn command_line() -> String {
    let words = std::env::args_os().skip(1).map(|word| {
        let word = word.to_string_lossy();
        // A comma needs no quotes, and lists are easier to read without them.
        let is_plain = word.split(',').all(|it| shlex::try_quote(it).is_ok_and(|same| same == it));
        if is_plain {
            word.to_string()
        } else {
            shlex::try_quote(&word).unwrap_or_default().into_owned()
        }
    });
    [command_name()].into_iter().chain(words).join(" ")
}

/// Returns the default directory for runs.
pub(super) fn default_runs() -> PathBuf {
    PathBuf::from("runs")
}

/// Returns how the user started this program, so that printed commands can be copied.
pub(crate) fn command_name() -> String {
    match std::env::var_os("CARGO") {
        Some(_) if super::profile::IS_OPTIMIZED => "cargo run --release --".to_owned(),
        Some(_) => "cargo run --".to_owned(),
        None => std::env::args_os().next().map_or_else(|| "schism".to_owned(), shell_word),
    }
}

/// Returns the option `--runs` for the command that repeats a run, or nothing for the default.
pub(super) fn runs_option(runs: &Path) -> String {
    if runs == default_runs() { String::new() } else { format!(" --runs {}", shell_word(runs)) }
}
