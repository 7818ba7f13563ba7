//! Clients written by the user, in any language: a program that is started once for each client, and
//! carries out one operation at a time, unless it offers to serve all clients (`shared.rs`).
//!
//! Both sides write one JSON object a line. The messages are the bodies of Maelstrom's protocol,
//! with its numbers of errors:
//!
//! ```text
//! -> {"type":"init","msg_id":0,"node":"10.0.0.1:7000","timeout_ms":1000}
//! <- {"type":"init_ok","in_reply_to":0}
//! -> {"type":"write","msg_id":1,"key":"register:3","value":7}
//! <- {"type":"write_ok","in_reply_to":1}
//! -> {"type":"read","msg_id":2,"key":"register:3"}
//! <- {"type":"read_ok","in_reply_to":2,"value":7}
//! <- {"type":"error","in_reply_to":2,"code":11,"text":"no leader"}
//! ```
//!
//! A program that says anything else, ends, or does not answer in time fails the run: it must never
//! look as if the store had answered so.
//!
//! Source: jepsen-io/maelstrom, `doc/protocol.md`.

mod message;
mod objects;
mod process;
mod shared;

use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use checker::{Function, Value};
use serde_json::{Value as Json, json};

pub(super) use self::message::Reply;
use self::process::Process;
use self::shared::{Mode, Program, SharedConnection, SharedProcess};
use super::Login;
use crate::client::{BoxFuture, Client, Completion, Connecting, Connector};
use crate::driver::ClientOptions;
use crate::filler;
use crate::generator::Invocation;
use crate::json::{EXACT, exact};
use crate::property::Datatype;
use crate::request_error::{is_read, unanswered};

/// In reply to a read, this error is an observation: the key has no value.
const KEY_DOES_NOT_EXIST: u32 = 20;
/// In reply to a compare-and-set: the key has another value.
const PRECONDITION_FAILED: u32 = 22;

/// A client that cannot go on, such as a program that does not keep to the protocol. It ends the run with an error,
/// so that the server is not blamed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the client `{program}` {what}")]
pub struct BrokenClient {
    program: String,
    what: String,
}

impl BrokenClient {
    pub(crate) fn new(program: &str, what: String) -> BrokenClient {
        BrokenClient { program: program.to_owned(), what }
    }

    /// Returns the failed client behind an error of [`Connector::connect`], if it is one.
    pub fn from_connect_error(error: &io::Error) -> Option<&BrokenClient> {
        error.get_ref()?.downcast_ref()
    }
}

#[derive(Clone)]
pub(super) struct CommandConnector {
    program: Arc<Program>,
    datatype: Datatype,
    login: Login,
    options: ClientOptions,
    /// Whether each connection has a process group of its own, even if the program can multiplex.
    is_exclusive: bool,
}

pub(super) struct CommandClient {
    program: Arc<Program>,
    channel: Channel,
    timeout: Duration,
    datatype: Datatype,
    options: ClientOptions,
    is_usable: bool,
    has_sent: bool,
    /// Whether the node refused the first request with `reconnect`, so that reconnecting to it is futile.
    is_elsewhere: bool,
    broken: Option<BrokenClient>,
}

enum Channel {
    Own(Box<Process>),
    Shared(SharedConnection),
}

impl Channel {
    /// Sends a message of the type `name`, and returns the reply: `NAME_ok` or `error`.
    async fn request(
        &mut self,
        name: &str,
        mut fields: Json,
        timeout: Duration,
    ) -> Result<Reply, String> {
        fields["type"] = name.into();
        let reply = match self {
            Channel::Own(process) => process.exchange(name, fields, timeout).await?,
            Channel::Shared(connection) => connection.exchange(name, fields, timeout).await?,
        };
        if reply.r#type != "error" && reply.r#type != format!("{name}_ok") {
            return Err(format!("replied to `{name}` with `{}`", reply.r#type));
        }
        Ok(reply)
    }
}

impl Connector for CommandConnector {
    fn connect(&self, address: SocketAddr, timeout: Duration) -> Connecting<'_> {
        Box::pin(async move { Ok(Box::new(self.open(address, timeout).await?) as Box<dyn Client>) })
    }

    fn for_abandoning(&self) -> Option<Arc<dyn Connector>> {
        Some(Arc::new(self.exclusive()))
    }
}

impl CommandConnector {
    pub(super) fn new(words: &[String], datatype: Datatype, login: Login) -> CommandConnector {
        let program = Program::of(words);
        CommandConnector {
            program,
            datatype,
            login,
            options: ClientOptions::default(),
            is_exclusive: false,
        }
    }

    pub(super) fn with_options(self, options: ClientOptions) -> CommandConnector {
        CommandConnector { options, ..self }
    }

    /// Returns a connector whose clients are killed when they are dropped. Nothing else closes the
    /// socket of every driver that waits for a reply.
    pub(super) fn exclusive(&self) -> CommandConnector {
        CommandConnector { is_exclusive: true, ..self.clone() }
    }

    pub(super) async fn open(
        &self,
        address: SocketAddr,
        timeout: Duration,
    ) -> io::Result<CommandClient> {
        let (program, datatype) = (Arc::clone(&self.program), self.datatype);
        let broken = |what| io::Error::other(BrokenClient::new(&program.words.join(" "), what));
        let (channel, reply) = self.init(address, timeout).await.map_err(broken)?;
        if reply.error().is_some() {
            // The node cannot be reached, so another may be tried.
            return Err(io::Error::new(ErrorKind::ConnectionRefused, reply.text));
        }
        Ok(CommandClient {
            program,
            channel,
            timeout,
            datatype,
            options: self.options,
            is_usable: true,
            has_sent: false,
            is_elsewhere: false,
            broken: None,
        })
    }

    /// Sends `init` on a new channel. The program's first reply decides whether its process is shared.
    async fn init(&self, node: SocketAddr, timeout: Duration) -> Result<(Channel, Reply), String> {
        let private_mode = tokio::sync::Mutex::new(Mode::Unknown);
        let mode = if self.is_exclusive { &private_mode } else { &self.program.mode };
        let mode = mode.lock().await;
        let mut channel = match &*mode {
            Mode::Shared(process) => Channel::Shared(process.connection()),
            _ => Channel::Own(Box::new(Process::start(&self.program.words, self.is_exclusive)?)),
        };
        // Only the first connection keeps the lock, so that later ones start side by side.
        let undecided = matches!(*mode, Mode::Unknown).then_some(mode);
        let mut fields = json!({"node": node, "timeout_ms": timeout.as_millis() as u64});
        let Login { user, password, database } = &self.login;
        for (name, part) in [("user", user), ("password", password), ("database", database)] {
            if let Some(part) = part {
                fields["login"][name] = json!(part);
            }
        }
        let reply = channel.request("init", fields, timeout).await;
        let Some(mut mode) = undecided else { return Ok((channel, reply?)) };
        *mode = Mode::ProcessPerConnection;
        match (channel, reply?) {
            (Channel::Own(process), reply) if reply.multiplex => {
                let process =
                    SharedProcess::new(*process).map_err(|it| format!("cannot be shared: {it}"))?;
                *mode = Mode::Shared(Arc::clone(&process));
                Ok((Channel::Shared(process.connection()), reply))
            }
            own => Ok(own),
        }
    }
}

impl CommandClient {
    /// Sends the next message, of the type `name` and with these fields, and returns the reply.
    pub(super) async fn request(
        &mut self,
        name: &str,
        fields: Json,
    ) -> Result<Reply, BrokenClient> {
        let reply = self
            .channel
            .request(name, fields, self.timeout)
            .await
            .map_err(|what| self.blame(what))?;
        let is_first = !std::mem::replace(&mut self.has_sent, true);
        self.is_elsewhere = is_first && reply.reconnect && matches!(reply.error(), Some((_, true)));
        Ok(reply)
    }

    pub(super) fn blame(&self, what: String) -> BrokenClient {
        BrokenClient::new(&self.program.words.join(" "), what)
    }

    /// Returns the result of a custom operation. An update without one completes with its argument.
    fn custom_result(
        &self,
        invocation: &Invocation,
        value: Option<Json>,
    ) -> Result<Value, BrokenClient> {
        use Function::{Dequeue, Drain, Generate, Read};
        let name = invocation.f.name();
        let found = match value {
            Some(json) => exact(&json).ok_or_else(|| format!("the value {json}")),
            None if matches!(Function::named(name), Read | Dequeue | Drain | Generate) => {
                Err("no `value`".to_owned())
            }
            None => Ok(invocation.value.clone()),
        };
        found.map_err(|it| self.blame(format!("replied to `{name}` with {it}; expected {EXACT}")))
    }

    /// Returns the value in the reply to a read: a number, null, or a set, whose order says nothing.
    /// Anything else would look as if the store had invented it.
    fn read(&self, name: &str, value: Option<&Json>) -> Result<Value, BrokenClient> {
        let wrong = match value.and_then(exact) {
            Some(value @ (Value::Nil | Value::Int(_))) => return Ok(value),
            Some(Value::Set(mut members)) => {
                members.sort_unstable();
                return Ok(Value::Set(members));
            }
            _ => value.map_or("no `value`".to_owned(), |it| format!("the value {it}")),
        };
        let what = format!(
            "replied to `{name}` with {wrong}, where a number, null or a list of numbers was expected"
        );
        Err(self.blame(what))
    }

    async fn carry_out(&mut self, invocation: &Invocation) -> Result<Completion, BrokenClient> {
        if self.datatype.request_name().is_some() {
            return self.invoke_on_object(invocation).await;
        }
        let Invocation { f, key, value } = invocation;
        let is_custom = self.datatype == Datatype::Custom && *f != Function::ReadReplica;
        let name = if is_custom { f.name().to_owned() } else { f.name().replace('-', "_") };
        let ClientOptions { r, w, long_values, .. } = self.options;
        let quorums = [("r", r), ("w", w)].into_iter();
        let mut message: Json =
            quorums.filter_map(|(name, level)| Some((name, json!(level?)))).collect();
        message["key"] = json!(key);
        let cas = invocation.cas().filter(|_| !is_custom);
        if let Some([from, to]) = cas {
            (message["from"], message["to"]) = (from.into(), to.into());
        } else if *value != Value::Nil {
            message["value"] = json!(value);
        }
        let padding_of = |number: Option<i64>| number.filter(|_| long_values).map(filler::letters);
        if let Some(padding) = padding_of(value.number()) {
            message["padding"] = padding.into();
        }
        let mut reply = self.request(&name, message).await?;
        reply.verify_padding(padding_of);
        let is_mismatch = match reply.error() {
            Some(_) => matches!(reply.code, KEY_DOES_NOT_EXIST | PRECONDITION_FAILED),
            None => reply.value == Some(false.into()),
        };
        if cas.is_some() && is_mismatch {
            return Ok(Completion::Ok(invocation.cas_result(false), None));
        }
        let is_missing = reply.error().is_some() && reply.code == KEY_DOES_NOT_EXIST;
        if is_missing && is_read(&Function::named(f.name())) {
            (reply.r#type, reply.value) = (format!("{name}_ok"), Some(Json::Null));
        }
        let Some((said, is_definite)) = reply.error() else {
            let value = if is_custom {
                self.custom_result(invocation, reply.value)?
            } else if is_read(f) {
                self.read(&name, reply.value.as_ref())?
            } else {
                value.clone()
            };
            let version = (*f == Function::ReadReplica)
                .then(|| reply.version.unwrap_or_else(|| value.to_string()));
            return Ok(Completion::Ok(value, version));
        };
        self.is_usable = is_definite && !reply.reconnect;
        Ok(unanswered(f, said, is_definite))
    }
}

impl Client for CommandClient {
    fn invoke<'a>(&'a mut self, invocation: &'a Invocation) -> BoxFuture<'a, Completion> {
        Box::pin(async move {
            self.carry_out(invocation).await.unwrap_or_else(|broken| {
                self.is_usable = false;
                let said = broken.to_string();
                self.broken = Some(broken);
                Completion::Info(said)
            })
        })
    }

    fn is_usable(&self) -> bool {
        self.is_usable
    }

    fn should_switch_node(&self) -> bool {
        self.is_elsewhere
    }

    fn fatal_error(&self) -> Option<&BrokenClient> {
        self.broken.as_ref()
    }
}
