//! Several ready-made targets in one cluster, and their connection strings.

use std::fs;

use super::{schism, up, workspace};
use crate::require;
use crate::workspace::{assert_has, expect, project};

/// The database is not on the first nodes, and the service finds it only through `DATABASE_URL`.
const SERVICE: &str = r#"suite: service
cluster:
  nodes: 4
  target:
    client: { command: [python3, client.py] }
    roles:
      - name: db
        nodes: [n2, n3, n4]
        like: postgres
        files: { more.conf: "synchronous_standby_names = 'ANY 1 ({{members|map(attribute='node')|join(', ')}})'" }
        setup: [psql, "{{connection.DATABASE_URL}}", -c, "CREATE TABLE prices (key text PRIMARY KEY, value bigint)"]
      - name: api
        nodes: [n1]
        start: [python3-with-redis, register_service.py, "{{ip}}", "{{port}}"]
workloads: [{ workload: { register: {} }, clients: 2, rate: 20 }]
phases: { warm-up: 1s, faults: 2m, recovery: 1s, quiesce: 1m }
faults:
  - scenario:
      at: 0s
      lasting: 2m
      steps:
        - start: { kill: { nodes: "leader:db" } }
        - await: { new-leader-of: db }
        - stop: kill
"#;

#[test]
#[ignore = "slow tier"]
fn a_cache_aside_race_fails_in_pytest_and_passes_with_its_fix() {
    require::target(&["redis-server", "postgres", "python3-with-redis"]);
    let workspace = workspace();
    workspace.schism("init --pytest", 0);
    let racy = fs::read_to_string(project("ci/examples/cache-aside/test_cache_aside.py")).unwrap();
    assert!(racy.lines().count() < 40);
    workspace.write("test_1_racy.py", &racy);
    workspace
        .write("test_2_fixed.py", &racy.replace("cache.delete(item)", "cache.set(item, price)"));
    let line = "up redis postgres --without clock,disk -- python3-with-redis -m pytest --color=no";
    let output = expect(&mut schism(&workspace, line), 1).both();
    assert_has(&output, "FAILED test_1_racy.py");
    assert_has(&output, "assert 3 == 4");
    assert_has(&output, "1 failed, 1 passed in");
}

#[test]
#[ignore = "slow tier"]
fn each_target_of_a_shared_cluster_fails_over_by_itself() {
    require::target(&["redis-server", "redis-cli", "postgres", "psql"]);
    let workspace = workspace();
    let script = r#"
        sql() { psql "$DATABASE_URL" --no-psqlrc -Atc "$1"; }
        host() { local name=SCHISM_${1^^}_HOST; echo "${!name}"; }
        prints 'n4  postgres .* leader' ctl status
        prints "^$SCHISM_N1,$SCHISM_N2,$SCHISM_N3$" echo $SCHISM_REDIS_NODES
        exits 254 'no role `mysql`' ctl await leader:mysql
        sql 'CREATE TABLE kept AS SELECT 7'
        eventually schism exec sh -c 'redis-cli -u $REDIS_URL SET kept 7 | grep OK'
        ctl await convergence
        ctl kill n4
        ctl kill leader:redis
        cache=$(ctl await new-leader:redis)
        database=$(ctl await new-leader:postgres)
        prints '^n[123] n[56]$' echo $cache $database
        prints "^$database$" ctl await leader:postgres
        eventually prints "$(host $database)" sql 'SELECT inet_server_addr()'
        prints '^7$' sql 'SELECT * FROM kept'
        prints "@$(host $database):5432/" schism exec printenv DATABASE_PRIMARY_URL
        primary() { redis-cli -u "redis://${REDIS_SENTINELS%%,*}" SENTINEL get-master-addr-by-name $REDIS_SENTINEL_SERVICE; }
        ctl heal
        eventually prints "$(host $cache)" primary
        prints '^7$' redis-cli -h $cache GET kept
        test ! -e $SCHISM_RUN_DIRECTORY/nodes/n1/leader"#;
    up(&workspace, "redis postgres --without clock,disk", script, 0);
    let plan = workspace.schism("run runs/redis-postgres/latest/suite.yaml --plan-only", 0);
    assert_has(&plan.out, "new-leader-of: postgres");
}

#[test]
#[ignore = "slow tier"]
fn a_service_survives_the_failover_of_the_postgres_in_its_role() {
    require::target(&["postgres", "psql", "python3", "python3-with-redis"]);
    let workspace = workspace();
    workspace.write("register_service.py", include_str!("register_service.py"));
    fs::copy(project("ci/examples/own-server/client.py"), workspace.path("client.py")).unwrap();
    workspace.write("service.yaml", SERVICE);
    let script = "ctl kill leader:db; ctl await new-leader; ctl heal";
    assert_has(&up(&workspace, "service.yaml --without clock,disk", script, 0), "Valid");
    assert_has(&workspace.read("runs/service/latest/history.jsonl"), r#""from":"n2""#);
}

#[test]
fn the_bundled_store_exports_a_url_that_replaces_the_users_own() {
    let workspace = workspace();
    let mut command = schism(&workspace, "up small.yaml");
    command.env("REDIS_URL", "redis://elsewhere");
    expect(command.args(super::bash("prints PONG resp ${REDIS_URL#redis://} PING")), 0);
}

#[test]
fn targets_that_cannot_share_a_cluster_are_refused() {
    let workspace = workspace();
    for (sources, error) in [
        ("redis pytest", "A command goes after `--`"),
        ("small.yaml redis", "`small.yaml` is no target"),
        ("redis schism", "schism is not defined in YAML"),
        ("mongodb-sharded redis", "has roles of its own"),
    ] {
        assert_has(&up(&workspace, sources, "true", 254), error);
    }
    for (from, to, error) in [
        ("like: postgres", "like: postgress", "there is no target `postgress`"),
        ("like: postgres", "like: postgres\n        clients: true", "`api` serves clients too"),
        ("like: postgres", "like: postgres\n        job: true", "cannot be combined with `job`"),
        ("name: api", "name: api\n        connection: { A-B: x }", "must consist of letters"),
        ("name: api", "name: api\n        connection: { A: '{{ipp}}' }", "no value `ipp`"),
        ("new-leader-of: db", "new-leader-of: bd", "there is no role `bd`"),
    ] {
        workspace.write("wrong.yaml", &SERVICE.replace(from, to));
        assert_has(&workspace.schism("run wrong.yaml --plan-only", 254).err, error);
    }
}

#[test]
#[ignore = "slow tier"]
fn a_replica_of_postgres_copies_again_if_the_primary_loses_power_meanwhile() {
    require::target(&["postgres", "psql"]);
    require::fuse();
    let workspace = workspace();
    workspace.write("two.yaml", "suite: two\ncluster: { nodes: 2, target: postgres }\n");
    let script = "
        ctl wipe n2
        ctl heal --no-wait
        ctl await log 'checkpoint complete' nodes=n1
        ctl power-loss n1
        ctl heal power-loss
        ctl await convergence";
    up(&workspace, "two.yaml --without clock", script, 0);
}

#[test]
#[ignore = "slow tier"]
fn the_exit_of_a_sentinel_is_a_crash_of_its_node() {
    require::target(&["redis-server", "redis-cli"]);
    let script = "
        redis-cli -h n2 -p 26379 shutdown
        eventually prints 'n2 .*crashed' ctl status";
    let output = up(&workspace(), "redis --without clock,disk", script, 1);
    assert_has(&output, "the Sentinel has exited with code 0");
}
