//! A client process that has one request open at a time. Errors say what the program has done.

use std::process::Stdio;
use std::time::Duration;

use logs::Forwarder;
use serde_json::Value as Json;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader, Lines};
use tokio::process::{Child, ChildStdin, ChildStdout, Command};

use super::message::Reply;
use crate::process_group::ProcessGroup;

/// How much longer than the timeout of an operation a program may take to answer.
const GRACE: Duration = Duration::from_secs(5);
/// How much longer than the timeout a program may take to reply to `init`, which includes its start.
/// An interpreter that loads a driver on a busy machine takes seconds.
const START_GRACE: Duration = Duration::from_secs(20);

pub(super) const ENDED: &str = "has exited; see its messages above";

pub(super) struct Process {
    pub(super) group: Option<ProcessGroup>,
    /// Killed when dropped.
    pub(super) child: Child,
    pub(super) input: ChildStdin,
    pub(super) output: Lines<BufReader<ChildStdout>>,
    pub(super) messages: Forwarder,
    next_id: u64,
}

impl Process {
    /// With `has_own_group`, dropping it also kills its children, such as the client behind `go run`.
    pub(super) fn start(words: &[String], has_own_group: bool) -> Result<Process, String> {
        let (program, arguments) = words.split_first().ok_or("names no program")?;
        let mut command = Command::new(program);
        command.envs(crate::exported::environment());
        command.args(arguments).stdin(Stdio::piped()).stdout(Stdio::piped()).kill_on_drop(true);
        if has_own_group {
            command.process_group(0);
        }
        let failed = |error| format!("cannot be started: {error}");
        let (messages, stderr) = Forwarder::start().map_err(failed)?;
        let mut child = command.stderr(stderr).spawn().map_err(failed)?;
        let (input, output) = child.stdin.take().zip(child.stdout.take()).expect("both are pipes");
        let group = has_own_group.then(|| ProcessGroup::led_by(&child));
        Ok(Process {
            group,
            child,
            input,
            output: BufReader::new(output).lines(),
            messages,
            next_id: 0,
        })
    }

    pub(super) async fn exchange(
        &mut self,
        name: &str,
        mut request: Json,
        timeout: Duration,
    ) -> Result<Reply, String> {
        let id = self.next_id;
        self.next_id += 1;
        request["msg_id"] = id.into();
        let ended = || {
            self.messages.drain();
            ENDED
        };
        self.input.write_all(format!("{request}\n").as_bytes()).await.map_err(|_| ended())?;
        let line = within_grace(name, timeout, self.output.next_line()).await?;
        let reply = Reply::parse(&line.ok().flatten().ok_or_else(ended)?)?;
        if reply.in_reply_to != id {
            return Err(format!("replied to message {}, not to {id}", reply.in_reply_to));
        }
        Ok(reply)
    }
}

/// Waits for the reply to the request `name`, for as long as a working program may take.
pub(super) async fn within_grace<T>(
    name: &str,
    timeout: Duration,
    reply: impl Future<Output = T>,
) -> Result<T, String> {
    let grace = if name == "init" { START_GRACE } else { GRACE };
    let mut reply = std::pin::pin!(reply);
    // Two waits, so that a stall of the whole machine uses up only one of them.
    for limit in [timeout + grace / 2, grace / 2] {
        if let Ok(reply) = tokio::time::timeout(limit, &mut reply).await {
            return Ok(reply);
        }
    }
    Err(format!(
        "has not answered `{name}` within {:?}, although it may take {timeout:?}; \
         the workload's `timeout` sets this limit",
        timeout + grace
    ))
}
