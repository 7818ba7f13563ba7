//! Quiet periods: a test command runs `$ANTITHESIS_STOP_FAULTS SECONDS` to get a time without faults.
//!
//! That program is a script which leaves a request in its own directory, and waits until the harness
//! has healed all faults and removed the request. Before and after the phases with clients there
//! are no faults, and the script returns at once.

use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::time::Duration;
use std::{fs, io};

use tempfile::TempDir;
use tokio::sync::watch;

const PROGRAM: &str = "stop-faults";
const LISTENING: &str = "listening";
const SCRIPT: &str = r#"#!/bin/sh
case $1 in '' | . | *[!0-9.]* | *.*.*) echo 'usage: $ANTITHESIS_STOP_FAULTS SECONDS' >&2; exit 2 ;; esac
request=${0%/*}/$1.$$
: >"$request" || exit
while [ -e "$request" ] && [ -e "${0%/*}/listening" ]; do command -p sleep 0.02; done
"#;
/// Longer than any run, and short enough to add to an `Instant`.
const LENGTH_MAX: Duration = Duration::from_hours(365 * 24);

/// The channel on which the programs of one template ask for quiet periods.
#[derive(Debug, Default)]
pub struct QuietRequests {
    /// One for each container. Without any, a temporary directory is used.
    directories: Vec<PathBuf>,
    temporary: OnceLock<TempDir>,
    is_holding_commands: watch::Sender<bool>,
}

/// A request whose program is waiting.
#[derive(Debug)]
#[non_exhaustive]
pub struct QuietRequest {
    /// How long there must be no fault.
    pub length: Duration,
    file: PathBuf,
}

impl QuietRequest {
    /// Lets the program continue.
    pub fn grant(self) -> io::Result<()> {
        fs::remove_file(self.file)
    }
}

impl QuietRequests {
    /// Returns the channel that is at a fixed place in `parent`, where a container can see it.
    pub fn below(parent: &Path) -> QuietRequests {
        QuietRequests::below_each([parent])
    }

    pub(super) fn below_each<'a>(parents: impl IntoIterator<Item = &'a Path>) -> QuietRequests {
        let directories = parents.into_iter().map(|it| it.join("quiet")).collect();
        QuietRequests { directories, ..QuietRequests::default() }
    }

    /// Sets whether programs wait until their requests are granted.
    pub fn set_listening(&self, is_listening: bool) -> io::Result<()> {
        let mut flags = self.directories()?.into_iter().map(|it| it.join(LISTENING));
        flags.try_for_each(
            |flag| if is_listening { fs::write(flag, "") } else { fs::remove_file(flag) },
        )
    }

    /// Returns the requests that were not granted yet.
    pub fn pending(&self) -> io::Result<Vec<QuietRequest>> {
        let request = |file: PathBuf| {
            let seconds: f64 = file.file_stem()?.to_str()?.parse().ok()?;
            let length = Duration::try_from_secs_f64(seconds.min(LENGTH_MAX.as_secs_f64())).ok()?;
            Some(QuietRequest { length, file })
        };
        let mut requests = Vec::new();
        for directory in self.directories()? {
            requests.extend(fs::read_dir(directory)?.flatten().filter_map(|it| request(it.path())));
        }
        Ok(requests)
    }

    /// Sets whether further programs must wait to start, so that they cannot extend a quiet period.
    pub fn hold_commands(&self, is_holding: bool) {
        self.is_holding_commands.send_replace(is_holding);
    }

    pub(super) async fn await_release(&self) {
        // This cannot fail, because `self` keeps the sender.
        let _ = self.is_holding_commands.subscribe().wait_for(|is_holding| !is_holding).await;
    }

    /// Returns the value of `ANTITHESIS_STOP_FAULTS`.
    pub fn create_executable(&self) -> io::Result<PathBuf> {
        Ok(self.directories()?[0].join(PROGRAM))
    }

    /// Returns at least one directory, each with the program.
    fn directories(&self) -> io::Result<Vec<&Path>> {
        if self.directories.is_empty() {
            return Ok(vec![self.temporary_directory()?]);
        }
        self.directories.iter().map(|it| install_program(it).map(|()| it.as_path())).collect()
    }

    fn temporary_directory(&self) -> io::Result<&Path> {
        if let Some(directory) = self.temporary.get() {
            return Ok(directory.path());
        }
        let directory = tempfile::tempdir()?;
        install_program(directory.path())?;
        Ok(self.temporary.get_or_init(|| directory).path())
    }
}

fn install_program(directory: &Path) -> io::Result<()> {
    let program = directory.join(PROGRAM);
    if program.exists() {
        return Ok(());
    }
    if !directory.exists() {
        fs::create_dir_all(directory)?;
        // All users who can write the parent may leave requests.
        fs::set_permissions(directory, directory.join("..").metadata()?.permissions())?;
    }
    fs::write(&program, SCRIPT)?;
    fs::set_permissions(program, fs::Permissions::from_mode(0o755))
}
