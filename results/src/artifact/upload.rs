//! Prepares a directory of results for an upload.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::{fmt, fs, io};

use super::Screen;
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
/// Files outside of runs stay as they are, because they may be the user's own.
pub fn withhold(results: &Path, private: Option<&Path>) -> io::Result<Vec<Withheld>> {
    if is_run(results) {
        return withhold_from_run(results, private);
    }
    let mut withheld = Vec::new();
    // A directory that cannot be listed cannot be uploaded either.
    for directory in entries(results).unwrap_or_default().iter().filter(|it| it.is_dir()) {
        let private = private.map(|it| it.join(directory.file_name().unwrap_or_default()));
        withheld.extend(withhold(directory, private.as_deref())?);
    }
    Ok(withheld)
}

fn withhold_from_run(run: &Path, private: Option<&Path>) -> io::Result<Vec<Withheld>> {
    let mut screen = Screen::new(run)?;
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
            transfer(["mv", "-T"], &path, &private.join(&part))?;
            withheld.push(Withheld { path, reason });
        }
    }
    if let Some(private) = private.filter(|_| !withheld.is_empty()) {
        transfer(["cp", "-aT"], run, private)?;
        // Only the first copy has the files that an earlier call has moved.
        if !screen.inventory.complete_copy.as_deref().is_some_and(Path::is_dir) {
            screen.inventory.complete_copy = Some(private.canonicalize()?);
        }
        screen.inventory.save(run)?;
    }
    Ok(withheld)
}

/// `mv` and `cp` keep hard links, holes and modes, also between file systems.
fn transfer([program, options]: [&str; 2], from: &Path, to: &Path) -> io::Result<()> {
    fs::create_dir_all(to.parent().unwrap_or(to))?;
    let output = Command::new(program).args([options, "--"]).args([from, to]).output()?;
    if output.status.success() {
        return Ok(());
    }
    Err(io::Error::other(String::from_utf8_lossy(&output.stderr).trim().to_owned()))
}
