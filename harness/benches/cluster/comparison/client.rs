//! A client connection to any of the systems, with one request in flight.

use anyhow::Result;
use bytes::Bytes;
use workloads::etcd::{EtcdClient, Reads};

use super::resp::RespClient;

/// A connection to a server.
pub(crate) enum Client {
    /// Our store, or Redis.
    Resp(RespClient),
    /// etcd.
    Etcd(EtcdClient),
}

impl Client {
    /// Returns the value of `key`.
    pub(crate) async fn get(&mut self, key: &Bytes) -> Result<Option<Bytes>> {
        match self {
            Client::Resp(client) => client.get(key).await,
            Client::Etcd(client) => {
                Ok(client.get(key, Reads::Linearizable).await?.map(|found| found.value))
            }
        }
    }

    /// Writes a value. Returns once the write is acknowledged, including any extra request that
    /// this system needs for that.
    pub(crate) async fn set(&mut self, key: &Bytes, value: &Bytes) -> Result<()> {
        match self {
            Client::Resp(client) => client.set(key, value).await,
            Client::Etcd(client) => Ok(client.set(key, value).await?),
        }
    }

    /// Writes many pairs at once before the measurement, at most [`FILL_PAIRS`].
    pub(crate) async fn fill(&mut self, pairs: &[(Bytes, Bytes)]) -> Result<()> {
        match self {
            Client::Resp(client) => client.fill(pairs).await,
            Client::Etcd(client) => Ok(client.fill(pairs).await?),
        }
    }
}

/// Slightly fewer operations than a transaction of etcd may have.
pub(crate) const FILL_PAIRS: u64 = 100;
