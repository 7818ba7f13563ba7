//! Tests what happens before a guest boots, with a script in the place of QEMU.

use std::process::Command;
use std::time::Duration;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use super::Background;
use crate::leftovers::{Machine, await_nothing_left, processes_of};
use crate::require;
use crate::workspace::{Workspace, assert_has, expect};

/// Has a QEMU that runs `script`, and a recording of version 1 in which each file contains `abc`.
fn prepare(script: &str) -> Workspace {
    let workspace = Workspace::new();
    let qemu = format!("[ $# -gt 2 ] || exec echo QEMU emulator version 1.0\n{script}");
    workspace.script("bin/qemu-system-x86_64", &qemu);
    for file in ["boot/vmlinuz-1", "lib/modules/1/fuse.ko", "server"] {
        workspace.write(file, "abc");
    }
    for part in ["execution", "replies", "processes.json"] {
        workspace.write(&format!("run/recording/{part}"), "abc");
    }
    workspace.write("run/recording/manifest.json", include_str!("manifest-v1.json"));
    workspace
}

fn command(workspace: &Workspace, line: &str) -> Command {
    let mut command = workspace.command(line);
    command.env("PATH", "bin:/usr/bin:/bin").env("SCHISM_KERNEL", "boot/vmlinuz-1");
    command
}

#[test]
fn a_replay_names_what_differs_from_the_recording_and_starts_nothing() {
    for (file, content, message) in [
        ("server", "abd", "server has changed"),
        ("boot/vmlinuz-1", "abd", "boot/vmlinuz-1 has changed"),
        ("run/recording/execution", "ab", "execution is truncated"),
        ("run/recording/replies", "", "replies is truncated"),
        ("run/recording/manifest.json", "{", "manifest.json is truncated"),
        ("run/recording/manifest.json", r#"{"version":2}"#, "needs a newer schism"),
        ("bin/qemu-system-x86_64", "#!/bin/sh\necho 2.0", "needs QEMU 1.0, but the PATH has 2.0"),
        ("unrelated", "", "qemu-system-x86_64 differs"),
    ] {
        let workspace = prepare("");
        workspace.write(file, content);
        assert_has(&expect(&mut command(&workspace, "replay --exact run"), 254).err, message);
        assert!(!workspace.path("runs").exists());
    }
    let workspace = Workspace::empty();
    assert_has(&workspace.schism("replay --exact .", 254).err, "is no run directory");
    workspace.write("plan.yaml", "");
    assert_has(&workspace.schism("replay --exact .", 254).err, "--record --times");
}

#[test]
fn missing_tools_are_named_with_their_packages() {
    let workspace = prepare("");
    for (variable, package) in [("PATH", "e2fsprogs"), ("SCHISM_KERNEL", "a kernel package")] {
        for (line, code) in [("doctor", 0), ("run good.yaml --record --seeds 2", 255)] {
            assert_has(
                &expect(command(&workspace, line).env(variable, "/nowhere"), code).both(),
                package,
            );
        }
    }
    assert!(!workspace.path("runs").exists());
}

#[test]
fn the_doctor_starts_qemu_with_a_kernel_that_is_beside_its_modules() {
    require::programs(&["/sbin/mke2fs"]);
    for (script, line) in [
        ("", "modules/2/vmlinuz loads into QEMU; 1 modules read"),
        ("exit 1", "missing QEMU"),
        ("case $* in *-kernel*) exit 1; esac", "missing kernel"),
    ] {
        let workspace = prepare(script);
        workspace.write("modules/2/vmlinuz", "abc");
        workspace.write("modules/2/kernel/fuse.ko", "abc");
        let mut doctor = command(&workspace, "doctor");
        assert_has(&expect(doctor.env("SCHISM_KERNEL", "modules/2/vmlinuz"), 0).out, line);
    }
}

#[test]
fn the_doctor_names_the_packages_of_this_distribution() {
    require::user_namespaces();
    let workspace = Workspace::empty();
    let script = "mount --bind release /etc/os-release && PATH=/nowhere SCHISM_KERNEL=/nowhere exec \"$0\" doctor";
    for (release, advice) in [
        ("ID=debian", "apt install linux-image-amd64"),
        ("ID_LIKE=debian\nID=ubuntu", "chmod a+r /boot/vmlinuz-*"),
        ("ID=\"opensuse-leap\"\nID_LIKE=\"suse opensuse\"", "zypper install qemu-x86"),
        ("ID=rocky\nID_LIKE='rhel centos fedora'", "remedy: install qemu-system-x86_64"),
    ] {
        workspace.write("release", release);
        let mut doctor = workspace.program("unshare");
        doctor.args(["--map-root-user", "--mount", "sh", "-c", script, &workspace.local_schism()]);
        assert_has(&expect(&mut doctor, 0).out, advice);
    }
}

#[test]
#[ignore = "slow tier"]
fn a_guest_that_hangs_or_dies_gives_no_verdict() {
    for (script, seconds, message) in [
        ("exec sleep 600", "1", "the guest hangs"),
        ("echo no memory slot", "60", "no memory slot"),
    ] {
        let workspace = prepare(script);
        let mut run = command(&workspace, "run good.yaml --record");
        assert_has(&expect(run.env("SCHISM_GUEST_TIMEOUT", seconds), 255).err, message);
        assert_has(&workspace.schism("replay --exact runs/good/latest", 254).err, "incomplete");
    }
}

#[test]
#[ignore = "slow tier"]
fn no_signal_leaves_qemu_behind() {
    let (before, mark) = (Machine::now(), format!("recording-{}", std::process::id()));
    for signal in [Signal::SIGINT, Signal::SIGKILL] {
        let workspace = prepare("exec sleep 600");
        let mut run = Background::start(
            &workspace,
            command(&workspace, "run good.yaml --record").env("SCHISM_RUN", &mark),
        );
        run.await_output("booting");
        assert!(processes_of(&mark).len() > 1);
        kill(Pid::from_raw(run.process.id().cast_signed()), signal).unwrap();
        await_nothing_left(&mark, &before, Duration::from_mins(1)).unwrap();
    }
}
