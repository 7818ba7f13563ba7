//! Memory maps, port I/O and kernel modules: all `unsafe` code of this crate.

#![expect(unsafe_code, reason = "mmap, ioperm, finit_module and the instruction `out`")]

use std::ffi::CStr;
use std::fs::File;
use std::os::fd::AsRawFd;
use std::ptr;
use std::sync::atomic::{AtomicU32, Ordering::Relaxed};

use anyhow::{Context, Result, ensure};
use nix::errno::Errno;
use nix::libc;

use crate::protocol::{MARKER_ADDRESS, MEMORY_BYTES, MEMORY_SLOT, Memory};

/// The memory that the guest shares with the host. It stays mapped.
pub(super) struct SharedMemory(*mut u8);

// SAFETY: the mapping belongs to the process, not to a thread.
unsafe impl Send for SharedMemory {}

impl SharedMemory {
    pub(super) fn map() -> Result<SharedMemory> {
        let path = format!("/sys/bus/pci/devices/0000:00:{MEMORY_SLOT:02x}.0/resource2");
        let file = File::options().read(true).write(true).open(&path).context(path)?;
        let protection = libc::PROT_READ | libc::PROT_WRITE;
        // SAFETY: the kernel chooses an unused address.
        let address = unsafe {
            libc::mmap(
                ptr::null_mut(),
                MEMORY_BYTES,
                protection,
                libc::MAP_SHARED,
                file.as_raw_fd(),
                0,
            )
        };
        Ok(SharedMemory(Errno::result(address).context("failed to map the shared memory")?.cast()))
    }
}

impl Memory for SharedMemory {
    fn load(&self, offset: usize, length: usize) -> Result<Vec<u8>> {
        ensure!(offset + length <= MEMORY_BYTES);
        // SAFETY: the range is mapped, and the host writes to it only during a ring.
        Ok(unsafe { std::slice::from_raw_parts(self.0.add(offset), length) }.to_vec())
    }

    fn store(&self, offset: usize, bytes: &[u8]) -> Result<()> {
        ensure!(offset + bytes.len() <= MEMORY_BYTES);
        // SAFETY: the range is mapped, and no reference points into it.
        unsafe { ptr::copy_nonoverlapping(bytes.as_ptr(), self.0.add(offset), bytes.len()) };
        Ok(())
    }
}

/// Returns when the host has replied.
#[cfg(target_arch = "x86_64")]
pub(super) fn ring_doorbell() -> Result<()> {
    use crate::protocol::{DOORBELL_BYTES, DOORBELL_PORT};
    // SAFETY: this only changes the calling thread's access to one port.
    Errno::result(unsafe {
        libc::syscall(libc::SYS_ioperm, usize::from(DOORBELL_PORT), 1_usize, 1)
    })?;
    for _ in 0..DOORBELL_BYTES {
        // SAFETY: the only effect is on the shared memory, which the compiler assumes that this may change.
        unsafe { std::arch::asm!("out dx, al", in("dx") DOORBELL_PORT, in("al") 0_u8) };
    }
    Ok(())
}

#[cfg(not(target_arch = "x86_64"))]
pub(super) fn ring_doorbell() -> Result<()> {
    anyhow::bail!("recording needs an x86-64 machine")
}

pub(super) fn load_module(file: &File, options: &CStr) -> nix::Result<()> {
    // SAFETY: the arguments are an open descriptor and a terminated string.
    Errno::result(unsafe {
        libc::syscall(libc::SYS_finit_module, file.as_raw_fd(), options.as_ptr(), 0)
    })
    .map(drop)
}

/// A byte for each line of the history, on which a debugger can set a watchpoint. Reading them allocates no memory.
pub(super) struct Markers {
    next: AtomicU32,
}

impl Markers {
    pub(super) fn map() -> Result<Markers> {
        let flags = libc::MAP_PRIVATE
            | libc::MAP_ANONYMOUS
            | libc::MAP_NORESERVE
            | libc::MAP_FIXED_NOREPLACE;
        // SAFETY: the call fails if anything is mapped there.
        let address = unsafe {
            libc::mmap(MARKER_ADDRESS as *mut _, 1 << u32::BITS, libc::PROT_READ, flags, -1, 0)
        };
        ensure!(address as usize == MARKER_ADDRESS, "failed to map the markers: {}", Errno::last());
        Ok(Markers { next: AtomicU32::new(0) })
    }

    pub(super) fn touch_next(&self) {
        let address = MARKER_ADDRESS + self.next.fetch_add(1, Relaxed) as usize;
        // SAFETY: the mapping has a byte for every `u32`, and is never removed.
        unsafe { (address as *const u8).read_volatile() };
    }
}
