//! Collects the output of Antithesis SDKs from any number of processes.
//!
//! The SDKs for Go and Rust truncate their file when they open it, which would erase the assertions
//! of an earlier process. A pipe is no way out, because the Go SDK stays silent if it cannot
//! truncate. So a thread renames the file whenever it appears: the writer keeps its descriptor, and
//! the next process creates a new file.

use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{RecvTimeoutError, Sender, channel};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use std::{fs, io, thread};

use logs::LogReader;

use super::Assertions;

/// The environment variable that names the file to which an SDK writes.
pub const OUTPUT_VARIABLE: &str = "ANTITHESIS_SDK_LOCAL_OUTPUT";
const ROTATE_EVERY: Duration = Duration::from_millis(10);

/// The output files of SDKs in one directory.
pub struct AssertionLog {
    files: Arc<Files>,
    /// The file to which a container's `libvoidstar.so` appends.
    library: Option<PathBuf>,
    /// Ends the thread when it is dropped.
    _running: Sender<()>,
}

struct Files {
    current: PathBuf,
    archive: PathBuf,
    rotated: Mutex<Vec<PathBuf>>,
}

impl AssertionLog {
    /// Begins to watch `directory`.
    pub fn watch(directory: &Path) -> io::Result<AssertionLog> {
        AssertionLog::start(directory, directory, None)
    }

    /// Begins to watch a directory that a container shares, and moves its events to `archive`.
    #[doc(hidden)]
    pub fn watch_container(directory: &Path, archive: &Path) -> io::Result<AssertionLog> {
        let library = directory.join("library.jsonl");
        fs::File::create(&library)?.set_permissions(fs::Permissions::from_mode(0o666))?;
        AssertionLog::start(directory, archive, Some(library))
    }

    fn start(
        directory: &Path,
        archive: &Path,
        library: Option<PathBuf>,
    ) -> io::Result<AssertionLog> {
        let current = std::path::absolute(directory.join("sdk.jsonl"))?;
        let files =
            Arc::new(Files { current, archive: archive.to_owned(), rotated: Mutex::default() });
        let ((running, stopped), watched) = (channel(), Arc::clone(&files));
        thread::Builder::new().name("assertion-log".to_owned()).spawn(move || {
            while stopped.recv_timeout(ROTATE_EVERY) == Err(RecvTimeoutError::Timeout) {
                // An error that lasts is returned by `read`.
                let _ = watched.rotate();
            }
        })?;
        Ok(AssertionLog { files, library, _running: running })
    }

    /// Returns the value of [`OUTPUT_VARIABLE`] for a new process.
    pub fn next_path(&self) -> io::Result<&Path> {
        self.files.rotate()?;
        Ok(&self.files.current)
    }

    /// Whether a process has reported `setup_complete`.
    pub fn has_completed_setup(&self) -> bool {
        let has_event = |file: &PathBuf| {
            let lines = LogReader::open(file).ok().flatten().into_iter().flatten();
            lines.map_while(Result::ok).any(|it| it.text.contains("\"antithesis_setup\""))
        };
        self.paths().iter().any(has_event)
    }

    fn paths(&self) -> Vec<PathBuf> {
        let rotated = self.files.rotated.lock().unwrap_or_else(PoisonError::into_inner);
        rotated.iter().chain(&self.library).cloned().collect()
    }

    /// Returns what all processes have written.
    pub fn read(&self) -> io::Result<Assertions> {
        self.files.rotate()?;
        let mut assertions = Assertions::default();
        for file in &self.paths() {
            assertions.merge(Assertions::read(file)?);
        }
        Ok(assertions)
    }
}

impl Drop for AssertionLog {
    fn drop(&mut self) {
        if let Some(library) = &self.library
            && library.metadata().is_ok_and(|it| it.len() > 0)
        {
            // If this fails, the events stay in the shared directory.
            let _ = self.files.move_to_archive(library, 0);
        }
    }
}

impl Files {
    fn move_to_archive(&self, file: &Path, number: usize) -> io::Result<PathBuf> {
        let archived = self.archive.join(format!("sdk.{number}.jsonl"));
        fs::rename(file, &archived)?;
        // All users of a container could write it.
        if !archived.is_symlink()
            && archived.metadata().is_ok_and(|it| it.permissions().mode() & 0o002 != 0)
        {
            let _ = fs::set_permissions(&archived, fs::Permissions::from_mode(0o644));
        }
        Ok(archived)
    }

    fn rotate(&self) -> io::Result<()> {
        let mut rotated = self.rotated.lock().unwrap_or_else(PoisonError::into_inner);
        if self.current.exists() {
            let next = self.move_to_archive(&self.current, rotated.len() + 1)?;
            rotated.push(next);
        }
        Ok(())
    }
}
