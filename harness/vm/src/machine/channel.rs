//! The host's end of the shared memory and the doorbell.
//!
//! QEMU writes each byte of the debug console to a socket from the thread that runs the guest, and waits while the
//! socket is full. So the guest cannot finish a ring until the host reads it, which the host does after its reply.

use std::fs::File;
use std::io::ErrorKind::{Interrupted, WouldBlock};
use std::io::{Read, Write};
use std::os::unix::fs::FileExt;
use std::os::unix::net::UnixStream;
use std::time::Duration;

use anyhow::{Result, ensure};
use rustix::net::sockopt::set_socket_send_buffer_size;

use super::memory_file;
use crate::protocol::{DOORBELL_BYTES, Frame, MEMORY_BYTES, Memory};

pub(super) const WAIT_INTERVAL: Duration = Duration::from_millis(100);

pub(super) struct Channel {
    pub(super) memory: File,
    doorbell: UnixStream,
    /// The bytes of the last ring that are still to be read.
    unread_bytes: usize,
}

impl Channel {
    /// Also returns QEMU's end of the doorbell.
    pub(super) fn create() -> Result<(Channel, UnixStream)> {
        let (doorbell, mut sender) = UnixStream::pair()?;
        doorbell.set_read_timeout(Some(WAIT_INTERVAL))?;
        set_socket_send_buffer_size(&sender, 1)?;
        sender.set_nonblocking(true)?;
        let capacity = (0..DOORBELL_BYTES).take_while(|_| sender.write(&[0]).is_ok()).count();
        // The host reads the first byte of a ring before it replies.
        ensure!(
            capacity + 1 < DOORBELL_BYTES,
            "this kernel does not limit the buffer of a Unix socket as Linux does"
        );
        let memory = memory_file(&[])?;
        memory.set_len(MEMORY_BYTES as u64)?;
        Ok((Channel { memory, doorbell, unread_bytes: capacity }, sender))
    }

    /// Lets the guest continue, and returns its next request unless that takes longer than [`WAIT_INTERVAL`].
    pub(super) fn receive(&mut self) -> Result<Option<Frame>> {
        loop {
            match self.doorbell.read(&mut [0; DOORBELL_BYTES][..=self.unread_bytes]) {
                Ok(0) => {
                    std::thread::sleep(WAIT_INTERVAL);
                    return Ok(None);
                }
                Ok(count) if count <= self.unread_bytes => self.unread_bytes -= count,
                Ok(_) => {
                    self.unread_bytes = DOORBELL_BYTES - 1;
                    return self.memory.read_frame().map(Some);
                }
                Err(error) if matches!(error.kind(), WouldBlock | Interrupted) => return Ok(None),
                Err(error) => return Err(error.into()),
            }
        }
    }
}

impl Memory for File {
    fn load(&self, offset: usize, length: usize) -> Result<Vec<u8>> {
        let mut bytes = vec![0; length];
        self.read_exact_at(&mut bytes, offset as u64)?;
        Ok(bytes)
    }

    fn store(&self, offset: usize, bytes: &[u8]) -> Result<()> {
        Ok(self.write_all_at(bytes, offset as u64)?)
    }
}
