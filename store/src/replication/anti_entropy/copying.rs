//! Copies what a replica lacks from other ones, in pages of records.
//!
//! An exchange asks for each key that differs, which is right for few. A replica that is new, or lost
//! its disk, lacks whole parts of the ring. It fetches those page by page, and leaves to the following
//! exchange what was written meanwhile. A copy that was interrupted goes on where it stopped: which parts
//! are missing is decided by [`missing_spans`].
//!
//! The replica asks each source for the next page only when there is room for it, so that a slow disk does not
//! fill its memory. The other nodes share the work, and do not compare their own records with the replica before
//! it is done: that would send each of them again, one by one.
//!
//! ```text
//! fetch, for each tree and source ── pages ──▶ chunks::merge ── chunks ──▶ store: Replica::load
//! ```
//!
//! After an interruption, up to about 70 MB that had arrived but were not yet stored are sent again.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::future::try_join_all;
use tokio::sync::mpsc::{Receiver, Sender, channel};
use tokio::try_join;
use xxhash_rust::xxh3::Xxh3;

use super::chunks::{self, Pair};
use super::exchange::LOOK;
use super::missing::missing_spans;
use super::session::SessionError;
use super::{AntiEntropy, PATIENCE, pages};
use crate::cluster::placement::{Placement, TreeId};
use crate::cluster::ring::NodeId;
use crate::events::Mechanism;
use crate::mark::Mark;
use crate::peer::CallError;
use crate::peer::message::{Answer, Ask, AskCopies, Copies, TreeChildren};
use crate::replication::merkle::{FANOUT, Span};

/// The maximum number of trees that are copied concurrently. Three pages of each from each source are in
/// memory.
const TREES: usize = 32;
/// How long after its start a node waits for connections to all other replicas, so that they share the
/// work.
const CONNECTING: Duration = Duration::from_secs(1);
/// Pause after a page that arrived damaged.
const PAUSE: Duration = Duration::from_millis(100);

/// The checksum of a page: XXH3 of its keys and records.
pub(super) fn checksum(copies: &Copies) -> u64 {
    let mut hasher = Xxh3::new();
    for bytes in copies.keys.iter().chain(&copies.records) {
        hasher.update(&(bytes.len() as u64).to_le_bytes());
        hasher.update(bytes);
    }
    hasher.digest()
}

/// The refusal of a node that is still copying, to others that want to compare with it.
pub(super) const COPYING: &str = "CATCHINGUP this node first copies what it lacks";

impl AntiEntropy {
    /// Copies what this node lacks when it becomes a replica, from all connected ones. Until that has
    /// succeeded, others do not compare their records with it.
    pub(super) async fn copy_first(&self) {
        let mut sources = self.replicas();
        let all = sources.len();
        sources.retain(|node| self.peers.is_connected(node));
        let is_connecting = sources.len() < all && self.replica.age() < CONNECTING;
        if !self.replica.must_copy() || is_connecting || (sources.is_empty() && all > 0) {
            return;
        }
        let (placement, begun) = (self.placement.now(), Instant::now());
        match self.copy_nearest_first(sources).await {
            Ok(_) if !Arc::ptr_eq(&placement, &self.placement.now()) => {}
            Ok(records) => {
                Mark::BulkCopy.hit_if(|| records > 0);
                self.replica.has_copied();
                let seconds = begun.elapsed().as_secs_f64();
                tracing::info!(records, seconds, "copied the missing data from other replicas");
            }
            // The others may not know yet that this node is a replica.
            Err(error) => tracing::debug!("copying stopped, will retry: {error}"),
        }
    }

    /// Copies from the nodes in this data centre, and from the others only what those lack too.
    async fn copy_nearest_first(&self, sources: Vec<NodeId>) -> Result<u64, SessionError> {
        let placement = self.placement.now();
        let (near, far): (Vec<_>, Vec<_>) =
            sources.into_iter().partition(|it| placement.is_near(it));
        let mut copied = self.copy_missing(&near).await?;
        if !far.is_empty() {
            // Some of them may be empty themselves, and have left their share out.
            for node in near.chunks(1) {
                copied += self.copy_missing(node).await?;
            }
            copied += self.copy_missing(&far).await?;
        }
        Ok(copied)
    }

    /// Copies the parts of trees that this node lacks, each from one of these nodes. Returns the number of
    /// records.
    ///
    /// # Errors
    ///
    /// If a node does not answer, or does not know one of the trees. Parts that it cannot read are left to
    /// the following exchange.
    pub(super) async fn copy_missing(&self, from: &[NodeId]) -> Result<u64, SessionError> {
        let (placement, _under_way) = (self.placement.now(), self.grace.enter());
        // The engine stores the records of a keyspace together, whatever tree they are in.
        let mut keyspaces = BTreeMap::<&str, Vec<TreeId>>::new();
        for (id, tree) in placement.my_trees() {
            keyspaces.entry(&tree.keyspace).or_default().push(id);
        }
        let mut copied = 0;
        for trees in keyspaces.values().flat_map(|trees| trees.chunks(TREES)) {
            copied += self.copy_trees(&placement, trees, from).await?;
        }
        Ok(copied)
    }

    async fn copy_trees(
        &self,
        placement: &Placement,
        trees: &[TreeId],
        from: &[NodeId],
    ) -> Result<u64, SessionError> {
        let (mut fetched, mut arriving) = (Vec::new(), Vec::new());
        for &id in trees {
            let replicas = &placement.tree(id).replicas;
            let sources: Vec<&NodeId> =
                from.iter().filter(|node| replicas.contains(node)).collect();
            let Some(first) = sources.first() else { continue };
            let spans = self.missing(placement, id, first).await?;
            for (nth, from) in sources.iter().enumerate() {
                let spans = spans.iter().skip(nth).step_by(sources.len()).copied().collect();
                let (arrived, next) = channel(1);
                fetched.push(self.fetch(placement, id, spans, from, arrived));
                arriving.push(next);
            }
        }
        let (chunks, ready) = channel(1);
        let merged = async {
            chunks::merge(arriving, chunks).await;
            Ok(())
        };
        let (_, (), copied) = try_join!(try_join_all(fetched), merged, self.store(ready))?;
        Ok(copied)
    }

    /// The parts of a tree that this node lacks and the other one has.
    async fn missing(
        &self,
        placement: &Placement,
        tree: TreeId,
        from: &NodeId,
    ) -> Result<Vec<Span>, SessionError> {
        let above: Vec<Span> = (0..FANOUT).map(|nth| Span::ROOT.child(nth)).collect();
        let (ours, theirs) = self.children(placement, tree, &above, from).await?;
        let parts = above.iter().flat_map(|span| (0..FANOUT).map(|nth| span.child(nth)));
        let hashes = ours.into_iter().zip(theirs).zip(parts);
        let differing = hashes.filter(|((ours, theirs), _)| *theirs != 0 && ours != theirs);
        let parts: Vec<Span> = differing.map(|(_, part)| part).collect();
        let mut missing = Vec::new();
        for parts in parts.chunks(LOOK / FANOUT) {
            let spans: Vec<Span> =
                parts.iter().flat_map(|part| (0..FANOUT).map(|nth| part.child(nth))).collect();
            let (ours, theirs) = self.children(placement, tree, &spans, from).await?;
            let buckets = ours.chunks(FANOUT * FANOUT).zip(theirs.chunks(FANOUT * FANOUT));
            let spans = parts.iter().zip(buckets);
            missing.extend(
                spans.flat_map(|(part, (ours, theirs))| missing_spans(*part, ours, theirs)),
            );
        }
        Ok(missing)
    }

    /// The hashes of the children of these spans, which are of one level: ours and theirs.
    async fn children(
        &self,
        placement: &Placement,
        tree: TreeId,
        spans: &[Span],
        from: &NodeId,
    ) -> Result<(Vec<u64>, Vec<u64>), SessionError> {
        let ask = TreeChildren {
            tree: placement.tree(tree).name.clone(),
            level: spans.first().map_or(0, |span| span.level.into()),
            indices: spans.iter().map(|span| span.index).collect(),
            may_defer: false,
        };
        let Answer::Children(theirs) = self.ask(from, Ask::Children(ask)).await? else {
            return Err(CallError::Confused.into());
        };
        let trees = self.replica.trees();
        let ours = spans.iter().flat_map(|span| trees.children(tree, *span).unwrap_or_default());
        let ours: Vec<u64> = ours.collect();
        if ours.len() != theirs.hashes.len() {
            return Err(CallError::Confused.into());
        }
        Ok((ours, theirs.hashes))
    }

    /// Fetches the records of some spans of a tree, page by page.
    async fn fetch(
        &self,
        placement: &Placement,
        tree: TreeId,
        spans: Vec<Span>,
        from: &NodeId,
        arrived: Sender<Vec<Pair>>,
    ) -> Result<(), SessionError> {
        for span in spans {
            match self.fetch_span(placement, tree, span, from, &arrived).await {
                Err(SessionError::Call(CallError::Refused(why))) => {
                    tracing::debug!("deferred part of a Merkle tree to anti-entropy: {why}");
                }
                fetched => fetched?,
            }
        }
        Ok(())
    }

    async fn fetch_span(
        &self,
        placement: &Placement,
        tree: TreeId,
        span: Span,
        from: &NodeId,
        arrived: &Sender<Vec<Pair>>,
    ) -> Result<(), SessionError> {
        let mut after = None;
        loop {
            let ask = AskCopies {
                tree: placement.tree(tree).name.clone(),
                level: span.level.into(),
                index: span.index,
                after: after.clone(),
            };
            let Answer::Copies(page) = self.ask(from, Ask::Copies(ask)).await? else {
                return Err(CallError::Confused.into());
            };
            if checksum(&page) != page.checksum || page.keys.len() != page.records.len() {
                tracing::warn!("{from} sent a page of records with a wrong checksum: retrying");
                tokio::time::sleep(PAUSE).await;
                continue;
            }
            pages::check_copies(&page.keys, &span.buckets(), after.as_ref())?;
            let Some(last) = page.keys.last().cloned() else { return Ok(()) };
            for key in &page.keys {
                Mechanism::MerkleReceived.record(key, Some(from));
            }
            self.stats.merkle_repairs.add_all(page.keys.len() as u64);
            // An error means that another part has failed, and ends this one too.
            drop(arrived.send(page.keys.into_iter().zip(page.records).collect()).await);
            if !page.more {
                return Ok(());
            }
            after = Some(last);
        }
    }

    /// Stores chunks of records. Returns the number of records. One chunk at a time: two take a processor each,
    /// and requests wait for them.
    async fn store(&self, mut chunks: Receiver<Vec<Pair>>) -> Result<u64, SessionError> {
        let mut records = 0;
        while let Some(chunk) = chunks.recv().await {
            records += chunk.len() as u64;
            let replica = self.replica.clone();
            // A tombstone is forgotten only after the grace period, and this may still run if the copy fails.
            let under_way = self.grace.enter();
            let load = move || {
                let _under_way = under_way;
                replica.load(chunk)
            };
            self.background.run(load).await??;
        }
        Ok(records)
    }

    async fn ask(&self, node: &NodeId, ask: Ask) -> Result<Answer, CallError> {
        let answer = self.peers.call_in_background(node, ask, PATIENCE).await?;
        self.stats.exchange_received_bytes.add_all(answer.bytes());
        Ok(answer)
    }
}
