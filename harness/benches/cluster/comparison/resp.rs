//! A client for our store and for Redis.
//!
//! A write to Redis sends `SET` and `WAIT` in one packet, which takes a single round trip, the best
//! that a client of Redis can achieve.

use std::net::SocketAddr;

use anyhow::{Context, Result, bail, ensure};
use bytes::Bytes;
use store::client::resp::Reply;
use workloads::RespStream;

/// Timeout of `WAIT` in milliseconds. A write that reaches it has failed.
const WAIT_MILLIS: &str = "10000";

/// A connection.
pub(crate) struct RespClient {
    stream: RespStream,
    /// How many replicas must have a write. With 0, `WAIT` is not used.
    replicas: u8,
}

impl RespClient {
    /// Connects. Each write waits for this number of replicas, as Redis counts them.
    pub(crate) async fn connect(address: SocketAddr, replicas: u8) -> Result<RespClient> {
        let failed = || format!("failed to connect to {address}");
        let stream = RespStream::connect(address).await.with_context(failed)?;
        Ok(RespClient { stream, replicas })
    }

    pub(crate) async fn get(&mut self, key: &Bytes) -> Result<Option<Bytes>> {
        self.stream.queue(&[b"GET", &key[..]]);
        found(self.receive().await?)
    }

    pub(crate) async fn set(&mut self, key: &Bytes, value: &Bytes) -> Result<()> {
        self.stream.queue(&[b"SET", &key[..], value]);
        if self.replicas == 0 {
            return acknowledged(&self.receive().await?);
        }
        let replicas = self.replicas.to_string();
        self.stream.queue(&["WAIT", &replicas, WAIT_MILLIS]);
        acknowledged(&self.receive().await?)?;
        replicated(&self.receive().await?, self.replicas)
    }

    /// Returns the reply to any request.
    pub(crate) async fn ask(&mut self, request: &[&str]) -> Result<Reply> {
        self.stream.queue(request);
        self.receive().await
    }

    pub(crate) async fn fill(&mut self, pairs: &[(Bytes, Bytes)]) -> Result<()> {
        for (key, value) in pairs {
            self.stream.queue(&[b"SET", &key[..], value]);
        }
        // Reads every reply, so that the connection stays usable after an error.
        let mut result = Ok(());
        for _ in pairs {
            result = result.and(acknowledged(&self.receive().await?));
        }
        result
    }

    async fn receive(&mut self) -> Result<Reply> {
        self.stream.reply().await.context("failed to receive a reply")
    }
}

/// Returns the value in the reply to a `GET`.
fn found(reply: Reply) -> Result<Option<Bytes>> {
    match reply {
        Reply::Bulk(value) => Ok(Some(value)),
        Reply::Nil => Ok(None),
        other => bail!("a GET is answered with {other:?}"),
    }
}

/// Checks the reply to a `SET`.
fn acknowledged(reply: &Reply) -> Result<()> {
    ensure!(*reply == Reply::OK, "a SET is answered with {reply:?}");
    Ok(())
}

/// Checks the reply to a `WAIT`.
fn replicated(reply: &Reply, replicas: u8) -> Result<()> {
    let enough = matches!(reply, Reply::Integer(count) if *count >= i64::from(replicas));
    ensure!(enough, "a WAIT for {replicas} is answered with {reply:?}");
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_error_is_no_answer() {
        let error = || Reply::Error("UNAVAILABLE no quorum".to_owned());
        assert!(found(error()).unwrap_err().to_string().contains("UNAVAILABLE"));
        assert!(acknowledged(&error()).is_err());
        assert!(replicated(&error(), 1).is_err());
    }

    #[test]
    fn a_write_that_too_few_replicas_have_is_no_success() {
        assert!(acknowledged(&Reply::OK).is_ok());
        assert!(acknowledged(&Reply::Nil).is_err());
        assert!(replicated(&Reply::Integer(0), 1).is_err());
        assert!(replicated(&Reply::Integer(1), 1).is_ok());
        assert!(replicated(&Reply::Integer(2), 1).is_ok());
    }

    #[test]
    fn a_value_and_none_are_told_apart() {
        assert_eq!(found(Reply::bulk("a")).unwrap().as_deref(), Some(&b"a"[..]));
        assert_eq!(found(Reply::Nil).unwrap(), None);
        assert!(found(Reply::OK).is_err());
    }
}
