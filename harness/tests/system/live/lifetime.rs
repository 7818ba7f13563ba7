//! Nothing outlives `schism up`: neither nodes nor the descendants of its commands.

use std::time::Duration;

use nix::sys::signal::{Signal, kill, killpg};
use nix::unistd::Pid;

use super::{Running, program, schism, socket_directory, workspace};
use crate::leftovers::{Machine, await_nothing_left};
use crate::require;
use crate::workspace::{SCHISM, assert_has, expect};

/// Starts an orphan in another session that ignores the usual signals.
const DAEMON: &str =
    r#"read -r _ < <(setsid -f sh -c 'trap "" HUP INT TERM; echo; exec sleep 300')"#;

fn assert_nothing_survives(
    network_mode: &str,
    stop: fn(Pid) -> nix::Result<()>,
    code: Option<i32>,
) {
    let before = Machine::now();
    let workspace = workspace();
    let mark = format!("live-{}", std::process::id());
    let start =
        |line: &str| Running::start(schism(&workspace, line).env("SCHISM_RUN", &mark), DAEMON);
    let mut cluster = start(&format!("up small.yaml --network-mode {network_mode}"));
    let mut attached = start("exec");
    expect(&mut schism(&workspace, "ctl pause n1"), 0);

    stop(Pid::from_raw(cluster.0.id().cast_signed())).unwrap();
    assert_eq!(cluster.exit_code(), code);
    await_nothing_left(&mark, &before, Duration::from_mins(1)).unwrap();
    assert_eq!(attached.exit_code(), Some(129));
    assert_has(&expect(&mut schism(&workspace, "ctl status"), 254).err, "no cluster is running");
    assert!(workspace.list(&socket_directory()).is_empty());
}

#[test]
#[ignore = "slow tier"]
fn nothing_survives_sigkill() {
    assert_nothing_survives("auto", |it| kill(it, Signal::SIGKILL), None);
}

#[test]
#[ignore = "slow tier"]
fn nothing_survives_sigkill_to_the_process_group_behind_relays() {
    assert_nothing_survives("relays", |it| killpg(it, Signal::SIGKILL), None);
}

#[test]
#[ignore = "slow tier"]
fn nothing_survives_sigint() {
    assert_nothing_survives("auto", |it| killpg(it, Signal::SIGINT), Some(255));
}

#[test]
#[ignore = "slow tier"]
fn ctrl_c_and_ctrl_z_in_the_shell_reach_only_its_job() {
    let workspace = workspace();
    let mut python = program(&workspace, require::program("python3"));
    expect(python.args(["-c", include_str!("terminal.py"), SCHISM]), 0);
}
