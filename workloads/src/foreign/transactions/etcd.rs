//! Transactions of etcd, by optimistic concurrency control.
//!
//! etcd cannot append, or write what depends on a read. So a client reads all keys that it needs in
//! one request, computes the steps itself, and commits the final values in a second request, on the
//! condition that no key that it read has another `mod_revision`. That revision is also recorded as the
//! version of a register.
//!
//! A key of a transaction is called `DATABASE/KEY`. A list is stored as its elements, separated by spaces.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::SocketAddr;

use bytes::Bytes;
use checker::Value;

use super::{Attempt, Failure, OVERDRAWN, Session, TransactionConnector, has_writes};
use crate::elements;
use crate::etcd::{CallError, EtcdClient, Found, Reads};
use crate::foreign::etcd::CONDITIONS;
use crate::foreign::{Protocol, definite};
use crate::transactions::Transfer;
use crate::transactions::micro_op::{Action, MicroOp};

pub(super) struct EtcdSession {
    etcd: EtcdClient,
    has_lists: bool,
    reads: Reads,
    /// The least number of conditions in a commit.
    conditions: usize,
}

/// The keys of a transaction as it sees them.
#[derive(Default)]
struct Workspace {
    values: BTreeMap<i64, Value>,
    /// The revision of each key that was read from the server; 0 if it does not exist.
    revisions: BTreeMap<i64, i64>,
    written: BTreeSet<i64>,
}

impl Workspace {
    /// Carries out `ops`, and fills in the results of reads.
    fn apply(&mut self, ops: &mut [MicroOp]) {
        for op in ops {
            let value = self.values.entry(op.key).or_default();
            match op.action {
                Action::Read => {
                    let is_versioned = value.number().is_some() && !self.written.contains(&op.key);
                    op.version = self.revisions.get(&op.key).copied().filter(|_| is_versioned);
                    op.value = value.clone();
                    continue;
                }
                Action::Select => unreachable!("the driver does not declare `select`"),
                Action::Write => *value = op.value.clone(),
                Action::Append => {
                    let before = value.elements().unwrap_or_default();
                    *value = Value::Set([before, &[op.number()]].concat());
                }
            }
            self.written.insert(op.key);
        }
    }
}

impl EtcdSession {
    pub(super) async fn open(
        connector: &TransactionConnector,
        address: SocketAddr,
    ) -> io::Result<EtcdSession> {
        let etcd = EtcdClient::log_in(address, &connector.login).await.map_err(io::Error::other)?;
        let is_local = connector.replica_reads || connector.server == Protocol::EtcdSerializable;
        let reads = if is_local { Reads::Serializable } else { Reads::Linearizable };
        let conditions =
            if connector.server == Protocol::EtcdTransactions { CONDITIONS } else { 0 };
        Ok(EtcdSession { etcd, has_lists: connector.options.has_lists, reads, conditions })
    }

    /// Reads, at one revision, every key on whose value `ops` depend.
    async fn load(&mut self, database: &str, ops: &[MicroOp]) -> Result<Workspace, Failure> {
        let needed = ops.iter().filter(|op| op.action != Action::Write);
        let keys: BTreeSet<i64> = needed.map(|op| op.key).collect();
        let mut workspace = Workspace::default();
        if keys.is_empty() {
            return Ok(workspace);
        }
        let names: Vec<Bytes> = keys.iter().map(|key| name(database, *key)).collect();
        let found = self.etcd.get_all(&names, self.reads).await.map_err(|it| failure(&it))?;
        for (key, found) in keys.into_iter().zip(found) {
            workspace.revisions.insert(key, found.as_ref().map_or(0, |it| it.revision));
            workspace.values.insert(key, found.map_or(Value::Nil, |it| self.decode(&it)));
        }
        Ok(workspace)
    }

    fn decode(&self, found: &Found) -> Value {
        if self.has_lists {
            Value::Set(elements::decode(&found.value).collect())
        } else {
            Value::Int(elements::integer(&found.value))
        }
    }

    /// Writes the changed keys unless one that was read has changed. Returns the new revision.
    async fn commit(&mut self, attempt: &mut Attempt<'_>, of: &Workspace) -> Result<i64, Failure> {
        let name = |key: &i64| name(attempt.database, *key);
        let unchanged: Vec<_> = of.revisions.iter().map(|(key, at)| (name(key), *at)).collect();
        let puts: Vec<_> =
            of.written.iter().map(|key| (name(key), encode(&of.values[key]))).collect();
        attempt.is_commit_sent = true;
        let revision = self.etcd.set_all_if(&unchanged, &puts, self.conditions).await;
        let revision = revision.map_err(|error| failure(&error))?;
        revision.ok_or_else(|| Failure::Aborted("a key has changed since it was read".to_owned()))
    }
}

impl Session for EtcdSession {
    async fn run(&mut self, attempt: &mut Attempt<'_>, ops: &mut [MicroOp]) -> Result<(), Failure> {
        let mut workspace = self.load(attempt.database, ops).await?;
        workspace.apply(ops);
        if !has_writes(ops) {
            return Ok(());
        }
        let revision = self.commit(attempt, &workspace).await?;
        // Only the last write of a key has reached the server.
        for op in ops.iter_mut().rev().filter(|op| op.action == Action::Write) {
            op.version = workspace.written.remove(&op.key).then_some(revision);
        }
        Ok(())
    }

    async fn transfer(
        &mut self,
        attempt: &mut Attempt<'_>,
        transfer: Transfer,
    ) -> Result<(), Failure> {
        let mut reads = transfer.reads();
        let mut workspace = self.load(attempt.database, &reads).await?;
        workspace.apply(&mut reads);
        let writes = transfer.writes(&reads);
        workspace.apply(&mut writes.ok_or_else(|| Failure::Aborted(OVERDRAWN.to_owned()))?);
        self.commit(attempt, &workspace).await.map(drop)
    }
}

fn name(database: &str, key: i64) -> Bytes {
    format!("{database}/{key}").into()
}

fn encode(value: &Value) -> Bytes {
    match value {
        Value::Set(list) => list.iter().map(i64::to_string).collect::<Vec<_>>().join(" ").into(),
        number => number.to_string().into(),
    }
}

/// After a definite refusal the connection is still good; after `Unsent` it is not.
fn failure(error: &CallError) -> Failure {
    match error {
        CallError::Refused { .. } if definite::in_etcd(error) => {
            Failure::Aborted(error.to_string())
        }
        _ => Failure::Unknown(error.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::transactions::micro_op;

    fn applied(before: Value, json: &str) -> String {
        let (values, revisions) = (BTreeMap::from([(1, before)]), BTreeMap::from([(1, 17)]));
        let mut ops = micro_op::decode(&serde_json::from_str(json).unwrap()).unwrap();
        Workspace { values, revisions, written: BTreeSet::new() }.apply(&mut ops);
        serde_json::to_string(&micro_op::encode(ops)).unwrap()
    }

    #[test]
    fn a_transaction_reads_its_own_appends() {
        assert_eq!(
            applied(Value::Set(vec![5, 2]), r#"[["r",1,null],["append",1,3],["r",1,null]]"#),
            r#"[["r",1,[5,2]],["append",1,3],["r",1,[5,2,3]]]"#
        );
    }

    #[test]
    fn only_a_value_from_the_server_has_its_revision() {
        assert_eq!(
            applied(Value::Int(5), r#"[["r",1,null],["w",1,6],["r",1,null],["r",2,null]]"#),
            r#"[["r",1,5,17],["w",1,6],["r",1,6],["r",2,null]]"#
        );
    }
}
