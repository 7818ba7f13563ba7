//! Prepares a directory of results for an upload.

use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{fmt, fs, io};

use super::SecretScanner;
use super::layout::{entries, is_masked, is_run, parts};

/// A file or directory that is kept out of an upload.
#[derive(Debug)]
pub struct Withheld {
    path: PathBuf,
    reason: String,
}

impl fmt::Display for Withheld {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} is withheld, because it {}", self.path.display(), self.reason)
    }
}

/// Masks the logs of the runs below `results`, and moves their other files with secrets to the same paths below
/// `private`. Each such run is complete there. With `None`, nothing is moved.
///
/// Only its owner can enter `private`. Files outside of runs stay as they are, because they may be the user's own.
pub fn withhold(results: &Path, private: Option<&Path>) -> io::Result<Vec<Withheld>> {
    withhold_below(results, private.map(|root| Private { root, path: root.to_owned() }).as_ref())
}

/// Where the withheld files of a directory go.
struct Private<'a> {
    /// The directory that protects all of them.
    root: &'a Path,
    path: PathBuf,
}

impl Private<'_> {
    /// Moves or copies `from` to `to`, which is below the root. `mv` and `cp` keep hard links, holes and modes, also
    /// between file systems.
    fn transfer(&self, [program, options]: [&str; 2], from: &Path, to: &Path) -> io::Result<()> {
        fs::create_dir_all(self.root)?;
        fs::set_permissions(self.root, Permissions::from_mode(0o700))?;
        fs::create_dir_all(to.parent().unwrap_or(to))?;
        let output = Command::new(program).args([options, "--"]).args([from, to]).output()?;
        if output.status.success() {
            return Ok(());
        }
        Err(io::Error::other(String::from_utf8_lossy(&output.stderr).trim().to_owned()))
    }
}

fn withhold_below(results: &Path, private: Option<&Private<'_>>) -> io::Result<Vec<Withheld>> {
    if is_run(results) {
        return withhold_from_run(results, private);
    }
    let mut withheld = Vec::new();
    // A directory that cannot be listed cannot be uploaded either.
    for directory in entries(results).unwrap_or_default().iter().filter(|it| it.is_dir()) {
        let name = directory.file_name().unwrap_or_default();
        let private = private.map(|it| Private { path: it.path.join(name), ..*it });
        withheld.extend(withhold_below(directory, private.as_ref())?);
    }
    Ok(withheld)
}

fn withhold_from_run(run: &Path, private: Option<&Private<'_>>) -> io::Result<Vec<Withheld>> {
    let mut screen = SecretScanner::new(run)?;
    let mut withheld = Vec::new();
    for part in parts(run)? {
        let path = run.join(&part);
        let is_log = is_masked(&part) && path.is_file();
        if is_log {
            secrets::mask_file(&path)?;
        }
        let Some(private) = private else { continue };
        // The plan is older than any token.
        let token = screen.token_objection().filter(|_| part != Path::new("plan.yaml"));
        let objection = if is_log { token } else { token.or_else(|| screen.objection(&part)) };
        if let Some(reason) = objection {
            private.transfer(["mv", "-T"], &path, &private.path.join(&part))?;
            withheld.push(Withheld { path, reason });
        }
    }
    if let Some(private) = private.filter(|_| !withheld.is_empty()) {
        // Copying the run itself would give its mode to the root.
        for entry in run.read_dir()? {
            let entry = entry?;
            private.transfer(
                ["cp", "-aT"],
                &entry.path(),
                &private.path.join(entry.file_name()),
            )?;
        }
        // Only the first copy has the files that an earlier call has moved.
        if !screen.inventory.complete_copy.as_deref().is_some_and(Path::is_dir) {
            screen.inventory.complete_copy = Some(private.path.canonicalize()?);
        }
        screen.inventory.save(run)?;
    }
    Ok(withheld)
}
