//! Inspects one thread of another process through `/proc`.
//!
//! Source: `proc_pid_syscall(5)`, `proc_pid_io(5)`, `pidfd_open(2)`.

use std::fs::{self, File};
use std::os::fd::AsRawFd;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use nix::libc;
use rustix::process::{Pid, PidfdFlags, pidfd_open};

/// Needs Linux 6.9.
const PIDFD_THREAD: PidfdFlags = PidfdFlags::from_bits_retain(libc::O_EXCL as u32);

#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Thread {
    pub(crate) directory: PathBuf,
}

/// The registers of a blocked thread.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct Registers {
    /// -1 outside of a system call.
    pub(crate) system_call: libc::c_long,
    /// The first two arguments of that call.
    pub(crate) arguments: [u64; 2],
    stack_pointer: u64,
    /// 0 for a thread that runs only in the kernel.
    pub(crate) program_counter: u64,
}

impl Registers {
    /// Parses `/proc/PID/syscall`. Returns `None` if the thread is running.
    fn parse(line: &str) -> Option<Registers> {
        let words: Vec<&str> = line.split_whitespace().collect();
        let [number, arguments @ .., stack, counter] = &words[..] else { return None };
        let argument = |index: usize| arguments.get(index).and_then(|it| parse_hex(it));
        Some(Registers {
            system_call: number.parse().ok()?,
            arguments: [0, 1].map(|index| argument(index).unwrap_or(0)),
            stack_pointer: parse_hex(stack)?,
            program_counter: parse_hex(counter)?,
        })
    }
}

impl Thread {
    /// Finds a thread by its ID in our PID namespace, which may differ from that of `/proc`.
    pub(crate) fn find(id: u32) -> Option<Thread> {
        let pid = Pid::from_raw(id.cast_signed())?;
        let name = if crate::isolation::inside().is_none_or(|it| it.own_proc) {
            id.to_string()
        } else {
            let pidfd = pidfd_open(pid, PIDFD_THREAD)
                .or_else(|_| pidfd_open(pid, PidfdFlags::empty()))
                .ok()?;
            read_field(Path::new(&format!("/proc/self/fdinfo/{}", pidfd.as_raw_fd())), "Pid:")?
        };
        Some(Thread { directory: Path::new("/proc").join(name) })
    }

    pub(crate) fn group(&self) -> Vec<Thread> {
        let entries = fs::read_dir(self.directory.join("task")).into_iter().flatten().flatten();
        entries.map(|it| Thread { directory: Path::new("/proc").join(it.file_name()) }).collect()
    }

    pub(crate) fn read(&self, file: &str) -> Option<String> {
        Some(String::from_utf8_lossy(&fs::read(self.directory.join(file)).ok()?).into_owned())
    }

    /// Returns the first word after `key` in its status.
    pub(crate) fn status(&self, key: &str) -> Option<String> {
        read_field(&self.directory.join("status"), key)
    }

    /// Returns how many calls of the `write` family it has completed, if the kernel counts them.
    pub(crate) fn completed_writes(&self) -> Option<u64> {
        // The file `io` of its own directory has the sum of all threads.
        let task = self.directory.join("task").join(self.directory.file_name()?);
        read_field(&task.join("io"), "syscw:")?.parse().ok()
    }

    /// Whether it runs, or waits only for a CPU, a disk or FUSE.
    pub(crate) fn is_active(&self) -> bool {
        let waits_for_fuse = || {
            self.read("wchan")
                .is_some_and(|it| it.contains("request_wait_answer") || it.contains("fuse_"))
        };
        let runs = || matches!(self.status("State:").as_deref(), Some("R" | "D"));
        // A thread that writes alternates between the two states.
        runs() || waits_for_fuse() || runs()
    }

    pub(crate) fn registers_if_blocked(&self) -> Option<Registers> {
        Registers::parse(&self.read("syscall")?)
    }

    /// Waits until the thread blocks, which it may do only after its request has reached us.
    pub(crate) fn registers(&self) -> Option<Registers> {
        for attempt in 0..200 {
            if let Some(registers) = Registers::parse(&self.read("syscall")?) {
                return Some(registers);
            }
            std::thread::sleep(Duration::from_micros(50 * attempt));
        }
        None
    }

    pub(crate) fn memory(&self, address: u64, length: usize) -> Option<Vec<u8>> {
        let mut bytes = vec![0; length];
        let count =
            File::open(self.directory.join("mem")).ok()?.read_at(&mut bytes, address).ok()?;
        bytes.truncate(count);
        Some(bytes)
    }

    /// Returns a path to one of its descriptors, or to its working directory for `AT_FDCWD`.
    pub(crate) fn descriptor(&self, argument: u64) -> PathBuf {
        match argument as i32 {
            libc::AT_FDCWD => self.directory.join("cwd"),
            number => self.directory.join(format!("fd/{number}")),
        }
    }
}

pub(crate) fn parse_hex(text: &str) -> Option<u64> {
    u64::from_str_radix(text.trim_start_matches("0x"), 16).ok()
}

pub(super) fn read_field(file: &Path, key: &str) -> Option<String> {
    let bytes = fs::read(file).ok()?;
    let text = String::from_utf8_lossy(&bytes);
    text.lines().find_map(|it| it.strip_prefix(key))?.split_whitespace().next().map(str::to_owned)
}
