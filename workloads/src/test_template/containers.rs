//! A template whose commands are in containers. The harness writes its manifest in place of the programs.
//!
//! This module is internal, and only the run that wrote a manifest reads it.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::{fs, io};

use serde::{Deserialize, Serialize};

use super::{ANYTIME, EVENTUALLY, FINALLY, FIRST, PARALLEL, SERIAL, SINGLETON};

const FILE: &str = "containers.json";

/// Where the commands of a template run.
#[derive(Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Manifest {
    /// All containers, because any of them may ask for a quiet period.
    pub containers: BTreeMap<String, Container>,
    /// The commands, by their names in the history.
    pub commands: BTreeMap<String, Command>,
}

/// How the harness reaches a container.
#[derive(Default, Serialize, Deserialize)]
pub struct Container {
    /// The program that runs its arguments in the container.
    pub exec: PathBuf,
    /// The file with the id of a process in its network.
    pub pid_file: PathBuf,
    /// The file that exists while it is paused.
    pub pause_flag: PathBuf,
    /// A directory that the container sees at `mount_point`.
    pub shared: PathBuf,
    /// The path of `shared` in the container.
    pub mount_point: PathBuf,
    /// Whether its end is a mistake in the set-up, because it exists only to run tests.
    pub must_keep_running: bool,
}

/// A test command.
#[derive(Serialize, Deserialize)]
pub struct Command {
    /// The name of its container.
    pub container: String,
    /// Its path there. `None`: the container's own command is the workload, and this one waits until that gets a reply.
    pub program: Option<PathBuf>,
}

impl Manifest {
    /// Makes `directory` a template with these commands.
    pub fn save(&self, directory: &Path) -> io::Result<()> {
        fs::create_dir_all(directory)?;
        fs::write(directory.join(FILE), serde_json::to_vec(self)?)
    }

    /// Returns `None` for an ordinary template.
    pub(super) fn load(directory: &Path) -> Option<Manifest> {
        serde_json::from_slice(&fs::read(directory.join(FILE)).ok()?).ok()
    }
}

/// Whether a program of this name runs during the faults. A template needs one that does.
pub fn runs_under_faults(name: &str) -> bool {
    is_driver(name) || name.starts_with(ANYTIME)
}

/// Whether a program of this name generates load.
pub fn is_driver(name: &str) -> bool {
    [PARALLEL, SERIAL, SINGLETON].iter().any(|it| name.starts_with(it))
}

/// Whether a program of this name runs after the faults.
pub fn is_final_check(name: &str) -> bool {
    name.starts_with(EVENTUALLY) || name.starts_with(FINALLY)
}

/// Whether a program of this name is a test command.
pub fn is_command(name: &str) -> bool {
    name.starts_with(FIRST) || runs_under_faults(name) || is_final_check(name)
}
