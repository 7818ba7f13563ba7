//! Sorts the keys of a service: applied, irrelevant, ignored with a warning, or refused. An unknown key is refused.

use std::path::Path;

use serde_json::Value;

use super::{entries, items, text, type_check, words};

const APPLIED: &str = "cap_add command configs container_name depends_on deploy domainname entrypoint environment expose \
    extra_hosts group_add healthcheck hostname image links networks ports post_start restart scale secrets stdin_open stop_grace_period \
    stop_signal tmpfs user volumes working_dir";
/// These concern only Docker's own tools. Every container has an init process.
const IRRELEVANT: &str = "annotations attach build develop init labels logging platform profiles pull_policy pull_refresh_after";
/// Mostly limits, without which a correct service stays correct.
const IGNORED: &str = "blkio_config cap_add cap_drop cgroup_parent cpu_count cpu_percent cpu_period cpu_quota cpu_shares \
    cpus cpuset dns dns_opt dns_search mac_address mem_limit mem_reservation mem_swappiness memswap_limit \
    oom_kill_disable oom_score_adj pids_limit read_only security_opt shm_size storage_opt sysctls tty ulimits";
const OUTSIDE_SANDBOX: &str =
    "device_cgroup_rules devices external_links gpus privileged use_api_socket";
const ADMIN_CAPABILITIES: &str = "ALL NET_ADMIN SYS_ADMIN SYS_MODULE SYS_RAWIO SYS_TIME";

fn has(list: &str, word: &str) -> bool {
    list.split(' ').any(|it| it == word)
}

fn is_set(value: &Value) -> bool {
    !value.is_null() && value != false
}

/// Returns why a service cannot run.
pub(crate) fn refusal(config: &Value, keys: &Value) -> Option<String> {
    let outside = |what: &str| Some(format!("`{what}` would leave the sandbox"));
    for (key, value) in entries(keys) {
        let is_known =
            [APPLIED, IRRELEVANT, IGNORED].iter().any(|it| has(it, key)) || key.starts_with("x-");
        if is_known || !is_set(value) || has("private shareable", text(value)) {
            continue;
        }
        return match value.as_str() {
            Some("host") => outside(&format!("{key}: host")),
            _ if has(OUTSIDE_SANDBOX, key) => outside(key),
            _ => Some(format!("`{key}` is not supported")),
        };
    }
    if let Some(name) = words(&keys["cap_add"])
        .iter()
        .find(|it| has(ADMIN_CAPABILITIES, it.to_uppercase().trim_start_matches("CAP_")))
    {
        return outside(&format!("cap_add: {name}"));
    }
    for hook in items(&keys["post_start"]) {
        if let Some((key, _)) = entries(hook).iter().find(|(key, _)| !has("command user", key)) {
            return Some(format!("`post_start.{key}` is not supported"));
        }
    }
    if is_set(&keys["deploy"]["resources"]["reservations"]["devices"]) {
        return outside("deploy.resources.reservations.devices");
    }
    type_check::mismatch(config, keys)
        .or_else(|| refused_network(config, keys))
        .or_else(|| items(&keys["volumes"]).iter().find_map(|it| refused_mount(config, it)))
}

fn refused_network(config: &Value, keys: &Value) -> Option<String> {
    let networks = entries(&keys["networks"]);
    for (name, attachment) in &networks {
        let driver = config["networks"][name]["driver"].as_str().unwrap_or("bridge");
        if !has("bridge overlay default", driver) {
            return Some(format!(
                "the network `{name}` with `driver: {driver}` would leave the sandbox"
            ));
        }
        if let Some((key, _)) = entries(attachment)
            .iter()
            .find(|(key, _)| !has("aliases ipv4_address priority gw_priority", key))
        {
            return Some(format!("`{key}` is not supported"));
        }
    }
    let fixed = networks.iter().filter(|(_, it)| is_set(&it["ipv4_address"])).count();
    (fixed > 1).then(|| "more than one `ipv4_address` is not supported".to_owned())
}

fn refused_mount(config: &Value, mount: &Value) -> Option<String> {
    let source = text(&mount["source"]);
    match text(&mount["type"]) {
        "tmpfs" => None,
        "volume" => {
            let volume = &config["volumes"][source];
            let key = ["driver_opts", "driver"]
                .into_iter()
                .find(|it| is_set(&volume[it]) && volume[it] != "local")?;
            Some(format!(
                "`{key}` of the volume `{source}` is not supported, because a run uses no Docker volume"
            ))
        }
        "bind" if source == "/dev/null" => None,
        "bind" => is_of_the_machine(source.as_ref())
            .then(|| format!("`volumes: {source}` would leave the sandbox")),
        other => Some(format!("`volumes` of the type `{other}` are not supported")),
    }
}

/// Whether a path is a socket, a device or the state of the machine, of which a copy is useless.
fn is_of_the_machine(path: &Path) -> bool {
    path.extension().is_some_and(|it| it == "sock")
        || path.metadata().is_ok_and(|it| !it.is_dir() && !it.is_file())
        || ["/", "/dev", "/run", "/var/run"].iter().any(|it| path == Path::new(it))
        || ["/proc", "/sys", "/var/lib/docker"].iter().any(|it| path.starts_with(it))
}

/// Describes each key that has no effect, with the services that set it.
pub(super) fn ignored(config: &Value, services: &[(&String, &Value)]) -> Vec<String> {
    let mut ignored = Vec::new();
    let mut add = |key: &str, applies: &dyn Fn(&Value) -> bool| {
        let names: Vec<&str> = services
            .iter()
            .filter(|(_, keys)| applies(keys))
            .map(|(name, _)| name.as_str())
            .collect();
        if !names.is_empty() {
            ignored.push(format!("`{key}` of {}", names.join(", ")));
        }
    };
    for key in IGNORED.split(' ') {
        add(key, &|keys| is_set(&keys[key]));
    }
    add("deploy.resources", &|keys| !entries(&keys["deploy"]["resources"]).is_empty());
    add("deploy.restart_policy.delay", &|keys| is_set(&keys["deploy"]["restart_policy"]["delay"]));
    add("tmpfs: PATH:OPTIONS", &|keys| {
        keys["tmpfs"].to_string().contains(':')
            || items(&keys["volumes"]).iter().any(|it| {
                it["type"] == "tmpfs" && (is_set(&it["tmpfs"]) || is_set(&it["read_only"]))
            })
    });
    add("extra_hosts: host-gateway", &|keys| {
        keys["extra_hosts"].to_string().contains("host-gateway")
    });
    add("platform", &|keys| {
        let platform =
            text(&keys["platform"]).replace("amd64", "x86_64").replace("arm64", "aarch64");
        platform.contains('/') && !platform.contains(std::env::consts::ARCH)
    });
    for kind in ["secrets", "configs"] {
        add(&format!("{kind}.mode"), &|keys| {
            items(&keys[kind]).iter().any(|it| is_set(&it["mode"]))
        });
    }
    for (name, volume) in entries(&config["volumes"]) {
        if is_set(&volume["external"]) {
            ignored.push(format!("the content of the external volume {name}"));
        }
    }
    let networks = entries(&config["networks"]);
    for (name, network) in &networks {
        for key in
            ["enable_ipv6", "external", "driver_opts"].into_iter().filter(|it| is_set(&network[it]))
        {
            ignored.push(format!("`{key}` of the network {name}"));
        }
    }
    if networks.len() > 1 {
        ignored.push("the isolation of `networks` from each other, except for names".to_owned());
    }
    ignored
}
