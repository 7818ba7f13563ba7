//! The checks that must pass before a change is merged, the fastest first.

use std::path::Path;

use anyhow::{Result, ensure};

use crate::command::{cargo, run};
use crate::tidy::tidy;

/// One check.
#[derive(Debug)]
pub struct Step {
    /// Name on the command line.
    pub name: &'static str,
    act: Act,
}

#[derive(Debug)]
enum Act {
    /// A `cargo` command, with these additional environment variables.
    Cargo(&'static str, &'static [(&'static str, &'static str)]),
    Tidy,
}

/// Every check, the fastest first.
pub const STEPS: &[Step] = &[
    Step { name: "fmt", act: Act::Cargo("fmt --all --check", &[]) },
    Step { name: "tidy", act: Act::Tidy },
    // `--all-targets` would leave out the tests that have `test = false`.
    Step {
        name: "clippy",
        act: Act::Cargo(
            "clippy --lib --bins --examples --benches --test * --quiet -- --deny warnings",
            &[],
        ),
    },
    Step {
        name: "docs",
        act: Act::Cargo(
            "doc --workspace --lib --no-deps --quiet",
            &[("RUSTDOCFLAGS", "--deny warnings")],
        ),
    },
    // A snapshot that differs is an error. This step never updates snapshots.
    Step { name: "tests", act: Act::Cargo("test --workspace", &[("INSTA_UPDATE", "no")]) },
    Step { name: "smoke", act: Act::Cargo("run --quiet", &[]) },
];

impl Step {
    /// Runs the check in the workspace at `root`. *Errors*: why it failed.
    pub fn run(&self, root: &Path) -> Result<()> {
        match &self.act {
            Act::Tidy => {
                let complaints = tidy(root)?;
                ensure!(complaints.is_empty(), "\n  {}", complaints.join("\n  "));
                Ok(())
            }
            Act::Cargo(arguments, variables) => {
                run(cargo(root, arguments).envs(variables.iter().copied()))
            }
        }
    }
}
