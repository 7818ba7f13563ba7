//! `schism agent`: runs one node on a remote host. The harness controls the agent over standard input and output.
//!
//! ```text
//! stdin ─▶ main thread (heartbeats, partitions) ─▶ supervisor thread (the node) ─▶ writer thread ─▶ stdout
//! ```
//!
//! The three threads keep a slow disk or a stalled connection from delaying heartbeats. The firewall rules of a
//! partition expire after a fixed time, the *lease*, in case the harness is gone. Each heartbeat renews the lease.
//!
//! *Invariant*: when the agent exits, the kernel kills its node and deletes its firewall rules. The agent exits at the
//! end of its input. If no message arrives for one lease, SIGALRM kills it, even if its threads are blocked.

mod admission;
mod supervisor;

use std::collections::BTreeMap;
use std::io::{self, ErrorKind, Write};
use std::net::Ipv4Addr;
use std::path::Path;
use std::sync::mpsc::{Sender, channel};

use admission::Admitted;
pub(super) use admission::own_addresses;
use anyhow::{Context, Result, anyhow, bail};
use nix::unistd::alarm;
use sandbox::network::nftables::{Firewall, LEASE};
use serde_json::{Value, json};
use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};

use super::protocol::{
    AGENT_READY_LINE, AgentCall, FirewallCall, FromAgent, Hello, NodeCall, ToAgent, to_json_line,
};

/// Handles the harness's calls until it disconnects. `home` is an empty directory for the node, which is removed at the
/// end. `ssh_connection` is the variable `SSH_CONNECTION`, or empty. *Requires* a single-threaded process.
pub fn serve(home: &Path, ssh_connection: &str) -> Result<()> {
    writeln!(io::stdout(), "{AGENT_READY_LINE}")?;
    let Some((id, hello)) = await_hello()? else { return Ok(()) };
    // `check_and_reserve` checks that this host can run the node, locks it, and forks to enter a sandbox. The alarm
    // that `receive` has set would stay with the parent process and kill it, so we cancel it first.
    alarm::cancel();
    let Admitted { welcome, _lock } =
        match admission::check_and_reserve(&hello, home, ssh_connection) {
            Ok(admitted) => admitted,
            Err(refusal) => return Ok(write_message(&FromAgent::reply(id, Err(refusal)))?),
        };
    write_message(&FromAgent::reply(id, Ok(serde_json::to_value(&welcome)?)))?; // The node's address and paths.
    let (outbox, messages) = channel();
    std::thread::spawn(move || messages.iter().try_for_each(|message| write_message(&message)));
    let (node_calls, calls) = unbounded_channel();
    let supervisor = supervisor::spawn(&welcome.home, calls, outbox.clone())?;
    let dispatch_result =
        Dispatcher { address: welcome.address, firewall: None, node_calls, outbox }.run();
    let supervisor_result =
        supervisor.join().map_err(|_| anyhow!("the thread of the node panicked"));
    // If this fails, `bootstrap.sh`, the script that started the agent, removes the directory afterwards.
    let _ = std::fs::remove_dir_all(home);
    dispatch_result.and(supervisor_result)
}

/// Waits for the `Hello` call, and returns its id and content. Returns `None` if the harness disconnects first.
fn await_hello() -> Result<Option<(u64, Hello)>> {
    loop {
        match receive()? {
            ToAgent::Heartbeat => {}
            ToAgent::Leave => return Ok(None),
            ToAgent::Call(id, AgentCall::Hello(hello)) => return Ok(Some((id, hello))),
            ToAgent::Call(..) => bail!("the first call must be `Hello`"),
        }
    }
}

/// Waits for the next message, and sets an alarm that kills the agent after one lease. End of input means: exit.
fn receive() -> Result<ToAgent> {
    alarm::set(LEASE.as_secs() as u32);
    let mut line = String::new();
    io::stdin().read_line(&mut line).context("failed to read from the harness")?;
    if !line.ends_with('\n') {
        return Ok(ToAgent::Leave);
    }
    serde_json::from_str(&line)
        .context("invalid message from the harness; `schism agent` is internal")
}

fn write_message(message: &FromAgent) -> io::Result<()> {
    io::stdout().write_all(&to_json_line(message))
}

/// Answers heartbeats and firewall calls, and forwards node calls to the supervisor thread.
struct Dispatcher {
    address: Ipv4Addr,
    firewall: Option<Firewall>,
    node_calls: UnboundedSender<(u64, NodeCall)>,
    outbox: Sender<FromAgent>,
}

impl Dispatcher {
    fn run(mut self) -> Result<()> {
        loop {
            let message = match receive()? {
                ToAgent::Leave => return Ok(()),
                ToAgent::Heartbeat => {
                    let renewed = self.firewall.as_mut().map_or(Ok(()), Firewall::renew);
                    renewed.context("failed to renew the partition rules")?;
                    FromAgent::Alive
                }
                ToAgent::Call(id, AgentCall::Firewall(call)) => {
                    FromAgent::reply(id, self.handle_firewall_call(call))
                }
                ToAgent::Call(id, AgentCall::Node(call)) => {
                    self.node_calls.send((id, call)).context("the thread of the node has ended")?;
                    continue;
                }
                ToAgent::Call(_, AgentCall::Hello(_)) => bail!("`Hello` must come only once"),
            };
            if self.outbox.send(message).is_err() {
                // Standard output is closed, so the harness is gone.
                return Ok(());
            }
        }
    }

    fn handle_firewall_call(&mut self, call: FirewallCall) -> Result<Value> {
        match (call, &mut self.firewall) {
            (FirewallCall::Install { peers, open_ports }, firewall) => {
                peers.iter().try_for_each(|&peer| admission::ensure_source(self.address, peer))?;
                let installed = Firewall::install(self.address, &peers, &open_ports);
                *firewall = Some(installed.map_err(|error| explain_firewall_error(&error))?);
                Ok(Value::Null)
            }
            (FirewallCall::Cut(peers), Some(firewall)) => Ok(json!(firewall.cut(&peers)?)),
            (FirewallCall::Dropped, Some(firewall)) => {
                Ok(json!(BTreeMap::from_iter(firewall.dropped()?)))
            }
            (FirewallCall::BlockPort { fault, port, peers }, Some(firewall)) => {
                Ok(json!(firewall.block_port(fault, port, &peers, /* is_leased */ true)?))
            }
            (FirewallCall::UnblockPort(fault), Some(firewall)) => {
                Ok(json!(firewall.unblock_port(fault)?))
            }
            (_, None) => bail!("the nftables table for partitions was not created"),
        }
    }
}

fn explain_firewall_error(error: &io::Error) -> anyhow::Error {
    let remedy = match error.kind() {
        ErrorKind::PermissionDenied => {
            "log in as root or set `sudo: true` for the host; give a container the \
                capability NET_ADMIN, and SYS_ADMIN too for external targets; or leave out \
                partitions"
        }
        ErrorKind::AlreadyExists => "rename the nftables table `ip schism`, which exists already",
        _ => "use a host with Linux 5.13 or later, and the module nf_tables",
    };
    anyhow!("the plan has partitions, but nftables refused: {error}\n  remedy: {remedy}")
}
