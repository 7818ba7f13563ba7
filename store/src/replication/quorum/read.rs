//! Read quorums: join the replies, and find the replicas that lack the newest record.

use std::fmt;

use smallvec::SmallVec;

use super::tally::{Progress, Tally};
use super::write::WriteQuorum;
use crate::cluster::owners::Owners;
use crate::cluster::ring::NodeId;
use crate::config::Level;
use crate::replication::version::Encoded;

/// What a replica has replied.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Reply {
    /// No reply yet.
    None,
    /// The record it holds, or `None` if it has no record of the key.
    Holds(Option<Encoded>),
}

/// The replies to one read.
///
/// Prints the state of the quorum: `read needs 2 of 3, 1 replied: n2; refused: n1, n3`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReadQuorum {
    tally: Tally,
    /// The first reply of each replica, at its index in the list. Later replies are ignored here:
    /// they may contain a later write, and no longer prove that the replica held the first one.
    replies: SmallVec<Reply, 3>,
    /// The join of all replies.
    joined: Option<Encoded>,
    /// The highest floor of the replicas without a record.
    floor: u64,
}

impl ReadQuorum {
    /// A read of `replicas`, of which `r` must reply.
    pub fn new(replicas: impl IntoIterator<Item = NodeId>, r: impl Into<Level>) -> ReadQuorum {
        ReadQuorum::over(Tally::new(replicas, r.into()))
    }

    /// A read of a shared list of `replicas`. *Requires* that no node appears twice.
    pub fn of(replicas: Owners, r: Level) -> ReadQuorum {
        ReadQuorum::over(Tally::of(replicas, r))
    }

    fn over(tally: Tally) -> ReadQuorum {
        let replies = std::iter::repeat_n(Reply::None, tally.replicas().len()).collect();
        ReadQuorum { tally, replies, joined: None, floor: 0 }
    }

    /// Adds a reply: `from` holds `record`. `None` is a reply too, of a replica without a record.
    pub fn add(&mut self, from: &NodeId, record: Option<Encoded>) -> Progress {
        if let Some(place) = self.tally.place(from).filter(|_| self.tally.answer(from)) {
            self.joined = Encoded::join_held(self.joined.take(), record.clone());
            self.replies[place] = Reply::Holds(record);
        }
        self.progress()
    }

    /// Adds a reply of a replica without a record, which may have forgotten a tombstone of the key
    /// with a counter of at most `floor`.
    pub fn add_nothing(&mut self, from: &NodeId, floor: u64) -> Progress {
        self.floor = self.floor.max(floor);
        self.add(from, None)
    }

    /// Adds an error or a timeout of `from`.
    pub fn refuse(&mut self, from: &NodeId) -> Progress {
        self.tally.refuse(from);
        self.progress()
    }

    /// The state of the quorum.
    pub fn progress(&self) -> Progress {
        self.tally.progress()
    }

    /// The join of the replies so far, which the read returns. `None` if no replica has a record.
    pub fn joined(&self) -> Option<&Encoded> {
        self.joined.as_ref()
    }

    /// For the read phase of a register's write: the counter that its tag must exceed. No replica
    /// that replied has had a higher one, not even in a tombstone forgotten since.
    pub fn highest_counter(&self) -> u64 {
        self.joined().and_then(Encoded::tag_counter).unwrap_or(0).max(self.floor)
    }

    /// Whether replicas that replied hold different records.
    pub fn differs(&self) -> bool {
        !self.behind().is_empty()
    }

    /// Replicas whose reply was older than the join, in the order of the preference list. Read
    /// repair sends them the join.
    pub fn behind(&self) -> Vec<NodeId> {
        let replicas = self.tally.replicas().iter().zip(&self.replies);
        let behind = replicas.filter(|(_, reply)| match reply {
            Reply::Holds(record) => *record != self.joined,
            Reply::None => false,
        });
        behind.map(|(node, _)| node.clone()).collect()
    }

    /// The record that `node` had when it replied, if any.
    pub(crate) fn copy_of(&self, node: &NodeId) -> Option<&Encoded> {
        match self.tally.place(node).map(|place| &self.replies[place])? {
            Reply::Holds(record) => record.as_ref(),
            Reply::None => None,
        }
    }

    /// The write-back that must be complete before a register's read returns the join: a write
    /// quorum of `w` of the key's `owners`, in which the replicas that replied with the join are
    /// counted already.
    ///
    /// *Returns* `None` if the read need not wait: `w` replicas are known to hold the join, or
    /// there is no record. Otherwise the caller sends the join to the [silent](WriteQuorum::silent)
    /// replicas of the quorum, and answers the client when it is met.
    pub fn write_back(&self, owners: Owners, w: Level) -> Option<WriteQuorum> {
        self.joined.as_ref()?;
        let mut quorum = WriteQuorum::of(owners, w);
        let replicas = self.tally.replicas().iter().zip(&self.replies);
        let holds_it = |reply: &Reply| matches!(reply, Reply::Holds(it) if *it == self.joined);
        for (node, _) in replicas.filter(|(_, reply)| holds_it(reply)) {
            quorum.add(node);
        }
        (quorum.progress() != Progress::Met).then_some(quorum)
    }

    /// The counts behind the progress.
    pub fn tally(&self) -> &Tally {
        &self.tally
    }
}

impl fmt::Display for ReadQuorum {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("read ")?;
        self.tally.describe(f, "replied")
    }
}
