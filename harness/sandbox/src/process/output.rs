//! Connects the output of a process to its log.
//!
//! `echo … > /dev/stderr` reopens the output, which truncates a file. So a log that decides the verdict is written
//! through a pipe.

use std::fs::File;
use std::io;
use std::os::fd::OwnedFd;
use std::path::Path;
use std::sync::Mutex;
use std::sync::mpsc::{Receiver, channel};
use std::time::Duration;

use super::Start;

/// The environment variable that asks for a pipe.
pub const PIPE_VARIABLE: &str = "SCHISM_PIPE_OUTPUT";
const DRAIN_TIMEOUT: Duration = Duration::from_secs(2);

/// Waits for the thread that copies from the pipe, if there is one.
#[derive(Debug)]
pub(super) struct Output(Option<Mutex<Receiver<()>>>);

impl Output {
    /// Also returns the descriptor to which the process writes.
    pub(super) fn open(log: &Path, start: &Start) -> io::Result<(Output, OwnedFd)> {
        let mut file = File::options().create(true).append(true).open(log)?;
        if !start.environment.contains_key(PIPE_VARIABLE) {
            return Ok((Output(None), file.into()));
        }
        let ((mut reader, writer), (running, finished)) = (io::pipe()?, channel());
        std::thread::Builder::new().spawn(move || {
            // A full disk must not kill the server with SIGPIPE.
            while io::copy(&mut reader, &mut file).is_err() {}
            drop(running);
        })?;
        Ok((Output(Some(Mutex::new(finished))), writer.into()))
    }

    /// Waits until the log has all output of a process that has ended.
    pub(super) fn drain(&mut self) {
        if let Some(Ok(finished)) = self.0.take().map(Mutex::into_inner) {
            let _ = finished.recv_timeout(DRAIN_TIMEOUT);
        }
    }
}
