//! Unwinds the stack of a thread with gdb.
//!
//! A debugger cannot stop a thread that waits for FUSE. So the thread gets a SIGSTOP during its request, which
//! takes effect when its system call returns, and gdb attaches then.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use super::Frame;
use crate::mutex::locked;
use crate::process::thread::{Registers, Thread};

pub(super) const PROGRAM: &str = "gdb";
const TIMEOUT: Duration = Duration::from_secs(45);
/// No scripts from the program, no downloads, and no values of arguments, which may be secrets.
const SETTINGS: [&str; 6] = [
    "set auto-load off",
    "set debuginfod enabled off",
    "set print frame-arguments presence",
    "set print address off",
    "set filename-display absolute",
    "set width 0",
];

#[derive(Default)]
pub(super) struct Debugger {
    stopped: Mutex<Stopped>,
    /// A process can have only one debugger.
    attached: Mutex<()>,
}

/// A SIGCONT resumes a whole process, so threads continue only when all stacks are taken.
#[derive(Default)]
struct Stopped {
    threads: Vec<Pid>,
    finished: usize,
}

impl Debugger {
    /// Stops a thread at the end of its system call, and writes its backtrace to `files` in the background.
    pub(super) fn capture(self: Arc<Self>, id: u32, files: Vec<PathBuf>) {
        // gdb looks a thread up in `/proc` by its ID.
        let Some(thread) = Thread::find(id).filter(|it| it.directory.ends_with(id.to_string()))
        else {
            return;
        };
        let Some(registers) = thread.registers().filter(|it| it.program_counter != 0) else {
            return;
        };
        if thread.status("Tgid:") == Some(std::process::id().to_string()) {
            return;
        }
        let pid = Pid::from_raw(id.cast_signed());
        locked(&self.stopped).threads.push(pid);
        let _ = kill(pid, Signal::SIGSTOP);
        std::thread::spawn(move || {
            let _exclusive = self.attached.lock();
            if stops_at(&thread, registers) && write_backtrace(pid, &files[0]).is_ok() {
                for file in &files[1..] {
                    let _ = fs::copy(&files[0], file);
                }
            }
            let mut stopped = locked(&self.stopped);
            stopped.finished += 1;
            if stopped.finished == stopped.threads.len() {
                for pid in std::mem::take(&mut *stopped).threads {
                    let _ = kill(pid, Signal::SIGCONT);
                }
            }
        });
    }
}

/// Waits until `thread` stops, and returns whether it is still in the same call.
fn stops_at(thread: &Thread, registers: Registers) -> bool {
    wait_until(&mut || matches!(thread.status("State:").as_deref(), None | Some("T" | "t" | "Z")))
        && thread.registers() == Some(registers)
}

fn write_backtrace(thread: Pid, file: &Path) -> io::Result<()> {
    let mut gdb = Command::new(PROGRAM)
        .args(["-batch", "-nx", "-p", &thread.to_string(), "-ex", "backtrace 48"])
        .args(SETTINGS.into_iter().flat_map(|it| ["-iex", it]))
        .env("LC_ALL", "C.UTF-8")
        .stdin(Stdio::null())
        .stdout(File::create(file)?)
        .stderr(Stdio::null())
        .spawn()?;
    wait_until(&mut || !matches!(gdb.try_wait(), Ok(None)));
    let _ = gdb.kill();
    gdb.wait().map(drop)
}

fn wait_until(condition: &mut dyn FnMut() -> bool) -> bool {
    let start = Instant::now();
    while start.elapsed() < TIMEOUT {
        if condition() {
            return true;
        }
        std::thread::sleep(Duration::from_millis(5));
    }
    false
}

/// Parses lines such as `#1  append (...) at /src/log.c:12`.
pub(super) fn parse(output: &str) -> Vec<Frame> {
    output.lines().filter_map(parse_frame).collect()
}

fn parse_frame(line: &str) -> Option<Frame> {
    let text = line.strip_prefix('#')?.split_once(' ')?.1.trim().replace(char::is_control, "?");
    let (function, place) = text.rsplit_once(" (...)").or_else(|| text.rsplit_once(" ()"))?;
    let source = place.strip_prefix(" at ").and_then(|it| it.rsplit_once(':'));
    let library = place.strip_prefix(" from ").map(|it| it.trim_start_matches("target:"));
    Some(Frame {
        function: function.to_owned(),
        file: source.map(|(file, _)| file).or(library).map(str::to_owned),
        line: source.and_then(|(_, line)| line.parse().ok()),
    })
}
