//! The harness's end of the connection to an *agent*, the process that runs a node on a remote host.
//!
//! One task sends calls and heartbeats. Another reads replies, appends the node's output to its local log, and caches
//! its process status. So checking whether a node runs costs no round trip, and the log survives a lost host.
//!
//! There is no reconnect: after the connection closes or times out, all calls fail, which ends the run.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, mpsc};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, anyhow, bail};
use itertools::Itertools as _;
use plan::suite::Host;
use sandbox::network::nftables::LEASE;
use serde::de::DeserializeOwned;
use serde_json::Value;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::process::{Child, ChildStdin, ChildStdout};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::time::{MissedTickBehavior, interval, sleep, timeout};

use super::protocol::{AgentCall, FromAgent, NodeCall, ProcessStatus, ToAgent, to_json_line};
use super::transport::{OwnBinary, Transport};
use crate::instance::LOG_FILE as NODE_LOG;
use crate::tasks::{JoinSet, spawn_blocking};

const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(100);
/// How long a call may take beyond its own timeout. A slower call is assumed to hang on the host's disk.
const CALL_TIMEOUT: Duration = Duration::from_mins(1);
/// The connection counts as lost after this time without a message. A host that hears nothing for `LEASE` heals its
/// partitions by itself. This timeout is shorter, so the run fails before a partition can end unnoticed.
const SILENCE_TIMEOUT: Duration = LEASE.saturating_sub(Duration::from_secs(2));
/// The file in the node's log directory that receives standard error of the agent and of `ssh`, `docker` or `kubectl`.
const TRANSPORT_LOG: &str = "host.log";

/// The connection to an agent. Dropping it ends the agent, and with it the node and all partitions.
#[derive(Debug)]
pub(super) struct Connection {
    pub(super) agent: Agent,
    child: Child,
    _tasks: JoinSet<()>,
}

/// A cloneable handle for making calls to an agent.
#[derive(Clone, Debug)]
pub struct Agent {
    /// Node and host, for messages: `n1 on ssh://db1`.
    name: Arc<str>,
    outbox: UnboundedSender<ToAgent>,
    state: Arc<Mutex<State>>,
}

#[derive(Debug, Default)]
struct State {
    last_call_id: u64,
    pending: BTreeMap<u64, OutstandingCall>,
    status: ProcessStatus,
    last_heartbeat: Option<Instant>, // When the agent last answered a heartbeat.
    /// The longest time by which the reply to a heartbeat was late.
    longest_delay: Duration,
    /// Whether the agent was told to exit, so that the end of the connection is expected.
    is_closing: bool,
    disconnect_reason: Option<String>,
}

#[derive(Debug)]
struct OutstandingCall {
    sent: Instant,
    limit: Duration, // How long the reply may take.
    caller: mpsc::Sender<Result<Value, String>>,
}

/// The caller's handle for awaiting the reply to a call.
pub(super) struct PendingCall {
    limit: Duration, // How long the reply may take.
    name: Arc<str>,
    reply: mpsc::Receiver<Result<Value, String>>,
}

impl PendingCall {
    /// Blocks until the reply arrives. It waits on a plain channel, because the caller may be inside a `block_on`, and
    /// a second, nested `block_on` could consume the wake-ups of the outer one.
    pub(super) fn wait<T: DeserializeOwned>(self) -> Result<T> {
        let reply = self.reply.recv_timeout(self.limit);
        let result = reply.unwrap_or_else(|_| Err(format!("no answer within {:?}", self.limit)));
        Ok(serde_json::from_value(result.map_err(|why| anyhow!("{}: {why}", self.name))?)?)
    }
}

impl Connection {
    /// Starts `binary`, a copy of this program, as the agent for `node` on `host`. Logs go to the local `directory`.
    pub(super) async fn open(
        node: &str,
        host: &Host,
        binary: &OwnBinary,
        directory: PathBuf,
    ) -> Result<Connection> {
        let name: Arc<str> = format!("{node} on {}", host.via).into(); // `via` is the address of the host.
        let log = std::fs::create_dir_all(&directory)
            .and_then(|()| File::create(directory.join(NODE_LOG)));
        let log = log.with_context(|| format!("failed to write into {}", directory.display()))?;
        let stderr_log = directory.join(TRANSPORT_LOG);
        let opened = Transport::open(host, binary, &stderr_log).await;
        let Transport { child, input, output } = opened.map_err(|why| {
            anyhow!("{name}: failed to start the agent: {}", with_stderr_tail(&why, &stderr_log))
        })?;
        let (outbox, messages) = unbounded_channel();
        let agent = Agent { name, outbox, state: Arc::default() };
        let mut tasks = JoinSet::default();
        tasks.spawn(send_messages(input, messages));
        tasks.spawn(agent.clone().read(output, log, stderr_log)); // Reads the agent's messages.
        Ok(Connection { agent, child, _tasks: tasks })
    }

    /// Tells the agent to exit, and waits until it has removed its files.
    pub(super) async fn close(&mut self) -> Result<()> {
        self.agent.status()?; // Fails if the connection is already lost.
        self.agent.state().is_closing = true;
        // If this fails, the connection has ended already.
        let _ = self.agent.outbox.send(ToAgent::Leave);
        // The run is complete. An agent that is slow to remove its files does so without the harness.
        let _ = timeout(LEASE, self.child.wait()).await;
        Ok(())
    }
}

impl Agent {
    /// Sends `call` and awaits the reply. `T` must be the reply type that is documented for that [`NodeCall`].
    pub(crate) async fn call_node<T: DeserializeOwned>(&self, call: NodeCall) -> Result<T> {
        self.call(AgentCall::Node(call)).await
    }

    /// Sends `call` and blocks until the reply arrives, as file I/O for a local node would. *Requires* a multi-threaded
    /// runtime and a caller outside its worker threads, so that the connection and the clients keep running.
    pub(crate) fn call_node_blocking<T: DeserializeOwned>(&self, call: NodeCall) -> Result<T> {
        self.send(AgentCall::Node(call))?.wait()
    }

    pub(super) async fn call<T: DeserializeOwned>(&self, call: AgentCall) -> Result<T> {
        let pending = self.send(call)?;
        Ok(serde_json::from_value(spawn_blocking(|| pending.wait()).await??)?)
    }

    /// Sends a call without waiting for its answer.
    pub(super) fn send(&self, call: AgentCall) -> Result<PendingCall> {
        let (sender, reply) = mpsc::channel();
        let mut state = self.state();
        self.ensure_connected(&state)?;
        state.last_call_id += 1;
        let id = state.last_call_id;
        let limit = CALL_TIMEOUT.saturating_add(call.timeout());
        state.pending.insert(id, OutstandingCall { sent: Instant::now(), limit, caller: sender });
        let sent = self.outbox.send(ToAgent::Call(id, call));
        sent.map_err(|_| anyhow!("{}: the connection was closed", self.name))?;
        Ok(PendingCall { limit, name: Arc::clone(&self.name), reply })
    }

    /// Returns the longest delay of a heartbeat reply since the last call, and resets it.
    pub fn take_longest_delay(&self) -> Duration {
        std::mem::take(&mut self.state().longest_delay)
    }

    /// Returns when the host last worked: its last heartbeat reply, or the start of a call that has timed out.
    pub fn worked_until(&self) -> Option<Instant> {
        let state = self.state();
        let hanging = state.pending.values().filter(|it| it.sent.elapsed() >= it.limit);
        hanging.map(|it| it.sent).chain(state.last_heartbeat).min()
    }

    /// Returns the latest state of the node's process. *Errors*: the connection is lost.
    pub(crate) fn status(&self) -> Result<ProcessStatus> {
        let state = self.state();
        self.ensure_connected(&state).map(|()| state.status)
    }

    /// Waits until the connection is lost, and returns the cause.
    pub(crate) async fn wait_until_lost(self) -> anyhow::Error {
        loop {
            match self.status() {
                Err(loss) if !self.state().is_closing => return loss,
                _ => sleep(HEARTBEAT_INTERVAL).await,
            }
        }
    }

    fn ensure_connected(&self, state: &State) -> Result<()> {
        state.disconnect_reason.as_ref().map_or(Ok(()), |why| Err(anyhow!("{}: {why}", self.name)))
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Reads messages until the connection is lost, and then fails all calls.
    async fn read(self, mut output: BufReader<ChildStdout>, mut log: File, stderr_log: PathBuf) {
        let why = loop {
            if let Err(why) = self.receive(&mut output, &mut log).await {
                break format!("lost the agent: {}", with_stderr_tail(&why, &stderr_log));
            }
        };
        let mut state = self.state();
        for OutstandingCall { caller, .. } in std::mem::take(&mut state.pending).into_values() {
            // The caller may have given up.
            let _ = caller.send(Err(why.clone()));
        }
        state.disconnect_reason = Some(why);
    }

    async fn receive(&self, output: &mut BufReader<ChildStdout>, log: &mut File) -> Result<()> {
        let mut line = String::new();
        let read = timeout(SILENCE_TIMEOUT, output.read_line(&mut line)).await;
        read.map_err(|_| anyhow!("it was silent for {SILENCE_TIMEOUT:?}"))??;
        if !line.ends_with('\n') {
            bail!("the connection has ended");
        }
        match serde_json::from_str(&line).with_context(|| format!("it sent {line:?}"))? {
            FromAgent::Reply(id, result) => {
                // The caller may have given up.
                let _ = self.state().pending.remove(&id).map(|it| it.caller.send(result));
            }
            FromAgent::Status(status, output) => {
                log.write_all(output.as_bytes()).context("failed to write the node's log")?;
                self.state().status = status;
            }
            FromAgent::Alive => {
                let mut state = self.state();
                let gap = state.last_heartbeat.replace(Instant::now()).map(|last| last.elapsed());
                let late = gap.unwrap_or_default().saturating_sub(HEARTBEAT_INTERVAL);
                state.longest_delay = state.longest_delay.max(late);
            }
        }
        Ok(())
    }
}

/// Sends `messages`, and heartbeats between them.
async fn send_messages(mut input: ChildStdin, mut messages: UnboundedReceiver<ToAgent>) {
    let mut heartbeats = interval(HEARTBEAT_INTERVAL);
    heartbeats.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        let message = tokio::select! {
            Some(message) = messages.recv() => message,
            _ = heartbeats.tick() => ToAgent::Heartbeat,
        };
        // If this fails, the reader notices the end of the connection, and knows its cause.
        let _ = input.write_all(&to_json_line(&message)).await;
    }
}

/// Formats `error` with the last lines of the file `stderr_log`, the standard error of the remote command.
fn with_stderr_tail(error: &anyhow::Error, stderr_log: &Path) -> String {
    let printed = logs::tail(stderr_log, 4096).unwrap_or_default();
    let last = printed.lines().map(str::trim).filter(|line| !line.is_empty()).tail(3).join(" / ");
    if last.is_empty() { format!("{error:#}") } else { format!("{error:#}; it printed: {last}") }
}
