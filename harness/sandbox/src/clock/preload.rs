//! A wrong wall clock for programs other than the bundled store.
//!
//! A small library (`shim.c`) is loaded before the system's own, and replaces its functions for the
//! time of day, and those that wait until one. Monotonic clocks stay true. Child processes inherit
//! both the library and the clock, even if their parent clears the environment.
//!
//! It does not affect:
//! - programs that are linked statically, which are refused;
//! - programs that call the kernel directly: everything written in Go, such as etcd, however it is
//!   linked;
//! - programs with set-user-ID or file capabilities, for which the system ignores preloaded
//!   libraries;
//! - the times of files, and deadlines that a program passes to futex(2) itself.
//!
//! Such a program appears to have a clock that is right, so check the evidence: how often a wrong
//! time was shown ([`skewed_reads`](super::ClockController::skewed_reads)), or what the program answers
//! ([`Reading`](super::Reading)).

use std::env;
use std::ffi::{OsStr, OsString};
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use super::linkage;

/// The compiled library. Empty if the build found no C compiler.
const SHIM: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/skew-shim.so"));

/// Environment variable of the dynamic linker with the libraries to load first, separated by spaces
/// or colons.
pub const PRELOAD: &str = "LD_PRELOAD";
/// Environment variable with the path of the file that controls the clock.
const CLOCK: &str = "SCHISM_CLOCK";
/// Environment variable with the port that a process must serve for its readings to be counted.
const PORT: &str = "SCHISM_CLOCK_PORT";

/// Why a program cannot be given a wrong clock.
#[derive(Debug, thiserror::Error)]
pub enum PreloadError {
    /// The library was not built.
    #[error(
        "this schism was built without a C compiler, and cannot skew the clocks of \
            external targets: install one (Debian: gcc), then build again"
    )]
    NotBuilt,
    /// The program is linked statically.
    #[error(
        "{0} is linked statically, as etcd and most programs in Go are: no library can be preloaded"
    )]
    Static(PathBuf),
    /// The path of the library contains a separator of `LD_PRELOAD`.
    #[error("{0} contains a space, a colon or `$`, so the library cannot be preloaded from there")]
    Path(PathBuf),
    /// The clock's file does not exist, or the library cannot be written beside it.
    #[error("failed to prepare {path}: {source}")]
    File {
        /// Path of the file.
        path: PathBuf,
        /// Error of the system.
        source: io::Error,
    },
}

/// Returns the environment variables with which `program` uses the clock of `clock_file`, as
/// [`preload`] sets them. Wrong times are counted only in processes that serve `port`. `others` is the
/// `LD_PRELOAD` of the program, unless it inherits that of the harness. `link` is another path of the file's
/// directory, which the program needs unless [`can_preload_from`] accepts that directory.
pub fn preloaded_environment(
    program: &OsStr,
    clock_file: &Path,
    link: Option<&Path>,
    port: u16,
    others: Option<&str>,
) -> Result<Vec<(String, String)>, PreloadError> {
    let mut command = Command::new(program);
    command.envs(others.map(|it| (PRELOAD, it)));
    match load(SHIM, &mut command, clock_file, link) {
        // Its vDSO is patched instead.
        Err(PreloadError::Static(_)) => return Ok(Vec::new()),
        result => result?,
    }
    command.env(PORT, port.to_string());
    let set = command.get_envs().filter_map(|(name, value)| Some((name, value?)));
    Ok(set.map(|(name, value)| (text(name), text(value))).collect())
}

fn text(text: &OsStr) -> String {
    text.to_string_lossy().into_owned()
}

/// Prepares `command` so that its program uses the clock of `clock_file`, which a
/// [`ClockController`](super::ClockController) has created. The library is written beside that file, with `.so`
/// appended to its name.
pub fn preload(command: &mut Command, clock_file: &Path) -> Result<(), PreloadError> {
    load(SHIM, command, clock_file, /* link */ None)
}

/// Whether `LD_PRELOAD` can name `path`. It has no way to escape its separators, and `$` begins a substitution.
pub fn can_preload_from(path: &Path) -> bool {
    !path.as_os_str().as_bytes().iter().any(|byte| b" :$".contains(byte))
}

fn load(
    shim: &[u8],
    command: &mut Command,
    clock_file: &Path,
    link: Option<&Path>,
) -> Result<(), PreloadError> {
    if shim.is_empty() {
        return Err(PreloadError::NotBuilt);
    }
    // A program that does not exist or cannot be read causes an error when it is started.
    if let Some(program) = linkage::find_program(command.get_program())
        && linkage::is_static(&program).unwrap_or(false)
    {
        return Err(PreloadError::Static(program));
    }
    let failed = |path: &Path| {
        let path = path.to_owned();
        move |source| PreloadError::File { path, source }
    };
    // The program may be started in another directory, so the path must be absolute.
    let clock = clock_file.canonicalize().map_err(failed(clock_file))?;
    let library = clock.with_added_extension("so");
    let visible_clock =
        link.zip(clock.file_name()).map_or(clock.clone(), |(link, name)| link.join(name));
    if !can_preload_from(&visible_clock) {
        return Err(PreloadError::Path(library));
    }
    // Written under another name first, because a program that has the library loaded must not see
    // it change.
    let fresh = clock.with_added_extension("so.new");
    std::fs::write(&fresh, shim).map_err(failed(&fresh))?;
    std::fs::rename(&fresh, &library).map_err(failed(&library))?;
    let mut preloaded = visible_clock.with_added_extension("so").into_os_string();
    if let Some(others) = inherited(command).filter(|it| !it.is_empty()) {
        preloaded.push(":");
        preloaded.push(others);
    }
    command.env(PRELOAD, preloaded).env(CLOCK, visible_clock);
    Ok(())
}

/// Returns the libraries that `command` would preload anyway.
fn inherited(command: &Command) -> Option<OsString> {
    match command.get_envs().find(|(name, _)| *name == PRELOAD) {
        Some((_, set)) => set.map(OsStr::to_owned),
        None => env::var_os(PRELOAD),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::clock::ClockController;

    #[test]
    fn a_missing_shim_gives_an_error_with_a_remedy() {
        let error = load(&[], &mut Command::new("date"), Path::new("clock"), None).unwrap_err();
        assert!(error.to_string().contains("install one (Debian: gcc)"), "{error}");
    }

    #[test]
    fn what_a_command_preloads_already_stays() {
        let home = tempfile::tempdir().unwrap();
        let clock = ClockController::create(&home.path().join("clock")).unwrap();
        let mut command = Command::new("date");
        command.env(PRELOAD, "other.so");
        load(b"a shim", &mut command, clock.path(), None).unwrap();
        let shim = clock.path().canonicalize().unwrap().with_extension("so");
        assert_eq!(inherited(&command), Some(format!("{}:other.so", shim.display()).into()));
        assert_eq!(std::fs::read(shim).unwrap(), b"a shim");
        command.env_remove(PRELOAD);
        assert_eq!(inherited(&command), None);
    }

    #[test]
    fn a_path_the_linker_would_split_is_refused() {
        let home = tempfile::tempdir().unwrap();
        let clock = ClockController::create(&home.path().join("a clock")).unwrap();
        let error = load(b"a shim", &mut Command::new("date"), clock.path(), None).unwrap_err();
        assert!(matches!(error, PreloadError::Path(_)), "{error}");
        let error =
            load(b"a shim", &mut Command::new("date"), Path::new("nowhere"), None).unwrap_err();
        assert!(error.to_string().starts_with("failed to prepare nowhere: "), "{error}");
    }
}
