//! The thread and the system call behind a recorded operation.

use std::cell::RefCell;
use std::fmt;

use nix::libc;
use serde::{Deserialize, Serialize};

use super::{Effect, Operation};
use crate::disk::survival::SECTOR_BYTES;
use crate::process::thread::Thread;

thread_local! {
    /// A thread of the disk serves one request at a time.
    static CURRENT: RefCell<Option<Caller>> = const { RefCell::new(None) };
}

/// The origin of an operation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Caller {
    /// The thread's ID, or 0 for the kernel's writeback.
    pub thread: u32,
    /// The name of the system call, where `/proc` shows it.
    pub system_call: Option<String>,
    is_synchronous_write: bool,
    /// Tells the thread's calls of the `write` family apart.
    #[serde(skip)]
    write_number: Option<u64>,
}

impl Caller {
    pub(in crate::disk) fn identify(thread: u32) -> Caller {
        let found = Thread::find(thread);
        let registers = found.as_ref().and_then(Thread::registers);
        let name = registers.and_then(|it| {
            if it.program_counter == 0 { Some("io_uring_enter") } else { name_of(it.system_call) }
        });
        let writer = found.filter(|_| name.is_some_and(|it| it.contains("write")));
        Caller {
            thread,
            system_call: name.map(str::to_owned),
            is_synchronous_write: false,
            write_number: writer.and_then(|it| it.completed_writes()),
        }
    }

    pub(in crate::disk) fn is_asynchronous(&self) -> bool {
        self.system_call.as_ref().is_some_and(|it| it.starts_with("io_"))
    }

    /// Attributes the operations that this thread records from now on to the caller.
    pub(in crate::disk) fn make_current(self) {
        CURRENT.set(Some(self));
    }

    pub(in crate::disk) fn mark_synchronous_write() {
        CURRENT.set(CURRENT.take().map(|it| Caller { is_synchronous_write: true, ..it }));
    }

    pub(super) fn current() -> Option<Caller> {
        CURRENT.with_borrow(Clone::clone)
    }
}

impl Operation {
    /// Whether it is a write with `O_SYNC`, `O_DSYNC` or `RWF_DSYNC`, which a kill cannot separate from its sync.
    pub fn is_synchronous_write(&self) -> bool {
        self.caller.as_ref().is_some_and(|it| it.is_synchronous_write)
    }

    /// Whether it is a write that ends within a sector, and whose call may go on.
    ///
    /// FUSE ends a request where the program's buffer has a page fault. That is no place to tear a write.
    pub(super) fn may_continue(&self) -> bool {
        self.caller.as_ref().is_some_and(|it| it.write_number.is_some())
            && self.written().is_some_and(|it| !it.end.is_multiple_of(SECTOR_BYTES))
    }

    /// Extends this write by `next`, if that is the next part of the same call.
    pub(super) fn join(&mut self, next: &Operation) -> bool {
        let (Effect::Write { range, .. }, Some(more)) = (&mut self.effect, next.written()) else {
            return false;
        };
        let is_next_part = self.caller == next.caller && range.end == more.start;
        if is_next_part {
            range.end = more.end;
            self.number = next.number;
        }
        is_next_part
    }
}

impl fmt::Display for Caller {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.system_call {
            _ if self.thread == 0 => f.write_str("writeback of a memory map"),
            Some(name) => write!(f, "{name}, thread {}", self.thread),
            None => write!(f, "thread {}", self.thread),
        }
    }
}

fn name_of(number: libc::c_long) -> Option<&'static str> {
    macro_rules! find_among {
        ($($name:ident)*) => {
            $(if number == libc::$name {
                return stringify!($name).strip_prefix("SYS_");
            })*
        };
    }
    find_among! {
        SYS_write SYS_writev SYS_pwrite64 SYS_pwritev SYS_pwritev2 SYS_splice SYS_copy_file_range
        SYS_fsync SYS_fdatasync SYS_msync SYS_sync SYS_syncfs SYS_io_submit SYS_io_uring_enter
        SYS_openat SYS_openat2 SYS_mkdirat SYS_mknodat SYS_linkat SYS_symlinkat SYS_bind
        SYS_unlinkat SYS_renameat2 SYS_truncate SYS_ftruncate SYS_fallocate
    }
    #[cfg(target_arch = "x86_64")]
    find_among! {
        SYS_open SYS_creat SYS_mkdir SYS_mknod SYS_link SYS_symlink SYS_unlink SYS_rmdir
        SYS_rename SYS_renameat SYS_sendfile
    }
    None
}
