//! Connects the output of a process to its log.
//!
//! `echo … > /dev/stderr` reopens the output, which truncates a file. So the log of an external server is written
//! through a pipe.

use std::fs::File;
use std::io::{self, Write};
use std::os::fd::OwnedFd;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::sync::Mutex;
use std::sync::mpsc::{Receiver, channel};
use std::time::Duration;

use super::StartOptions;

/// The environment variable that asks for a pipe.
pub const PIPE_VARIABLE: &str = "SCHISM_PIPE_OUTPUT";
const DRAIN_TIMEOUT: Duration = Duration::from_secs(2);

#[derive(Debug)]
pub(super) struct Output {
    log: File,
    /// Closed by the thread that copies from the pipe, if there is one.
    copied: Option<Mutex<Receiver<()>>>,
}

impl Output {
    /// Also returns the descriptor to which the process writes.
    pub(super) fn open(log: &Path, start: &StartOptions) -> io::Result<(Output, OwnedFd)> {
        let mut file = File::options().create(true).read(true).append(true).open(log)?;
        let log = file.try_clone()?;
        if !start.environment.contains_key(PIPE_VARIABLE) {
            return Ok((Output { log, copied: None }, file.into()));
        }
        let ((mut reader, writer), (running, finished)) = (io::pipe()?, channel());
        std::thread::Builder::new().spawn(move || {
            // A full disk must not kill the server with SIGPIPE.
            while io::copy(&mut reader, &mut file).is_err() {}
            drop(running);
        })?;
        Ok((Output { log, copied: Some(Mutex::new(finished)) }, writer.into()))
    }

    /// Waits until the log has all output of a process that has ended.
    pub(super) fn drain(&mut self) {
        if let Some(Ok(finished)) = self.copied.take().map(Mutex::into_inner) {
            let _ = finished.recv_timeout(DRAIN_TIMEOUT);
        }
        // An unfinished line would hide the start of the next process's first line from patterns.
        let (mut last, length) = ([0], self.log.metadata().map_or(0, |it| it.len()));
        if length > 0 && self.log.read_exact_at(&mut last, length - 1).is_ok() && last != *b"\n" {
            let _ = self.log.write_all(b"\n");
        }
    }
}
