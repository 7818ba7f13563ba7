//! What the peers and clients of a node see when it loses power.

use super::{up, workspace};
use crate::require;
use crate::workspace::Workspace;

/// Returns a workspace with a suite of two nodes that run `start`.
fn with_suite(start: &str) -> Workspace {
    require::target(&["python3"]);
    require::fuse();
    let here = workspace();
    here.write("server.py", include_str!("power/server.py"));
    here.write("observe.py", include_str!("power/observe.py"));
    let target = format!(
        "{{ start: {start}, ready: {{ tcp: '{{{{ip}}}}:7000' }}, client: {{ command: ['true'] }} }}"
    );
    let suite = format!("suite: power\npcap: true\ncluster: {{ nodes: 2, target: {target} }}");
    here.write("suite.yaml", &suite);
    here
}

const SERVER: &str = "[python3, -S, server.py, '{{data}}']";

#[test]
#[ignore = "slow tier"]
fn every_fault_that_cuts_the_power_silences_its_node() {
    up(&with_suite(SERVER), "suite.yaml", "python3 observe.py silent", 0);
}

#[test]
#[ignore = "slow tier"]
fn the_bundled_store_is_silent_at_a_crash_point_only_with_a_power_loss() {
    let here = with_suite(SERVER);
    here.write("small.yaml", &here.read("small.yaml").replace("sync: 1s", "sync: always"));
    up(&here, "small.yaml", "python3 observe.py bundled", 0);
}
