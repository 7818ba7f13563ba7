//! Collects the bundle of a saved crash state. The crate `crash` knows its files, and calls this.

use std::path::{Path, PathBuf};

use super::inputs::Inputs;
use super::{Bundle, Content, RECORDED, REPORT, bug_report, plan};
use crate::{RenderError, RunDirectory, load_info};

/// The bundle of a crash state, while it is collected.
#[doc(hidden)]
pub struct CrashBundle {
    directory: RunDirectory,
    bundle: Bundle,
    inputs: Inputs,
}

impl CrashBundle {
    /// Starts with the reports and logs of the state in `directory`, which was saved at the time `saved`.
    pub fn new(
        directory: RunDirectory,
        working_directory: &Path,
        includes: &[PathBuf],
        saved: jiff::Timestamp,
    ) -> Result<CrashBundle, RenderError> {
        let mut inputs = Inputs::new(&directory, Some(working_directory), includes)?;
        inputs.packs_programs = true;
        let mut bundle = Bundle::new(saved, includes);
        bundle.add_recorded(&directory, &load_info(&directory).map_or_default(|it| it.nodes));
        Ok(CrashBundle { directory, bundle, inputs })
    }

    /// Adds the plan of a server with the files that it names, and returns it with the paths of the bundle.
    pub fn add_plan(&mut self, text: &str) -> Result<String, RenderError> {
        let portable = plan::portable(&self.directory.plan(), text, &mut self.inputs)?;
        self.add_text("plan.yaml", portable.clone());
        Ok(portable)
    }

    /// Adds the files that `commands` name. Paths that change begin with `anchor`, which stands for the bundle.
    pub fn add_commands(&mut self, commands: &mut serde_yaml::Value, anchor: &'static str) {
        self.inputs.anchor = anchor;
        self.inputs.adopt("", commands);
    }

    /// Adds a file of the state with new content.
    pub fn add_text(&mut self, name: &str, text: String) {
        self.bundle.entries.push((Path::new(RECORDED).join(name), Content::Text(text)));
    }

    /// Adds a log or report of the state, if it exists.
    pub fn add_report(&mut self, name: &str) {
        self.bundle.add_output(&self.directory, self.directory.path().join(name));
    }

    /// Adds a file or directory of the state, unaltered.
    pub fn add_data(&mut self, name: &str) {
        let source = self.directory.path().join(name);
        self.bundle.entries.push((Path::new(RECORDED).join(name), Content::Data(source)));
    }

    /// Adds the bug report on `cause`.
    pub fn finish(mut self, suite: &str, cause: &str) -> Result<Bundle, RenderError> {
        let report = bug_report::render_crash(suite, cause, &self.inputs.requirements);
        self.bundle.entries.insert(0, (REPORT.into(), Content::Text(report)));
        self.bundle.with_inputs(self.inputs)
    }
}
