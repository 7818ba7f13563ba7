//! Renders the Jinja templates, such as `{{ip}}`, in the commands and files of a *target* (a database under test) for
//! one node. A *role* (`NodeGroup`) is a named group of nodes that run the same program.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::path::PathBuf;

use minijinja::value::Serde;
use minijinja::{Environment, Value, context};
use sandbox::image::{ENTRYPOINT, EXEC_SCRIPT};
use serde::Serialize;

use crate::suite::template_engine::{compile, environment, is_limit_exceeded, render};
use crate::suite::variables::TEMPLATE_NAMES;
use crate::suite::{
    NODES_MAX, NodesByLocation, Suite, ValidationError, ValidationResult, yaml_path,
};
use crate::targets::{DEFAULT_PORT, NodeContext, NodeGroup, Peer};

/// The subdirectory of a node's directory that `{{clients}}` expands to.
pub const CLIENTS_DIRECTORY: &str = "clients";

/// The values that templates can use.
#[derive(Clone, Debug, Serialize)]
pub struct TemplateVariables {
    /// The node's name.
    pub node: String,
    /// The node's position in its cluster, counted from 1.
    pub number: usize,
    /// The node's IP address.
    pub ip: IpAddr,
    /// The port on which the node accepts clients.
    pub port: u16,
    /// The node's directory, with the target's files.
    pub home: PathBuf,
    /// The node's data directory, below `home`.
    pub data: PathBuf,
    /// The initial members of this node's cluster.
    pub members: Vec<TemplateNode>,
    /// The nodes that start outside the cluster, and may join it later.
    pub spares: Vec<TemplateNode>,
    /// Helper services and one-off jobs, which get no faults. Templates find them in the variable `roles`.
    #[serde(skip)]
    pub support_nodes: Vec<TemplateNode>,
    /// The nodes of each data centre.
    #[serde(skip)]
    pub datacentres: NodesByLocation,
}

/// An entry of `members` or `spares` in templates.
#[derive(Clone, Debug, Serialize)]
pub struct TemplateNode {
    /// The node's name.
    pub node: String,
    /// The node's address.
    pub ip: IpAddr,
    /// Set only when a new node joins a running bundled store, to tell it where this member listens.
    #[serde(flatten)]
    pub addresses: Option<Addresses>,
}

/// The addresses of a node of the bundled store, the database that ships with schism.
#[derive(Clone, Debug, Serialize)]
pub struct Addresses {
    /// The address for clients, with its port.
    pub client: String,
    /// The address for other members, with its port.
    pub peer: String,
}

impl From<&NodeContext> for TemplateVariables {
    fn from(node: &NodeContext) -> TemplateVariables {
        let member = |peer: &Peer| TemplateNode {
            node: peer.name.clone(),
            ip: peer.address.ip(),
            addresses: None,
        };
        let mut all = node.nodes.iter().chain(&node.support_nodes);
        TemplateVariables {
            node: node.name.clone(),
            number: all.position(|peer| peer.name == node.name).unwrap_or_default() + 1,
            ip: node.address.ip(),
            port: node.address.port(),
            home: node.directory.clone(),
            data: node.data.clone(),
            members: node.nodes.iter().filter(|peer| !peer.is_spare).map(member).collect(),
            spares: node.nodes.iter().filter(|peer| peer.is_spare).map(member).collect(),
            support_nodes: node.support_nodes.iter().map(member).collect(),
            datacentres: node.datacentres.clone(),
        }
    }
}

/// Renders templates with the variables of one node. Its errors give a YAML path that starts at the key `target`.
pub struct Templates {
    environment: Environment<'static>,
    variables: Value,
}

impl TemplateVariables {
    /// Adds each node of `groups` as a dummy member, so that templates can refer to it during validation.
    #[must_use]
    pub fn with_nodes_of(mut self, groups: &[NodeGroup]) -> TemplateVariables {
        for node in groups.iter().flat_map(|group| &group.nodes) {
            self.members.push(TemplateNode { node: node.clone(), ip: self.ip, addresses: None });
        }
        self
    }

    /// A role may run a built-in target, such as etcd, as a separate cluster; its `ready_made` is then set. In that
    /// case, this keeps only the nodes of this node's own cluster, and recomputes `number` among them.
    #[must_use]
    pub fn scoped_to_own_cluster(mut self, groups: &[NodeGroup]) -> TemplateVariables {
        let group_of = |node: &str| groups.iter().find(|group| group.contains(node));
        let has_subclusters = groups.iter().any(|group| group.ready_made.is_some());
        let Some(own) = group_of(&self.node).filter(|_| has_subclusters) else { return self };
        let is_own_cluster = |group: &NodeGroup| group.is_in_same_cluster_as(own);
        for nodes in [&mut self.members, &mut self.spares, &mut self.support_nodes] {
            nodes.retain(|peer| group_of(&peer.node).is_none_or(is_own_cluster));
        }
        if own.ready_made.is_some() {
            self.members.append(&mut self.support_nodes);
        }
        let mut all = self.members.iter().chain(&self.spares).chain(&self.support_nodes);
        self.number = all.position(|other| other.node == self.node).unwrap_or_default() + 1;
        self
    }

    /// Returns dummy values for `node`, to find template errors before anything is started.
    pub fn example(node: &str, port: u16, addresses: Option<&Addresses>) -> TemplateVariables {
        let (node, ip, home) =
            (node.to_owned(), IpAddr::from([10, 0, 0, 1]), PathBuf::from("nodes/n1"));
        // The example has as many members as possible, because a template may refer to any of them.
        let member = |node| TemplateNode { node, ip, addresses: addresses.cloned() };
        let members: Vec<_> = (1..=NODES_MAX).map(|number| member(format!("n{number}"))).collect();
        let number = members.iter().position(|member| member.node == node).unwrap_or_default() + 1;
        TemplateVariables {
            node,
            number,
            ip,
            port,
            data: home.join("data"),
            home,
            spares: members.clone(),
            support_nodes: Vec::new(),
            datacentres: NodesByLocation::new(),
            members,
        }
    }
}

impl Templates {
    /// Returns the templates of the node that `variables` describe. *Requires* at least one group.
    pub fn new(groups: &[NodeGroup], variables: TemplateVariables) -> Templates {
        let members_of = |group: &NodeGroup| {
            let members = group.nodes.iter().filter_map(|node| {
                variables.members.iter().chain(&variables.support_nodes).find(|it| it.node == *node)
            });
            members
                .map(|it| context! { node => &it.node, ip => Serde(it.ip), port => group.port })
                .collect::<Value>()
        };
        let named = groups.iter().filter(|group| !group.name.is_empty());
        let roles = Value::from_pairs(named.map(|group| (group.name.as_str(), members_of(group))));
        let group = groups.iter().find(|it| it.contains(&variables.node)).unwrap_or(&groups[0]);
        let variables = variables.scoped_to_own_cluster(groups);

        let program = group.program.as_deref().unwrap_or_default();
        let clients = variables.home.join(CLIENTS_DIRECTORY);
        let (exec, entrypoint) = match group.image {
            Some(_) => (variables.home.join(EXEC_SCRIPT), Value::from(ENTRYPOINT)),
            None => ("env".into(), Value::UNDEFINED),
        };
        let variables = context! { role => &group.name, roles, program, clients => Serde(clients), exec => Serde(exec), entrypoint, ..Value::from(Serde(variables)) };
        Templates { environment: environment(), variables }
    }

    /// Returns the templates of a node of a run.
    pub fn for_node(node: &NodeContext) -> Templates {
        Templates::new(&node.groups, node.into())
    }

    /// Returns templates with made-up values, for validation.
    pub fn example(suite: &Suite, node: &str) -> Templates {
        let groups = suite.tested_groups();
        let variables = TemplateVariables::example(node, DEFAULT_PORT, None).with_nodes_of(&groups);
        Templates::new(&groups, variables)
    }

    /// Adds the variables in the map `more`, which take precedence.
    #[must_use]
    pub fn with_variables(self, more: Value) -> Self {
        Templates { variables: context! { ..more, ..self.variables }, ..self }
    }

    /// Renders each argument of a command. An error points at the key `field`.
    pub fn render_command(
        &self,
        field: &str,
        arguments: &[String],
    ) -> ValidationResult<Vec<String>> {
        arguments.iter().map(|argument| self.render_text(field, argument)).collect()
    }

    /// Renders `text`. An error points at `field`.
    pub fn render_text(&self, field: &str, text: &str) -> ValidationResult<String> {
        let template = compile(&self.environment, text);
        template.and_then(|template| render(&template, self.variables.clone())).map_err(|error| {
            ValidationError::at(yaml_path!["target", field], describe_error(self, text, &error))
        })
    }

    /// Renders the values of the map `field`.
    pub fn render_map(
        &self,
        field: &str,
        map: &BTreeMap<String, String>,
    ) -> ValidationResult<BTreeMap<String, String>> {
        let render = |(name, text): (&String, &String)| match self.render_text(field, text) {
            Ok(text) => Ok((name.clone(), text)),
            Err(error) => {
                Err(ValidationError::at(yaml_path!["target", field, &**name], error.message))
            }
        };
        map.iter().map(render).collect()
    }
}

/// Returns a message for a template error that lists the available variables.
fn describe_error(
    Templates { environment, variables }: &Templates,
    text: &str,
    error: &minijinja::Error,
) -> String {
    let known = TEMPLATE_NAMES.join(", ");
    let template = compile(environment, text);
    let named = template.map_or_default(|template| template.undeclared_variables(false));
    let is_unknown = |name: &&String| variables.get_attr(name).is_ok_and(|it| it.is_undefined());
    if let Some(name) = named.iter().filter(is_unknown).min().filter(|_| !is_limit_exceeded(error))
    {
        return format!("there is no value `{name}`; there are {known}");
    }
    if error.kind() == minijinja::ErrorKind::SyntaxError && is_limit_exceeded(error) {
        return error.detail().unwrap_or_default().to_owned();
    }
    let detail = error.detail().map_or_default(|detail| format!(": {detail}"));
    format!(
        "{}{detail} in line {} of this template; there are the values {known}, and each member has node and ip",
        error.kind(),
        error.line().unwrap_or(1)
    )
}
