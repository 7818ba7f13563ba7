//! Fills the templates of a target for one node.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;

use minijinja::{Environment, UndefinedBehavior, Value, context};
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
    /// All nodes.
    pub(crate) members: Vec<Member>,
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
#[derive(Clone, Copy, Debug, Serialize)]
pub(crate) struct Addresses {
    pub(crate) client: SocketAddr,
    pub(crate) peer: SocketAddr,
}

impl From<&NodeContext> for Variables {
    fn from(node: &NodeContext) -> Variables {
        let members = node.nodes.iter();
        let members = members.map(|it| Member {
            node: it.name.clone(),
            ip: it.address.ip(),
            addresses: None,
        });
        Variables {
            node: node.name.clone(),
            number: node.nodes.iter().position(|it| it.name == node.name).unwrap_or_default() + 1,
            ip: node.address.ip(),
            port: node.address.port(),
            home: node.home.clone(),
            data: node.data.clone(),
            members: members.collect(),
        }
    }
}

/// The templates of a target, with the variables of one node. A mistake's path begins at `target`.
pub(crate) struct Templates<'d> {
    description: &'d Description,
    environment: Environment<'static>,
    variables: Value,
}

impl Definition {
    pub(crate) fn templates(&self, variables: Variables) -> Templates<'_> {
        let mut environment = Environment::new();
        environment.set_undefined_behavior(UndefinedBehavior::Strict);
        environment.set_keep_trailing_newline(true);
        environment.add_filter("quote", quote);
        let program = self.description.program.as_deref().unwrap_or_default();
        let variables = context! { program, ..Value::from_serialize(variables) };
        Templates { description: &self.description, environment, variables }
    }

    /// Renders all templates for an example node, to find mistakes before anything is started.
    pub(super) fn example_launch(&self, addresses: Option<Addresses>) -> Result<Launch, Mistake> {
        let (node, ip, home) =
            ("n1".to_owned(), IpAddr::from([10, 0, 0, 1]), PathBuf::from("nodes/n1"));
        // A template may name a node that only larger clusters have.
        let members = vec![Member { node: node.clone(), ip, addresses }; NODES_MAX];
        let (port, data) = (self.port(), home.join("data"));
        self.templates(Variables { node, number: 1, ip, port, home, data, members }).launch()
    }
}

impl Templates<'_> {
    /// Returns how the node is started. Fails if any template has a mistake, also one that is needed later.
    pub(crate) fn launch(&self) -> Result<Launch, Mistake> {
        let it = self.description;
        let command = self.command("start", &it.start)?;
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

    pub(super) fn command(&self, field: &str, words: &[String]) -> Result<Vec<String>, Mistake> {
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
            Mistake::at(steps!["target", field], describe_error(&self.environment, text, &error))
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
const KNOWN: [&str; 8] = ["ip", "port", "node", "number", "home", "data", "program", "members"];

/// Returns what is wrong in a template, without the name that the engine gives to it.
fn describe_error(environment: &Environment<'_>, text: &str, error: &minijinja::Error) -> String {
    let known = KNOWN.join(", ");
    let template = environment.template_from_str(text);
    let named = template.map(|it| it.undeclared_variables(false)).unwrap_or_default();
    let mut unknown: Vec<&String> =
        named.iter().filter(|name| !KNOWN.contains(&name.as_str())).collect();
    unknown.sort();
    if let Some(name) = unknown.first() {
        return format!("there is no value `{name}`; there are {known}");
    }
    let detail = error.detail().map(|detail| format!(": {detail}")).unwrap_or_default();
    format!("{}{detail}; there are the values {known}", error.kind())
}
