//! Reads the configuration of a node. Two options let all nodes share one file, as the pods of a `StatefulSet` do.

use std::path::Path;

use anyhow::{Context, Result, anyhow, ensure};
use clap::Args;
use serde_json::json;

use crate::Failure;

/// Says which node reads a shared file.
#[derive(Debug, Default, Args)]
pub(crate) struct NodeIdentity {
    /// Name of this node, in place of the file's `node`
    #[arg(long, value_name = "NAME", requires = "config")]
    name: Option<String>,
    /// If the file does not list this node, join the cluster under this host name, with the ports of `listen`
    #[arg(long, value_name = "HOST", requires = "config")]
    join_as: Option<String>,
}

impl NodeIdentity {
    pub(crate) fn read_config(&self, path: &Path) -> Result<store::Config, Failure> {
        let text = decoding::read_text(path)
            .with_context(|| format!("failed to read {}", path.display()))
            .map_err(Failure::usage)?;
        self.parse(&text)
            .with_context(|| format!("{} is not the configuration of a node", path.display()))
            .map_err(Failure::usage)
    }

    fn parse(&self, text: &str) -> Result<store::Config> {
        let mut config: store::Config = yaml::parse(text)?;
        if let Some(name) = &self.name {
            config.node.clone_from(name);
        }
        ensure!(!config.node.is_empty(), "missing field `node`; add it, or pass --name");
        let is_listed = config.members.iter().any(|it| it.node == config.node);
        if let Some(host) = self.join_as.as_ref().filter(|_| !is_listed) {
            let ports = config.listen.client.zip(config.listen.peer);
            let (client, peer) =
                ports.context("--join-as needs `listen.client` and `listen.peer`")?;
            let [client, peer] = [client, peer].map(|it| format!("{host}:{}", it.port()));
            let member = serde_json::from_value(
                json!({ "node": config.node, "client": client, "peer": peer }),
            );
            config.members.push(member.map_err(|error| anyhow!("--join-as: {error}"))?);
            config.join = true;
        }
        Ok(config)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FILE: &str = "cluster: demo\ndata: /data\nlisten: { client: 0.0.0.0:1, peer: 0.0.0.0:2 }\n\
                        members: [{ node: a, client: a.peers:1, peer: a.peers:2 }]";

    fn parse(name: &str, file: &str) -> Result<store::Config> {
        NodeIdentity { name: Some(name.into()), join_as: Some(format!("{name}.peers")) }.parse(file)
    }

    #[test]
    fn only_a_node_that_the_file_does_not_list_joins() {
        let listed = parse("a", FILE).unwrap();
        assert_eq!((&*listed.node, listed.join, listed.members.len()), ("a", false, 1));
        let new = parse("b", FILE).unwrap();
        assert!(new.join);
        assert_eq!(new.members[1].peer_address().to_string(), "b.peers:2");
    }

    #[test]
    fn a_missing_name_or_port_is_named() {
        assert!(NodeIdentity::default().parse(FILE).unwrap_err().to_string().contains("--name"));
        let error = parse("b", &FILE.replace(", peer: 0.0.0.0:2", "")).unwrap_err();
        assert!(error.to_string().contains("`listen.peer`"));
    }
}
