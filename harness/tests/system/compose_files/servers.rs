//! Tests failover, membership and crash states with real servers as services.

use super::{ASSEMBLE, Project};
use crate::require;
use crate::workspace::{assert_has, expect};

/// Returns a project whose image also has `programs`.
fn project(programs: &[&str], services: &str, suite: &str) -> Project {
    require::programs(programs);
    let project = Project::new();
    let assemble = ASSEMBLE.replace("for name in", &format!("for name in {}", programs.join(" ")));
    expect(project.0.program("sh").args(["-ec", &assemble.replace("xargs", "xargs -r")]), 0);
    project.0.write("compose.yaml", &format!("services:{services}"));
    project.0.write("suite.yaml", suite);
    project
}

#[test]
#[ignore = "slow tier"]
fn a_replica_is_promoted_and_other_services_are_left_alone() {
    let services = "
  app: { image: shell.tar, command: ['echo start; exec sleep 600'] }
  primary: &redis { image: shell.tar, entrypoint: /entry, volumes: [./entry:/entry:ro] }
  copy: { <<: *redis, command: [primary], scale: 2, depends_on: [primary] }";
    let suite = r#"
suite: test
cluster:
  target:
    compose: { file: compose.yaml, servers: [primary, copy] }
    client: redis-wait
    port: 6379
    promote: ["{{exec}}", redis-cli, replicaof, "no", one]
workloads: [{ workload: { set: { checkers: [lost-writes] } }, clients: 2, rate: 20, timeout: 2s }]
"#;
    let project = project(&["redis-server", "redis-cli"], services, suite);
    project.0.script(
        "entry",
        r#"leader=$(cat "$SCHISM_HOME/leader" || echo $1)
exec redis-server --protected-mode no --repl-diskless-sync-delay 0 ${leader:+--replicaof $leader 6379}"#,
    );
    project.0.script(
        "steps",
        "schism ctl kill primary && schism ctl await new-leader && schism ctl heal",
    );
    expect(
        project
            .command("up suite.yaml -- ./steps")
            .env("SCHISM_SOCKETS", project.0.path("sockets")),
        0,
    );
    assert_has(
        &project.0.read("runs/test/latest/history.jsonl"),
        r#""from":"primary","to":"copy-"#,
    );
    assert_eq!(project.log("app"), "start\n");
}

#[test]
#[ignore = "slow tier"]
fn an_etcd_member_is_replaced_by_a_spare_service() {
    let services = "
  kv: { image: shell.tar, scale: 4, entrypoint: /entry, volumes: [./entry:/entry:ro, /data] }
  web: { image: shell.tar }";
    let suite = r#"
suite: test
cluster:
  spares: 1
  target:
    compose: { file: compose.yaml, servers: [kv] }
    client: etcd
    port: 2379
    files:
      peers: "{% for m in members + spares %}kv{{loop.index - 1}}={{m.node}}=http://{{m.ip}}:2380 {% endfor %} ip={{ip}}"
    membership:
      list: [sh, member, "{{ip}}", list, "{}"]
      add: [sh, member, "{{ip}}", add, '{"peerURLs": ["http://{{subject.ip}}:2380"]}']
      remove: [sh, remove, "{{ip}}", "{{subject.node}}"]
workloads: [{ workload: { register: {} }, clients: 2, rate: 20, timeout: 2s }]
phases: { warm-up: 500ms, faults: 4s, recovery: 500ms, quiesce: 1m }
faults: [{ replace: { nodes: kv-3, at: 0s, lasting: 4s } }]"#;
    require::programs(&["curl"]);
    let project = project(&["etcd"], services, suite);
    project.0.script("member", r#"curl -sSf -m 3 -d "$3" "http://$1:2379/v3/cluster/member/$2""#);
    project.0.script(
        "remove",
        r#"id=$(sh member $1 list {} | grep -o '"ID":"[0-9]*","name":"'$2 | cut -d, -f1); sh member $1 remove "{$id}""#,
    );
    project.0.script(
        "entry",
        r#". "$SCHISM_HOME/peers"; third=$kv3 state=new
if test -e "$SCHISM_HOME/wiped"; then third=$kv4 state=existing; fi
exec etcd --name $HOSTNAME --data-dir /data/etcd --strict-reconfig-check=false \
  --listen-client-urls http://$ip:2379 --advertise-client-urls http://$ip:2379 \
  --listen-peer-urls http://$ip:2380 --initial-advertise-peer-urls http://$ip:2380 \
  --initial-cluster $kv1,$kv2,$third --initial-cluster-state $state"#,
    );
    project.run(0);
    assert_has(&project.log("kv-4"), "ready to serve client requests");
}

#[test]
#[ignore = "slow tier"]
fn one_service_gets_recorded_crash_states() {
    require::fuse();
    let services = "
  db: { image: shell.tar, entrypoint: sh /entry, restart: always, volumes: [./entry:/entry:ro, ./redis.conf:/redis.conf:ro, /data] }";
    let suite = "
suite: test
cluster: { settle: true, target: { compose: compose.yaml, client: redis, port: 6379 } }
workloads: [{ workload: { set: {} }, clients: 1, rate: 20, timeout: 20s }]
phases: { warm-up: 100ms, faults: 1s, recovery: 0s, quiesce: 30s }";
    let here = project(&["redis-server", "redis-check-aof"], services, suite).0;
    // Redis does not start on a log that ends in zeros.
    here.write("entry", "echo y | redis-check-aof --fix /data/appendonlydir/*.manifest; exec redis-server /redis.conf");
    for (fsync, verdict) in [("no", 1), ("always", 0)] {
        let config =
            format!("protected-mode no\ndir /data\nsave ''\nappendonly yes\nappendfsync {fsync}\n");
        here.write("redis.conf", &config);
        let mut command =
            here.command("crash-points suite.yaml --depth 1 --window 200ms --no-call-stacks");
        let output = expect(command.env("XDG_CACHE_HOME", here.path("cache")), verdict).both();
        assert!(!output.contains("live run"), "{output}");
    }
}
