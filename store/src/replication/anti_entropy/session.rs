//! Runs the exchanges of all trees shared with another node: sends their requests to that node and
//! to the local engine, and counts the traffic.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;

use super::answers::{DEFERRED, NO_TREE};
use super::exchange::{Exchange, Found, Need};
use super::pages::Nonsense;
use super::tally::Tally;
use crate::background::Panicked;
use crate::cluster::placement::{Placement, TreeId};
use crate::cluster::ring::NodeId;
use crate::events::Mechanism;
use crate::mark::Mark;
use crate::metrics::stats::{Counter, Stats};
use crate::peer::CallError;
use crate::peer::message::{
    Answer, Ask, KeyRange, Listing, OwnCopy, ReplicaRead, ReplicaWrite, Roots, TreeChildren,
    TreeList, TreeRoots,
};
use crate::replication::merkle::{Bucket, Span};
use crate::replication::range_repair::SourceState;
use crate::replication::replica::{Page, Replica, ReplicaError, Source};
use crate::replication::version::Record;

/// The number of keys repaired concurrently. Records that are taken over share fsyncs: a node
/// without any data catches up in a quarter of the time it needs with 32.
const WINDOW: usize = 128;

/// The other node of a session.
pub trait Other: Sync {
    /// Sends a request, and waits for the answer up to a timeout. A refusal is returned as an
    /// error.
    fn ask(&self, ask: Ask) -> impl Future<Output = Result<Answer, CallError>> + Send;
}

/// Why a session did not finish. Records exchanged before stay; the next session finds the rest.
#[derive(Debug, thiserror::Error)]
pub enum SessionError {
    /// The other node did not answer, or refused a request that every replica must answer.
    #[error(transparent)]
    Call(#[from] CallError),
    /// The other node sent an invalid answer.
    #[error("the other side answered {0}")]
    Nonsense(#[from] Nonsense),
    /// This node's engine failed.
    #[error(transparent)]
    Replica(#[from] ReplicaError),
    /// Storing records panicked.
    #[error(transparent)]
    Panicked(#[from] Panicked),
}

/// This node's side of the exchange of all trees that it shares with another.
pub struct Session<'a, O> {
    placement: &'a Placement,
    replica: &'a Replica,
    stats: &'a Stats,
    with: &'a NodeId,
    other: O,
    sent: Counter,
    received: Counter,
    /// Whether it ends while another source repairs one of the two nodes.
    pub(super) may_defer: bool,
}

impl<'a, O: Other> Session<'a, O> {
    /// A session with the node `with`, which `other` reaches.
    pub fn new(
        placement: &'a Placement,
        replica: &'a Replica,
        stats: &'a Stats,
        with: &'a NodeId,
        other: O,
    ) -> Session<'a, O> {
        let (sent, received) = (Counter::default(), Counter::default());
        Session { placement, replica, stats, with, other, sent, received, may_defer: false }
    }

    /// Exchanges one tree after the other. When this returns, both sides have every record that
    /// either had when it was called, except for keys that were refused.
    pub async fn run(&self) -> Result<Tally, SessionError> {
        Ok(self.run_with_state().await?.0)
    }

    /// [`Session::run`], which also returns what the other node may have lacked meanwhile.
    pub(super) async fn run_with_state(&self) -> Result<(Tally, SourceState), SessionError> {
        let (mut tally, first) = (Tally::default(), self.roots().await?);
        for (id, theirs) in self.shared_trees(&first)? {
            tally += self.exchange(id, theirs).await?;
        }
        // The other node may have forgotten tombstones or lost records during the session.
        if !self.replica.is_complete() || self.replica.has_losses() {
            tally.refused += u64::from(self.roots().await?.loss_count != first.loss_count);
        }
        self.stats.exchanges.add();
        tally.sent_bytes = self.sent.get();
        tally.received_bytes = self.received.get();
        let (lost, deadline) =
            (KeyRange::union(&first.lost), Duration::from_millis(first.deadline_ms));
        Ok((tally, SourceState { lost, is_behind: first.is_behind, deadline }))
    }

    /// Fetches the roots of all trees that both nodes share, and takes over the other node's floor.
    async fn roots(&self) -> Result<Roots, SessionError> {
        let Answer::Roots(roots) = self.ask(Ask::Roots(TreeRoots {})).await? else {
            return Err(CallError::Confused.into());
        };
        self.replica.raise_floor(roots.floor);
        Ok(roots)
    }

    /// The shared trees with the other node's roots. An answer without one of the trees is invalid.
    fn shared_trees(&self, roots: &Roots) -> Result<Vec<(TreeId, u64)>, SessionError> {
        let their_roots = roots.trees.iter().map(|it| (it.tree.clone(), it.root));
        let mut their_roots: BTreeMap<String, u64> = their_roots.collect();
        let mut shared = Vec::new();
        for (id, tree) in self.placement.my_trees() {
            if tree.replicas.contains(self.with) {
                let root = their_roots.remove(&tree.name);
                shared.push((id, root.ok_or_else(|| Nonsense::Trees(tree.name.clone()))?));
            }
        }
        match their_roots.pop_first() {
            Some((name, _)) => Err(Nonsense::Trees(name).into()),
            None => Ok(shared),
        }
    }

    async fn exchange(&self, id: TreeId, theirs: u64) -> Result<Tally, SessionError> {
        let ours = self.replica.trees().root(id).unwrap_or_default();
        self.finish(id, Exchange::new(ours, theirs)).await
    }

    /// Gives the other node, a replica of this tree, all records of it held here. When this returns
    /// that node has them, except for keys that were refused.
    pub async fn hand_over(&self, id: TreeId) -> Result<Tally, SessionError> {
        let ours = self.replica.trees().root(id).unwrap_or_default();
        self.finish(id, Exchange::hand_over(ours)).await
    }

    async fn finish(&self, id: TreeId, mut exchange: Exchange) -> Result<Tally, SessionError> {
        let mut under_way = FuturesUnordered::new();
        loop {
            while under_way.len() < WINDOW
                && let Some(need) = exchange.need()
            {
                under_way.push(self.find(id, need));
            }
            match under_way.next().await {
                Some(found) => exchange.take(found?)?,
                None => break,
            }
        }
        let tally = exchange.tally();
        Mark::MerkleRepair.hit_if(|| tally.received + tally.sent > 0);
        self.stats.exchanged_records.add_all(tally.received + tally.sent);
        Ok(tally)
    }

    async fn find(&self, id: TreeId, need: Need) -> Result<Found, SessionError> {
        match need {
            Need::Hashes(_) | Need::Keys(..) | Need::Copy(_)
                if self.may_defer
                    && !self.replica.admits_repair(&Source::Pull(self.with.clone())) =>
            {
                Err(CallError::Refused(DEFERRED.to_owned()).into())
            }
            Need::Hashes(spans) => self.hashes(id, spans).await,
            Need::Keys(buckets, after) => self.keys(id, &buckets, after.as_ref()).await,
            Need::Copy(key) => self.copy(key).await,
            Need::Join(key, record) => {
                let home = self.placement.home(&key);
                if let Some(record) = record {
                    let before = self.replica.get(home, &key)?;
                    let is_news = before.is_none_or(|own| own.clone().join(record.clone()) != own);
                    self.replica.join(home, &key, record).await?;
                    if is_news {
                        self.count_repair(Mechanism::MerkleReceived, &key);
                    }
                }
                let own = self.replica.get(home, &key)?;
                Ok(Found::Joined(key, own))
            }
            Need::Push(key, record) => self.push(key, &record).await,
        }
    }

    /// The other node answers first, so that its hashes are compared with the latest ones of this
    /// node.
    async fn hashes(&self, id: TreeId, spans: Vec<Span>) -> Result<Found, SessionError> {
        let ask = TreeChildren {
            tree: self.placement.tree(id).name.clone(),
            level: spans.first().map_or(0, |span| span.level.into()),
            indices: spans.iter().map(|span| span.index).collect(),
            may_defer: self.may_defer,
        };
        let Answer::Children(theirs) = self.ask(Ask::Children(ask)).await? else {
            return Err(CallError::Confused.into());
        };
        let below = |span: &Span| self.replica.trees().children(id, *span);
        let ours = spans.iter().filter_map(below).flatten().collect();
        Ok(Found::Hashes(spans, ours, theirs.hashes))
    }

    async fn keys(
        &self,
        id: TreeId,
        buckets: &[Bucket],
        after: Option<&Bytes>,
    ) -> Result<Found, SessionError> {
        let ask = TreeList {
            tree: self.placement.tree(id).name.clone(),
            buckets: buckets.iter().map(|bucket| bucket.0.into()).collect(),
            after: after.cloned(),
            may_defer: self.may_defer,
        };
        let Some(answer) = self.ask_for_some(Ask::List(ask)).await? else {
            return Ok(Found::Unlisted);
        };
        let Answer::Listing(Listing { keys, more }) = answer else {
            return Err(CallError::Confused.into());
        };
        if keys.iter().any(|listed| self.placement.home(&listed.key).tree != id) {
            return Err(Nonsense::Stray.into());
        }
        let keys = keys.into_iter().map(|listed| (listed.key, listed.hash)).collect();
        match self.replica.list(id, buckets, after).await {
            Ok(ours) => Ok(Found::Keys(ours, Page { keys, more })),
            Err(why) => {
                // The engine has logged corruption already.
                if !why.is_corruption() {
                    tracing::warn!("anti-entropy skipped some buckets: {why}");
                }
                Ok(Found::Unlisted)
            }
        }
    }

    async fn copy(&self, key: Bytes) -> Result<Found, SessionError> {
        let own = self.replica.get(self.placement.home(&key), &key).ok().flatten();
        let outline = own.and_then(Record::outline).map(|it| it.encode());
        let ask = Ask::Fetch(ReplicaRead { key: key.clone(), outline, ..ReplicaRead::default() });
        let Some(answer) = self.ask_for_some(ask).await? else { return Ok(Found::Refused(key)) };
        let Answer::Record(OwnCopy { record, .. }) = answer else {
            return Err(CallError::Confused.into());
        };
        self.replica
            .note_repair(Source::Pull(self.with.clone()), record.as_ref().map_or(0, Bytes::len));
        match record.map(|encoded| Record::decode(&encoded)).transpose() {
            Ok(record) => Ok(Found::Copy(key, record)),
            Err(why) => {
                tracing::warn!("a record of {} cannot be read: {why}", self.with);
                Ok(Found::Refused(key))
            }
        }
    }

    async fn push(&self, key: Bytes, record: &Record) -> Result<Found, SessionError> {
        let ask = Ask::Mend(ReplicaWrite {
            key: key.clone(),
            record: record.encode(),
            held_for: None,
            may_defer: self.may_defer,
        });
        match self.ask_for_some(ask).await? {
            Some(Answer::Done(_)) => {
                self.count_repair(Mechanism::MerkleSent, &key);
                Ok(Found::Pushed(key))
            }
            Some(_) => Err(CallError::Confused.into()),
            None => Ok(Found::Refused(key)),
        }
    }

    fn count_repair(&self, direction: Mechanism, key: &[u8]) {
        direction.record(key, Some(self.with));
        self.stats.merkle_repairs.add();
    }

    /// Requests some keys; `None` if this was refused, because the other keys must not wait for
    /// them. A refusal of the whole tree is an error.
    async fn ask_for_some(&self, ask: Ask) -> Result<Option<Answer>, SessionError> {
        match self.ask(ask).await {
            Err(CallError::Refused(why)) if !why.starts_with(NO_TREE) && why != DEFERRED => {
                tracing::warn!("{} refused an anti-entropy request: {why}", self.with);
                Ok(None)
            }
            answer => Ok(Some(answer?)),
        }
    }

    async fn ask(&self, ask: Ask) -> Result<Answer, CallError> {
        let bytes = ask.encoded_len() as u64;
        self.sent.add_all(bytes);
        self.stats.exchange_sent_bytes.add_all(bytes);
        let answer = self.other.ask(ask).await?;
        let bytes = answer.encoded_len() as u64;
        self.received.add_all(bytes);
        self.stats.exchange_received_bytes.add_all(bytes);
        Ok(answer)
    }
}
