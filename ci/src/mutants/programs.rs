//! The test programs of the checker, which are built once, and run for each disabled condition.

use std::io::{BufRead, BufReader};
use std::path::PathBuf;
use std::process::{Command, Stdio};

use anyhow::{Context, Result, bail, ensure};

use super::list::Mutant;
use super::weave::{Copy, LOST, PATIENCE};
use crate::command::cargo;

pub(super) struct Programs {
    all: Vec<PathBuf>,
    /// The directory in which cargo would run them.
    folder: PathBuf,
}

impl Programs {
    /// Builds the programs. An error names the conditions that do not compile.
    pub(super) fn build(copy: &Copy, mutants: &[Mutant], profile: &str) -> Result<Programs> {
        let mut command = cargo(&copy.tree, "test --package checker --lib --tests --no-run");
        command.args(["--profile", profile]).env("CARGO_TARGET_DIR", &copy.target);
        let built = command.output().context("cargo could not be started")?;
        let said = String::from_utf8_lossy(&built.stderr);
        if !built.status.success() {
            let guilty = (0..mutants.len()).filter(|at| said.contains(&format!("is_lost({at})")));
            let guilty: Vec<&str> = guilty.map(|at| mutants[at].lost.as_str()).collect();
            bail!("{said}\nthe copy does not compile; look at: {}", guilty.join("; "));
        }
        let all: Vec<PathBuf> = named(&said).map(|program| copy.tree.join(program)).collect();
        ensure!(!all.is_empty(), "{said}\ncargo names no program with tests");
        Ok(Programs { all, folder: copy.tree.join("checker") })
    }

    /// Runs the tests whose names contain one of `filters`, until the first fails. `lost` has the
    /// number of a condition to disable, and a limit of CPU time in seconds.
    ///
    /// Returns the name of the test that failed, or what happened instead. `None`: all passed.
    pub(super) fn run(
        &self,
        filters: &[String],
        lost: Option<(usize, u64)>,
    ) -> Result<Option<String>> {
        let mut passed = 0;
        for program in &self.all {
            let mut command = Command::new(program);
            command.arg("--include-ignored").args(filters);
            command.current_dir(&self.folder).env("INSTA_UPDATE", "no");
            command.env("RUST_BACKTRACE", "0").env_remove(LOST);
            if let Some((number, seconds)) = lost {
                command.env(LOST, number.to_string()).env(PATIENCE, seconds.to_string());
            }
            let mut tests = command.stdout(Stdio::piped()).stderr(Stdio::null()).spawn()?;
            let said = BufReader::new(tests.stdout.take().context("its output is ours")?);
            for line in said.lines() {
                let line = line?;
                let test = line.strip_prefix("test ").and_then(|line| line.rsplit_once(" ... "));
                if let Some((name, "FAILED")) = test {
                    // One failing test is enough.
                    tests.kill().and_then(|()| tests.wait())?;
                    return Ok(Some(name.to_owned()));
                }
                passed += usize::from(test.is_some());
            }
            let ended = tests.wait()?;
            if !ended.success() {
                return Ok(Some(format!("tests that were ended ({ended})")));
            }
        }
        ensure!(passed > 0, "no test is called {}", filters.join(" or "));
        Ok(None)
    }
}

/// Returns the programs in the output of cargo: `Executable tests/all/main.rs
/// (target/debug/build/checker/1f/out/all-1f)`.
fn named(said: &str) -> impl Iterator<Item = &str> {
    let named = said.lines().filter(|line| line.trim_start().starts_with("Executable "));
    named.filter_map(|line| line.strip_suffix(')')?.rsplit_once('(').map(|(_, path)| path))
}

#[cfg(test)]
mod tests {
    use super::named;

    #[test]
    fn cargo_names_the_programs_it_has_built() {
        let said = "    Finished `test` profile in 3.2s\n  Executable unittests src/lib.rs (/t/deps/a-1)\n  \
                    Executable tests/all/main.rs (/t/deps/all-2)\n";
        assert_eq!(named(said).collect::<Vec<_>>(), ["/t/deps/a-1", "/t/deps/all-2"]);
    }
}
