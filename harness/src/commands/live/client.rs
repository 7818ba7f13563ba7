//! Finds a cluster that `schism up` has started, and sends it requests as JSON lines over its Unix control socket.

use std::io::{BufRead, BufReader, Write};
use std::os::unix::net::UnixStream;

use anyhow::{Context, Result, anyhow, bail};
use clap::Args;
use run::nemesis::control::{
    CallError, ConnectionInfo, ControlAnswer, ControlReply, ControlRequest, PROTOCOL_VERSION,
};
use store_cli::Failure;

use super::sockets::{SocketDirectory, parse_name};

pub(super) const CLUSTER_ENV_VAR: &str = "SCHISM_CLUSTER";
/// The exit code for a well-formed request that has timed out or failed.
const CALL_FAILED: u8 = 1;

#[derive(Debug, Args)]
pub(super) struct ClusterOption {
    /// Name of the cluster; default: the one that this command runs in, or the only one
    #[arg(long, value_name = "NAME", value_parser = parse_name)]
    cluster: Option<String>,
}

impl ClusterOption {
    pub(super) fn find_cluster(&self) -> Result<ControlClient> {
        let sockets = SocketDirectory::open()?;
        let running = sockets.running()?;
        let wanted = self.cluster.clone().or_else(|| std::env::var(CLUSTER_ENV_VAR).ok());
        let names = running.join(", ");
        let name = match (wanted, &running[..]) {
            (_, []) => bail!("no cluster is running; start one with `schism up`"),
            (Some(name), _) if running.contains(&name) => name,
            (Some(name), _) => bail!("no cluster named {name} is running, only {names}"),
            (None, [only]) => only.clone(),
            (None, _) => bail!("several clusters are running; choose one with --cluster: {names}"),
        };
        Ok(ControlClient { sockets, name })
    }
}

pub(super) struct ControlClient {
    pub(super) sockets: SocketDirectory,
    pub(super) name: String,
}

impl ControlClient {
    /// Sends `request`, and returns the connection for the reply. A cluster that is starting replies when it is ready.
    pub(super) fn send(&self, request: &ControlRequest) -> Result<UnixStream, Failure> {
        let request = serde_json::to_string(request).map_err(Failure::harness)?;
        let sent = self.sockets.connect(&self.name).and_then(|mut stream| {
            stream.write_all(format!("{PROTOCOL_VERSION} {request}\n").as_bytes()).map(|()| stream)
        });
        sent.with_context(|| format!("failed to call the cluster {}", self.name))
            .map_err(Failure::harness)
    }

    pub(super) fn receive(&self, connection: &UnixStream) -> Result<ControlAnswer, Failure> {
        let Some(Ok(line)) = BufReader::new(connection).lines().next() else {
            return Err(Failure::harness(anyhow!("the cluster {} has stopped", self.name)));
        };
        let reply: ControlReply = serde_json::from_str(&line).map_err(Failure::harness)?;
        reply.map_err(|error| match error {
            CallError::Refused(_) => Failure::usage(error),
            CallError::Failed(_) => Failure { code: CALL_FAILED, error: error.into() },
        })
    }

    /// Receives the reply to [`ControlRequest::Attach`]: the nodes' addresses, and the network that they are on.
    pub(super) fn receive_attachment(
        &self,
        stream: &UnixStream,
    ) -> Result<ConnectionInfo, Failure> {
        serde_json::from_value(self.receive(stream)?.json).map_err(Failure::harness)
    }
}
