//! Tests of the import, on what `docker compose config --format json` writes.

use serde_json::json;

use super::*;

fn import(services: &Value) -> Result<Project> {
    let networks = json!({ "default": { "ipam": { "config": [{ "subnet": "10.5.0.0/29" }] } } });
    let options = serde_json::from_value(json!({ "file": "compose.yaml" }))?;
    project(&json!({ "name": "shop", "services": services, "networks": networks }), &options)
}

#[test]
fn replicas_get_the_addresses_that_are_not_fixed() {
    let services = |replicas: u32| {
        json!({
            "app": { "image": "app", "scale": replicas, "networks": { "default": null } },
            "db": { "image": "db", "networks": { "default": { "ipv4_address": "10.5.0.3" } } },
        })
    };
    let containers = import(&services(4)).unwrap().containers;
    let last_bytes: Vec<u8> = containers.iter().map(|it| it.address.octets()[3]).collect();
    assert_eq!(last_bytes, [2, 4, 5, 6, 3]);
    let error = import(&services(5)).unwrap_err();
    assert_eq!(error.to_string(), "the subnet 10.5.0.0/29 is too small");
}

#[test]
fn a_service_that_would_leave_the_sandbox_is_refused_by_name() {
    for (key, value) in [
        ("privileged", json!(true)),
        ("network_mode", json!("host")),
        ("cap_add", json!(["cap_sys_admin"])),
        ("volumes", json!([{ "type": "bind", "source": "/proc/sys", "target": "/host" }])),
    ] {
        let error =
            import(&json!({ "db": { "image": "db", key: value } })).unwrap_err().to_string();
        assert!(error.starts_with(&format!("service `db`: `{key}")), "{error}");
        assert!(error.contains("would leave the sandbox"), "{error}");
    }
}

#[test]
fn a_limit_is_ignored_with_a_warning() {
    let db = json!({ "image": "db", "mem_limit": "1024", "privileged": false, "x-owner": "ops" });
    assert_eq!(import(&json!({ "db": db })).unwrap().ignored, ["`mem_limit` of db"]);
}

#[test]
fn an_external_volume_and_the_host_gateway_keep_their_service() {
    let volumes = json!([{ "type": "volume", "source": "data", "target": "/data" }]);
    let db = json!({ "image": "db", "volumes": volumes, "extra_hosts": ["host=host-gateway"] });
    let config = json!({ "services": { "db": db }, "volumes": { "data": { "external": true } } });
    let project = project(&config, &Options::default()).unwrap();
    assert_eq!(project.containers[0].extra_hosts, ["10.66.0.254 host"]);
    assert_eq!(
        project.ignored,
        ["`extra_hosts: host-gateway` of db", "the content of the external volume data"]
    );
}
