//! Requests to one member of etcd.

use std::net::SocketAddr;

use bytes::Bytes;

use super::grpc::{CallError, Grpc};
use super::messages::{
    Answered, Compare, DeleteRequest, PutRequest, RangeRequest, RangeResponse, Request,
    RequestKind, StatusRequest, StatusResponse, TxnRequest, TxnResponse,
};

/// The operator "greater than" of a condition.
const GREATER: i32 = 1;

/// A connection to one member. Clones share it.
#[derive(Clone)]
pub struct EtcdClient(Grpc);

/// From where a member answers reads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reads {
    /// After it has made sure with a majority that it is up to date.
    Linearizable,
    /// From its own copy, which may be behind.
    Serializable,
}

/// A key with its value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Found {
    /// The key.
    pub key: Bytes,
    /// The value.
    pub value: Bytes,
    /// The revision of the last change.
    pub revision: i64,
}

impl EtcdClient {
    /// Connects to the member at `address`.
    pub async fn connect(address: SocketAddr) -> Result<EtcdClient, CallError> {
        Ok(EtcdClient(Grpc::connect(address).await?))
    }

    /// Returns a key.
    pub async fn get(&mut self, key: &Bytes, reads: Reads) -> Result<Option<Found>, CallError> {
        Ok(self.range(key, &Bytes::new(), reads).await?.into_iter().next())
    }

    /// Returns the keys from `first` up to `end`, without `end`.
    pub async fn range(
        &mut self,
        first: &Bytes,
        end: &Bytes,
        reads: Reads,
    ) -> Result<Vec<Found>, CallError> {
        let serializable = reads == Reads::Serializable;
        let range = RangeRequest { key: first.clone(), range_end: end.clone(), serializable };
        let answer: RangeResponse = self.0.call("/etcdserverpb.KV/Range", &range).await?;
        let found = answer.pairs.into_iter();
        let found = found.map(|pair| Found {
            key: pair.key,
            value: pair.value,
            revision: pair.mod_revision,
        });
        Ok(found.collect())
    }

    /// Writes a key.
    pub async fn set(&mut self, key: &Bytes, value: &Bytes) -> Result<(), CallError> {
        let put = PutRequest { key: key.clone(), value: value.clone() };
        let Answered {} = self.0.call("/etcdserverpb.KV/Put", &put).await?;
        Ok(())
    }

    /// Writes a key in a transaction with this many conditions, all of which hold.
    pub async fn set_if(
        &mut self,
        key: &Bytes,
        value: &Bytes,
        conditions: usize,
    ) -> Result<(), CallError> {
        let condition = |number: usize| {
            let key = format!("condition/{number}").into();
            Compare { result: GREATER, key, version: -1 }
        };
        let put = PutRequest { key: key.clone(), value: value.clone() };
        let txn = TxnRequest {
            compare: (0..conditions).map(condition).collect(),
            success: vec![Request { kind: Some(RequestKind::Put(put)) }],
        };
        let answer: TxnResponse = self.0.call("/etcdserverpb.KV/Txn", &txn).await?;
        if answer.succeeded {
            return Ok(());
        }
        Err(CallError::Garbled("a condition did not hold that always does".to_owned()))
    }

    /// Deletes a key.
    pub async fn delete(&mut self, key: &Bytes) -> Result<(), CallError> {
        let delete = DeleteRequest { key: key.clone() };
        let Answered {} = self.0.call("/etcdserverpb.KV/DeleteRange", &delete).await?;
        Ok(())
    }

    /// Writes many keys in one transaction.
    pub async fn fill(&mut self, pairs: &[(Bytes, Bytes)]) -> Result<(), CallError> {
        let put = |(key, value): &(Bytes, Bytes)| {
            let put = PutRequest { key: key.clone(), value: value.clone() };
            Request { kind: Some(RequestKind::Put(put)) }
        };
        let txn = TxnRequest { compare: Vec::new(), success: pairs.iter().map(put).collect() };
        let answer: TxnResponse = self.0.call("/etcdserverpb.KV/Txn", &txn).await?;
        if answer.succeeded {
            return Ok(());
        }
        Err(CallError::Garbled("a transaction without conditions did not succeed".to_owned()))
    }

    /// Returns whether this member is the leader.
    pub async fn leads(&mut self) -> Result<bool, CallError> {
        Ok(self.status().await?.leads())
    }

    /// Returns whether this member is the leader, and the revision of its copy.
    pub async fn standing(&mut self) -> Result<(bool, i64), CallError> {
        let status = self.status().await?;
        Ok((status.leads(), status.header.map_or(0, |header| header.revision)))
    }

    async fn status(&mut self) -> Result<StatusResponse, CallError> {
        self.0.call("/etcdserverpb.Maintenance/Status", &StatusRequest {}).await
    }
}
