//! Runs the harness and all its nodes in one container, in each network mode.

use std::fs::File;

use super::engine::{BUNDLED_STORE, Containers, ETCD, docker, suite};
use crate::workspace::{SCHISM, Workspace, assert_has, expect};

/// Asserts that `suite` is valid, and runs in the network `mode`, with the options for `purpose`.
fn assert_valid(purpose: &str, suite: &str, mode: &str) {
    let (containers, here) = (Containers::start(1, purpose), Workspace::new());
    containers.install(SCHISM);
    if suite.contains(ETCD) {
        containers.install("etcd");
    }
    here.write("suite.yaml", suite);
    let mut run = docker(&format!("exec -i -w /tmp {} sh -c", containers.names[0]));
    run.arg("cat >suite.yaml && schism run suite.yaml --seed 1");
    let printed = expect(run.stdin(File::open(here.path("suite.yaml")).unwrap()), 0);
    assert_has(&printed.out, mode);
    assert_has(&printed.out, "3 faults, 3 with evidence");
}

#[test]
#[ignore = "slow tier"]
fn a_default_container_uses_relays() {
    assert_valid("relays", &suite(BUNDLED_STORE, "power-loss"), "relays (loopback)");
}

#[test]
#[ignore = "slow tier"]
fn capabilities_allow_namespaces_external_targets_and_resets() {
    assert_valid("namespaces", &suite(ETCD, "reset"), "namespaces (root)");
}

#[test]
#[ignore = "slow tier"]
fn an_unconfined_container_allows_user_namespaces() {
    assert_valid("namespaces, without capabilities", &suite(ETCD, "kill"), "namespaces (user)");
}

#[test]
#[ignore = "slow tier"]
fn fuse_allows_disk_faults_of_external_targets() {
    assert_valid("namespaces, with FUSE", &suite(ETCD, "power-loss"), "namespaces (root)");
}
