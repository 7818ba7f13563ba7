//! Writes a batch of restored keys to all their replicas.
//!
//! Waiting for all replicas, and not for W, keeps a restore from outrunning the slowest one, and
//! lets every read see its result.

use std::sync::Arc;

use bytes::Bytes;
use futures_util::future::{join, join_all};
use tokio::sync::oneshot;
use tokio::time::timeout_at;

use super::{keyspaces_digest, refused};
use crate::backup::protocol::{BATCH_KEYS, KeyValues, Load};
use crate::backup::version::{is_restored, restored};
use crate::config::{Level, Policy};
use crate::operation::{Condition, Operation};
use crate::peer::message::{Answer, Ask, ReplicaWrite};
use crate::replication::coordinator::Coordinator;
use crate::replication::request::Failure;
use crate::replication::version::{Encoded, Kind, Lifetime};

/// The number of keys that are read at once.
const READ_WINDOW: usize = 64;
const WRONG_COUNT: &str = "the keyspace cannot hold this number of values";

/// Returns the number of keys that kept another value.
pub(super) async fn load(coordinator: &Arc<Coordinator>, load: Load) -> Result<u64, Failure> {
    if load.keys.len() > BATCH_KEYS {
        return Err(refused(format!("a batch has at most {BATCH_KEYS} keys")));
    }
    let _in_progress = coordinator.grace.enter();
    let needs_proposal =
        |it: &&KeyValues| coordinator.placement.home(&it.key).settings.policy == Policy::Consensus;
    let (proposed, stored): (Vec<_>, Vec<_>) = load.keys.iter().partition(needs_proposal);
    let mut records = Vec::new();
    for window in stored.chunks(READ_WINDOW) {
        for record in join_all(window.iter().map(|it| record_for(coordinator, &load, it))).await {
            records.extend(record?);
        }
    }
    let uncertain = |problem| Failure::Relayed(format!("UNCERTAIN {problem}"));
    store(coordinator, &load, &records).await.map_err(uncertain)?;
    let mut kept = (stored.len() - records.len()) as u64;
    for is_restored in join_all(proposed.into_iter().map(|it| propose(coordinator, it))).await {
        kept += u64::from(!is_restored?);
    }
    Ok(kept)
}

/// Writes a key under consensus unless it has a value. Returns whether it has the restored one now.
async fn propose(coordinator: &Arc<Coordinator>, entry: &KeyValues) -> Result<bool, Failure> {
    let [value] = &entry.values[..] else { return Err(refused(WRONG_COUNT)) };
    let operation = Operation::Set(value.clone(), entry.expires_ms.into(), Condition::Absent);
    let applied = coordinator.apply(entry.key.clone(), operation, true).await?;
    Ok(applied.before.is_none_or(|item| item.value == value))
}

/// The record to store; `None` if the key has another value.
async fn record_for(
    coordinator: &Arc<Coordinator>,
    load: &Load,
    KeyValues { key, values, expires_ms }: &KeyValues,
) -> Result<Option<(Bytes, Encoded)>, Failure> {
    values.iter().try_for_each(|value| coordinator.check_pair(key, Some(value)))?;
    expires_ms.map_or(Ok(()), |_| Coordinator::check_expiry(&coordinator.placement.home(key)))?;
    let lifetime = Lifetime::until(expires_ms.map(|ms| ms.max(1)));
    let held = if load.reads_first {
        coordinator.read(key.clone(), Some(Level::All)).await?
    } else {
        None
    };
    let record = match held {
        // An interrupted restore may have left its record on only some replicas.
        Some(held) if held.has_value() && !load.replaces => {
            Some(held).filter(|it| is_restored(load.archive, it) && it.values() == *values)
        }
        replaced => {
            let kind = Kind::of(&coordinator.placement.home(key).settings);
            let record = restored(load.archive, kind, values, replaced.as_ref());
            Some(record.ok_or_else(|| refused(WRONG_COUNT))?.with_lifetime(lifetime))
        }
    };
    Ok(record.map(|record| (key.clone(), Encoded::of(record))))
}

/// Ends within one request deadline, on which membership changes rely.
async fn store(
    coordinator: &Coordinator,
    load: &Load,
    records: &[(Bytes, Encoded)],
) -> Result<(), String> {
    let Coordinator { replica, peers, .. } = coordinator;
    let (deadline, placement) = (coordinator.deadline(), coordinator.placement.now());
    if load.keyspaces_digest.is_some_and(|it| it != keyspaces_digest(&placement)) {
        return Err("the keyspaces have changed".to_owned());
    }
    for (key, _) in records {
        if let Some((keyspace, _)) = placement.fence(key) {
            return Err(format!("keyspace `{keyspace}` is being changed"));
        }
        if placement.home(key).owners.iter().all(|owner| placement.is_dead(owner)) {
            return Err("all replicas of a key were declared dead".to_owned());
        }
    }
    let (mut local, mut remote) = (Vec::new(), Vec::new());
    for (key, record) in records {
        let home = placement.home(key);
        for owner in home.owners.iter().filter(|owner| !placement.is_dead(owner)) {
            if owner == placement.me() {
                let (sender, receiver) = oneshot::channel();
                replica.begin_join(home, key, record.clone(), |result| drop(sender.send(result)));
                local.push(receiver);
                continue;
            }
            let (key, record) = (key.clone(), record.bytes().clone());
            let write = Ask::Write(ReplicaWrite { key, record, held_for: None, may_defer: false });
            remote.push(async move {
                match peers.call(owner, write, deadline).await {
                    Ok(Answer::Done(_)) => Ok(()),
                    Ok(_) => Err(format!("{owner}: unexpected reply")),
                    Err(error) => Err(format!("{owner}: {error}")),
                }
            });
        }
    }
    replica.lead();
    let (local, remote) =
        join(timeout_at(deadline.into(), join_all(local)), join_all(remote)).await;
    for result in local.map_err(|_| "the disk was too slow")? {
        result.map_err(|_| "the engine was closed")?.map_err(|error| error.to_string())?;
    }
    remote.into_iter().collect()
}
