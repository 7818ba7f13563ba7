//! Runs built-in clients against servers that demand a password.

use serde_json::{Value, json};

use super::{assert_has, prepare, require, shell, yaml};

fn suite(target: &Value) -> Value {
    json!({
        "suite": "test",
        "cluster": { "nodes": 1, "target": target },
        "workloads": yaml("[{ workload: { set: { read-ratio: 0.5 } }, clients: 1, rate: 50, timeout: 20s }]"),
        "phases": yaml("{ warm-up: 200ms, faults: 500ms, recovery: 500ms, quiesce: 1m }"),
        "faults": yaml("[{ kill: { at: 0s, lasting: 100ms } }]"),
        "timeouts": { "startup": "1m" },
    })
}

#[track_caller]
fn assert_valid(target: &Value) {
    prepare(&suite(target)).schism("run suite.yaml --seed 1", 0);
}

#[test]
#[ignore = "slow tier"]
fn the_redis_client_logs_in() {
    require::target(&["redis-server"]);
    assert_valid(&json!({
        "like": "redis",
        "start": shell("exec redis-server {{home|quote}}/redis.conf --requirepass 'made up'"),
        "login": { "password": "made up", "database": "2" },
    }));
}

#[test]
#[ignore = "slow tier"]
fn the_nats_client_logs_in() {
    require::target(&["nats-server"]);
    assert_valid(&json!({
        "like": "nats",
        "start": shell("exec nats-server --config {{home|quote}}/nats.conf --user app --pass made-up"),
        "login": { "user": "app", "password": "made-up" },
    }));
}

#[test]
#[ignore = "slow tier"]
fn the_etcd_client_logs_in() {
    require::target(&["etcd", "curl"]);
    let setup = r#"call() { curl -fsS --data "$2" http://{{ip}}:{{port}}/v3/auth/$1; }
        call user/add '{"name": "root", "password": "made-up"}'
        call user/grant '{"user": "root", "role": "root"}'
        call enable '{}'"#;
    assert_valid(
        &json!({ "like": "etcd", "setup": shell(setup), "login": { "password": "made-up" } }),
    );
}

#[test]
#[ignore = "slow tier"]
fn the_postgres_client_logs_in_and_creates_its_tables() {
    require::target(&["postgres"]);
    let start = r#"bin=$(dirname "$(readlink -f "$(command -v postgres)")")
        cd {{home|quote}}
        [ -e data/PG_VERSION ] || "$bin/initdb" -D data --username=user --pwfile=password --auth=scram-sha-256 --no-sync
        echo 'host all all all scram-sha-256' >data/pg_hba.conf
        exec "$bin/postgres" -D data -h {{ip}} -p {{port}} -k '' -F"#;
    assert_valid(&json!({
        "start": shell(start),
        "files": { "password": "made-up" },
        "client": "postgres",
        "login": { "user": "user", "password": "made-up" },
    }));
}

#[test]
#[ignore = "slow tier"]
fn a_login_from_a_service_needs_a_compose_file() {
    require::namespaces();
    let target = yaml(
        "{ start: [sh], client: redis, login: { password: { service: db, variable: PASSWORD } } }",
    );
    assert_has(
        &prepare(&suite(&target)).schism("run suite.yaml", 255).err,
        "`login.password` refers to a service",
    );
}
