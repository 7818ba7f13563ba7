//! Other databases, through their stock clients.

use super::{bash, schism, up, workspace};
use crate::compose_files::ASSEMBLE;
use crate::require;
use crate::workspace::{assert_has, expect};

#[test]
#[ignore = "slow tier"]
fn the_minority_of_etcd_refuses_a_write() {
    require::target(&["etcd", "etcdctl"]);
    require::fuse();
    let workspace = workspace();
    let script = r#"
        etcd() { etcdctl --endpoints "$1:2379" --command-timeout 2s "${@:2}"; }
        ctl await leader
        old=$(ctl partition leader | grep -oP '(?<=: )n\d(?= \|)|(?<=\| )n\d$')
        new=$(ctl await new-leader)
        exits 1 'deadline exceeded|timed out|leader' etcd $old put minority 1
        eventually prints OK etcd $new put majority 1
        ctl heal
        eventually prints majority etcd $old get majority
        ctl crash-point $old 'operations=[write]'
        crashes() { etcd $new put crash 1; ctl await exit $old --timeout 100ms; }
        eventually crashes"#;
    up(&workspace, "etcd", script, 0);
    let plan = workspace.schism("run runs/etcd/latest/suite.yaml --plan-only", 0);
    assert!(!plan.err.contains("warning"), "{}", plan.err);
    assert_has(&plan.out, "await: new-leader");
}

#[test]
#[ignore = "slow tier"]
fn the_cluster_client_of_redis_py_follows_a_failover_in_pytest() {
    require::target(&["redis-server", "python3-with-redis"]);
    let workspace = workspace();
    workspace.schism("init --pytest", 0);
    workspace.write("test_failover.py", include_str!("test_failover.py"));
    let line = "up redis-cluster -- python3-with-redis -m pytest --color=no";
    let output = expect(&mut schism(&workspace, line), 1).both();
    assert_has(&output, "FAILED test_failover.py::test_fails_with_active_faults");
    assert_has(&output, "1 failed, 2 passed in");
    let suite = workspace.read("runs/redis-cluster/latest/suite.yaml");
    assert_eq!(suite.matches("resume-clients:").count(), 3);
}

#[test]
#[ignore = "slow tier"]
fn a_compose_file_needs_no_workload() {
    require::target(&["bash", "perl"]);
    require::compose();
    let workspace = workspace();
    expect(workspace.program("sh").args(["-ec", ASSEMBLE]), 0);
    workspace.write(
        "compose.yaml",
        "services:\n  db-1: { image: shell.tar }\n  db-2: { image: shell.tar }\n",
    );
    let script = "
        prints $SCHISM_DB_2_HOST getent ahostsv4 db-2
        prints db-1,db-2 echo $SCHISM_NODE_NAMES
        ctl kill db-1
        prints 'db-1 [^d]* down' ctl status
        ctl heal";
    let mut command = schism(&workspace, "up compose.yaml");
    expect(command.env("XDG_CACHE_HOME", workspace.path("cache")).args(bash(script)), 0);
}

#[test]
#[ignore = "slow tier"]
fn convergence_waits_until_a_deposed_primary_follows() {
    require::target(&["redis-server"]);
    let script = "
        ctl kill leader
        ctl await new-leader
        ctl heal
        ctl await convergence
        test $(ctl status | grep -c leader) -le 1";
    up(&workspace(), "redis --without clock,disk", script, 0);
}
