//! Shortens the scheduler's time slice of the threads that serve a recording.
//!
//! A write between the entry of a sync and its handler counts as synced. On a loaded machine, each thread on that
//! path would wait milliseconds for a CPU. With a short slice it runs sooner, but gets no more CPU time.
//!
//! Source: Linux, `Documentation/scheduler/sched-eevdf.rst`. Kernels before 6.12 ignore the request.

use nix::libc;

/// The kernel's minimum.
const SHORT_NANOS: u64 = 100_000;
const DEFAULT_NANOS: u64 = 0;

/// While this exists, the current thread has a short slice, and the threads that it starts keep one.
pub(in crate::disk) struct ShortSlice;

impl ShortSlice {
    pub(in crate::disk) fn request() -> ShortSlice {
        set_slice(SHORT_NANOS);
        ShortSlice
    }
}

impl Drop for ShortSlice {
    fn drop(&mut self) {
        set_slice(DEFAULT_NANOS);
    }
}

#[expect(unsafe_code, reason = "neither nix nor rustix wraps sched_setattr")]
fn set_slice(nanos: u64) {
    // SAFETY: the structure holds only integers, and the kernel is given its size.
    unsafe {
        let mut attributes: libc::sched_attr = std::mem::zeroed();
        let size = size_of::<libc::sched_attr>();
        if libc::syscall(libc::SYS_sched_getattr, 0, &raw mut attributes, size, 0) == 0 {
            attributes.sched_runtime = nanos;
            libc::syscall(libc::SYS_sched_setattr, 0, &raw const attributes, 0);
        }
    }
}
