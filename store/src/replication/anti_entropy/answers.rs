//! Answers other nodes that exchange records with this one, or that have tombstones forgotten.
//!
//! Every answer has a limited size, whatever was asked: [`LOOK`] nodes or buckets, a page of keys,
//! or one record. A request for more is refused, because no correct node makes one.

use std::sync::Arc;

use super::copying;
use super::exchange::LOOK;
use crate::background::Background;
use crate::cluster::current::CurrentPlacement;
use crate::cluster::placement::TreeId;
use crate::cluster::ring::NodeId;
use crate::metrics::stats::Stats;
use crate::peer::message::{
    Answer, Ask, AskCopies, Children, Done, Forget, KeyHash, KeyRange, Listing, ReplicaWrite,
    Roots, TreeChildren, TreeList, TreeRoot,
};
use crate::replication::merkle::{Bucket, Span};
use crate::replication::replica::{Listed, Page, Replica, ReplicaError, Source};

/// The beginning of a refusal, usually because one of the two nodes uses an earlier map of the cluster.
pub(super) const NO_TREE: &str = "ERR this node is no replica of a tree";
/// The refusal of a periodic exchange, which is tried again later.
pub(super) const DEFERRED: &str = "ERR another source repairs this node now";

/// Answers nodes that compare their records with those of this node.
pub struct Answers {
    /// Knows which trees are shared with which node.
    pub placement: CurrentPlacement,
    /// The records of this node.
    pub replica: Arc<Replica>,
    /// Counts bytes.
    pub stats: Arc<Stats>,
    /// Reads pages of records.
    pub readers: Arc<Background>,
}

impl Answers {
    /// Answers one request of an exchange; refuses any other.
    pub async fn answer(&self, from: &NodeId, ask: Ask) -> Answer {
        self.stats.exchange_received_bytes.add_all(ask.encoded_len() as u64);
        let answer = match ask {
            Ask::Roots(_) if self.replica.must_copy() => Err(copying::COPYING.to_owned()),
            Ask::Roots(_) => Ok(self.roots(from)),
            Ask::Children(TreeChildren { may_defer: true, .. })
            | Ask::List(TreeList { may_defer: true, .. })
            | Ask::Mend(ReplicaWrite { may_defer: true, .. })
                if !self.replica.admits_repair(&Source::Push(from.clone())) =>
            {
                Err(DEFERRED.to_owned())
            }
            Ask::Children(ask) => self.children(&ask),
            Ask::List(ask) => self.list(&ask).await,
            Ask::Fetch(read) => Ok(self.replica.answer_fetch(&read)),
            Ask::Mend(write) => {
                self.replica.note_repair(Source::Push(from.clone()), write.record.len());
                Ok(self.replica.answer_write(write).await)
            }
            Ask::Forget(ask) => self.forget(from, ask).await,
            Ask::Copies(ask) => self.copies(&ask).await,
            _ => Err("ERR not an anti-entropy request".to_owned()),
        };
        let answer = answer.unwrap_or_else(Answer::refused);
        self.stats.exchange_sent_bytes.add_all(answer.encoded_len() as u64);
        answer
    }

    fn roots(&self, other: &NodeId) -> Answer {
        let placement = self.placement.get();
        let trees = placement.my_trees().filter(|(_, tree)| tree.replicas.contains(other));
        let root = |id| self.replica.trees().root(id).unwrap_or_default();
        let trees = trees.map(|(id, tree)| TreeRoot { tree: tree.name.clone(), root: root(id) });
        // Read before the roots, which lack less as the node catches up.
        let (is_behind, (lost, loss_count)) =
            (!self.replica.is_whole(), self.replica.lost_ranges());
        Answer::Roots(Roots {
            trees: trees.collect(),
            floor: self.replica.floor(),
            lost: KeyRange::list(&lost),
            loss_count,
            is_behind,
            deadline_ms: self.replica.longest_deadline().as_millis() as u64,
        })
    }

    fn children(&self, ask: &TreeChildren) -> Result<Answer, String> {
        let id = self.tree(&ask.tree, ask.indices.len())?;
        let spans = ask.indices.iter().map(|&index| Span::inner(ask.level, index));
        let spans: Option<Vec<Span>> = spans.collect();
        let spans = spans.ok_or_else(|| "ERR no such Merkle tree node".to_owned())?;
        let below = |span: &Span| self.replica.trees().children(id, *span);
        let hashes = spans.iter().filter_map(below).flatten().collect();
        Ok(Answer::Children(Children { hashes }))
    }

    async fn list(&self, ask: &TreeList) -> Result<Answer, String> {
        let id = self.tree(&ask.tree, ask.buckets.len())?;
        let buckets = ask.buckets.iter().map(|&index| u16::try_from(index).map(Bucket));
        let buckets: Vec<Bucket> =
            buckets.collect::<Result<_, _>>().map_err(|_| "ERR no such Merkle tree bucket")?;
        if !buckets.is_sorted() {
            return Err("ERR buckets must be requested in order".to_owned());
        }
        let listed = self.replica.list(id, &buckets, ask.after.as_ref()).await;
        let page = listed.map_err(|error| error.to_string())?;
        let keys = page.keys.into_iter().map(|(key, hash)| KeyHash { key, hash });
        Ok(Answer::Listing(Listing { keys: keys.collect(), more: page.more }))
    }

    async fn copies(&self, ask: &AskCopies) -> Result<Answer, String> {
        let id = self.tree(&ask.tree, 1)?;
        let part = Span::inner(ask.level, ask.index).ok_or("ERR no such Merkle tree node")?;
        let (replica, after) = (self.replica.clone(), ask.after.clone());
        let copied = self.readers.run(move || {
            let mut page = replica.copies(id, part.buckets(), after.as_ref())?;
            page.checksum = copying::checksum(&page);
            Ok::<_, ReplicaError>(page)
        });
        let page = copied.await.map_err(|error| format!("ERR {error}"))?;
        page.map(Answer::Copies).map_err(|error| error.to_string())
    }

    async fn forget(&self, other: &NodeId, ask: Forget) -> Result<Answer, String> {
        let id = self.placement.get().shared_tree(&ask.tree, other);
        let id = id.ok_or_else(|| format!("ERR no tree `{}` is shared", ask.tree))?;
        if ask.keys.len() > Page::KEYS_MAX {
            return Err(format!(
                "ERR {} keys in one request; the limit is {}",
                ask.keys.len(),
                Page::KEYS_MAX
            ));
        }
        let tombstones: Vec<Listed> =
            ask.keys.into_iter().map(|listed| (listed.key, listed.hash)).collect();
        let forgotten = self.replica.forget(id, &tombstones).await;
        self.stats.tombstones_reaped.add_all(forgotten.map_err(|error| error.to_string())?);
        Ok(Answer::Done(Done {}))
    }

    /// The tree of this name, if this node is a replica of it and no more than [`LOOK`] places are
    /// asked for. The other node need not be a replica: it may have misplaced records to hand over.
    fn tree(&self, name: &str, asked: usize) -> Result<TreeId, String> {
        if asked > LOOK {
            return Err(format!(
                "ERR {asked} Merkle tree positions in one request; the limit is {LOOK}"
            ));
        }
        let id = self.placement.get().own_tree(name);
        id.ok_or_else(|| format!("{NO_TREE} `{name}`"))
    }
}
