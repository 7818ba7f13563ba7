//! Defines how to start a node that joins a running cluster of the bundled store, the database that ships with schism.
//! The user's `target` key overrides the defaults in `built-in/schism.yaml`. Keys that would have no effect are errors.

use std::net::SocketAddr;

use plan::suite::store_options::BUNDLED_STORE_NAME;
use plan::suite::{ValidationError, ValidationResult, yaml_path};
use plan::targets::{DEFAULT_PORT, Description};
use workloads::Protocol;

use super::{Addresses, TemplateVariables, YamlTarget};

const JOINING_NODE_YAML: &str = include_str!("built-in/schism.yaml");

impl YamlTarget {
    /// Builds the target for joining nodes. They run `program`, unless the user's `overrides` name another binary.
    pub fn for_joining_nodes(
        overrides: &Description,
        program: &str,
    ) -> ValidationResult<YamlTarget> {
        // `like` names the built-in target whose settings are inherited.
        if overrides.like.as_deref().is_some_and(|like| like != BUNDLED_STORE_NAME) {
            let why =
                format!("only nodes of the bundled store can join and leave: {BUNDLED_STORE_NAME}");
            return Err(ValidationError::new("target.like", why));
        }
        let unsupported_keys = [
            ("schism", overrides.schism.is_some()),
            ("image", overrides.image.is_some()),
            ("volume", overrides.volume.is_some()),
            ("stop-signal", overrides.stop_signal.is_some()),
            ("stop-timeout", overrides.stop_timeout.is_some()),
            ("stop-exit-code", overrides.stop_exit_code.is_some()),
            ("port", overrides.port.is_some()),
            ("ready", overrides.ready.is_some()),
            ("leader", overrides.leader.is_some()),
            ("setup", !overrides.setup.is_empty()),
            ("restart", overrides.restart.is_some()),
            ("after-start", !overrides.after_start.is_empty()),
            ("host-names", !overrides.host_names.is_empty()),
            ("promote", !overrides.promote.is_empty()),
            ("client", overrides.client.is_some()),
            ("connection", !overrides.connection.is_empty()),
            ("membership", overrides.membership.is_some()),
            ("fail-on-log", !overrides.fail_on_log.is_empty()),
            ("roles", !overrides.roles.is_empty()),
            ("private-tmp", overrides.private_tmp.is_some()),
        ];
        if let Some((field, _)) = unsupported_keys.into_iter().find(|(_, is_set)| *is_set) {
            let message = "has no effect on a node that joins a cluster";
            return Err(ValidationError::at(yaml_path!["target", field], message));
        }
        let built_in: Description =
            serde_yaml::from_str(JOINING_NODE_YAML).expect("a test parses every built-in target");
        let defaults = Description { program: Some(program.to_owned()), ..built_in };
        let target = YamlTarget {
            name: BUNDLED_STORE_NAME.to_owned(),
            client: Protocol::Resp,
            compose: None,
            base: None,
            description: overrides.merged_over(defaults),
            resolved_role_descriptions: Vec::new(),
            role_bases: Vec::new(),
        };
        // Render the templates once with example values, to report their errors now.
        let address: SocketAddr = ([10, 0, 0, 1], DEFAULT_PORT).into();
        let addresses = Some(&Addresses { client: address.to_string(), peer: address.to_string() });
        let variables = TemplateVariables::example("n1", DEFAULT_PORT, addresses);
        target.render_launch(variables, /* program */ None)?;
        Ok(target)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn description(yaml: &str) -> Description {
        serde_yaml::from_str(yaml).expect("a description")
    }

    #[test]
    fn a_node_joins_by_the_bundled_program_unless_another_is_named() {
        let program = |yaml: &str| {
            let target = YamlTarget::for_joining_nodes(&description(yaml), "/bin/schism")
                .expect("no mistake");
            target.description.program
        };
        assert_eq!(program("{ like: schism }").as_deref(), Some("/bin/schism"));
        assert_eq!(program("{ program: ./old }").as_deref(), Some("./old"));
    }

    #[test]
    fn what_a_joining_node_cannot_use_is_refused() {
        for (yaml, field) in [
            ("{ like: etcd }", "like"),
            ("{ client: redis }", "client"),
            ("{ port: 7000 }", "port"),
            ("{ start: ['{{ipp}}'] }", "start"),
        ] {
            let refused =
                YamlTarget::for_joining_nodes(&description(yaml), "schism").expect_err("a mistake");
            assert_eq!(refused.path, yaml_path!["target", field], "{refused}");
        }
    }
}
