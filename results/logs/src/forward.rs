//! Copies the messages of another program to standard error, as plain text without secrets.

use std::io::{self, PipeWriter, Write};
use std::sync::mpsc::{Receiver, channel};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use crate::{LogReader, escape};

/// A child of the program may keep the pipe open.
const DRAIN_TIMEOUT: Duration = Duration::from_millis(500);

/// A thread that copies from a pipe until that is closed.
pub struct Forwarder {
    finished: Mutex<Receiver<()>>,
}

impl Forwarder {
    /// Also returns the end of the pipe that the program writes to.
    pub fn start() -> io::Result<(Forwarder, PipeWriter)> {
        let (reader, writer) = io::pipe()?;
        let (running, finished) = channel();
        std::thread::Builder::new().name("forwarder".to_owned()).spawn(move || {
            for line in LogReader::new(reader).map_while(Result::ok) {
                // Reading goes on after an error, or the program would get SIGPIPE.
                let _ =
                    io::stderr().write_all((escape::for_log(&line.text, false) + "\n").as_bytes());
            }
            drop(running);
        })?;
        Ok((Forwarder { finished: Mutex::new(finished) }, writer))
    }

    /// Waits for the last messages of a program that has exited.
    pub fn drain(&self) {
        let finished = self.finished.lock().unwrap_or_else(PoisonError::into_inner);
        let _ = finished.recv_timeout(DRAIN_TIMEOUT);
    }
}
