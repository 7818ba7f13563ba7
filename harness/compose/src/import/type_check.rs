//! Checks the types of the values that the import reads.
//!
//! Saved output that was edited may have forms that only Compose understands. The import would take them for absent.

use serde_json::Value;

use super::{entries, items};

/// A type, and the keys that have it. `*` stands for each item of a list or map.
struct Type {
    name: &'static str,
    matches: fn(&Value) -> bool,
    service_keys: &'static str,
    project_keys: &'static str,
}

const TYPES: &[Type] = &[
    Type {
        name: "a list",
        matches: Value::is_array,
        service_keys: "cap_add command configs entrypoint expose healthcheck.test links networks.*.aliases ports \
            post_start post_start.*.command secrets tmpfs volumes",
        project_keys: "networks.*.ipam.config",
    },
    Type {
        name: "a map",
        matches: Value::is_object,
        service_keys: "configs.* depends_on depends_on.* deploy deploy.restart_policy environment healthcheck labels \
            networks.* ports.* post_start.* secrets.* volumes.* volumes.*.bind volumes.*.volume",
        project_keys: "configs configs.* networks networks.* networks.*.ipam networks.*.ipam.config.* secrets \
            secrets.* volumes volumes.*",
    },
    Type {
        name: "a list or a map",
        matches: |value| value.is_array() || value.is_object(),
        service_keys: "extra_hosts",
        project_keys: "",
    },
    Type {
        name: "a string",
        matches: Value::is_string,
        service_keys: "cap_add.* command.* configs.*.source configs.*.target container_name depends_on.*.condition \
            deploy.restart_policy.condition domainname entrypoint.* environment.* expose.* extra_hosts.* \
            healthcheck.interval healthcheck.start_interval healthcheck.start_period healthcheck.test.* \
            healthcheck.timeout hostname image labels.* links.* \
            networks.*.aliases.* networks.*.ipv4_address ports.*.protocol post_start.*.command.* restart \
            secrets.*.source secrets.*.target stop_grace_period stop_signal tmpfs.* user volumes.*.source \
            volumes.*.target volumes.*.volume.subpath working_dir",
        project_keys: "configs.*.content configs.*.environment configs.*.file networks.*.driver networks.*.name \
            networks.*.ipam.config.*.subnet secrets.*.environment secrets.*.file",
    },
    Type {
        name: "a non-negative integer",
        matches: Value::is_u64,
        service_keys: "deploy.replicas deploy.restart_policy.max_attempts healthcheck.retries ports.*.target scale",
        project_keys: "",
    },
    Type {
        name: "true or false",
        matches: Value::is_boolean,
        service_keys: "healthcheck.disable stdin_open tty volumes.*.bind.create_host_path volumes.*.read_only \
            volumes.*.volume.nocopy",
        project_keys: "",
    },
];

/// Describes the first value of a service or its project that has another type than Compose writes.
pub(super) fn mismatch(config: &Value, service: &Value) -> Option<String> {
    TYPES.iter().find_map(|expected| {
        let find = |keys: &'static str, root| keys.split_whitespace().find(|key| !expected.holds_at(key, root));
        let key = find(expected.service_keys, service).or_else(|| find(expected.project_keys, config))?;
        let outermost = key.split('.').next()?;
        Some(format!(
            "`{outermost}` is not in the form that `docker compose config --format json` writes: `{key}` must be {}",
            expected.name
        ))
    })
}

impl Type {
    fn holds_at(&self, key: &str, value: &Value) -> bool {
        match key.split_once('.').unwrap_or((key, "")) {
            ("", _) => value.is_null() || (self.matches)(value),
            ("*", rest) => {
                let values = entries(value).into_iter().map(|(_, it)| it);
                values.chain(items(value)).all(|it| self.holds_at(rest, it))
            }
            (name, rest) => self.holds_at(rest, &value[name]),
        }
    }
}
