//! A text file that is appended to through a shared memory mapping.
//!
//! A line costs no system call, and survives SIGKILL in the page cache. A buffer would lose the last moments before a
//! kill, which matter most. The file grows by `write` ahead of the lines, so that a full disk is an error, and no SIGBUS.

#![expect(unsafe_code, reason = "the standard library has no memory mappings")]

use std::fs::File;
use std::os::fd::AsRawFd as _;
use std::os::unix::fs::FileExt as _;
use std::path::Path;
use std::sync::atomic::{Ordering, compiler_fence};
use std::{io, ptr, slice};

use nix::libc;

static PADDING: [u8; 32 << 10] = [b' '; _];

pub(super) struct MappedFile {
    file: File,
    mapping: *mut libc::c_void,
    capacity: usize,
    /// The mapped bytes that exist in the file. Never above `capacity`.
    allocated: usize,
    /// The bytes before the padding.
    used: usize,
}

// SAFETY: the mapping belongs to this value alone, and to no thread.
unsafe impl Send for MappedFile {}

impl MappedFile {
    /// Opens or creates a file that grows up to `capacity` bytes. Fails while another process has it open.
    pub(super) fn open(path: &Path, capacity: usize) -> io::Result<MappedFile> {
        let file =
            File::options().read(true).write(true).create(true).truncate(false).open(path)?;
        file.try_lock()?;
        let allocated = capacity.min(file.metadata()?.len() as usize);
        let access = libc::PROT_READ | libc::PROT_WRITE;
        // SAFETY: the kernel chooses the address, so no existing memory is replaced.
        let mapping = unsafe {
            libc::mmap(ptr::null_mut(), capacity, access, libc::MAP_SHARED, file.as_raw_fd(), 0)
        };
        if mapping == libc::MAP_FAILED {
            return Err(io::Error::last_os_error());
        }
        let mut mapped = MappedFile { file, mapping, capacity, allocated, used: 0 };
        let bytes = mapped.bytes();
        let used = bytes.iter().rposition(|it| *it == b'\n').map_or(0, |at| at + 1);
        bytes[used..].fill(b' ');
        mapped.used = used;
        Ok(mapped)
    }

    pub(super) fn used(&self) -> usize {
        self.used
    }

    /// Returns the lines and the padding.
    pub(super) fn bytes(&mut self) -> &mut [u8] {
        // SAFETY: these bytes are mapped and exist in the file, and its lock keeps other writers away.
        unsafe { slice::from_raw_parts_mut(self.mapping.cast(), self.allocated) }
    }

    /// Appends a line with its line feed, and returns the offset of that line feed.
    pub(super) fn append(&mut self, line: &[u8]) -> io::Result<usize> {
        let range = self.used..self.used + line.len();
        while self.allocated < range.end {
            self.grow()?;
        }
        self.used = range.end;
        let target = &mut self.bytes()[range];
        target[1..].copy_from_slice(&line[1..]);
        // The first byte comes last, so a line that a kill interrupts begins with a space.
        compiler_fence(Ordering::SeqCst);
        target[0] = line[0];
        Ok(self.used - 1)
    }

    /// Overwrites the last field of the line for which [`MappedFile::append`] returned `line_end`.
    pub(super) fn update(&mut self, line_end: usize, field: &[u8]) {
        self.bytes()[line_end - field.len()..line_end].copy_from_slice(field);
    }

    #[cold]
    fn grow(&mut self) -> io::Result<()> {
        let growth = PADDING.len().min(self.capacity - self.allocated);
        if growth == 0 {
            return Err(io::ErrorKind::FileTooLarge.into());
        }
        self.file.write_all_at(&PADDING[..growth], self.allocated as u64)?;
        self.allocated += growth;
        Ok(())
    }
}

impl Drop for MappedFile {
    fn drop(&mut self) {
        // SAFETY: this is the mapping of `open`, and no slice of it outlives `self`.
        unsafe { libc::munmap(self.mapping, self.capacity) };
        // A child between `fork` and `exec` would keep the lock.
        let _ = self.file.unlock();
    }
}
