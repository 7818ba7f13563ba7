//! Makes a program enter a new user namespace as it starts.
//!
//! Only a process itself can do that, and only while it has one thread. So it is traced through its `execve`, and
//! repeats the instruction of its first system call with the registers of `unshare`.
//!
//! Source: ptrace(2).

#![expect(unsafe_code, reason = "nix wraps registers only for some C libraries")]

use nix::errno::Errno;
use nix::libc::{self, c_long};
use nix::unistd::Pid;

/// Where a system call has its values in the kernel's array of registers.
struct Convention {
    number: usize,
    argument: usize,
    result: usize,
    program_counter: usize,
    instruction_bytes: u64,
}

/// Seccomp filters are installed only on x86-64 and aarch64.
const CONVENTION: Convention = if cfg!(target_arch = "x86_64") {
    Convention { number: 10, argument: 14, result: 10, program_counter: 16, instruction_bytes: 2 }
} else {
    Convention { number: 8, argument: 0, result: 0, program_counter: 32, instruction_bytes: 4 }
};
const SYSTEM_CALL_STOP: i32 = libc::SIGTRAP | 0x80;

type Registers = [u64; 34];

/// A thread that this thread traces until the value is dropped. *Requires* that this thread has no children.
pub(super) struct Tracee {
    pub(super) pid: Pid,
    /// The signals that arrived meanwhile.
    deferred: Vec<i32>,
}

impl Tracee {
    pub(super) fn seize(pid: Pid) -> nix::Result<Tracee> {
        let tracee = Tracee { pid, deferred: Vec::new() };
        let options = libc::PTRACE_O_TRACEEXEC | libc::PTRACE_O_TRACESYSGOOD;
        tracee.request(libc::PTRACE_SEIZE.into(), options.into())?;
        Ok(tracee)
    }

    /// Waits for the end of the current `execve`. Returns whether that has succeeded.
    pub(super) fn await_exec(&mut self) -> nix::Result<bool> {
        // This fails if the thread has already taken the id of its process.
        let _ = self.request(libc::PTRACE_INTERRUPT.into(), 0);
        Ok(self.await_stop()? >> 8 == libc::PTRACE_EVENT_EXEC)
    }

    /// *Requires* a successful [`Tracee::await_exec`].
    pub(super) fn unshare_user_namespace(&mut self) -> nix::Result<()> {
        // The exit of `execve`, and the entry and exit of the first call.
        self.advance(3)?;
        let saved = self.transfer(libc::PTRACE_GETREGSET.into(), [0; 34])?;
        let mut call = saved;
        call[CONVENTION.number] = libc::SYS_unshare as u64;
        call[CONVENTION.argument] = libc::CLONE_NEWUSER as u64;
        call[CONVENTION.program_counter] -= CONVENTION.instruction_bytes;
        self.transfer(libc::PTRACE_SETREGSET.into(), call)?;
        self.advance(2)?;
        let result = self.transfer(libc::PTRACE_GETREGSET.into(), call)?[CONVENTION.result];
        self.transfer(libc::PTRACE_SETREGSET.into(), saved)?;
        if result == 0 { Ok(()) } else { Err(Errno::from_raw(result.wrapping_neg() as i32)) }
    }

    /// Runs through this many entries and exits of system calls.
    fn advance(&mut self, mut stops: u32) -> nix::Result<()> {
        while stops > 0 {
            // If it was killed, the wait reports that, and hands it back to its parent.
            let _ = self.request(libc::PTRACE_SYSCALL.into(), 0);
            stops -= u32::from(self.await_stop()? == SYSTEM_CALL_STOP);
        }
        Ok(())
    }

    /// Returns the signal of the stop, with the ptrace event in the second byte.
    fn await_stop(&mut self) -> nix::Result<i32> {
        let mut status = 0;
        // SAFETY: the kernel writes one integer.
        let pid = unsafe { libc::waitpid(-1, &raw mut status, libc::__WALL | libc::__WNOTHREAD) };
        self.pid = Pid::from_raw(Errno::result(pid)?);
        if !libc::WIFSTOPPED(status) {
            return Err(Errno::ESRCH);
        }
        let stop = status >> 8;
        if self.deferred.contains(&stop)
            && [libc::SIGSEGV, libc::SIGILL, libc::SIGBUS].contains(&stop)
        {
            // The program faults before its first system call.
            return Err(Errno::ENOEXEC);
        }
        self.deferred.extend((stop < 0x80).then_some(stop));
        Ok(stop)
    }

    fn request(&self, request: c_long, value: c_long) -> nix::Result<c_long> {
        let pid = c_long::from(self.pid.as_raw());
        // SAFETY: the callers' requests take no pointer.
        Errno::result(unsafe { libc::syscall(libc::SYS_ptrace, request, pid, 0_usize, value) })
    }

    fn transfer(&self, request: c_long, mut registers: Registers) -> nix::Result<Registers> {
        let mut buffer = libc::iovec {
            iov_base: registers.as_mut_ptr().cast(),
            iov_len: size_of::<Registers>(),
        };
        let pid = c_long::from(self.pid.as_raw());
        let set = c_long::from(libc::NT_PRSTATUS);
        // SAFETY: the kernel accesses at most `iov_len` bytes of `registers`.
        Errno::result(unsafe {
            libc::syscall(libc::SYS_ptrace, request, pid, set, &raw mut buffer)
        })?;
        Ok(registers)
    }
}

impl Drop for Tracee {
    fn drop(&mut self) {
        if self.request(libc::PTRACE_DETACH.into(), 0).is_err() {
            // A killed tracee stays a zombie until its tracer has waited for it.
            let _ = self.await_stop();
            return;
        }
        for signal in &self.deferred {
            // SAFETY: the call takes no pointer.
            unsafe { libc::kill(self.pid.as_raw(), *signal) };
        }
    }
}
