//! The one guard for files that a user names as a command's output.
//!
//! An output never replaces an input of its command, under any name. Because a shell pattern after an option with a
//! forgotten value names the user's other files, it also replaces only an earlier output of its kind.

use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use anyhow::{Result, bail, ensure};

/// Knows the files that a command reads.
#[derive(Default)]
pub struct OutputGuard {
    inputs: Vec<PathBuf>,
}

impl OutputGuard {
    /// Returns a guard for a command that reads `inputs`.
    pub fn new(inputs: impl IntoIterator<Item = impl AsRef<Path>>) -> OutputGuard {
        OutputGuard { inputs: inputs.into_iter().map(|it| it.as_ref().to_owned()).collect() }
    }

    /// Refuses `output` if it is an input. This suffices for appending, and after the user has asked to replace it.
    pub fn spare_inputs(&self, option: &str, output: &Path) -> Result<()> {
        let Some(identity) = file_identity(output) else { return Ok(()) };
        if let Some(input) = self.inputs.iter().find(|it| file_identity(it) == Some(identity)) {
            bail!(
                "{option} would overwrite {}, which is being read; name another file",
                input.display()
            );
        }
        Ok(())
    }

    /// Refuses `output` if it is an input, or a file with contents for which `is_kind` is false. `kind` is a noun phrase.
    pub fn check_overwrite(
        &self,
        option: &str,
        output: &Path,
        kind: &str,
        is_kind: impl FnOnce() -> bool,
    ) -> Result<()> {
        self.spare_inputs(option, output)?;
        let has_contents = output.metadata().is_ok_and(|it| it.is_file() && it.len() > 0);
        ensure!(
            !has_contents || is_kind(),
            "{} exists and is not {kind}; name another file for {option}, or remove it",
            output.display()
        );
        Ok(())
    }
}

/// Returns what all links to a regular file share. Pipes and devices lose nothing when they are written.
fn file_identity(path: &Path) -> Option<(u64, u64)> {
    path.metadata().ok().filter(std::fs::Metadata::is_file).map(|it| (it.dev(), it.ino()))
}
