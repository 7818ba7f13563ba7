//! Coverage marks: named points on the paths that tests should reach.
//!
//! ```text
//! Mark::HintReplayed.hit();
//! ```
//!
//! Nothing is counted until [`record_to`] names a file. Each line of that file has the name of a mark and its hits
//! since its last line, so the lines of all processes of a node add up:
//!
//! ```text
//! hint-replayed 4
//! ```
//!
//! A mark gets a line whenever its count doubles, and in [`finish`]. So a million hits cost twenty writes, and a node
//! that is killed has recorded every mark it reached, with more than half of the hits. Counters that are polled would
//! miss what a node does just before it dies.

use std::fs::File;
use std::io::{self, Write as _};
use std::path::Path;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

static TALLY: OnceLock<Tally> = OnceLock::new();

macro_rules! marks {
    ($($mark:ident $name:literal $about:literal)*) => {
        /// A point in the code that tests should reach.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum Mark {
            $(#[doc = $about] $mark,)*
        }

        impl Mark {
            /// All marks.
            pub const ALL: &[Mark] = &[$(Mark::$mark),*];

            /// The name of the mark in files and reports.
            pub fn name(self) -> &'static str {
                match self { $(Mark::$mark => $name,)* }
            }

            /// What happens at this point.
            pub fn about(self) -> &'static str {
                match self { $(Mark::$mark => $about,)* }
            }
        }
    };
}

marks! {
    // Requests.
    LocalWrite "local-write" "A write takes the fast path of a key's only replica."
    LocalBatch "local-batch" "Several pipelined writes are one commit of their only replica."
    LocalOverwriteInFlight "local-overwrite-in-flight" "The only replica overwrites a record that is not durable yet."
    LocalWriteFailed "local-write-failed" "A write fails on the fast path of a key's only replica."
    PipelineWaits "pipeline-waits" "A pipelined command waits for an earlier one of its connection."
    DigestMismatch "digest-mismatch" "A replica answers a digest read with another version."
    DigestUnanswered "digest-unanswered" "A replica fails to answer a digest read."
    BroadcastRefused "broadcast-refused" "A replica fails a write on the fast path, and the full request takes over."
    WriteBack "write-back" "A read writes the newest value back before it answers."
    ReadRepair "read-repair" "A read updates a stale replica after it has answered."
    Forwarded "forwarded" "A write to a siblings keyspace is forwarded to a primary."
    Hedged "hedged" "A read asks a further replica, because another is slow."
    StandIn "stand-in" "A fallback replica is asked in place of a primary."
    StandInFailed "stand-in-failed" "A fallback replica fails, too."
    NoPrimary "no-primary" "A coordinator numbers a sibling itself, because it reaches no primary."
    QuorumMissed "quorum-missed" "A request ends without its quorum."

    // Versions.
    WritersTie "writers-tie" "Two writes with the same counter or time conflict."
    TombstoneBeatsWrite "tombstone-beats-write" "An older write arrives for a key with a tombstone."
    SiblingsJoined "siblings-joined" "A join leaves more than one sibling."

    // Repair.
    HintTaken "hint-taken" "A hint is stored for a replica that missed a write."
    HintReplayed "hint-replayed" "A replica acknowledges a hint."
    HintRefused "hint-refused" "A replica refuses a hint."
    HintReplayInterrupted "hint-replay-interrupted" "A replica fails while hints are replayed to it."
    HintOverflow "hint-overflow" "A hint is dropped, because there is no room for it."
    HintExpired "hint-expired" "A hint is dropped, because it is too old."
    MerkleRepair "merkle-repair" "A comparison of Merkle trees copies records."
    MerkleInterrupted "merkle-interrupted" "A comparison of Merkle trees ends early."
    BulkCopy "bulk-copy" "A node copies whole parts of the ring that it lacks."
    ReadWhileCatchingUp "read-while-catching-up" "A replica refuses a read, because it may lack data."
    TombstoneReaped "tombstone-reaped" "Tombstones that every replica has are removed."
    ReapingPostponed "reaping-postponed" "Tombstones stay, because a member is down or holds hints."

    // Members.
    BelievedDown "believed-down" "A member is marked down."
    BelievedUpAgain "believed-up-again" "A member that was marked down is marked up again."
    OwnPauseNoticed "own-pause-noticed" "A node detects that it was paused."
    PeerDisconnected "peer-disconnected" "A connection to another node ends."
    MapChanged "map-changed" "A node adopts the next cluster map."
    VoteMissed "vote-missed" "A member does not vote on the next map."
    HandedOver "handed-over" "A node hands over records that it no longer replicates."

    // The storage engine.
    Flush "flush" "A memtable is flushed to an SSTable."
    Merge "merge" "Tables are compacted."
    DeepMerge "deep-merge" "Tables of two levels below level 0 are compacted."
    MergeSplitsOutput "merge-splits-output" "A compaction writes more than one table."
    MergeKeepsDeletion "merge-keeps-deletion" "A compaction keeps a tombstone, because a deeper table may have the key."
    MergeDropsDeletion "merge-drops-deletion" "A compaction drops a tombstone at the bottom of the tree."
    TableMoved "table-moved" "A table moves down a level without a compaction."
    WriteStall "write-stall" "Writers wait for flushes or compactions."
    SeveralLogsReplayed "several-logs-replayed" "Recovery replays the logs of more than one memtable."
    TornLogCut "torn-log-cut" "Recovery truncates a torn record from the log."
    LogRecreated "log-recreated" "Recovery finds a log whose creation was interrupted."
    OrphanRemoved "orphan-removed" "Recovery removes a file that the manifest does not name."
    DamagedTable "damaged-table" "Recovery finds a corrupt table."
    RangeLost "range-lost" "A replica loses a range of keys to corruption."
    RangeRepaired "range-repaired" "A replica has fetched a lost range from the others."
    EngineFailed "engine-failed" "The engine stops taking writes after a disk error."

    // Consensus and expiry.
    BallotRejected "ballot-rejected" "A replica rejects a ballot, and the proposer retries with a higher one."
    BallotBelowFloor "ballot-below-floor" "A ballot is not above those of reaped tombstones."
    AttemptAdopted "attempt-adopted" "A proposer finds that its rejected attempt has taken effect."
    ProposalBatched "proposal-batched" "Several operations on one key share a ballot."
    ExpiredReaped "expired-reaped" "A replica removes an expired value."
}

impl Mark {
    /// Counts that this point was reached.
    #[inline]
    #[doc(hidden)]
    pub fn hit(self) {
        self.hit_if(|| true);
    }

    /// Counts a hit if `condition` holds, which is evaluated only while marks are recorded.
    #[inline]
    #[doc(hidden)]
    pub fn hit_if(self, condition: impl FnOnce() -> bool) {
        if let Some(tally) = TALLY.get()
            && condition()
        {
            tally.add(self);
        }
    }
}

/// Appends the marks of this process to the file `path` from now on.
pub fn record_to(path: &Path) -> io::Result<()> {
    TALLY.set(Tally::open(path)?).map_err(|_| io::Error::other("marks are recorded already"))
}

/// Records the hits that have no line yet.
pub fn finish() {
    if let Some(tally) = TALLY.get() {
        tally.finish();
    }
}

/// Returns the hits of `mark` in the text of a file of marks.
pub fn hits_in(text: &str, mark: Mark) -> u64 {
    let lines = text.lines().filter_map(|line| line.strip_prefix(mark.name())?.strip_prefix(' '));
    lines.filter_map(|hits| hits.parse::<u64>().ok()).sum()
}

/// The hits of each mark, and their file.
struct Tally {
    hits: [AtomicU64; Mark::ALL.len()],
    file: File,
}

impl Tally {
    fn open(path: &Path) -> io::Result<Tally> {
        let file = File::options().create(true).append(true).open(path)?;
        Ok(Tally { hits: [const { AtomicU64::new(0) }; _], file })
    }

    fn add(&self, mark: Mark) {
        let hits = self.hits[mark as usize].fetch_add(1, Relaxed) + 1;
        if hits.is_power_of_two() {
            self.append(mark, hits.div_ceil(2));
        }
    }

    fn finish(&self) {
        for &mark in Mark::ALL {
            let hits = self.hits[mark as usize].swap(0, Relaxed);
            if let Some(doublings) = hits.checked_ilog2() {
                self.append(mark, hits - (1 << doublings));
            }
        }
    }

    #[cold]
    fn append(&self, mark: Mark, hits: u64) {
        // A single write keeps the lines of two threads apart.
        if let Err(error) = (&self.file).write_all(format!("{} {hits}\n", mark.name()).as_bytes()) {
            tracing::warn!(%error, "failed to record a mark");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_killed_process_leaves_most_of_its_hits_and_one_that_finishes_all() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let recorded = |mark| hits_in(&std::fs::read_to_string(&file).unwrap(), mark);
        let killed = Tally::open(file.path()).unwrap();
        for hits in 1..=100 {
            killed.add(Mark::StandInFailed);
            assert!((hits / 2 + 1..=hits).contains(&recorded(Mark::StandInFailed)), "{hits}");
        }
        let next = Tally::open(file.path()).unwrap();
        (0..7).for_each(|_| next.add(Mark::StandInFailed));
        next.finish();
        assert_eq!(recorded(Mark::StandInFailed), 64 + 7);
        assert_eq!(recorded(Mark::StandIn), 0, "its name only begins alike");
    }
}
