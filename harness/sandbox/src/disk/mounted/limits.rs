//! What a disk cannot observe. A report lists each as not checked if the program has used it.

pub(super) const MAPPED_STORES: &str = "intermediate contents of a memory map, because its pages are recorded only at syncs and closes";
pub(super) const ASYNCHRONOUS_IO: &str =
    "other orders of concurrent io_uring or AIO requests, such as an fsync that overtakes a write";
pub(super) const UNSEEN_CALLS: &str = "some writes during an fsync, early writeback of mapped pages, and \
    O_TMPFILE, for calls that could not be intercepted";
pub(super) const UNKNOWN_RANGES: &str = "the range of a sync whose system call could not be identified, which made its whole file durable";
pub(super) const REFUSED_PTRACE: &str =
    "writes during an fsync, which had to wait for it because ptrace was refused";
pub(super) const FOREIGN_SYNCFS: &str =
    "the effect of syncfs on another file system, which makes nothing durable here";
pub(super) const ENCLOSING_SYNCFS: &str = "a data directory on a file system of its own, which the program's syncfs of a path outside it would miss";
pub(super) const REFUSED_TMPFILE: &str =
    "code that uses O_TMPFILE, because such a file could not be created";
pub(super) const REFUSED_FALLOCATE: &str =
    "code that collapses, inserts or unshares ranges with fallocate, which failed with EOPNOTSUPP";
pub(super) const ATTRIBUTES: &str =
    "lost changes of modes, owners and extended attributes, which no crash state undoes";

/// The limits that a live run lists too.
pub(super) const OF_LIVE_RUNS: [&str; 3] = [UNKNOWN_RANGES, REFUSED_PTRACE, REFUSED_FALLOCATE];
