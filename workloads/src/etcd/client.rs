//! Requests to one member of etcd.

use std::net::SocketAddr;

use bytes::Bytes;

use super::grpc::{CallError, Grpc};
use super::messages::{
    Answered, AuthenticateRequest, AuthenticateResponse, Compare, DeleteRequest, Found, PutRequest,
    RangeRequest, RangeResponse, Request, RequestKind, StatusRequest, StatusResponse, TxnRequest,
    TxnResponse,
};
use crate::Login;

const GREATER: i32 = 1;
/// The target "revision of the last change" of a condition.
const MOD_REVISION: i32 = 2;
const VALUE: i32 = 3;

/// A connection to one member. Clones share it.
#[derive(Clone)]
pub(crate) struct EtcdClient(pub(super) Grpc);

/// From where a member answers reads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reads {
    /// After it has made sure with a majority that it is up to date.
    Linearizable,
    /// From its own copy, which may be behind.
    Serializable,
}

impl EtcdClient {
    pub(crate) async fn connect(address: SocketAddr) -> Result<EtcdClient, CallError> {
        Ok(EtcdClient(Grpc::connect(address).await?))
    }

    /// Connects, and authenticates if `login` has a password.
    pub(crate) async fn log_in(
        address: SocketAddr,
        login: &Login,
    ) -> Result<EtcdClient, CallError> {
        let mut grpc = Grpc::connect(address).await?;
        if let Some(password) = login.password.clone() {
            let name = login.user.as_deref().unwrap_or("root").to_owned();
            let request = AuthenticateRequest { name, password };
            match grpc.call("/etcdserverpb.Auth/Authenticate", &request).await {
                Ok(AuthenticateResponse { token }) => grpc.token = Some(token),
                // A `setup` may enable it later.
                Err(CallError::Refused { message, .. })
                    if message.contains("authentication is not enabled") => {}
                Err(error) => return Err(error),
            }
        }
        Ok(EtcdClient(grpc))
    }

    pub(crate) async fn get(
        &mut self,
        key: &Bytes,
        reads: Reads,
    ) -> Result<Option<Found>, CallError> {
        Ok(self.range(key, &Bytes::new(), reads).await?.into_iter().next())
    }

    /// Returns the keys from `first` up to `end`, without `end`.
    pub(crate) async fn range(
        &mut self,
        first: &Bytes,
        end: &Bytes,
        reads: Reads,
    ) -> Result<Vec<Found>, CallError> {
        let serializable = reads == Reads::Serializable;
        let range = RangeRequest { key: first.clone(), range_end: end.clone(), serializable };
        let answer: RangeResponse = self.0.call("/etcdserverpb.KV/Range", &range).await?;
        Ok(answer.pairs)
    }

    /// Returns each of `keys`, all at one revision.
    pub(crate) async fn get_all(
        &mut self,
        keys: &[Bytes],
        reads: Reads,
    ) -> Result<Vec<Option<Found>>, CallError> {
        let serializable = reads == Reads::Serializable;
        let get = |key: &Bytes| {
            let range = RangeRequest { key: key.clone(), range_end: Bytes::new(), serializable };
            Request { kind: Some(RequestKind::Range(range)) }
        };
        let txn = TxnRequest { compare: Vec::new(), success: keys.iter().map(get).collect() };
        let answer: TxnResponse = self.0.call("/etcdserverpb.KV/Txn", &txn).await?;
        let ranges = answer.responses.into_iter().filter_map(|response| response.range);
        let found: Vec<_> = ranges.map(|it| it.pairs.into_iter().next()).collect();
        if found.len() == keys.len() {
            return Ok(found);
        }
        Err(CallError::Garbled(format!("{} results for {} keys", found.len(), keys.len())))
    }

    /// Writes `pairs` in one transaction, if each key of `unchanged` was last changed at its revision.
    /// Conditions that always hold are added until there are `conditions`.
    ///
    /// *Returns* the revision of the writes, or `None` if a key has changed.
    pub(crate) async fn set_all_if(
        &mut self,
        unchanged: &[(Bytes, i64)],
        pairs: &[(Bytes, Bytes)],
        conditions: usize,
    ) -> Result<Option<i64>, CallError> {
        let is_unchanged = |(key, revision): &(Bytes, i64)| {
            let (key, mod_revision) = (key.clone(), Some(*revision));
            Compare { target: MOD_REVISION, key, mod_revision, ..Compare::default() }
        };
        let always = |number: usize| {
            let key = format!("condition/{number}").into();
            Compare { result: GREATER, key, version: Some(-1), ..Compare::default() }
        };
        let put = |(key, value): &(Bytes, Bytes)| {
            let put = PutRequest { key: key.clone(), value: value.clone() };
            Request { kind: Some(RequestKind::Put(put)) }
        };
        let padding = (unchanged.len()..conditions).map(always);
        let compare = unchanged.iter().map(is_unchanged).chain(padding).collect();
        let txn = TxnRequest { compare, success: pairs.iter().map(put).collect() };
        let answer: TxnResponse = self.0.call("/etcdserverpb.KV/Txn", &txn).await?;
        let header = answer.header.ok_or_else(|| CallError::Garbled("no header".to_owned()))?;
        Ok(answer.succeeded.then_some(header.revision))
    }

    pub(crate) async fn set(&mut self, key: &Bytes, value: &Bytes) -> Result<(), CallError> {
        let put = PutRequest { key: key.clone(), value: value.clone() };
        let Answered {} = self.0.call("/etcdserverpb.KV/Put", &put).await?;
        Ok(())
    }

    /// Writes `to` if the key holds `from`, and returns whether it did.
    pub(crate) async fn compare_and_set(
        &mut self,
        key: Bytes,
        [from, to]: [Bytes; 2],
    ) -> Result<bool, CallError> {
        let holds =
            Compare { target: VALUE, key: key.clone(), value: Some(from), ..Compare::default() };
        let put = Request { kind: Some(RequestKind::Put(PutRequest { key, value: to })) };
        let txn = TxnRequest { compare: vec![holds], success: vec![put] };
        let answer: TxnResponse = self.0.call("/etcdserverpb.KV/Txn", &txn).await?;
        answer
            .header
            .map(|_| answer.succeeded)
            .ok_or_else(|| CallError::Garbled("no header".into()))
    }

    pub(crate) async fn delete(&mut self, key: &Bytes) -> Result<(), CallError> {
        let delete = DeleteRequest { key: key.clone() };
        let Answered {} = self.0.call("/etcdserverpb.KV/DeleteRange", &delete).await?;
        Ok(())
    }

    /// Returns whether this member is the leader, and the revision of its copy.
    pub(crate) async fn standing(&mut self) -> Result<(bool, i64), CallError> {
        let status: StatusResponse =
            self.0.call("/etcdserverpb.Maintenance/Status", &StatusRequest {}).await?;
        Ok((status.leads(), status.header.map_or(0, |header| header.revision)))
    }
}
