//! Nodes of the bundled store that are started to join a cluster which works already.

use super::{BUNDLED, Definition, Description};
use workloads::Speaks;

const JOINING: &str = include_str!("ready-made/schism.yaml");

impl Description {
    /// Returns the definition of nodes that join a cluster of the bundled store. `program` is the one that they
    /// run if the description names none.
    ///
    /// # Errors
    ///
    /// The field with a mistake, and the message.
    pub(crate) fn joining(&self, program: &str) -> Result<Definition, (&'static str, String)> {
        if self.like.as_deref().is_some_and(|like| like != BUNDLED) {
            let why = format!("only nodes of the bundled store can join and leave: {BUNDLED}");
            return Err(("like", why));
        }
        let Description { port, ready, leader, setup, promote, client, .. } = self;
        let without_effect = [
            ("port", port.is_some()),
            ("ready", ready.is_some()),
            ("leader", leader.is_some()),
            ("setup", !setup.is_empty()),
            ("promote", !promote.is_empty()),
            ("client", client.is_some()),
        ];
        if let Some((field, _)) = without_effect.into_iter().find(|(_, is_set)| *is_set) {
            return Err((field, "has no effect on a node that joins a cluster".to_owned()));
        }
        let base: Description =
            serde_yaml::from_str(JOINING).expect("a test parses every ready-made target");
        let base = Description { program: Some(program.to_owned()), ..base };
        let (name, client, port) = (BUNDLED.to_owned(), Speaks::Schism, super::PORT);
        let definition = Definition { name, client, port, description: self.over(base) };
        definition.try_out()?;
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
            definition.program().map(str::to_owned)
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
            assert_eq!(refused.0, field, "{}", refused.1);
        }
    }
}
