//! What the calls of `schism ctl` do to the bundled store, and who can make them.

use std::fs::{self, Permissions};
use std::os::unix::fs::{MetadataExt, PermissionsExt, chown};
use std::os::unix::process::CommandExt;

use super::{Running, SMALL, bash, program, schism, socket_directory, up, workspace};
use crate::require;
use crate::users::{NOBODY, install};
use crate::workspace::{SCHISM, assert_has, expect};

/// A write reaches the other side of a partition only after the heal.
const PARTITION: &str = r"
    ctl partition n1,n2
    prints OK resp $SCHISM_N1 SET register:1 new
    prints '^.-1$' resp $SCHISM_N3_HOST:$SCHISM_N3_PORT GET register:1
    ctl heal
    ctl await convergence
    prints new resp ${SCHISM_NODES##*,} GET register:1";

#[test]
#[ignore = "slow tier"]
fn relays_take_over_where_namespaces_are_refused() {
    require::user_namespaces();
    let workspace = workspace();
    let limited = r#"echo 0 >/proc/sys/user/max_net_namespaces && exec "$0" "$@""#;
    let script = format!("exits 254 'needs network namespaces' ctl reset n1 {PARTITION}");
    let mut command = program(&workspace, "unshare");
    command.args([
        "--map-root-user",
        "sh",
        "-c",
        limited,
        &workspace.local_schism(),
        "up",
        "small.yaml",
    ]);
    assert_has(&expect(command.args(bash(&script)), 0).err, "relays");
}

#[test]
#[ignore = "slow tier"]
fn an_ordinary_user_keeps_their_identity_and_their_socket_to_themselves() {
    require::root();
    require::namespaces_for(NOBODY);
    let workspace = workspace();
    install(SCHISM.as_ref(), &workspace.path("schism"));
    for file in ["", "small.yaml", "prelude.sh"] {
        chown(workspace.path(file), Some(NOBODY), Some(NOBODY)).unwrap();
    }
    fs::set_permissions(workspace.path(""), Permissions::from_mode(0o755)).unwrap();
    let as_user = |user: u32, line: &str| {
        let mut command = program(&workspace, workspace.path("schism"));
        command.uid(user).gid(user).env("PATH", "/usr/bin:/bin").env_remove("TMPDIR");
        command.args(line.split(' '));
        command
    };
    let identity = "prints ^65534$ id -u; test -O small.yaml; prints PONG resp n3:6379 PING";
    let cluster = Running::start(&mut as_user(NOBODY, "up small.yaml"), identity);
    let script = format!("{identity}; schism exec true {PARTITION}");
    expect(as_user(NOBODY, "exec").args(bash(&script)), 0);

    assert_has(&expect(&mut as_user(NOBODY - 1, "ctl kill n1"), 254).err, "Permission denied");
    let socket = workspace.path(&socket_directory()).join("small");
    assert_eq!(socket.metadata().unwrap().mode() & 0o777, 0o600);
    cluster.finish();
}

#[test]
fn a_socket_directory_that_others_can_enter_is_refused() {
    let workspace = workspace();
    let directory = workspace.path(&socket_directory());
    fs::create_dir(&directory).unwrap();
    fs::set_permissions(&directory, Permissions::from_mode(0o755)).unwrap();
    assert_has(&up(&workspace, "small.yaml", "true", 254), "mode 700");
}

#[test]
fn a_wrong_call_changes_nothing() {
    let workspace = workspace();
    let script = r#"
        prints '"label":"kill-1"' ctl kill n1 --json
        exits 254 '"error":".*no node `n9`' ctl kill n2,n9 --json
        exits 254 'kill-1 already affects n1' ctl kill n2 n1
        exits 254 'neither a call nor a fault' ctl kil n2
        exits 254 'unknown field `colour`' ctl kill n2 colour=red
        exits 254 'needs a target with a leader' ctl kill leader
        exits 254 twice ctl partition n1,n2 n2
        exits 254 'no program' ctl restart n2 program=./missing
        exits 254 'one node at a time' ctl wipe n2,n3
        exits 254 'in use' ctl pause n2 as=kill-1
        exits 254 'without clock' ctl clock n2 'skews=[{offset: {by: 1s}}]'
        exits 254 'none of the active faults: .kill-1' ctl heal n2
        exits 254 'not a regular expression' ctl await log '('
        exits 254 'none runs' ctl await operations 1
        eventually prints 'n1 [^n]* down.*n2 [^n]* up.*n3 [^n]* up.*kill-1: n1$' ctl status"#;
    up(&workspace, "small.yaml --without clock", script, 0);
    assert_eq!(workspace.history("small").faults().len(), 1);
    assert_eq!(workspace.read("runs/small/latest/suite.yaml").matches("start:").count(), 1);
}

#[test]
#[ignore = "slow tier"]
fn a_wait_blocks_no_other_call_and_ends_with_its_client() {
    let workspace = workspace();
    let script = r"
        schism ctl await exit n2 & waiting=$!
        schism ctl await exit n3 & abandoned=$!
        exits 1 'timed out' ctl await exit n1 --timeout 300ms
        kill -9 $abandoned; wait $abandoned || true
        ctl kill n2
        wait $waiting
        ctl heal n2
        ctl await log . nodes=n2
        ctl kill n3
        ctl status";
    up(&workspace, "small.yaml", script, 0);
    assert_eq!(workspace.read("runs/small/latest/suite.yaml").matches("exit:").count(), 1);
}

#[test]
#[ignore = "slow tier"]
fn several_clusters_run_side_by_side() {
    let workspace = workspace();
    let call = |line: &str, code| expect(&mut schism(&workspace, line), code).both();
    let first = Running::start(&mut schism(&workspace, "up small.yaml"), "true");
    let second = Running::start(&mut schism(&workspace, "up small.yaml"), "ctl kill n2");
    assert_has(&call("ctl status", 254), "--cluster: small, small-2");
    assert_has(&call("up --name small -- true", 254), "already running");
    assert_has(&call("ctl status --cluster small", 0), "no active faults");
    first.finish();
    assert_has(&call("ctl status", 0), "kill-1: n2");
    assert_has(&call("exec no-such-program", 127), "failed to start no-such-program");
    second.finish();
    assert!(workspace.list(&socket_directory()).is_empty());
}

#[test]
#[ignore = "slow tier"]
fn every_fault_of_the_registry_takes_effect_or_says_why_not() {
    require::namespaces();
    let workspace = workspace();
    workspace.write(
        "faults.yaml",
        "suite: faults
cluster:
  nodes: 4
  memtable-bytes: 4096
  keyspaces: { register: { policy: register, n: 3, r: 2, w: 2 } }
timeouts: { startup: 2m }
workloads: [{ workload: { register: { keys: 20 } }, clients: 8, rate: 100, timeout: 5s }]",
    );
    let script = include_str!("every_fault.sh");
    for entry in plan::fault::catalogue() {
        assert_has(&format!("{script}{MEMBERSHIP}"), &format!(" {}", entry.kind));
    }
    // The command without an effect makes the run unknown.
    up(&workspace, "faults.yaml", script, 2);

    workspace.schism("run runs/faults/latest/suite.yaml --plan-only", 0);
}

const MEMBERSHIP: &str = "
    ctl join n4 --timeout 3m
    prints 'n4 [^n]* (up|unavailable)' ctl status
    ctl reweigh n1 weight=2 --timeout 3m
    ctl replace n2 --timeout 3m
    ctl leave n3 --timeout 3m
    ctl remove n4 --timeout 3m
    prints 'n3 [^n]* spare.n4 [^n]* spare.*no active faults' ctl status";

#[test]
#[ignore = "slow tier"]
fn a_membership_change_is_complete_when_its_call_returns() {
    let workspace = workspace();
    let suite = SMALL
        .replace("nodes: 3", "nodes: 5\n  spares: 2")
        .replace("n: 3, r: 1, w: 1", "n: 2, r: 1, w: 2");
    workspace.write("small.yaml", &suite);
    up(&workspace, "small.yaml", MEMBERSHIP, 0);
}

/// Runs `script` on three nodes under a workload. The session must be valid, and its saved suite accepted.
fn assert_valid_session(cluster: &str, script: &str) {
    let workspace = workspace();
    let suite = format!(
        "suite: steps
cluster: {{ nodes: 3, timeout: 2s, {cluster} }}
timeouts: {{ startup: 2m }}
workloads: [{{ workload: {{ register: {{ keys: 10 }} }}, clients: 3, rate: 50, timeout: 5s }}]"
    );
    workspace.write("steps.yaml", &suite);
    up(&workspace, "steps.yaml", &format!("ctl await operations 40\n{script}"), 0);
    workspace.schism("run runs/steps/latest/suite.yaml --plan-only", 0);
}

#[test]
#[ignore = "slow tier"]
fn a_session_is_checked_with_its_last_configuration() {
    assert_valid_session(
        "keyspaces: { register: { policy: register, n: 3, r: 2, w: 2 } }",
        "ctl reconfigure keyspaces.register.n=2
        ctl heal --timeout 3m
        exits 254 'must be from 1 to n' ctl reconfigure keyspaces.register.w=3",
    );
}

#[test]
#[ignore = "slow tier"]
fn a_session_corrupts_only_a_minority() {
    assert_valid_session(
        "keyspaces: { register: { policy: register, n: 3, r: 2, w: 2 } }",
        "ctl file-corruption n2
        ctl heal --timeout 3m
        exits 254 'not a minority' ctl file-corruption n3
        exits 254 'cannot be combined' ctl wipe n1",
    );
}

#[test]
#[ignore = "slow tier"]
fn a_lost_data_centre_is_rebuilt_when_its_call_returns() {
    assert_valid_session(
        "datacentres: { east: [n1], west: [n2], north: [n3] }, \
         keyspaces: { register: { policy: register, n: 1, r: QUORUM, w: QUORUM } }",
        "ctl lose-datacentre 'datacentres=[west]' --timeout 3m
        prints 'no active faults' ctl status",
    );
}
