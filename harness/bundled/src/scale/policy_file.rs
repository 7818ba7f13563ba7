//! The policy file of the autoscaler `schism scale`: which cluster it manages, when it resizes it, and how nodes start.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use anyhow::Context;
use plan::scale::Policy;
use plan::suite::{NodesByLocation, SuiteError, ValidationError, yaml_path};
use plan::targets::Description;
use serde::Deserialize;
use targets::yaml::{Addresses, TemplateNode, TemplateVariables, YamlTarget};

const CONFIG_FILE: &str = "node.yaml";

/// The parsed content of a policy file.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct PolicyFile {
    /// The client addresses of some members, through which the others are discovered.
    pub(super) cluster: BTreeSet<resp::Address>,
    /// When members are added and removed.
    pub(super) scale: Policy,
    /// The pool of nodes that the autoscaler may add and remove, each with the address on which it serves clients.
    pub(super) nodes: BTreeMap<String, SocketAddr>,
    /// The templates for the command line and files of a node from `nodes`, in the format of a suite's `target`.
    pub(super) target: Description,
    /// The directory in which each node from `nodes` gets a subdirectory.
    #[serde(default = "default_directory")]
    pub directory: PathBuf,
}

fn default_directory() -> PathBuf {
    PathBuf::from("schism-nodes")
}

impl PolicyFile {
    /// Reads and validates a policy file.
    pub fn read(path: &Path) -> anyhow::Result<PolicyFile> {
        let text = decoding::read_text(path);
        let text = text.with_context(|| format!("failed to read {}", path.display()))?;
        Ok(PolicyFile::parse(&path.display().to_string(), &text)?)
    }

    fn parse(name: &str, text: &str) -> Result<PolicyFile, SuiteError> {
        let file: PolicyFile =
            yaml::parse(text).map_err(|error| SuiteError::syntax(name, text, &error))?;
        file.validate().map_err(|error| SuiteError::semantic(name, text, error))?;
        Ok(file)
    }

    fn validate(&self) -> Result<(), ValidationError> {
        if self.cluster.is_empty() {
            return Err(ValidationError::at(yaml_path!["cluster"], "names no address of a member"));
        }
        self.scale.validate().map_err(|error| error.prefixed_with("scale"))?;
        if self.nodes.is_empty() {
            return Err(ValidationError::at(
                yaml_path!["nodes"],
                "names no node that could be added",
            ));
        }
        let template = self.launch_template()?;
        self.nodes.iter().try_for_each(|(node, &address)| validate_node(&template, node, address))
    }

    /// Returns the templates for a new node's command line and files: the key `target`, merged over the defaults.
    pub(super) fn launch_template(&self) -> Result<YamlTarget, ValidationError> {
        let program = std::env::current_exe().unwrap_or_else(|_| "schism".into());
        YamlTarget::for_joining_nodes(&self.target, &program.display().to_string())
    }
}

/// Checks the configuration that the templates produce for `node`. It must say `join: true`. Otherwise the node would
/// start a cluster of its own, and answer clients from an empty database.
fn validate_node(
    template: &YamlTarget,
    node: &str,
    client_address: SocketAddr,
) -> Result<(), ValidationError> {
    let config_error =
        |message: String| ValidationError::at(yaml_path!["target", "files", CONFIG_FILE], message);
    let ip = client_address.ip();
    // The templates need a cluster to join, so invent one. Its ports, `number` and `directory` are arbitrary.
    let address = |port| SocketAddr::new(ip, port).to_string();
    let addresses = Some(Addresses { client: address(1), peer: address(2) });
    let member = TemplateNode { node: "member".to_owned(), ip, addresses };
    let (number, directory) = (1, Path::new("/nodes"));
    let variables = template_variables(node, number, client_address, directory, vec![member]);
    let launch = template.render_launch(variables, /* program */ None)?;
    let Some(text) = launch.files.get(CONFIG_FILE) else {
        if launch.command.iter().any(|word| word.ends_with(CONFIG_FILE)) {
            let error =
                ValidationError::at(yaml_path!["target"], "has no configuration for the nodes");
            return Err(error.help("add files: { node.yaml: … }, as docs/store/scaling.md shows"));
        }
        return Ok(());
    };
    let config: store::Config = yaml::parse(text)
        .map_err(|error| config_error(format!("is not a valid node configuration: {error}")))?;
    if config.node != node {
        return Err(config_error(format!("configures {}, not {node}", config.node))
            .help("write node: {{node}}"));
    }
    if !config.join {
        let error = config_error("does not ask to join the cluster".to_owned());
        return Err(error.help("add join: true"));
    }
    let own_entry = config.members.iter().find(|member| member.node == node);
    if own_entry.is_none_or(|entry| entry.client != client_address) {
        let message = format!("does not have {node} among its members, at {client_address}");
        return Err(config_error(message).help(
            "- { node: {{node}}, client: \"{{ip}}:{{port}}\", peer: \"{{ip}}:{{port + 1}}\" }",
        ));
    }
    Ok(())
}

/// Returns the template values for `node`, which joins `members`. `number` is its position in the pool, from 1.
pub(super) fn template_variables(
    node: &str,
    number: usize,
    client_address: SocketAddr,
    directory: &Path,
    members: Vec<TemplateNode>,
) -> TemplateVariables {
    let home = directory.join(node);
    TemplateVariables {
        support_nodes: Vec::new(),
        datacentres: NodesByLocation::new(),
        node: node.to_owned(),
        number,
        ip: client_address.ip(),
        port: client_address.port(),
        data: home.join("data"),
        home,
        members,
        spares: Vec::new(),
    }
}

#[cfg(test)]
mod tests;
