//! Decides which files and variables the guest gets.
//!
//! It should get what a native run gets, or the verdicts could differ. But a recording keeps its inputs and is passed
//! on, so likely credentials need the consent of the suite.

use std::collections::BTreeMap;
use std::env;
use std::path::{Path, PathBuf};

use anyhow::{Result, ensure};

use crate::protocol::Job;
use crate::{Console, RecordOptions};

/// The hidden directories of a home directory into which package managers install.
const PACKAGE_DIRECTORIES: [&str; 5] =
    [".cache", ".local/lib", ".local/share/uv", ".m2/repository", ".rustup"];
const SECRET_WORDS: [&str; 8] =
    ["SECRET", "PASS", "_PWD", "CREDENTIAL", "TOKEN", "KEY", "AUTH", "COOKIE"];

pub(crate) struct Access {
    home: PathBuf,
    allowed: Vec<PathBuf>,
}

impl Access {
    pub(crate) fn new(job: &Job, options: &RecordOptions) -> Result<Access> {
        let home =
            env::home_dir().and_then(|it| it.canonicalize().ok()).unwrap_or_else(|| "/".into());
        let mut implied = vec![job.working_directory.clone(), job.run.clone()];
        for directory in PACKAGE_DIRECTORIES {
            implied.push(home.join(directory));
        }
        for directory in job.images.values() {
            implied.push(directory.into());
        }
        for directory in env::split_paths(&env::var_os("PATH").unwrap_or_default()) {
            implied.push(directory.join(".."));
        }
        let mut allowed = options.resolve_paths()?;
        for path in implied {
            allowed.extend(path.canonicalize().ok().filter(|it| !home.starts_with(it)));
        }
        Ok(Access { home, allowed })
    }

    /// Refuses a private file. The whole run fails then, because a server that could not read it might crash.
    pub(crate) fn check_read(&self, path: &Path, mode: u32) -> Result<()> {
        let is_hidden =
            path.strip_prefix(&self.home).is_ok_and(|it| it.to_string_lossy().starts_with('.'));
        let is_private = (is_hidden || mode & 0o044 == 0) && mode & 0o100 == 0;
        ensure!(
            !is_private || self.allowed.iter().any(|it| path.starts_with(it)),
            "the run reads the private file {}, of which the recording would keep a copy; to allow that, list the \
             file or its directory in the suite as `record: {{ paths: [PATH] }}`",
            path.display()
        );
        Ok(())
    }
}

/// Returns this process's variables without likely credentials, which it names on the console.
pub(crate) fn select_environment(
    options: &RecordOptions,
    console: &dyn Console,
) -> BTreeMap<String, String> {
    let (mut selected, mut withheld) = (BTreeMap::new(), Vec::new());
    for (name, value) in env::vars_os() {
        let (name, value) =
            (name.to_string_lossy().into_owned(), value.to_string_lossy().into_owned());
        let has_login = value.split_once("://").is_some_and(|(_, rest)| rest.contains('@'));
        let is_secret = has_login || SECRET_WORDS.iter().any(|it| name.to_uppercase().contains(it));
        if is_secret && !options.environment.contains(&name) {
            withheld.push(name);
        } else {
            selected.insert(name, value);
        }
    }
    if !withheld.is_empty() {
        console.print(&format!(
            "unset   {} (possible secrets; see `record.environment`)",
            withheld.join(", ")
        ));
    }
    selected
}
