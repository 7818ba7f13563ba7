//! Decides which files and variables the guest gets.
//!
//! It should get what a native run gets, or the verdicts could differ. But a recording keeps its inputs and is passed
//! on, so likely credentials need the consent of the suite.

use std::collections::BTreeMap;
use std::env;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use anyhow::{Result, ensure};
use secrets::is_secret_variable;

use crate::RecordOptions;
use crate::files::{list, read_range};
use crate::protocol::Job;

/// The hidden directories of a home directory into which package managers install.
const PACKAGE_DIRECTORIES: [&str; 5] =
    [".cache", ".local/lib", ".local/share/uv", ".m2/repository", ".rustup"];

pub(crate) struct Access {
    home: PathBuf,
    /// The hidden entries of the home directory, or what they link to.
    hidden: Vec<PathBuf>,
    exempt: Vec<PathBuf>,
    allowed: Vec<PathBuf>,
}

impl Access {
    pub(crate) fn new(job: &Job, options: &RecordOptions) -> Result<Access> {
        let home =
            env::home_dir().and_then(|it| it.canonicalize().ok()).unwrap_or_else(|| "/".into());
        let mut implied = vec![job.working_directory.clone(), job.run.clone()];
        implied.extend(PACKAGE_DIRECTORIES.map(|it| home.join(it)));
        implied.extend(job.images.values().map(PathBuf::from));
        for directory in env::split_paths(&env::var_os("PATH").unwrap_or_default()) {
            // Applications keep their data beside that directory.
            if !directory.ends_with(".local/bin") {
                implied.push(directory.join(".."));
            }
        }
        let resolved = implied.iter().filter_map(|it| it.canonicalize().ok());
        let exempt = resolved.filter(|it| !home.starts_with(it)).collect();
        let mut hidden = Vec::new();
        for name in list(&home).unwrap_or_default().keys().filter(|it| it.starts_with('.')) {
            hidden.extend(home.join(name).canonicalize());
        }
        Ok(Access { home, hidden, exempt, allowed: options.resolve_paths()? })
    }

    pub(crate) fn is_private(&self, path: &Path) -> bool {
        let is_code =
            read_range(path, 0, 4).is_ok_and(|it| it == b"\x7fELF" || it.starts_with(b"#!"));
        let is_restricted = |it: &Path| {
            !self.home.starts_with(it) && it.metadata().is_ok_and(|it| it.mode() & 0o055 == 0)
        };
        !is_code
            && !is_below(path, &self.exempt)
            && (is_below(path, &self.hidden) || path.ancestors().any(is_restricted))
    }

    /// Refuses a private file that the suite does not list. The whole run fails then, because a server that could not
    /// read it might crash.
    pub(crate) fn check_consent(&self, path: &Path) -> Result<()> {
        ensure!(
            is_below(path, &self.allowed),
            "the run reads the private file {}, of which the recording would keep a copy; to allow that, list the \
             file or its directory in the suite as `record: {{ paths: [PATH] }}`",
            path.display()
        );
        Ok(())
    }
}

fn is_below(path: &Path, directories: &[PathBuf]) -> bool {
    directories.iter().any(|it| path.starts_with(it))
}

/// Returns this process's variables without likely credentials, and the names of those.
pub(crate) fn select_environment(
    options: &RecordOptions,
) -> (BTreeMap<String, String>, Vec<String>) {
    let (mut selected, mut withheld) = (BTreeMap::new(), Vec::new());
    for (name, value) in env::vars_os() {
        let (name, value) =
            (name.to_string_lossy().into_owned(), value.to_string_lossy().into_owned());
        if is_secret_variable(&name, &value) && !options.environment.contains(&name) {
            withheld.push(name);
        } else {
            selected.insert(name, value);
        }
    }
    (selected, withheld)
}
