//! Runs cargo and other programs, and turns their failures into errors.

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};

/// Returns a call of cargo in `directory`, with the words of `line` as its arguments.
pub(crate) fn cargo(directory: &Path, line: &str) -> Command {
    let mut command = Command::new(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    command.args(line.split_whitespace()).current_dir(directory);
    remove_package_variables(&mut command);
    command
}

/// Returns the directory in which cargo builds the workspace at `root`.
pub(crate) fn target_directory(root: &Path) -> PathBuf {
    root.join(std::env::var_os("CARGO_TARGET_DIR").unwrap_or_else(|| "target".into()))
}

/// Returns `command` with the lowest priority.
pub(crate) fn nice(command: &Command) -> Command {
    let mut nice = Command::new("nice");
    nice.args(["-n", "19"]).arg(command.get_program()).args(command.get_args());
    remove_package_variables(&mut nice);
    nice
}

/// Removes the variables that `cargo run` has set for this package. The build script of `ring` watches
/// them, so a nested cargo would rebuild it, and with it most of the workspace.
fn remove_package_variables(command: &mut Command) {
    for (name, _) in std::env::vars_os() {
        let text = name.to_string_lossy();
        if text.starts_with("CARGO_PKG_") || text.starts_with("CARGO_MANIFEST_") {
            command.env_remove(name);
        }
    }
}

pub(crate) fn run(command: &mut Command) -> Result<()> {
    let status = command.status().with_context(|| format!("failed to start {command:?}"))?;
    ensure!(status.success(), "`{}` ended with {status}", command_line(command));
    Ok(())
}

pub(crate) fn output(command: &mut Command) -> Result<String> {
    let output = command.output().with_context(|| format!("failed to start {command:?}"))?;
    ensure!(output.status.success(), "`{}` ended with {}", command_line(command), output.status);
    Ok(String::from_utf8_lossy(&output.stdout).trim_end().to_owned())
}

/// Returns the program's name and its arguments. `Debug` would also list each removed variable.
fn command_line(command: &Command) -> String {
    let program = Path::new(command.get_program()).file_name();
    let words = program.into_iter().chain(command.get_args());
    words.map(|word| word.to_string_lossy()).collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_nested_cargo_does_not_inherit_the_variables_of_this_package() {
        let build = cargo(Path::new("."), "build");
        for command in [nice(&build), build] {
            for name in ["CARGO_PKG_NAME", "CARGO_MANIFEST_DIR"] {
                assert!(command.get_envs().any(|it| it == (name.as_ref(), None)), "{command:?}");
            }
        }
    }
}
