//! Finds QEMU, and builds its command line.

use std::fs::File;
use std::os::fd::{AsFd, AsRawFd};
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};
use rustix::io::{FdFlags, fcntl_setfd};
use sandbox::clock::find_program;

use super::{Mode, memory_file};
use crate::format::{Boot, Digests, digest_file};
use crate::protocol::{DOORBELL_PORT, MEMORY_BYTES, MEMORY_SLOT};
use crate::{gdb, guest};

const PROGRAM: &str = "qemu-system-x86_64";
const FIRMWARE: [&str; 4] = ["bios-256k.bin", "kvmvapic.bin", "linuxboot_dma.bin", "pvh.bin"];
/// x86-64-v3. The guest gets its randomness from RDRAND, which QEMU records.
const CPU: &str = "qemu64,family=6,-svm,+ssse3,+sse4.1,+sse4.2,+popcnt,+xsave,+xsaveopt,+avx,+avx2,+bmi1,+bmi2,+f16c,+fma,+abm,+movbe,+aes,+pclmulqdq,+rdrand";
const KERNEL_OPTIONS: &[&str] = &[
    "console=ttyS0 quiet panic=-1 oops=panic reboot=t",
    // A server that was killed for lack of memory would look like a crash.
    "sysctl.vm.panic_on_oom=2",
    // Servers reserve more address space than the guest has memory.
    "sysctl.vm.overcommit_memory=1",
    guest::RAM_DISK_OPTIONS,
    // These save instructions.
    "mitigations=off cryptomgr.notests init_on_alloc=0 tsc=reliable transparent_hugepage=never",
    "nowatchdog audit=0 lsm=capability cgroup_disable=memory,cpu,io,pressure psi=0 noreplace-smp",
    "nokaslr randomize_kstack_offset=off hardened_usercopy=off",
    "initcall_blacklist=init_acpi_pm_clocksource,tracer_init_tracefs,trace_eval_init",
    // Calibrating timers is a busy wait, which would take most of the boot time.
    "nolapic_timer no_timer_check tsc_early_khz=1000000",
    "LD_LIBRARY_PATH=/lib",
];

pub(crate) struct Qemu {
    program: PathBuf,
    pub(crate) version: String,
}

/// The files that QEMU inherits.
pub(super) struct Devices<'a> {
    pub(super) kernel: &'a File,
    pub(super) initramfs: &'a File,
    pub(super) memory: &'a File,
    pub(super) doorbell: &'a UnixStream,
    pub(super) execution: &'a File,
}

impl Qemu {
    pub(crate) fn find() -> Result<Qemu> {
        ensure!(cfg!(target_arch = "x86_64"), "recording needs an x86-64 machine");
        let program = find_program(PROGRAM.as_ref())
            .with_context(|| format!("there is no {PROGRAM} on the PATH"))?;
        let banner = query(Command::new(&program).arg("--version"))?;
        let version =
            banner.lines().next().unwrap_or_default().trim_start_matches("QEMU emulator version ");
        Ok(Qemu { version: version.to_owned(), program: std::path::absolute(program)? })
    }

    /// Loads the firmware and `kernel` into a machine with the CPU of a recording, and quits before it boots.
    pub(crate) fn try_start(&self, kernel: Option<&Path>) -> Result<()> {
        let options = format!(
            "-accel tcg -cpu {CPU} -nodefaults -no-user-config -nic none -display none -S -monitor stdio"
        );
        let mut command = Command::new(&self.program);
        command.current_dir("/").args(options.split(' ')).stdin(memory_file(b"quit\n")?);
        if let Some(kernel) = kernel {
            command.arg("-kernel").arg(kernel);
        }
        query(&mut command).map(drop)
    }

    /// Returns the digests of the emulator and its firmware.
    pub(crate) fn digests(&self) -> Result<Digests> {
        let mut digests = Digests::new();
        digests.insert(PROGRAM.to_owned(), digest_file(&self.program)?);
        // QEMU takes each file from the first directory that has it.
        for directory in query(Command::new(&self.program).args(["-L", "help"]))?.lines().rev() {
            for name in FIRMWARE {
                if let Ok(digest) = digest_file(&Path::new(directory).join(name)) {
                    digests.insert(name.to_owned(), digest);
                }
            }
        }
        Ok(digests)
    }

    pub(super) fn command(
        &self,
        boot: &Boot,
        devices: &Devices<'_>,
        mode: Mode<'_>,
    ) -> Result<Command> {
        let path = |file: &File| inherit(file).map(|number| format!("/proc/self/fd/{number}"));
        let direction = if mode == Mode::Record { "record" } else { "replay" };
        let options = [
            format!("-accel tcg -cpu {CPU} -smp 1 -m {}", boot.memory_mb),
            "-nodefaults -no-user-config -nic none -display none -no-reboot -serial stdio"
                .to_owned(),
            // An instruction takes a nanosecond, and idle time is skipped.
            format!("-icount shift=0,sleep=off,rr={direction},rrfile={}", path(devices.execution)?),
            format!("-rtc base={},clock=vm", boot.time.strftime("%Y-%m-%dT%H:%M:%S")),
            format!("-kernel {} -initrd {}", path(devices.kernel)?, path(devices.initramfs)?),
            format!(
                "-object memory-backend-file,id=shared,share=on,size={MEMORY_BYTES},mem-path={}",
                path(devices.memory)?
            ),
            format!("-device ivshmem-plain,memdev=shared,addr={MEMORY_SLOT}"),
            format!("-chardev socket,id=doorbell,fd={}", inherit(devices.doorbell)?),
            format!("-device isa-debugcon,chardev=doorbell,iobase={DOORBELL_PORT}"),
        ];
        let mut command = Command::new(&self.program);
        // QEMU prefers firmware in its working directory.
        command.current_dir("/").args(options.join(" ").split(' '));
        command.arg("-append").arg(format!(
            "{} {}=1",
            KERNEL_OPTIONS.join(" "),
            guest::INIT_VARIABLE
        ));
        if let Mode::Debug(directory) = mode {
            command.current_dir(directory).args([
                "-S",
                "-gdb",
                &format!("unix:{},server=on,wait=off", gdb::SOCKET),
            ]);
        }
        Ok(command)
    }
}

fn inherit(file: &dyn AsFd) -> Result<i32> {
    fcntl_setfd(file, FdFlags::empty())?;
    Ok(file.as_fd().as_raw_fd())
}

fn query(command: &mut Command) -> Result<String> {
    let output = command.output();
    let program = command.get_program();
    let output = output.with_context(|| format!("failed to start {}", program.display()))?;
    ensure!(
        output.status.success(),
        "{} failed: {}",
        program.display(),
        String::from_utf8_lossy(&output.stderr).trim()
    );
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}
