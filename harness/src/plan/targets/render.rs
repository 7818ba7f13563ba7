//! Fills the templates of a target for one node.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};

use minijinja::{Environment, UndefinedBehavior};
use serde::Serialize;

use super::{BUNDLED, Check, Definition};
use crate::plan::suite::NODES_MAX;

/// The values that templates can use.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Seat {
    /// Name of the node.
    pub(crate) node: String,
    /// Number of the node, from 1.
    pub(crate) number: usize,
    /// Address of the node.
    pub(crate) ip: IpAddr,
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

#[derive(Serialize)]
struct Values<'a> {
    #[serde(flatten)]
    seat: &'a Seat,
    port: u16,
    program: &'a str,
}

/// How a node is started, and when it serves clients.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Launch {
    /// Program and arguments.
    pub(crate) words: Vec<String>,
    pub(crate) environment: BTreeMap<String, String>,
    /// Content by name, to be written before the first start.
    pub(crate) files: BTreeMap<String, String>,
    pub(crate) ready: Option<Check>,
    /// How the node shows that it leads.
    pub(crate) leader: Option<Check>,
    /// The URL of its metrics.
    pub(crate) metrics: Option<String>,
    /// The command that makes one cluster of all nodes.
    pub(crate) setup: Vec<String>,
    /// The command that makes it the primary.
    pub(crate) promote: Vec<String>,
}

/// A field with a mistake, and the message.
type Mistake = (&'static str, String);

impl Definition {
    /// Returns how the node at `seat` is started.
    pub(crate) fn launch(&self, seat: &Seat) -> Result<Launch, Mistake> {
        let mut environment = Environment::new();
        environment.set_undefined_behavior(UndefinedBehavior::Strict);
        environment.set_keep_trailing_newline(true);
        environment.add_filter("quote", quote);
        let program = self.description.program.as_deref().unwrap_or_default();
        let values = Values { seat, port: self.port, program };
        let fill = |field: &'static str, text: &str| {
            let rendered = environment.render_str(text, &values);
            rendered.map_err(|error| (field, told(&environment, text, &error)))
        };
        let words = |field, words: &[String]| -> Result<Vec<String>, Mistake> {
            words.iter().map(|word| fill(field, word)).collect()
        };
        let texts = |field, texts: &BTreeMap<String, String>| {
            let texts = texts.iter().map(|(name, text)| Ok((name.clone(), fill(field, text)?)));
            texts.collect::<Result<BTreeMap<String, String>, Mistake>>()
        };
        let check = |field, check: &Option<Check>| -> Result<Option<Check>, Mistake> {
            Ok(match check {
                None => None,
                Some(Check::Tcp(address)) => Some(Check::Tcp(fill(field, address)?)),
                Some(Check::Http(url)) => Some(Check::Http(fill(field, url)?)),
                Some(Check::Command(command)) => Some(Check::Command(words(field, command)?)),
            })
        };
        let description = &self.description;
        Ok(Launch {
            words: words("start", &description.start)?,
            environment: texts("environment", &description.environment)?,
            files: texts("files", &description.files)?,
            ready: check("ready", &description.ready)?,
            leader: check("leader", &description.leader)?,
            metrics: description.metrics.as_ref().map(|url| fill("metrics", url)).transpose()?,
            setup: words("setup", &description.setup)?,
            promote: words("promote", &description.promote)?,
        })
    }

    /// Fills all templates for an example, to find mistakes before anything is started.
    pub(super) fn try_out(&self) -> Result<(), Mistake> {
        let ip = IpAddr::from([10, 0, 0, 1]);
        let home = Path::new("nodes/n1");
        // A template may name a node that only larger clusters have.
        let address = SocketAddr::new(ip, self.port);
        let addresses =
            (self.name == BUNDLED).then_some(Addresses { client: address, peer: address });
        let members = vec![Member { node: "n1".to_owned(), ip, addresses }; NODES_MAX];
        let seat = Seat {
            node: "n1".to_owned(),
            number: 1,
            ip,
            home: home.to_owned(),
            data: home.join("data"),
            members,
        };
        self.launch(&seat).map(drop)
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
fn told(environment: &Environment<'_>, text: &str, error: &minijinja::Error) -> String {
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
