//! Nodes of the bundled store that are started to join a cluster which works already.

use workloads::Protocol;

use super::{Addresses, Definition, Variables};
use crate::plan::suite::store_options::TARGET as BUNDLED;
use crate::plan::suite::{ValidationError, steps};
use crate::plan::targets::{DEFAULT_PORT, Description};

const JOINING: &str = include_str!("built-in/schism.yaml");

impl Description {
    /// Returns the definition of nodes that join a cluster of the bundled store. `program` is the one that they
    /// run if the description names none.
    pub(crate) fn joining(&self, program: &str) -> Result<Definition, ValidationError> {
        if self.like.as_deref().is_some_and(|like| like != BUNDLED) {
            let why = format!("only nodes of the bundled store can join and leave: {BUNDLED}");
            return Err(ValidationError::at(steps!["target", "like"], why));
        }
        let Description { port, ready, leader, setup, promote, client, schism, .. } = self;
        let without_effect = [
            ("schism", schism.is_some()),
            ("image", self.image.is_some()),
            ("volume", self.volume.is_some()),
            ("stop-signal", self.stop_signal.is_some()),
            ("stop-timeout", self.stop_timeout.is_some()),
            ("stop-exit-code", self.stop_exit_code.is_some()),
            ("port", port.is_some()),
            ("ready", ready.is_some()),
            ("leader", leader.is_some()),
            ("setup", !setup.is_empty()),
            ("restart", self.restart.is_some()),
            ("after-start", !self.after_start.is_empty()),
            ("host-names", !self.host_names.is_empty()),
            ("promote", !promote.is_empty()),
            ("client", client.is_some()),
            ("connection", !self.connection.is_empty()),
            ("membership", self.membership.is_some()),
            ("fail-on-log", !self.fail_on_log.is_empty()),
            ("roles", !self.roles.is_empty()),
            ("private-tmp", self.private_tmp.is_some()),
        ];
        if let Some((field, _)) = without_effect.into_iter().find(|(_, is_set)| *is_set) {
            return Err(ValidationError::at(
                steps!["target", field],
                "has no effect on a node that joins a cluster",
            ));
        }
        let base: Description =
            serde_yaml::from_str(JOINING).expect("a test parses every built-in target");
        let base = Description { program: Some(program.to_owned()), ..base };
        let (name, client) = (BUNDLED.to_owned(), Protocol::Resp);
        let definition = Definition {
            name,
            client,
            compose: None,
            base: None,
            description: self.over(base),
            by_role: Vec::new(),
            role_bases: Vec::new(),
        };
        let address: std::net::SocketAddr = ([10, 0, 0, 1], DEFAULT_PORT).into();
        let addresses = Some(&Addresses { client: address.to_string(), peer: address.to_string() });
        definition.render_launch(Variables::example("n1", DEFAULT_PORT, addresses), None)?;
        Ok(definition)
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
            let definition = description(yaml).joining("/bin/schism").expect("no mistake");
            definition.description.program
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
            let refused = description(yaml).joining("schism").expect_err("a mistake");
            assert_eq!(refused.path, steps!["target", field], "{refused}");
        }
    }
}
