//! Asks a node whether it serves clients, and whether its copies are at rest.
//!
//! The bundled store answers in detail. Of other servers the target says when they are ready, and
//! their protocol tells how far their copy has got: when all replicas say the same for a while, they
//! are at rest.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;
use workloads::{Speaks, Standing};

use crate::cluster::control;
use crate::cluster::control::BackgroundWork;
use crate::cluster::machine::Machine;
use crate::plan::suite::Timeouts;
use crate::plan::targets::Check;

/// Where and how a node is asked.
#[derive(Clone, Debug)]
pub(crate) enum Probe {
    /// A node of the bundled store.
    Bundled(SocketAddr),
    /// Any other server.
    Other(Arc<Other>),
}

/// A server that is not the bundled store.
#[derive(Debug)]
pub(crate) struct Other {
    pub(crate) client: SocketAddr,
    pub(crate) speaks: Speaks,
    /// Where the commands of its checks run.
    pub(crate) machine: Machine,
    pub(crate) ready: Option<Check>,
    /// How it shows that it leads, if its protocol does not tell.
    pub(crate) leader: Option<Check>,
    /// The URL of its metrics.
    pub(crate) metrics: Option<String>,
    pub(crate) timeouts: Timeouts,
}

impl Probe {
    /// Returns an error unless the node serves clients.
    pub(crate) async fn answers(&self, patience: Duration) -> Result<()> {
        match self {
            Probe::Bundled(client) => control::ping(*client, patience).await,
            Probe::Other(other) => {
                // To start a program takes longer than to ask a server.
                let is_command = matches!(other.ready, Some(Check::Command(_)));
                let (patience, key) = if is_command {
                    (other.timeouts.command(), "command")
                } else {
                    (other.timeouts.connect.unwrap_or(patience), "connect")
                };
                timeout(patience, other.is_ready())
                    .await
                    .with_context(|| format!("no answer within {patience:?} (`timeouts.{key}`)"))?
            }
        }
    }

    /// Returns the number of replicas with which the node has yet to compare its copies before it
    /// answers reads.
    pub(crate) async fn catching_up(&self, patience: Duration) -> Result<u64> {
        match self {
            Probe::Bundled(client) => Ok(control::quiet(*client, patience).await?.catching_up),
            Probe::Other(_) => self.answers(patience).await.map(|()| 0),
        }
    }

    /// Returns the node's background work, and for each set of replicas what their copies must agree
    /// on.
    pub(crate) async fn state(
        &self,
        patience: Duration,
    ) -> Result<(BackgroundWork, Vec<(String, String)>)> {
        match self {
            Probe::Bundled(client) => {
                let roots = control::roots(*client, patience);
                Ok((control::quiet(*client, patience).await?, roots.await?))
            }
            Probe::Other(other) => {
                let patience = other.timeouts.connect.unwrap_or(patience);
                if let Err(error) = self.answers(patience).await
                    && !other.speaks.is_up_to_date(other.client, patience).await
                {
                    return Err(error);
                }
                let standing = other.speaks.replica_standing(other.client, patience).await?;
                let all = standing.map(|standing| (standing.group, standing.progress));
                Ok((BackgroundWork::default(), all.into_iter().collect()))
            }
        }
    }
}

impl Other {
    /// Returns the timeout of a request of the harness itself.
    pub(super) fn request_timeout(&self) -> Duration {
        self.timeouts.connect.unwrap_or(Duration::from_secs(1))
    }

    async fn is_ready(&self) -> Result<()> {
        let failed = || format!("failed to connect to {}", self.client);
        match &self.ready {
            None => self.speaks.greet(self.client).await.with_context(failed),
            Some(check) => shows(check, self).await,
        }
    }

    /// Returns what the server says of itself.
    pub(crate) async fn standing(&self, patience: Duration) -> Result<Standing> {
        let standing = self.speaks.standing(self.client, patience).await?.unwrap_or_default();
        let Some(check) = &self.leader else { return Ok(standing) };
        let leads =
            timeout(patience.max(self.timeouts.command()), shows(check, self)).await?.is_ok();
        Ok(Standing { leads, ..standing })
    }
}

/// Returns an error unless a node shows what `check` asks for.
async fn shows(check: &Check, server: &Other) -> Result<()> {
    match check {
        Check::Tcp(address) => {
            let failed = || format!("failed to connect to {address}");
            TcpStream::connect(address.as_str()).await.map(drop).with_context(failed)
        }
        Check::Http(url) => get(url, 1024).await.map(drop),
        // The deadline of the caller comes first, and means that the node has not answered.
        Check::Command(words) => server.machine.run(words, server.timeouts.command() * 2).await,
    }
}

/// Returns the first `bytes` of the answer to `GET` of `url`, or an error unless its status is 200.
pub(super) async fn get(url: &str, bytes: u64) -> Result<String> {
    let rest = url.strip_prefix("http://").with_context(|| format!("{url} is no http:// URL"))?;
    let (host, path) = rest.split_once('/').unwrap_or((rest, ""));
    let mut stream = TcpStream::connect(host).await.with_context(|| format!("no answer: {url}"))?;
    let request = format!("GET /{path} HTTP/1.0\r\nHost: {host}\r\n\r\n");
    stream.write_all(request.as_bytes()).await?;
    let mut answer = Vec::new();
    stream.take(bytes).read_to_end(&mut answer).await?;
    let answer = String::from_utf8_lossy(&answer);
    let status = answer.split(' ').nth(1).unwrap_or_default();
    ensure!(status == "200", "{url}: {}", answer.lines().next().unwrap_or("no answer"));
    Ok(answer.into_owned())
}

#[cfg(test)]
mod tests {
    use tokio::net::TcpListener;

    use super::*;

    /// Serves one request with `answer`.
    async fn answered(answer: &'static str) -> Result<()> {
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let address = listener.local_addr()?;
        let served = tokio::spawn(async move {
            let (mut stream, _) = listener.accept().await?;
            let mut asked = [0; 256];
            let read = stream.read(&mut asked).await?;
            stream.write_all(answer.as_bytes()).await?;
            anyhow::Ok(String::from_utf8_lossy(&asked[..read]).into_owned())
        });
        let got = get(&format!("http://{address}/health?x=1"), 1024).await.map(drop);
        assert!(served.await??.starts_with("GET /health?x=1 HTTP/1.0\r\n"));
        got
    }

    #[tokio::test]
    async fn only_status_200_is_ready() {
        answered("HTTP/1.1 200 OK\r\n\r\n{}").await.unwrap();
        let refused = answered("HTTP/1.1 503 Service Unavailable\r\n\r\n").await.unwrap_err();
        assert!(refused.to_string().ends_with("HTTP/1.1 503 Service Unavailable"), "{refused}");
        assert!(answered("hello").await.is_err());
    }

    #[tokio::test]
    async fn a_command_shows_by_its_exit_code_that_a_node_is_ready() {
        let ready = |script: &str| {
            let words = ["sh", "-c", script].map(str::to_owned).to_vec();
            let client = SocketAddr::from(([127, 0, 0, 1], 1));
            let (ready, leader) = (Some(Check::Command(words)), None);
            Probe::Other(Arc::new(Other {
                timeouts: Timeouts::default(),
                client,
                speaks: Speaks::Redis,
                machine: Machine::Local,
                ready,
                leader,
                metrics: None,
            }))
        };
        let patience = Duration::from_secs(10);
        ready("exit 0").answers(patience).await.unwrap();
        let why = ready("echo not yet >&2; exit 3").answers(patience).await.unwrap_err();
        assert!(why.to_string().contains("not yet"), "{why}");
    }
}
