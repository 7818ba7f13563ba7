//! Collects the output of Antithesis SDKs from any number of processes.
//!
//! The SDKs for Go and Rust truncate their file when they open it, which would erase the assertions
//! of an earlier process. A pipe is no way out, because the Go SDK stays silent if it cannot
//! truncate. So a thread renames the file whenever it appears: the writer keeps its descriptor, and
//! the next process creates a new file.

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
    /// Ends the thread when it is dropped.
    _running: Sender<()>,
}

struct Files {
    current: PathBuf,
    rotated: Mutex<Vec<PathBuf>>,
}

impl AssertionLog {
    /// Begins to watch `directory`.
    pub fn watch(directory: &Path) -> io::Result<AssertionLog> {
        let current = std::path::absolute(directory.join("sdk.jsonl"))?;
        let files = Arc::new(Files { current, rotated: Mutex::default() });
        let ((running, stopped), watched) = (channel(), Arc::clone(&files));
        thread::Builder::new().name("assertion-log".to_owned()).spawn(move || {
            while stopped.recv_timeout(ROTATE_EVERY) == Err(RecvTimeoutError::Timeout) {
                // An error that lasts is returned by `read`.
                let _ = watched.rotate();
            }
        })?;
        Ok(AssertionLog { files, _running: running })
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
        self.files.rotated.lock().unwrap_or_else(PoisonError::into_inner).iter().any(has_event)
    }

    /// Returns what all processes have written.
    pub fn read(&self) -> io::Result<Assertions> {
        self.files.rotate()?;
        let mut assertions = Assertions::default();
        for file in self.files.rotated.lock().unwrap_or_else(PoisonError::into_inner).iter() {
            assertions.merge(Assertions::read(file)?);
        }
        Ok(assertions)
    }
}

impl Files {
    fn rotate(&self) -> io::Result<()> {
        let mut rotated = self.rotated.lock().unwrap_or_else(PoisonError::into_inner);
        if self.current.exists() {
            let next = self.current.with_extension(format!("{}.jsonl", rotated.len() + 1));
            fs::rename(&self.current, &next)?;
            rotated.push(next);
        }
        Ok(())
    }
}
