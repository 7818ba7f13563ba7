//! Prerequisites of tests. Each function returns if the machine meets one, and else skips the test.

use std::env;
use std::fs::File;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::Command;

use crate::runner::skip;
use crate::workspace::Workspace;

/// Requires a program, given by an absolute path or found on `PATH`. Returns its path.
pub(crate) fn program(name: &str) -> PathBuf {
    let path = env::var_os("PATH").unwrap_or_default();
    let found =
        env::split_paths(&path).map(|directory| directory.join(name)).find(|it| it.is_file());
    found.unwrap_or_else(|| skip(format!("{name} is not installed")))
}

pub(crate) fn programs(names: &[&str]) {
    for name in names {
        program(name);
    }
}

/// Requires that runs can isolate their nodes in network namespaces.
pub(crate) fn namespaces() {
    // Trying QEMU and a kernel would slow down every test.
    let workspace = Workspace::empty();
    let hidden = [("PATH", "/nowhere"), ("SCHISM_KERNEL", "/nowhere")];
    let report = workspace.command("doctor").envs(hidden).output().unwrap().stdout;
    if String::from_utf8_lossy(&report).contains("relays (loopback)") {
        skip("this machine refuses network namespaces; see `schism doctor`");
    }
}

/// Requires the programs of an external target, and the namespaces in which it runs.
pub(crate) fn target(names: &[&str]) {
    programs(names);
    namespaces();
}

/// Requires that the current user has all capabilities in a new user namespace.
pub(crate) fn user_namespaces() {
    unshare(&mut Command::new("unshare"), "this machine refuses user namespaces");
}

/// Requires that root can become `user`, and that this user can create namespaces.
pub(crate) fn namespaces_for(user: u32) {
    unshare(
        Command::new("unshare").uid(user).gid(user),
        "this machine refuses namespaces to ordinary users",
    );
}

fn unshare(command: &mut Command, reason: &str) {
    programs(&["unshare"]);
    let output = command.args(["--map-root-user", "--mount", "true"]).output();
    if !output.is_ok_and(|it| it.status.success()) {
        skip(reason);
    }
}

/// Requires FUSE, through which disk faults reach external targets.
pub(crate) fn fuse() {
    if let Err(error) = File::options().read(true).write(true).open("/dev/fuse") {
        skip(format!("failed to open /dev/fuse: {error}"));
    }
}

/// Requires QEMU and a kernel for `--record`.
pub(crate) fn virtual_machine() {
    let (_, report) = Workspace::empty().try_schism("doctor");
    if let Some(line) =
        report.lines().find(|line| line.starts_with("missing") && line.contains("--record"))
    {
        skip(line);
    }
}

pub(crate) fn root() {
    if !nix::unistd::getuid().is_root() {
        skip("this test needs root");
    }
}

/// Requires Compose 2 or later, and returns its command.
pub(crate) fn compose() -> &'static str {
    let works = |command: &&str| {
        let output =
            Command::new("sh").args(["-c", &format!("{command} version --short")]).output();
        output.is_ok_and(|it| it.status.success() && !it.stdout.starts_with(b"1."))
    };
    ["docker compose", "docker-compose"]
        .into_iter()
        .find(works)
        .unwrap_or_else(|| skip("Compose 2 is not installed"))
}
