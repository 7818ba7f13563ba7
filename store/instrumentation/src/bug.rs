//! Bugs planted on purpose, to show that the harness finds them.
//!
//! Each is a mistake that a real store made, or that breaks a rule of a paper. A node has at most one,
//! chosen when its process starts (`schism node --bug NAME`) and in no other way: no configuration,
//! environment variable or request can plant one. In the code, a bug is a condition with its name
//! beside the correct line:
//!
//! ```text
//! if Bug::AckOneShort.is_planted() { … }
//! ```
//!
//! Without a bug this costs the load of a byte that never changes, and a branch that is never
//! taken. The simulated cluster and all tests run without bugs, and so test the correct lines.
//!
//! Most requests take a fast path around `Request`. If a bug
//! breaks a rule that a fast path implements too, the condition stands there as well
//! (`replication::shortcut`), or in code that both paths share.

use std::borrow::Cow;
use std::fmt;
use std::str::FromStr;
use std::sync::atomic::{AtomicU8, Ordering::Relaxed};

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize};

/// One more than the number of the planted bug; 0 if there is none.
static PLANTED: AtomicU8 = AtomicU8::new(0);

macro_rules! bugs {
    ($($bug:ident $name:literal $story:literal $source:literal)*) => {
        /// A bug that can be planted in a node.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
        #[serde(into = "&'static str", try_from = "String")]
        pub enum Bug {
            $(#[doc = $story] $bug,)*
        }

        impl Bug {
            /// All bugs, grouped by what they break.
            pub const ALL: &[Bug] = &[$(Bug::$bug),*];

            /// The name of the bug on the command line.
            pub fn name(self) -> &'static str {
                match self { $(Bug::$bug => $name,)* }
            }

            /// What a node with this bug does wrong, and the consequence.
            pub fn story(self) -> &'static str {
                match self { $(Bug::$bug => $story,)* }
            }

            /// The store that made this mistake, or the paper that warns of it.
            pub fn source(self) -> &'static str {
                match self { $(Bug::$bug => $source,)* }
            }
        }
    };
}

bugs! {
    // Quorums, and the replicas that count in them.
    ReadBeforeWriteBack "read-before-write-back"
        "A read answers before the newest value is on W replicas: a later read may return the older value again."
        "Attiya, Bar-Noy, Dolev, \"Sharing memory robustly in message-passing systems\", JACM 1995; Cassandra's read_repair=NONE"
    TimeoutIsDefinite "timeout-is-definite"
        "A write that timed out is reported as if nothing had been written: it may be on a replica, and be read later."
        "jepsen issue 596"
    AckOneShort "ack-one-short"
        "A write is acknowledged when one replica less than W has it: those that have it may be lost, or not be asked by a read."
        "Gifford, \"Weighted voting for replicated data\", SOSP 1979"
    AckCountedTwice "ack-counted-twice"
        "A fallback replica's acknowledgement counts for every replica that is down: a single disk satisfies W=2."
        "Gifford, \"Weighted voting for replicated data\", SOSP 1979; DeCandia et al., \"Dynamo\", SOSP 2007, §4.6"
    HintCountsAsReplica "hint-counts-as-replica"
        "A hint for an absent replica counts toward a strict W: a read of R replicas may miss the write."
        "DeCandia et al., \"Dynamo\", SOSP 2007, §4.6; Cassandra's consistency level ANY"
    StandInAnswersRead "stand-in-answers-read"
        "If a primary does not answer a read, its coordinator answers in its place although it has no data: the read misses acknowledged writes."
        "DeCandia et al., \"Dynamo\", SOSP 2007, §4.6"
    DigestOfStalePair "digest-of-stale-pair"
        "Different digests count as equal: a read is answered with the coordinator's own copy although another replica has a newer one."
        "Cassandra's digest reads"
    RepairWritesStale "repair-writes-stale"
        "Read repair takes the older of two copies and writes it after the newest: an overwritten value returns."
        "DeCandia et al., \"Dynamo\", SOSP 2007, §5"
    RetryWritesAnew "retry-writes-anew"
        "A coordinator repeats a write that a replica has missed, with a new version: an old write replaces a newer one."
        "Jepsen's analyses of drivers that retry what is not idempotent"
    ReplyOfAnother "reply-of-another"
        "After a timeout, a connection gives the late reply to the next request: a read of one key returns the value of another."
        "Redis client redis-py 4.5.3, CVE-2023-28858"
    SuspectedForever "suspected-forever"
        "An unresponsive node is never dialled again: after the partition has healed, it still reaches no quorum."
        "Hayashibara et al., \"The phi accrual failure detector\", SRDS 2004"
    OneWayLivelock "one-way-livelock"
        "A node refuses connections from nodes that it cannot reach itself: a one-way partition blocks both directions, and then each waits for the other forever."
        "Alfatafta et al., \"Toward a generic fault tolerance technique for partial network partitioning\", OSDI 2020"
    DeadlineByWallClock "deadline-by-wall-clock"
        "Timeouts are measured by the wall clock: when a clock that was ahead is corrected, all requests end at once."
        "Golang issue 12914; Cloudflare's leap second of 2017"
    RingsCountedTogether "rings-counted-together"
        "While a key moves, a write waits for W of its old and new replicas together, not for W of each: a read of R replicas may miss it."
        "Gifford, \"Weighted voting for replicated data\", SOSP 1979"
    OwnCopyUnchecked "own-copy-unchecked"
        "A node that is catching up refuses reads of other coordinators, but counts its own copy in reads that it coordinates: they miss writes that it lost with its disk."
        "Attiya, Bar-Noy, Dolev, \"Sharing memory robustly in message-passing systems\", JACM 1995"
    FirstDigestDecides "first-digest-decides"
        "A digest read ends with the first replica that confirms, however many were asked: with R above two, two stale copies pass for a quorum."
        "Cassandra's digest reads"
    LastSentIsUnsent "last-sent-is-unsent"
        "When a connection breaks, the last request sent on it is reported as never sent: a write is forwarded a second time, or fails as definite although it took effect."
        "Jepsen's analyses of drivers that retry what is not idempotent"
    OwnRumourIgnored "own-rumour-ignored"
        "A node ignores gossip about itself: after it lost its disk and its clock was set back, its heartbeats look old, and the others mark it down forever."
        "CockroachDB issue 30031, pull request 30016"
    WriteBackToR "write-back-to-r"
        "A read writes the newest value back to R replicas, not to W: if R is no majority, a later read may return the older value again."
        "Attiya, Bar-Noy, Dolev, \"Sharing memory robustly in message-passing systems\", JACM 1995"
    DuplicateAckedEarly "duplicate-acked-early"
        "A replica acknowledges a record at once if an equal one waits for its fsync: a write-back counts a copy that later reads do not see yet."
        "Attiya, Bar-Noy, Dolev, \"Sharing memory robustly in message-passing systems\", JACM 1995"
    OwnWriteCountedEarly "own-write-counted-early"
        "A broadcast counts the coordinator's own copy when it is queued, not when it is durable: while that disk is slow, a read may miss an acknowledged write."
        "Gifford, \"Weighted voting for replicated data\", SOSP 1979"
    GossipSkipsDown "gossip-skips-down"
        "A node gossips only with members that are marked up: the two sides of a healed partition mark each other down forever, and keep their hints."
        "MetalLB issue 589"
    AcceptErrorIsFinal "accept-error-is-final"
        "A node stops listening for other nodes when an accept fails: after it has run out of file descriptors once, they never reach it again."
        "httpbeast pull request 27"
    PipelineByFirstKey "pipeline-by-first-key"
        "Pipelined commands are checked for conflicts by their first keys only: a GET overtakes the MSET or DEL before it, and returns the old value."
        "twemproxy issue 193, pipelined commands out of order"

    // The order of two writes.
    TagByWallClock "tag-by-wall-clock"
        "Writes of a register are ordered by their coordinators' wall clocks: writes stamped by a slow clock are acknowledged and lost."
        "Kingsbury, \"The trouble with timestamps\", 2013"
    TagFromMemory "tag-from-memory"
        "A coordinator numbers its writes from its own memory, and from one again after a restart: its new writes count as older than existing ones."
        "Kingsbury, \"The trouble with timestamps\", 2013"
    TieByArrival "tie-by-arrival"
        "Of two writes with the same number, a replica keeps the one that arrived first: replicas differ forever."
        "CASSANDRA-14063"
    TieMixed "tie-mixed"
        "Of two writes with the same number, a replica keeps the greater of each byte: the result is a value that no client wrote."
        "ScyllaDB issue 7170; CASSANDRA-13550"
    ServerVectorOverwrites "server-vector-overwrites"
        "Versions are numbered by server alone: of two clients of one server, the second overwrites the first's value without having read it."
        "Preguiça et al., \"Dotted version vectors\", 2010, §3"
    ServerVectorSiblings "server-vector-siblings"
        "One server vector stands for all siblings: a write whose client has not read the newest value replaces none, and siblings accumulate."
        "Riak's sibling explosion; Preguiça et al., \"Dotted version vectors\", 2010"
    ContextDropped "context-dropped"
        "A read returns its values without their context: a write that merges them becomes their sibling again."
        "DeCandia et al., \"Dynamo\", SOSP 2007, §4.4"
    MergePicksOne "merge-picks-one"
        "When siblings are joined, a replica keeps only the greatest: the other clients' values are lost."
        "DeCandia et al., \"Dynamo\", SOSP 2007, §4.4"
    CounterReset "counter-reset"
        "The highest counter of a key is purged with its tombstone: new writes to the key reuse old numbers, and replicas ignore them as known."
        "riak_kv issue 679"
    ActorReused "actor-reused"
        "A node that lost its disk keeps its actor name and counts from one again: replicas mistake its new writes for its old ones."
        "riak_kv issue 679, pull request 1643"
    VectorPruned "vector-pruned"
        "A version vector of more than two pairs loses the lowest: versions that were ordered become siblings again."
        "DeCandia et al., \"Dynamo\", SOSP 2007, §4.4; riak_kv issue 1864"
    ContextCoversUnread "context-covers-unread"
        "The context that a write returns covers older siblings numbered by the same node: the client's next write replaces values that it has not read."
        "Preguiça et al., \"Dotted version vectors\", 2010, §3"
    UnknownActorSkipped "unknown-actor-skipped"
        "A write leaves out the entries of its context whose actors the replica does not know yet: a value that the client replaced returns as a sibling."
        "Preguiça et al., \"Dotted version vectors\", 2010"
    FloorRenumbersLive "floor-renumbers-live"
        "An actor's counter is raised above those of reaped keys although it has live values, which changes their dots: a value that the client replaced stays as a sibling."
        "Preguiça et al., \"Dotted version vectors\", 2010"
    IntervalKeepsEpoch "interval-keeps-epoch"
        "A node that syncs at an interval keeps its epoch over a restart: after a power loss it reuses dots, and replicas ignore the new values as known."
        "riak_kv issue 679"

    // Repair of replicas, and deleted keys.
    ReapedOnTimer "reaped-on-timer"
        "Tombstones are purged after a fixed time, even if a node was down: when it returns, deleted values do too."
        "Cassandra's gc_grace_seconds"
    RepairIgnoresTombstones "repair-ignores-tombstones"
        "Anti-entropy copies values but not tombstones: a replica that missed a delete brings the value back once the others have purged the tombstone."
        "Cassandra's documentation on tombstones and repair"
    HintOutlivesTombstone "hint-outlives-tombstone"
        "Tombstones are reaped while hints still exist: a hint that is replayed later brings a deleted value back."
        "Cassandra's hint window and gc_grace_seconds"
    HintOverwrites "hint-overwrites"
        "The owner of a hint stores it without comparing it with its own record: an old value replaces a newer one."
        "DeCandia et al., \"Dynamo\", SOSP 2007, §4.6"
    HintDeletedEarly "hint-deleted-early"
        "A hint is deleted when it is sent, not when it is acknowledged: if the message is lost, so is the write."
        "Cassandra's documentation on hinted handoff"
    HintsOverflow "hints-overflow"
        "All hints but a few are dropped, and there is no anti-entropy: replicas differ forever."
        "DataStax on hinted handoff: hints are best effort"
    HintForOne "hint-for-one"
        "A hint that a sloppy quorum counted is dropped when one replica has it: the write is on a single disk, and lost with it."
        "DeCandia et al., \"Dynamo\", SOSP 2007, §4.6"
    WholeForAll "whole-for-all"
        "A data directory records that it is complete, but not for which replica sets: after a change of n, its node answers reads of keys it never held."
        "ScyllaDB's documentation, \"How to Safely Increase the Replication Factor\""
    MisplacedForgotten "misplaced-forgotten"
        "After a membership change, no node hands over records that it is no longer a replica of: keys that moved read as never written."
        "ScyllaDB issue 5045"
    HandedOverKept "handed-over-kept"
        "A node keeps the records that it handed over after a change of n: when it is a replica again, deleted values return."
        "ScyllaDB issue 12220"
    MovingReplicasIgnored "moving-replicas-ignored"
        "While a key moves, writes go to its old replicas only: they are missing once reads go to the new ones."
        "ScyllaDB issue 12989; CASSANDRA-18330"
    MovedServedEarly "moved-served-early"
        "A node answers for keys that have just moved to it, before it has copied them: acknowledged writes read as never made."
        "ScyllaDB issue 2797; Kubernetes examples issue 175"
    RemovedStillServed "removed-still-served"
        "Members accept the requests of a node that was removed while it was partitioned: they acknowledge writes that most of the new replicas miss."
        "ScyllaDB issue 11217"
    AnyDirectory "any-directory"
        "A node starts with any data directory it finds, even that of another node: it answers for keys it never held."
        "etcd issue 6998"
    MerkleEdge "merkle-edge"
        "Each node of a Merkle tree leaves out its last child: the keys below it are never compared."
        "DeCandia et al., \"Dynamo\", SOSP 2007, §4.7"
    MerkleStale "merkle-stale"
        "After a restart the Merkle trees are not rebuilt: writes that replicas missed before it are not found."
        "Riak's active anti-entropy, and its trees rebuilt weekly"
    MerkleCountsLoad "merkle-counts-load"
        "A write that replaces a record while it is being loaded removes a hash that the Merkle tree never had: the roots of equal replicas differ until a restart."
        "Riak's active anti-entropy, and its trees rebuilt weekly"
    FullStandInAcks "full-stand-in-acks"
        "A fallback replica without room for a hint drops it and acknowledges the write: a sloppy quorum counts copies that do not exist."
        "DataStax on hinted handoff: hints are best effort"
    HintsNotReaddressed "hints-not-readdressed"
        "Hints keep their owner when the members change: those for a removed member are never delivered, and hold up reaping and the change itself."
        "Cassandra's documentation on hinted handoff"
    LaterTombstoneReaped "later-tombstone-reaped"
        "A replica purges whichever tombstone a key has at the end of a round, also a later one that other replicas lack: the value that it deleted returns."
        "Cassandra's documentation on tombstones and repair"
    HintNumbersReused "hint-numbers-reused"
        "After a restart, hints are numbered from zero again and overwrite older ones on disk: a second restart loses writes that a sloppy quorum acknowledged."
        "Hazelcast issue 1165, the next key of a restored queue"
    OneExchangeSuffices "one-exchange-suffices"
        "A node that is catching up answers reads after an exchange with any one replica: they miss writes that only its lost disk and another replica had."
        "CASSANDRA-2434"
    LiveSiblingReaped "live-sibling-reaped"
        "A key counts as deleted if any of its siblings is a tombstone: a value that the delete did not cover is reaped with it."
        "DeCandia et al., \"Dynamo\", SOSP 2007, §4.4"

    // Durability.
    AckBeforeSync "ack-before-sync"
        "A write is acknowledged before the log is synced, which happens once a second: a power loss on W nodes loses it."
        "Zheng et al., \"Torturing databases for fun and profit\", OSDI 2014"
    TornTailReplayed "torn-tail-replayed"
        "The half-written end of the log is replayed as if it were complete: reads return a value that no client wrote."
        "Pillai et al., \"All file systems are not created equal\", OSDI 2014"
    SyncErrorIgnored "sync-error-ignored"
        "A failed fsync counts as done: the operating system has dropped the pages, and a power loss loses acknowledged writes."
        "PostgreSQL's fsync failures of 2018; Rebello et al., \"Can applications recover from fsync failures?\", ATC 2020"
    DirectoryUnsynced "directory-unsynced"
        "New files are synced, but not the directory that names them: after a power loss some are missing, and the node cannot start."
        "Pillai et al., \"All file systems are not created equal\", OSDI 2014"
    ChecksumIgnored "checksum-ignored"
        "Blocks of tables are read without verifying their checksum: a flipped bit is served as data."
        "Ganesan et al., \"Redundancy does not imply fault tolerance\", FAST 2017"
    CorruptRangeAbsent "corrupt-range-absent"
        "A replica that has lost a range of keys to corruption reads them as absent, instead of refusing until they are repaired."
        "Ganesan et al., \"Redundancy does not imply fault tolerance\", FAST 2017"
    BottomOneEarly "bottom-one-early"
        "A compaction overlooks the level right below its output, and drops tombstones of keys that are still there: old values of reaped keys return."
        "RocksDB issue 2722; LevelDB issue 184"
    FrozenOldestFirst "frozen-oldest-first"
        "Memtables that wait for their flush are searched oldest first: while two wait, a replica reads an overwritten record, and joins new writes with it."
        "fjall-rs/lsm-tree issue 315, a wrong read order of tables"
    FlushFreesLaterLogs "flush-frees-later-logs"
        "A flush removes the log segments of all frozen memtables, not only of the one that it wrote: a crash before the next flush loses acknowledged writes."
        "Pebble issue 247"

    // Consensus and expiry.
    PromiseForgotten "promise-forgotten"
        "A replica accepts a ballot although it has voted for a higher one: two conditional writes succeed on the same value."
        "Lamport, \"Paxos Made Simple\", 2001, §2.2"
    RepairedAcceptorForgets "repaired-acceptor-forgets"
        "An acceptor whose corrupt table was rewritten votes at once, as if it had promised and accepted nothing: a chosen value is lost."
        "Alagappan et al., \"Protocol-Aware Recovery for Consensus-Based Storage\", FAST 2018"
    BallotReused "ballot-reused"
        "Ballots are compared without the proposer's name, so two nodes can use the same one: both succeed, and one write is lost."
        "Lamport, \"Paxos Made Simple\", 2001, §2.5"
    RetryAppliedTwice "retry-applied-twice"
        "A proposer repeats its operations after a conflict, although a rival has adopted its first attempt: an increment counts twice."
        "CASSANDRA-6013"
    ExpiryUncoversValue "expiry-uncovers-value"
        "A replica answers reads as if an expired record did not exist: an older value from another replica returns."
        "Cassandra's documentation on tombstones and TTL"

    // The expectations of Redis clients.
    DeleteNeedsValue "delete-needs-value"
        "DEL writes no tombstone if its read finds nothing: with R + W <= N, it misses an acknowledged write, which then stays for good."
        "this store, at commit 3c3ef07"
    PipelineUnordered "pipeline-unordered"
        "Pipelined commands on different linearizable keys run concurrently: another client sees a lock released before the write in front of it."
        "this store, at commit 3c3ef07"

    // Directories of other clusters.
    AnyCluster "any-cluster"
        "Members accept a node whose data directory is from another cluster of the same name: its records replace theirs."
        "this store, at commit f65f71c"
    StrangerCapturesDisk "stranger-captures-disk"
        "A node with a new disk joins the cluster of any node that dials it with a later map, although its file does not list that node: it takes writes for a cluster that is left over."
        "this store, at commit bc3ef6f"

    // Clocks that were wrong.
    DeleteBehindFloor "delete-behind-floor"
        "DEL takes the version of its tombstone from the wall clock alone: once a tombstone from a fast clock is reaped, all later writes count from the future, and deletes that miss them have no effect."
        "this store, at commit bc3ef6f"

    // Overload.
    UnboundedPeerQueue "unbounded-peer-queue"
        "A link between nodes queues every request and hint, and sends them even after their deadline: long after an overload has ended, new requests time out behind them."
        "this store, at commit bc3ef6f"
}

impl Bug {
    /// Whether this build has the Cargo feature `planted-bugs`.
    pub const AVAILABLE: bool = cfg!(feature = "planted-bugs");

    /// Plants this bug in the process, before the node starts.
    ///
    /// *Panics* if the process has another bug: a failure could then not be attributed to either.
    /// *Requires* [`Bug::AVAILABLE`].
    pub fn plant(self) {
        let before = PLANTED.swap(self.number(), Relaxed);
        assert!(before == 0 || before == self.number(), "a process can have only one planted bug");
        assert!(self.is_planted(), "this build lacks the feature `planted-bugs`");
        tracing::warn!("this node has a planted bug, {self}: {}", self.story());
    }

    /// Whether this bug is planted.
    #[inline]
    #[doc(hidden)]
    pub fn is_planted(self) -> bool {
        Bug::AVAILABLE && PLANTED.load(Relaxed) == self.number()
    }

    #[inline]
    fn number(self) -> u8 {
        self as u8 + 1
    }
}

impl fmt::Display for Bug {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

impl From<Bug> for &'static str {
    fn from(bug: Bug) -> &'static str {
        bug.name()
    }
}

impl FromStr for Bug {
    type Err = String;

    fn from_str(text: &str) -> Result<Bug, String> {
        let named = Bug::ALL.iter().find(|bug| bug.name() == text);
        named.copied().ok_or_else(|| format!("there is no bug `{text}`; `schism bugs` lists them"))
    }
}

impl TryFrom<String> for Bug {
    type Error = String;

    fn try_from(text: String) -> Result<Bug, String> {
        text.parse()
    }
}

impl JsonSchema for Bug {
    fn schema_name() -> Cow<'static, str> {
        "Bug".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        let schema = |bug: &Bug| json_schema!({ "const": bug.name(), "description": bug.story() });
        json_schema!({ "anyOf": Bug::ALL.iter().map(schema).collect::<Vec<_>>() })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nothing_is_planted_unless_somebody_does() {
        assert!(!Bug::ALL.iter().any(|bug| bug.is_planted()));
    }

    #[test]
    fn every_bug_is_found_by_its_name() {
        for &bug in Bug::ALL {
            assert_eq!(bug.name().parse(), Ok(bug));
        }
        assert!("ack-three-short".parse::<Bug>().unwrap_err().contains("schism bugs"));
    }
}
