//! How this process was invoked, for printed commands that users can copy.

use std::ffi::OsString;
use std::path::{Path, PathBuf};

use batch::runs::without_results;
use itertools::Itertools as _;
use results::shell_word;

use super::profile::IS_OPTIMIZED;

/// Returns the command that repeats this one, quoted for a shell. It lacks `--results`, which can be used only once.
pub(crate) fn command_line() -> String {
    command_line_with(&[])
}

/// Returns [`command_line`] with further `options`, which precede a `--`.
pub(crate) fn command_line_with(options: &[String]) -> String {
    let mut words = std::env::args_os().skip(1).collect_vec();
    let end = words.iter().take_while(|it| *it != "--").count();
    for at in 0..end {
        let word = words[at].to_string_lossy().into_owned();
        let rest =
            word.strip_prefix("--set=").or((at > 0 && words[at - 1] == "--set").then_some(&word));
        if let Some((rest, (name, value))) = rest.and_then(|it| Some((it, it.split_once('=')?))) {
            words[at] = word.replacen(rest, &assignment(name, value), 1).into();
        }
    }
    words.splice(end..end, options.iter().map(OsString::from));
    let words = without_results(words);
    format!("{} {}", command_name(), quote(words.into_iter())).trim_end().to_owned()
}

/// Registers the secrets of `./.env` and of this process's arguments.
pub(crate) fn register_secrets() {
    secrets::add_env_file(".env".as_ref());
    let words = std::env::args_os().skip(1).map(|it| it.to_string_lossy().into_owned());
    secrets::add_arguments(&words.collect_vec());
}

/// Returns `NAME=VALUE` with references in place of secrets, which a printed command would show as asterisks.
pub(crate) fn assignment(name: &str, value: &str) -> String {
    format!("{name}={}", secrets::with_references(name, value))
}

/// Returns the arguments of this process, quoted for a shell.
pub(crate) fn arguments() -> String {
    quote(std::env::args_os().skip(1))
}

/// Joins `words` for a shell.
pub(crate) fn quote(words: impl Iterator<Item = OsString>) -> String {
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
pub(crate) fn default_runs() -> PathBuf {
    PathBuf::from("runs")
}

/// Returns how the user started this program, so that printed commands can be copied.
pub(crate) fn command_name() -> String {
    match std::env::var_os("CARGO") {
        Some(_) if IS_OPTIMIZED => "cargo run --release --".to_owned(),
        Some(_) => "cargo run --".to_owned(),
        None => std::env::args_os().next().map_or_else(|| "schism".to_owned(), shell_word),
    }
}

/// Returns the option `--runs` for the command that repeats a run, or nothing for the default.
pub(crate) fn runs_option(runs: &Path) -> String {
    if runs == default_runs() { String::new() } else { format!(" --runs {}", shell_word(runs)) }
}
