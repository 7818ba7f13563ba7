//! Keeps the request buffers of FUSE out of the heap.
//!
//! Each thread of a disk allocates 16 MiB of zeros, and uses little of it. Once glibc has freed such a block, it takes
//! the next ones from the heap and clears them, so that each mount would touch 256 MiB.

/// Makes the allocator map blocks of this size afresh. Other C libraries always do.
#[cfg_attr(
    target_env = "gnu",
    expect(unsafe_code, reason = "neither nix nor rustix wraps mallopt")
)]
pub(super) fn map_lazily() {
    #[cfg(target_env = "gnu")]
    for threshold in [nix::libc::M_MMAP_THRESHOLD, nix::libc::M_TRIM_THRESHOLD] {
        // SAFETY: the call takes no pointer, and changes only where later allocations come from.
        unsafe { nix::libc::mallopt(threshold, 8 << 20) };
    }
}
