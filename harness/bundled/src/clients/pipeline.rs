//! The client of the `pipeline` workload on the bundled store. An operation's value is a list of commands, which are
//! sent together without waiting for replies. Its result is the replies up to the first error, as text.
//! An `Answer` is a pair of that result and a version, which only a read of one replica has.

use checker::{Function, Pipelines, Value};
use itertools::Itertools as _;
use resp::Reply;
use workloads::Invocation;
use workloads::client::Answer;
use workloads::connection::Connection;
use workloads::request_error::RequestError;

use super::mapping::{FailedStep, RespMapping, read_replica, unsupported};
use super::register::CENTURY_SECONDS;

#[derive(Clone)]
pub(super) struct PipelineMapping {
    /// Whether to exercise the expiry code: `SET` gets a time to live that never runs out, and `UNLINK` replaces `DEL`.
    pub(super) expiry: bool,
}

impl RespMapping for PipelineMapping {
    async fn execute(
        &mut self,
        connection: &mut Connection,
        invocation: &Invocation,
    ) -> Result<Answer, FailedStep> {
        match invocation {
            Invocation { f: Function::ReadReplica, key, .. } => {
                // A pipeline uses the keys `{key}/a`, `{key}/b` and so on. Replicas are compared only on the first.
                let (values, version) = read_replica(connection, &format!("{key}/a")).await?;
                let value =
                    values.first().map(|bytes| Value::Text(reply_text(&Reply::bulk(bytes))));
                Ok((value.unwrap_or(Value::Nil), Some(version)))
            }
            Invocation { key, value: Value::Text(commands), .. } => {
                let mut requests = parse_requests(key, commands);
                for request in requests.iter_mut().filter(|_| self.expiry) {
                    match request[0].as_str() {
                        "SET" => request.extend(["EX", CENTURY_SECONDS].map(str::to_owned)),
                        "DEL" => "UNLINK".clone_into(&mut request[0]),
                        _ => {}
                    }
                }
                let replies = connection.pipeline(&requests).await?;
                if let Some(Reply::Error(error)) = replies.first() {
                    // An error's first word, such as `ERR`, can mean that the operation had no effect. But the later
                    // commands may have taken effect, so we put other words first.
                    return Err(RequestError::Refused(format!("first command: {error}")).into());
                }
                let successful =
                    replies.iter().take_while(|reply| !matches!(reply, Reply::Error(_)));
                Ok((Value::Text(successful.map(reply_text).join(Pipelines::SEPARATOR)), None))
            }
            Invocation { f: function, .. } => Err(unsupported(function)),
        }
    }
}

/// Splits `commands` into requests. A single letter names a key under `key`: `GET a` becomes `GET {key}/a`.
fn parse_requests(key: &str, commands: &str) -> Vec<Vec<String>> {
    let is_key = |word: &str| matches!(word.as_bytes(), [b'a'..=b'z']);
    let expand = |word| if is_key(word) { format!("{key}/{word}") } else { word.to_owned() };
    let commands = commands.split(Pipelines::SEPARATOR);
    commands.map(|command| command.split(' ').map(expand).collect()).collect()
}

fn reply_text(reply: &Reply) -> String {
    match reply {
        Reply::Simple(text) => text.to_string(),
        Reply::Integer(number) => number.to_string(),
        Reply::Bulk(bytes) => bytes.escape_ascii().to_string(),
        Reply::Nil => "nil".to_owned(),
        Reply::Array(replies) => replies.iter().map(reply_text).join(" "),
        Reply::Error(_) | Reply::Map(_) => format!("{reply:?}"),
    }
}
