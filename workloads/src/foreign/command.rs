//! Clients written by the user, in any language: a program that is started once for each client, and
//! carries out one operation at a time.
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

use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::process::Stdio;
use std::time::Duration;

use checker::{Function, Value};
use serde::{Deserialize, Deserializer};
use serde_json::json;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader, Lines};
use tokio::process::{Child, ChildStdin, ChildStdout, Command};

use crate::client::{BoxFuture, Client, Completion, Connector};
use crate::generator::Invocation;
use crate::trouble::{is_read, unanswered};

/// How much longer than the timeout of an operation a program may take to answer.
const GRACE: Duration = Duration::from_secs(5);
/// How much longer than the timeout a program may take to reply to `init`, which includes its start.
/// An interpreter that loads a driver on a busy machine takes seconds.
const START_GRACE: Duration = Duration::from_secs(20);

/// Numbers of errors after which an operation has certainly not happened: all of Maelstrom's but 0
/// (timeout) and 13 (crash), and 31, which only this protocol has.
const DEFINITE: [u32; 10] = [1, 10, 11, 12, 14, 20, 21, 22, 30, 31];
/// In reply to a read, this error is an observation: the key has no value.
const KEY_DOES_NOT_EXIST: u32 = 20;

/// A program of the user that does not keep to the protocol.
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
    pub fn of(error: &io::Error) -> Option<&BrokenClient> {
        error.get_ref()?.downcast_ref()
    }
}

/// Starts the program of the user for each client.
pub(super) struct CommandConnector {
    pub(super) words: Vec<String>,
}

pub(super) struct CommandClient {
    program: String,
    /// Killed when dropped.
    _child: Child,
    input: ChildStdin,
    output: Lines<BufReader<ChildStdout>>,
    timeout: Duration,
    last: u64,
    is_usable: bool,
    broken: Option<BrokenClient>,
}

/// A reply of the program. Unknown fields are ignored.
#[derive(Deserialize)]
pub(super) struct Reply {
    r#type: String,
    in_reply_to: u64,
    /// `None`: the field is missing. `null` is a value.
    #[serde(default, deserialize_with = "given")]
    value: Option<Value>,
    #[serde(default)]
    version: Option<String>,
    #[serde(default)]
    code: u32,
    #[serde(default)]
    text: String,
    /// The steps of a transaction, with their results.
    #[serde(default)]
    pub(super) txn: Value,
}

impl Reply {
    /// Returns the message of an error, and whether the operation certainly had no effect.
    pub(super) fn error(&self) -> Option<(String, bool)> {
        let said = || format!("error {}: {}", self.code, self.text);
        (self.r#type == "error").then(|| (said(), DEFINITE.contains(&self.code)))
    }
}

fn given<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Value>, D::Error> {
    Value::deserialize(deserializer).map(Some)
}

impl Connector for CommandConnector {
    fn connect(
        &self,
        address: SocketAddr,
        timeout: Duration,
    ) -> BoxFuture<'_, io::Result<Box<dyn Client>>> {
        Box::pin(async move { Ok(Box::new(self.open(address, timeout).await?) as Box<dyn Client>) })
    }
}

impl CommandConnector {
    /// Starts the program, and tells it its node.
    pub(super) async fn open(
        &self,
        address: SocketAddr,
        timeout: Duration,
    ) -> io::Result<CommandClient> {
        let mut client = self.start(timeout).map_err(io::Error::other)?;
        let node = address.to_string();
        let timeout_ms = timeout.as_millis() as u64;
        let init = json!({"type": "init", "msg_id": 0, "node": node, "timeout_ms": timeout_ms});
        let reply = client.exchange("init", &init).await.map_err(io::Error::other)?;
        match reply.r#type.as_str() {
            "init_ok" => Ok(client),
            // The node cannot be reached, so another may be tried.
            _ => Err(io::Error::new(ErrorKind::ConnectionRefused, reply.text)),
        }
    }

    fn start(&self, timeout: Duration) -> Result<CommandClient, BrokenClient> {
        let program = self.words.join(" ");
        let broken = |what: String| BrokenClient { program: program.clone(), what };
        let [first, rest @ ..] = &self.words[..] else {
            return Err(broken("names no program".to_owned()));
        };
        let mut command = Command::new(first);
        command.args(rest).stdin(Stdio::piped()).stdout(Stdio::piped()).kill_on_drop(true);
        let mut child =
            command.spawn().map_err(|error| broken(format!("cannot be started: {error}")))?;
        let (Some(input), Some(output)) = (child.stdin.take(), child.stdout.take()) else {
            return Err(broken("has no standard input or output".to_owned()));
        };
        let output = BufReader::new(output).lines();
        Ok(CommandClient {
            program,
            _child: child,
            input,
            output,
            timeout,
            last: 0,
            is_usable: true,
            broken: None,
        })
    }
}

impl CommandClient {
    /// Sends the next message, of the type `name` and with these fields, and returns the reply.
    pub(super) async fn request(
        &mut self,
        name: &str,
        mut fields: serde_json::Value,
    ) -> Result<Reply, BrokenClient> {
        self.last += 1;
        fields["type"] = json!(name);
        fields["msg_id"] = json!(self.last);
        self.exchange(name, &fields).await
    }

    /// Returns the error of a program that has done `what`.
    pub(super) fn blame(&self, what: String) -> BrokenClient {
        BrokenClient { program: self.program.clone(), what }
    }

    /// Sends a message of the type `name`, and returns the reply: `NAME_ok` or `error`.
    async fn exchange(
        &mut self,
        name: &str,
        message: &serde_json::Value,
    ) -> Result<Reply, BrokenClient> {
        let program = &self.program;
        let broken = |what: String| BrokenClient { program: program.clone(), what };
        let line = format!("{message}\n");
        let ended = |_| broken("has ended; see its messages above".to_owned());
        self.input.write_all(line.as_bytes()).await.map_err(ended)?;
        let grace = if name == "init" { START_GRACE } else { GRACE };
        let patience = self.timeout + grace;
        // Two waits, so that a stall of the whole machine uses up only one of them.
        let answer =
            match tokio::time::timeout(self.timeout + grace / 2, self.output.next_line()).await {
                Err(_) => tokio::time::timeout(grace / 2, self.output.next_line()).await,
                answer => answer,
            };
        let answer = answer.map_err(|_| {
            let limit = self.timeout;
            broken(format!(
                "has not answered `{name}` within {patience:?}, although it may take {limit:?}; \
                 the workload's `timeout` sets this limit"
            ))
        })?;
        let Some(answer) = answer.map_err(ended)? else {
            return Err(broken("has ended; see its messages above".to_owned()));
        };
        let reply: Reply = serde_json::from_str(&answer).map_err(|error| {
            broken(format!("wrote {answer:?}, where a reply was expected: {error}"))
        })?;
        if reply.in_reply_to != self.last {
            let (last, other) = (self.last, reply.in_reply_to);
            return Err(broken(format!("replied to message {other}, not to {last}")));
        }
        if reply.r#type != "error" && reply.r#type != format!("{name}_ok") {
            return Err(broken(format!("replied to `{name}` with `{}`", reply.r#type)));
        }
        Ok(reply)
    }

    /// Returns the value in the reply to a read: a number, null, or a set, whose order says nothing.
    /// Anything else would look as if the store had invented it.
    fn read(&self, name: &str, value: Option<Value>) -> Result<Value, BrokenClient> {
        let wrong = match value {
            Some(value @ (Value::Nil | Value::Int(_))) => return Ok(value),
            Some(Value::Set(mut members)) => {
                members.sort_unstable();
                return Ok(Value::Set(members));
            }
            Some(value) => format!("the value {}", json!(value)),
            None => "no `value`".to_owned(),
        };
        let what = format!(
            "replied to `{name}` with {wrong}, where a number, null or a list of numbers was expected"
        );
        Err(self.blame(what))
    }

    async fn carry_out(&mut self, invocation: &Invocation) -> Result<Completion, BrokenClient> {
        let Invocation { f, key, value } = invocation;
        let name = f.name().replace('-', "_");
        let mut message = json!({"key": key});
        if *value != Value::Nil {
            message["value"] = json!(value);
        }
        let mut reply = self.request(&name, message).await?;
        if is_read(f) && reply.error().is_some() && reply.code == KEY_DOES_NOT_EXIST {
            (reply.r#type, reply.value) = (format!("{name}_ok"), Some(Value::Nil));
        }
        let Some((said, is_definite)) = reply.error() else {
            let value = if is_read(f) { self.read(&name, reply.value)? } else { value.clone() };
            let version = (*f == Function::ReadReplica)
                .then(|| reply.version.unwrap_or_else(|| value.to_string()));
            return Ok(Completion::Ok(value, version));
        };
        self.is_usable = is_definite;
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

    fn broken(&self) -> Option<&BrokenClient> {
        self.broken.as_ref()
    }
}
