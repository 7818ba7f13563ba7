//! The table of anomaly kinds.
//!
//! Names are recorded in findings, snapshots and known failures, so a new one needs a migration.
//! A meaning must be true for every checker that reports the kind.

macro_rules! anomaly_kinds {
    ($($variant:ident $name:literal: $meaning:literal)*) => {
        /// A kind of anomaly that a checker reports.
        #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
        #[non_exhaustive]
        pub enum AnomalyKind {
            $(#[doc = $meaning] $variant,)*
            /// An anomaly that a custom checker has named.
            #[default]
            Custom,
        }

        impl AnomalyKind {
            pub(super) const ALL: &[AnomalyKind] = &[$(AnomalyKind::$variant,)*];

            /// Returns its name, as in [`Anomaly::name`](crate::Anomaly::name).
            pub const fn name(self) -> &'static str {
                match self { $(AnomalyKind::$variant => $name,)* AnomalyKind::Custom => "violation" }
            }

            /// Returns a sentence that defines it without formal terms.
            pub fn meaning(self) -> &'static str {
                match self { $(AnomalyKind::$variant => $meaning,)* AnomalyKind::Custom => "A custom checker found a violation." }
            }
        }
    };
}

anomaly_kinds! {
    // Runs
    NodeCrash "node crash": "A node stopped unexpectedly."
    FailedAssertion "failed assertion": "An assertion of the test did not hold."
    FailedTestCommand "failed test command": "A test program ended with an error."
    FailedRecovery "failed recovery": "Recovery from a crash failed."
    CorruptValue "corrupt value": "A node returned data that no client can have written."
    AnswerWithoutMajority "answer without a majority": "A node answered although it could not reach a majority of the key's replicas."
    AvailabilityViolation "availability violation": "During a partition, too few requests succeeded on a side that had to answer."
    ConvergenceTimeout "convergence timeout": "The cluster did not converge in time after the faults had ended."
    NoProgressAfterHealing "no progress after healing": "Requests kept failing after the last fault had ended."
    PostRecoveryOutage "post-recovery outage": "The cluster kept refusing an operation after the faults had ended."
    NoLeaderElected "no leader elected": "A connected majority did not elect a leader in time."
    TwoLeaders "two leaders": "Several nodes kept claiming to lead although they reached each other."
    Outage "outage": "No request succeeded for longer than is allowed."
    // Registers, sets and replicas
    StaleRead "stale read": "A read returned a state that was out of date when the read began."
    NewOldInversion "new-old inversion": "A read returned an older state than one that had already been observed."
    LostUpdate "lost update": "An update took effect, but another operation acted as if it had not."
    LostAcknowledgedWrite "lost acknowledged write": "A write was acknowledged, but its effect was missing at the end."
    LostElement "lost element": "An element had been stored, but was missing later."
    AbortedRead "aborted read": "A client saw the value of a write that was reported as failed."
    G1a "G1a (aborted read)": "A client saw the value of a write that was reported as failed."
    ReadFromFuture "read from the future": "A client saw a value before its write had begun."
    ReadOfValueNeverWritten "read of a value never written": "A client saw a value that no operation wrote."
    ValueNeverWritten "value never written": "A client saw a value that no operation wrote."
    GarbageRead "garbage read": "A client saw a value that no operation wrote."
    CasOfValueNeverWritten "cas of a value never written": "A compare-and-set matched a value that no operation wrote."
    Cycle "cycle": "Compare-and-sets matched each other's results, so none can have been first."
    IncomparableReads "incomparable reads": "Two reads returned states of which neither can have grown from the other."
    IncompatibleOrder "incompatible order": "Two reads returned states of which neither can have grown from the other."
    DuplicatedAppend "duplicated append": "A read returned an element more often than is allowed."
    DuplicatedElement "duplicated element": "A read returned an element more often than is allowed."
    DuplicateElements "duplicate elements": "A read returned an element more often than is allowed."
    ReorderedAdds "reordered adds": "A read contained the later of two adds, but not the earlier one."
    ReorderedAppends "reordered appends": "A read contradicts the order in which values were appended."
    NotLinearizable "not linearizable": "No order of these operations explains their results and agrees with real time."
    DivergentReplicas "divergent replicas": "The replicas of a key still differed at the end."
    FalseSibling "false sibling": "A value was returned beside the value that had replaced it."
    Resurrection "resurrection": "A deleted value came back."
    DuplicateId "duplicate id": "Two requests for a unique ID got the same one."
    ReorderedPipeline "reordered pipeline": "Reads saw states that a pipeline's commands cannot produce in their order."
    WrongPipelinedReply "wrong pipelined reply": "A reply in a pipeline contradicts the commands before it."
    // Causal order and sessions
    ThinAirRead "ThinAirRead": "A read returned a value that no write can have stored."
    CyclicCO "CyclicCO": "An operation depends on its own result."
    CyclicCF "CyclicCF": "No single order of the writes agrees with what clients saw."
    CyclicVersionOrder "cyclic version order": "No single order of the writes agrees with what clients saw."
    WriteCOInitRead "WriteCOInitRead": "A read returned the initial value, although it causally follows a write of its key."
    WriteCORead "WriteCORead": "A read returned a value, although it causally follows a write that replaced it."
    NoSequentialOrder "no sequential order": "No order of these operations explains their results and keeps each client's own order."
    ReadYourWrites "read your writes": "A client read a state older than its own write."
    MonotonicReads "monotonic reads": "A client read a state older than one that it had read before."
    MonotonicWrites "monotonic writes": "A client's later write became visible without, or before, its earlier one."
    WritesFollowReads "writes follow reads": "A write became visible without, or before, a write that its client had read."
    // Counters, queues, locks and logs
    CounterAboveItsAdds "counter above its adds": "A counter was higher than its adds allow."
    CounterBelowItsAdds "counter below its adds": "A counter was lower than its adds allow."
    ImpossibleSum "impossible sum": "A counter had a value that no possible combination of its adds gives."
    DoubleDequeue "double dequeue": "A value was delivered more often than it was enqueued."
    ReorderedDequeue "reordered dequeue": "A value overtook one that had been enqueued before it."
    LockHeldTwice "lock held twice": "A lock was granted while a client still relied on an earlier grant."
    OverlappingLeases "overlapping leases": "A lock was granted before another owner's lease had ended."
    ReleaseOfUnheldLock "release of an unheld lock": "A client released a lock that it did not hold."
    DuplicateFencingToken "duplicate fencing token": "Two grants of a lock got the same fencing token."
    NonmonotonicFencingToken "nonmonotonic fencing token": "A later holder of a lock got a lower fencing token."
    LostRecord "lost record": "A record was in the log, but polls that should have returned it did not."
    SkippedRecord "skipped record": "A poll left out a record that another poll returned."
    DuplicateRecord "duplicate record": "One record appeared at two offsets."
    ConflictingOffsets "conflicting offsets": "Two records got the same offset."
    NonmonotonicPoll "nonmonotonic poll": "A consumer moved backwards in the log."
    ReorderedSends "reordered sends": "A record got a lower offset than one that existed before it was sent."
    PrecommittedRead "precommitted read": "A transaction polled its own record before it committed."
    // Watches and revisions
    MissedEvent "missed event": "A change was missing where it had to be reported."
    EarlyProgressNotification "early progress notification": "A watch reported progress past a change that it had not delivered."
    EventBeforeStart "event before the start": "A watch delivered a change from before its start revision."
    EventOfAnotherKey "event of another key": "A watch delivered a change of a key that it did not watch."
    NonmonotonicWatch "nonmonotonic watch": "A watch repeated a revision, or went back to an earlier one."
    NonmonotonicRevision "nonmonotonic revision": "A request got a revision that is too low for one that was already known."
    ConflictingRevisions "conflicting revisions": "Responses disagree about which change belongs to which revision."
    SplitRevision "split revision": "The events of one revision arrived in separate responses."
    UnexplainedRevision "unexplained revision": "The store reached a revision that no request can have created."
    DeleteMissedValue "delete missed a value": "A delete did not find a value that existed."
    DeleteOfAbsentValue "delete of an absent value": "A delete removed a value that did not exist."
    RevokedLease "revoked lease": "A lease still had an effect after it was revoked."
    WrongCompaction "wrong compaction": "A response contradicts how far the store was compacted."
    WrongFutureRevision "wrong future revision": "The store was wrong about whether a revision existed yet."
    WrongCount "wrong count": "A response counted the wrong number of keys."
    WrongCreateFlag "wrong create flag": "An event was wrong about whether it created its key."
    WrongPreviousValue "wrong previous value": "An event reported the wrong previous value of its key."
    WrongGuardResult "wrong guard result": "A transaction took the branch that its guard did not select."
    WrongRead "wrong read": "A read did not return what the store held at its revision."
    WrongList "wrong list": "A read did not return what the store held at its revision."
    WrongHistoricalRead "wrong historical read": "A read did not return what the store held at its revision."
    // Transactions and banks
    G0 "G0": "The writes of these transactions took effect in an impossible order."
    G1c "G1c": "A transaction saw a write of a transaction that must have come after it."
    GSingle "G-single": "A transaction missed a write of a transaction that must have come before it."
    GNonadjacent "G-nonadjacent": "Several transactions each missed a write of another, so that none can have run first."
    G2Item "G2-item": "Several transactions each missed a write of another, so that none can have run first."
    G2 "G2": "Several transactions each missed a write of another, so that none can have run first."
    G1b "G1b (intermediate read)": "A transaction saw a state that another transaction had only half written."
    DirtyUpdate "dirty update": "A committed write built on the write of an aborted transaction."
    FutureRead "future read": "A transaction read a value that it wrote only later."
    InternalRead "internal read": "A read contradicts the earlier steps of its own transaction."
    NonRepeatableRead "non-repeatable read": "A transaction read a key twice, and saw different writes of others."
    Phantom "phantom": "A row appeared or vanished between two selects of one transaction."
    NoVersionOrder "no version order": "Every possible order of the writes contradicts what transactions read."
    WrongTotal "wrong total": "The balances in a read did not add up to the bank's total."
    NegativeBalance "negative balance": "A read showed an account with a negative balance."
    NilBalance "nil balance": "A read showed an account without a balance."
    DuplicateAccount "duplicate account": "A read listed an account twice."
    UnexpectedAccount "unexpected account": "A read listed an account that should not exist."
}
