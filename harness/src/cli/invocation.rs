//! How this process was invoked, for printed commands that users can copy.

use std::ffi::OsString;
use std::path::{Path, PathBuf};

use itertools::Itertools as _;
use results::shell_word;

/// Returns the command that repeats this one, quoted for a shell. It lacks `--results`, which can be used only once.
pub(super) fn command_line() -> String {
    command_line_with(&[])
}

/// Returns [`command_line`] with further `options`, which precede a `--`.
pub(super) fn command_line_with(options: &[String]) -> String {
    let mut words = std::env::args_os().skip(1).collect_vec();
    let end = words.iter().take_while(|it| *it != "--").count();
    words.splice(end..end, options.iter().map(OsString::from));
    let is_results = |word: &OsString| word.as_encoded_bytes().starts_with(b"--results");
    if let Some(at) = words.iter().take_while(|it| *it != "--").position(is_results) {
        let length = if words[at] == "--results" { 2 } else { 1 };
        words.drain(at..words.len().min(at + length));
    }
    format!("{} {}", command_name(), quote(words.into_iter())).trim_end().to_owned()
}

/// Returns the arguments of this process, quoted for a shell.
pub(super) fn arguments() -> String {
    quote(std::env::args_os().skip(1))
}

/// Joins `words` for a shell.
pub(super) fn quote(words: impl Iterator<Item = OsString>) -> String {
    let mut words = words.map(|word| {
        let word = word.to_string_lossy();
        // A comma needs no quotes, and lists are easier to read without them.
        let is_plain = word.split(',').all(|it| shlex::try_quote(it).is_ok_and(|same| same == it));
        if is_plain {
            word.to_string()
        } else {
            shlex::try_quote(&word).unwrap_or_default().into_owned()
        }
    });
    words.join(" ")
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
