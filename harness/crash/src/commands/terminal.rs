//! Collects a workload's output through a pseudo-terminal.
//!
//! Most programs buffer their output to a file or a pipe until they exit. Their acknowledgements would then arrive
//! after the last crash point, and no lost write could be noticed.

use std::fs::File;
use std::io::{self, Read};
use std::sync::{Mutex, MutexGuard, PoisonError};

use rustix::fs::{OFlags, fcntl_setfl};
use rustix::pty::{OpenptFlags, ioctl_tiocgptpeer, openpt, unlockpt};
use rustix::termios::{OptionalActions, tcgetattr, tcsetattr};

/// A program that prints more than this blocks until its timeout.
const OUTPUT_BYTES_MAX: usize = 64 << 20;

pub(super) struct Terminal {
    pub(super) reader: File,
    pub(super) writer: File,
    output: Mutex<Vec<u8>>,
}

impl Terminal {
    pub(super) fn open() -> io::Result<Terminal> {
        let flags = OpenptFlags::RDWR | OpenptFlags::NOCTTY | OpenptFlags::CLOEXEC;
        let reader = openpt(flags)?;
        unlockpt(&reader)?;
        fcntl_setfl(&reader, OFlags::NONBLOCK)?;
        let writer = ioctl_tiocgptpeer(&reader, flags)?;
        let mut settings = tcgetattr(&writer)?;
        settings.make_raw();
        tcsetattr(&writer, OptionalActions::Now, &settings)?;
        Ok(Terminal { reader: reader.into(), writer: writer.into(), output: Mutex::default() })
    }

    /// Returns everything that was printed so far.
    pub(super) fn output(&self) -> MutexGuard<'_, Vec<u8>> {
        let mut output = self.output.lock().unwrap_or_else(PoisonError::into_inner);
        let room = OUTPUT_BYTES_MAX.saturating_sub(output.len());
        // The read ends with `WouldBlock`.
        let _ = (&self.reader).take(room as u64).read_to_end(&mut output);
        output
    }

    /// Returns the length of the complete lines. Half a line could be mistaken for another acknowledgement.
    pub(super) fn position(&self) -> u64 {
        self.output().iter().rposition(|it| *it == b'\n').map_or(0, |at| at as u64 + 1)
    }

    /// Completes the last line of a program that has ended.
    pub(super) fn end_line(&self) {
        let mut output = self.output();
        if output.last().is_some_and(|it| *it != b'\n') {
            output.push(b'\n');
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use super::*;

    #[test]
    fn half_a_line_counts_only_after_the_program_has_ended() {
        let mut terminal = Terminal::open().unwrap();
        assert_eq!(terminal.position(), 0);
        terminal.writer.write_all(b"9\n1").unwrap();
        assert_eq!(terminal.position(), 2);
        terminal.writer.write_all(b"0").unwrap();
        terminal.end_line();
        assert_eq!(terminal.position(), 5);
        assert_eq!(*terminal.output(), b"9\n10\n");
    }
}
