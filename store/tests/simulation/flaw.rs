//! Flaws that the simulation must catch.
//!
//! The store has no switches for them; the simulated environment misbehaves instead. Each flaw
//! breaks one rule that may look like a formality.

/// A broken rule.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Flaw {
    /// A register read returns its result without waiting for the write-back.
    NoWriteBack,
    /// A write is acknowledged when it is queued for the disk.
    AckBeforeDurable,
    /// A stand-in acknowledges a write that it does not store.
    StandInForgets,
    /// A hint is dropped when it is sent, not when its owner has acknowledged it.
    HintDroppedWhenSent,
    /// A node that lost its disk keeps its actor.
    EpochReused,
    /// A coordinator that reaches no primary numbers all its writes as the same actor.
    GuestNumbersAgain,
    /// An update is forwarded again although the first primary may have executed it.
    ForwardRepeated,
    /// A node that lost its disk answers reads of registers at once.
    WipedAnswersAtOnce,
    /// A node that lost its disk counts exchanges that began while requests from before the loss
    /// were in progress.
    WipedCatchesUpAtOnce,
    /// Tombstones are forgotten without asking the members.
    ReapsAtOnce,
    /// Tombstones are forgotten while hints exist.
    ReapsDespiteHints,
    /// Tombstones are forgotten while messages are on their way.
    ReapsDespiteMessages,
    /// The highest counter is forgotten with the tombstone.
    FloorForgotten,
    /// A node that was complete for its former keys counts as complete for all it is a replica of
    /// now.
    CompleteForAll,
    /// A node that handed over a key and is its replica again keeps its actor.
    ActorKept,
    /// Misplaced records are neither handed over nor reported.
    MisplacedForgotten,
    /// A hint that a sloppy quorum counted is dropped once one replica has it.
    HintForOne,
    /// A node that lost its disk counts as caught up while hints from before the loss exist.
    CaughtUpDespiteHints,
    /// While keys move, writes wait for their old replicas only.
    PendingOwnersIgnored,
    /// A node answers reads of keys that move to it before it has their records.
    MovedServedEarly,
    /// Members go on to work with one that was declared dead.
    DeadKeepAcknowledging,
    /// A quorum is a majority of the replicas in one data centre, wherever the answers come from.
    QuorumOfAnyCentre,
    /// The only replica of a key writes it alone before it has caught up.
    WritesAloneAtOnce,
    /// Misplaced records are deleted although all their replicas were declared dead.
    StrandedRecordsDeleted,
    /// A node uses the keyspaces of its edited file, whatever the running members have.
    FileOverridesCluster,
    /// A node with a restored directory goes on as the actor of that directory.
    ActorRestored,
    /// Members admit a directory from before tombstones were reaped.
    OldCopyAdmitted,
    /// A node believes its `identity.yaml` although the engine's files are gone.
    IdentityVouchesForNoData,
    /// The replacement of a dead member cannot accept a loss.
    ReplacementCannotAcceptLoss,
    /// A dead member cannot be replaced while a change is under way.
    NoReplacementDuringChange,
    /// The guard against loss ignores keyspaces of which the asked node has no record.
    GuardAsksOneNode,
    /// A second `cancel` resumes the change.
    CancelUndoesCancel,
    /// There is no command for a cluster that has lost its majority.
    NoOfflineRecovery,
    /// An acceptor does not store its promises.
    PromiseForgotten,
    /// An acceptor does not store whose writes have led to a value.
    WritersForgotten,
    /// A node reads the keys of a lost range as they are stored.
    LostRangeReadsAbsent,
    /// An acceptor votes for the keys of a lost range.
    VotesInLostRange,
    /// A node that has lost a range keeps its actor.
    ActorKeptAfterLoss,
    /// Every replica counts as intact for the repair of a range.
    SourcesAssumedIntact,
    /// A node that catches up ignores what its sources have lost.
    LossesNotInherited,
    /// A corrupt last record of the log counts as a torn one.
    CorruptTailIgnored,
}

impl Flaw {
    /// Whether a start goes on with the actor of the last one.
    pub(crate) fn keeps_actor(self) -> bool {
        matches!(self, Flaw::EpochReused | Flaw::ActorKept | Flaw::ActorRestored)
    }

    /// Whether the flaw has effects only after a change of settings.
    pub(crate) fn needs_changes(self) -> bool {
        matches!(self, Flaw::ActorKept | Flaw::CompleteForAll | Flaw::MisplacedForgotten)
    }

    /// Whether the flaw has effects only in a cluster with several data centres.
    pub(crate) fn needs_centres(self) -> bool {
        self == Flaw::QuorumOfAnyCentre
    }

    /// Whether the flaw has effects only if members or weights change while the cluster works.
    pub(crate) fn needs_reshaping(self) -> bool {
        let them =
            [Flaw::PendingOwnersIgnored, Flaw::MovedServedEarly, Flaw::DeadKeepAcknowledging];
        them.contains(&self)
    }
}
