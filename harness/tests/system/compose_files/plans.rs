//! Tests plans and refusals, with saved output of Compose. They need neither Compose nor images.

use plan::Plan;
use serde_json::{Value, json};

use crate::workspace::{Workspace, assert_has, project};

pub(super) fn saved(mut services: Value) -> Workspace {
    for service in services.as_object_mut().unwrap().values_mut() {
        service["networks"] = json!({ "default": null });
    }
    let here = Workspace::empty();
    here.write("saved.json", &json!({ "name": "shop", "services": services }).to_string());
    here
}

#[test]
fn init_suggests_a_client_and_the_plan_has_the_names_of_the_services() {
    let here = saved(json!({
        "kv": { "image": "example/etcd:none", "scale": 2, "environment": { "PRICE": "$$5" }, "mem_limit": "1" },
        "leader": { "build": {} },
        "db-init": {},
        "agent": { "privileged": true },
    }));
    assert_has(&here.schism("init --compose saved.json", 0).out, "client: etcd");
    assert_eq!(here.list("."), ["saved.json", "suite.yaml"]);
    let printed = here.schism("run suite.yaml --plan-only", 0);
    assert_has(&printed.err, "does not apply `mem_limit` of kv");
    assert_has(&printed.out, "PRICE: $5\n");
    assert_eq!(
        Plan::parse("plan", &printed.out).unwrap().suite.node_names(),
        ["kv-1", "kv-2", "leader-1"]
    );
    assert_has(&here.schism("run suite.yaml", 255).err, "get it with `docker pull shop-db-init`");
}

#[test]
fn a_file_without_a_workload_gets_an_explanation_and_a_client_to_edit() {
    let here = saved(json!({ "db": {} }));
    assert_has(&here.schism("run saved.json", 254).err, "has no workload");
    here.schism("init tests --compose saved.json", 0);
    assert_eq!(here.list("tests"), ["adapter.py", "client.py", "suite.yaml"]);
    assert_has(&here.read("tests/suite.yaml"), "../saved.json");
}

#[test]
fn a_key_that_would_leave_the_sandbox_or_is_unknown_is_refused_by_name() {
    for (keys, message) in [
        (json!({ "network_mode": "host" }), "`network_mode: host` would leave"),
        (json!({ "deploy": { "replicas": "3" } }), "`deploy.replicas` must be a non-negative"),
        (json!({ "command": ["sleep", 5] }), "`command.*` must be a string"),
        (json!({ "ports": ["80:80"] }), "`ports.*` must be a map"),
        (json!({ "healthcheck": { "disable": "true" } }), "must be true or false"),
        (json!({ "devices": [{}] }), "`devices` would leave"),
        (json!({ "cap_add": ["CAP_SYS_ADMIN"] }), "SYS_ADMIN` would leave"),
        (
            json!({ "volumes": [{ "type": "bind", "source": "/none/docker.sock" }] }),
            "docker.sock` would leave",
        ),
        (json!({ "future_key": 1 }), "`future_key` is not supported"),
        (json!({ "command": "serve --fast" }), "`command` is not in the form"),
    ] {
        assert_has(&saved(json!({ "db": keys })).schism("run saved.json", 254).err, message);
    }
}

#[test]
fn version_1_of_resolved_services_is_read_and_a_later_one_is_refused() {
    let text =
        std::fs::read_to_string(project("harness/tests/system/compose_files/plan-1.yaml")).unwrap();
    assert_eq!(Plan::parse("plan", &text).unwrap().suite.node_names(), ["db"]);
    let error = Plan::parse("plan", &text.replace("version: 1", "version: 2")).unwrap_err();
    assert_has(&error.to_string(), "has version 2");
}
