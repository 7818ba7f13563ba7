//! Fills the templates of a target for one node.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::path::PathBuf;

use minijinja::{Environment, UndefinedBehavior, Value, context};
use sandbox::image::{ENTRYPOINT, EXEC_SCRIPT};
use serde::Serialize;

use super::Definition;
use crate::plan::suite::{Mistake, NODES_MAX, steps};
use crate::plan::targets::{Check, Description, Launch, NodeContext};

/// The values that templates can use.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Variables {
    /// Name of the node.
    pub(crate) node: String,
    /// Number of the node, from 1.
    pub(crate) number: usize,
    /// Address of the node.
    pub(crate) ip: IpAddr,
    /// Its port for clients.
    pub(crate) port: u16,
    /// The node's directory, with the target's files.
    pub(crate) home: PathBuf,
    /// The node's data directory, below `home`.
    pub(crate) data: PathBuf,
    /// All nodes except `spares`.
    pub(crate) members: Vec<Member>,
    /// The nodes that start outside the cluster.
    pub(crate) spares: Vec<Member>,
}

/// One of all nodes.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Member {
    pub(crate) node: String,
    pub(crate) ip: IpAddr,
    /// Where clients and other nodes reach it, if it is a member of a cluster that works already.
    #[serde(flatten)]
    pub(crate) addresses: Option<Addresses>,
}

/// Where a member of a cluster of the bundled store is reached.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Addresses {
    pub(crate) client: store::net::Address,
    pub(crate) peer: store::net::Address,
}

impl From<&NodeContext> for Variables {
    fn from(node: &NodeContext) -> Variables {
        let peers = |is_spare: bool| {
            node.nodes.iter().filter(move |it| it.is_spare == is_spare).map(|it| Member {
                node: it.name.clone(),
                ip: it.address.ip(),
                addresses: None,
            })
        };
        Variables {
            node: node.name.clone(),
            number: node.nodes.iter().position(|it| it.name == node.name).unwrap_or_default() + 1,
            ip: node.address.ip(),
            port: node.address.port(),
            home: node.home.clone(),
            data: node.data.clone(),
            members: peers(false).collect(),
            spares: peers(true).collect(),
        }
    }
}

/// The templates of a target, with the variables of one node. A mistake's path begins at `target`.
pub(crate) struct Templates<'d> {
    description: &'d Description,
    environment: Environment<'static>,
    variables: Value,
}

impl Variables {
    /// Returns made-up values for `node`, to find mistakes before anything is started.
    pub(crate) fn example(node: &str, port: u16, addresses: Option<&Addresses>) -> Variables {
        let (node, ip, home) =
            (node.to_owned(), IpAddr::from([10, 0, 0, 1]), PathBuf::from("nodes/n1"));
        // A template may name a node that only larger clusters have.
        let members: Vec<_> = (1..=NODES_MAX)
            .map(|it| Member { node: format!("n{it}"), ip, addresses: addresses.cloned() })
            .collect();
        let number = members.iter().position(|it| it.node == node).unwrap_or_default() + 1;
        Variables {
            node,
            number,
            ip,
            port,
            data: home.join("data"),
            home,
            spares: members.clone(),
            members,
        }
    }
}

impl Definition {
    pub(crate) fn templates(&self, variables: Variables) -> Templates<'_> {
        let peer = |node: &String| {
            let member = variables.members.iter().find(|it| it.node == *node)?;
            Some(context! { node, ip => member.ip, port => self.port_of(node) })
        };
        let all = &self.description.roles;
        let roles: Value = all
            .iter()
            .map(|it| (it.name.as_str(), it.nodes.iter().filter_map(peer).collect::<Value>()))
            .collect();
        let role = self.role_index(&variables.node).map_or("", |index| &all[index].name);
        Templates::new(self.description_of(&variables.node), variables)
            .with(context! { role, roles })
    }

    pub(super) fn example_templates(&self, node: &str) -> Templates<'_> {
        self.templates(Variables::example(node, self.port_of(node), None))
    }

    /// Renders all templates for one node of each role.
    pub(super) fn validate_templates(&self) -> Result<(), Mistake> {
        for node in self.example_nodes() {
            self.example_templates(node).launch().map_err(|mut mistake| {
                if let Some(index) = self.role_index(node) {
                    mistake.path.splice(1..1, ["roles".into(), index.into()]);
                }
                mistake
            })?;
        }
        self.example_templates("n1").command("setup", &self.description.setup).map(drop)
    }

    /// Returns how `node` starts with another `program`. `None` is the target's own.
    pub(crate) fn launch_with(
        &self,
        node: &NodeContext,
        program: Option<&str>,
    ) -> Result<Launch, Mistake> {
        let templates = self.templates(node.into());
        let Some(program) = program else { return templates.launch() };
        Ok(Launch {
            program: Some(program.to_owned()),
            ..templates.with(context! { program }).launch()?
        })
    }

    /// Whether `program` decides what `node` runs.
    pub(crate) fn starts_program(&self, node: &str) -> bool {
        let without = self.example_templates(node).with(context! { program => "" });
        self.example_templates(node).launch().ok() != without.launch().ok()
    }
}

impl Templates<'_> {
    pub(crate) fn new(description: &Description, variables: Variables) -> Templates<'_> {
        let mut environment = Environment::new();
        environment.set_undefined_behavior(UndefinedBehavior::Strict);
        environment.set_keep_trailing_newline(true);
        environment.add_filter("quote", quote);
        let program = description.program.as_deref().unwrap_or_default();
        let clients = variables.home.join(super::clients::DIRECTORY);
        let (exec, entrypoint) = match description.image {
            Some(_) => (variables.home.join(EXEC_SCRIPT), Value::from(ENTRYPOINT)),
            None => ("env".into(), Value::UNDEFINED),
        };
        let variables =
            context! { program, clients, exec, entrypoint, ..Value::from_serialize(variables) };
        Templates { description, environment, variables }
    }

    /// Adds the variables in the map `more`, which take precedence.
    pub(super) fn with(self, more: Value) -> Self {
        Templates { variables: context! { ..more, ..self.variables }, ..self }
    }

    /// Returns how the node is started. Fails if any template has a mistake, also one that is needed later.
    pub(crate) fn launch(&self) -> Result<Launch, Mistake> {
        let it = self.description;
        if it.stop_timeout.is_some_and(|it| it.is_zero()) {
            return Err(Mistake::at(steps!["target", "stop-timeout"], "must be greater than zero"));
        }
        let mut command = self.command("start", &it.start)?;
        if command.is_empty() {
            command.push(ENTRYPOINT.to_owned());
        }
        for (field, check) in [("ready", &it.ready), ("leader", &it.leader)] {
            check.as_ref().map(|check| self.check(field, check)).transpose()?;
        }
        self.command("setup", &it.setup)?;
        self.command("promote", &it.promote)?;
        Ok(Launch {
            environment: self.map("environment", &it.environment)?,
            files: self.map("files", &it.files)?,
            metrics: it.metrics.as_ref().map(|url| self.text("metrics", url)).transpose()?,
            program: it.program.clone(),
            stop_signal: it.stop_signal,
            stop_timeout: it.stop_timeout,
            ..Launch::new(command)
        })
    }

    pub(super) fn check(&self, field: &str, check: &Check) -> Result<Check, Mistake> {
        Ok(match check {
            Check::Tcp(address) => Check::Tcp(self.text(field, address)?),
            Check::Http(url) => Check::Http(self.text(field, url)?),
            Check::Command(command) => Check::Command(self.command(field, command)?),
        })
    }

    pub(crate) fn command(&self, field: &str, words: &[String]) -> Result<Vec<String>, Mistake> {
        words.iter().map(|word| self.text(field, word)).collect()
    }

    fn map(
        &self,
        field: &str,
        map: &BTreeMap<String, String>,
    ) -> Result<BTreeMap<String, String>, Mistake> {
        map.iter().map(|(name, text)| Ok((name.clone(), self.text(field, text)?))).collect()
    }

    fn text(&self, field: &str, text: &str) -> Result<String, Mistake> {
        self.environment.render_str(text, &self.variables).map_err(|error| {
            Mistake::at(steps!["target", field], describe_error(self, text, &error))
        })
    }
}

/// Returns `text` as one word for a shell.
fn quote(text: &str) -> Result<String, minijinja::Error> {
    let refused = |why: shlex::QuoteError| {
        minijinja::Error::new(minijinja::ErrorKind::InvalidOperation, why.to_string())
    };
    shlex::try_quote(text).map(String::from).map_err(refused)
}

/// The names of all values.
const KNOWN: &[&str] = &[
    "ip", "port", "node", "number", "home", "data", "program", "members", "spares", "role",
    "roles", "clients", "exec",
];

/// Returns what is wrong in a template, without the name that the engine gives to it.
fn describe_error(
    Templates { environment, variables, .. }: &Templates<'_>,
    text: &str,
    error: &minijinja::Error,
) -> String {
    let known = KNOWN.join(", ");
    let template = environment.template_from_str(text);
    let named = template.map(|it| it.undeclared_variables(false)).unwrap_or_default();
    let mut unknown: Vec<&String> = named
        .iter()
        .filter(|name| variables.get_attr(name).is_ok_and(|it| it.is_undefined()))
        .collect();
    unknown.sort();
    if let Some(name) = unknown.first() {
        return format!("there is no value `{name}`; there are {known}");
    }
    let detail = error.detail().map(|detail| format!(": {detail}")).unwrap_or_default();
    format!("{}{detail}; there are the values {known}", error.kind())
}
