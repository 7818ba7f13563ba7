//! The names of the files in a bundle, and how an unpacked one is recognized.
//!
//! ```text
//! NAME/BUG.md                 the bug report
//! NAME/replay.yaml            a run's plan with portable paths, and smallest.yaml if it was shrunk
//! NAME/client.py …            the files that the test names, as they lay in the working directory
//! NAME/recorded/              the run directory or crash state, and on request the recording
//! NAME/recorded/inputs.json   a list of the test's files, so that the bundle can be packed again
//! ```
//!
//! `inputs.json` and `recorded/plan.yaml` are optional.

use std::path::{Path, PathBuf};

use super::Bundle;
use crate::RunDirectory;
use crate::report::files::load;

pub(super) const REPORT: &str = "BUG.md";
pub(super) const PLAN: &str = "replay.yaml";
pub(super) const SMALLEST: &str = "smallest.yaml";
pub(super) const RECORDED: &str = "recorded";
pub(super) const INPUTS: &str = "recorded/inputs.json";

impl Bundle {
    /// Returns the directory of the run or crash state, if `root` is an unpacked bundle.
    pub fn run_dir_in(root: &Path) -> Option<PathBuf> {
        let is_bundle = [PLAN, INPUTS].iter().any(|name| root.join(name).is_file());
        Some(root.join(RECORDED)).filter(|it| is_bundle && it.is_dir())
    }

    /// Returns the absolute path of the unpacked bundle that `run` belongs to, if any.
    pub fn root_of(run: &RunDirectory) -> Option<PathBuf> {
        let path = run.path().canonicalize().ok()?;
        let root = path.parent()?;
        (Bundle::run_dir_in(root)? == path).then(|| root.to_owned())
    }

    /// Returns the plan of `run`. In a bundle, that is the one at its top.
    pub fn plan_of(run: &RunDirectory) -> PathBuf {
        let plan = Bundle::root_of(run).map(|root| root.join(PLAN));
        plan.filter(|it| it.exists()).unwrap_or_else(|| run.plan())
    }

    /// Returns where the shrunk plan of `run` is kept.
    pub fn shrunk_plan_path(run: &RunDirectory) -> PathBuf {
        Bundle::plan_of(run).with_file_name(SMALLEST)
    }
}

/// Returns the test's files in the bundle at `root`. The list is another person's, so it may name no others.
pub(super) fn packed_inputs(root: &Path) -> Vec<PathBuf> {
    let names: Vec<PathBuf> = load(&root.join(INPUTS)).unwrap_or_default();
    let paths = names.iter().filter_map(|name| root.join(name).canonicalize().ok());
    paths.filter(|it| it.starts_with(root) && it.is_file()).collect()
}
