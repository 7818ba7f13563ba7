//! Reconstructs this process's command line, so that reports can show a command that reproduces a result.

use std::ffi::OsString;
use std::path::{Path, PathBuf};

use batch::runs::without_results_option;
use itertools::Itertools as _;
use results::shell_word;

use super::profile::IS_OPTIMIZED;

/// Returns this command line, quoted for a shell. It omits `--results`, because that directory cannot be reused.
pub(crate) fn command_line() -> String {
    command_line_with(&[])
}

/// Returns [`command_line`] with `options` inserted before any `--`. Secrets in `--set NAME=VALUE` are hidden.
pub(crate) fn command_line_with(options: &[String]) -> String {
    let mut args = std::env::args_os().skip(1).collect_vec();
    let options_end = args.iter().take_while(|arg| *arg != "--").count();
    for i in 0..options_end {
        let arg = args[i].to_string_lossy().into_owned();
        let pair = arg.strip_prefix("--set=").or((i > 0 && args[i - 1] == "--set").then_some(&arg));
        if let Some(pair) = pair
            && let Some((name, value)) = pair.split_once('=')
        {
            args[i] = arg.replacen(pair, &format_assignment(name, value), 1).into();
        }
    }
    args.splice(options_end..options_end, options.iter().map(OsString::from));
    let args = without_results_option(args);
    format!("{} {}", program_name(), quote(args.into_iter())).trim_end().to_owned()
}

/// Registers the secrets in `./.env` and in this process's arguments, so that all output masks them.
pub(crate) fn register_secrets() {
    secrets::add_env_file(".env".as_ref());
    let args = std::env::args_os().skip(1).map(|arg| arg.to_string_lossy().into_owned());
    secrets::add_arguments(&args.collect_vec());
}

/// Returns `NAME=VALUE` with each secret replaced by a reference to a variable, so that the command still works.
pub(crate) fn format_assignment(name: &str, value: &str) -> String {
    format!("{name}={}", secrets::with_references(name, value))
}

pub(crate) fn quote(args: impl Iterator<Item = OsString>) -> String {
    let mut quoted = args.map(|arg| {
        let arg = arg.to_string_lossy();
        // `shlex` would quote a comma, but shells do not need that, and lists are easier to read without quotes.
        let is_plain =
            arg.split(',').all(|item| shlex::try_quote(item).is_ok_and(|same| same == item));
        let word = if is_plain { arg.clone() } else { shlex::try_quote(&arg).unwrap_or_default() };
        word.into_owned()
    });
    quoted.join(" ")
}

pub(crate) fn default_runs_dir() -> PathBuf {
    PathBuf::from("runs")
}

/// Returns how the user started this program, so that printed commands can be copied.
pub(crate) fn program_name() -> String {
    match std::env::var_os("CARGO") {
        Some(_) if IS_OPTIMIZED => "cargo run --release --".to_owned(),
        Some(_) => "cargo run --".to_owned(),
        None => std::env::args_os().next().map_or_else(|| "schism".to_owned(), shell_word),
    }
}

/// Returns ` --runs DIR` to append to a printed command, or an empty string if `runs` is the default directory.
pub(crate) fn runs_flag(runs: &Path) -> String {
    if runs == default_runs_dir() { String::new() } else { format!(" --runs {}", shell_word(runs)) }
}
