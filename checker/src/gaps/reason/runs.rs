//! The reasons of runs.

macro_rules! with_runs {
    ($($earlier:tt)*) => { with_histories! { $($earlier)* "Runs" {
        NoWorkload "no-workload" {
            kind: UnmetDemand,
            meaning: "The run had no workload.",
            remedy: "Add a workload.",
        }
        NothingToLose "nothing-to-lose" {
            kind: UnmetDemand,
            meaning: "No update, or no request of `http`, succeeded before the first fault.",
            remedy: "Give the target a `ready` check, or raise `timeouts.warm-up` or the workload's `timeout`.",
        }
        LowLoad "low-load" {
            kind: UnmetDemand,
            meaning: "Less than half of a workload's load succeeded outside the faults.",
            remedy: "Follow the quoted error, lower `rate`, or add `clients`.",
        }
        OperationUnused "operation-unused" {
            kind: UnmetDemand,
            meaning: "The workload asks for deletes or compare-and-sets, or a benchmark for any kind of operation, but none succeeded.",
            remedy: "Implement it in the client, set `delete-ratio` or `cas-ratio` to 0, or take it out of the mix.",
        }
        UnreachedNode "unreached-node" {
            kind: Symptom,
            meaning: "A subprocess client never reached its node.",
            remedy: "Fix its `init`, or leave the node out of `placement`.",
        }
        IdleReplica "idle-replica" {
            kind: UnmetDemand,
            meaning: "A replica of a Compose service got no traffic, so it was not tested.",
            remedy: "Make its callers resolve the service's name for each connection, or run fewer replicas.",
        }
        StrayKey "stray-key" {
            kind: UnmetDemand,
            meaning: "A workload used a key outside its keyspace.",
            remedy: "Name keys `KEYSPACE:NAME`.",
        }
        FaultNotScheduled "fault-not-scheduled" {
            kind: UnmetDemand,
            meaning: "A planned fault found no free node, or the run ended first.",
            remedy: "Use fewer faults, or run longer.",
        }
        FaultWithoutEffect "fault-without-effect" {
            kind: UnmetDemand,
            meaning: "At least half of the injections of one suite entry left no evidence.",
            cases: "A cancelled fault is tolerated if another of its kind took effect. `reset` needs open connections, \
                and a live crash point must be reached within three runs.",
            remedy: "Use longer faults, or follow the message.",
        }
        FaultIncomplete "fault-incomplete" {
            kind: Symptom,
            meaning: "A fault or a membership change never ended, or did not complete.",
            remedy: "Follow the message, or raise `stop-timeout` for a `restart`.",
        }
        UncleanShutdown "unclean-shutdown" {
            kind: Symptom,
            meaning: "A node that was asked to stop ended with an unusual exit code, signal or message that does not prove a crash.",
            remedy: "Read its log. If that is how it stops, set the target's `stop-exit-code` or `stop-signal`.",
        }
        DataOutsideDisk "data-outside-disk" {
            kind: UnmetDemand,
            meaning: "Data is outside `{{data}}`, or behind a link out of it.",
            remedy: "Move it there. List other files in the target's `files`.",
        }
        NotExercised "not-exercised" {
            kind: UnmetDemand,
            meaning: "What the suite checks never happened.",
            cases: "`reap-every` needs a collected tombstone, `scale` a join or leave, `abandon` an abandoned update, \
                a full disk a later write and kill, and `http` a fault that affects a request.",
            remedy: "Run longer, with a load and faults that cause it.",
        }
        NotRecovered "not-recovered" {
            kind: Symptom,
            meaning: "The cluster did not serve again after the faults.",
            remedy: "Raise `timeouts.recovery`, or set `expect-recovery: false`.",
        }
        EmptyDiskRefused "empty-disk-refused" {
            kind: Symptom,
            meaning: "A node never served again after a `wipe`. The server may need an operator's step for that.",
            remedy: "Take that step in the target's `start` if the file `{{home}}/wiped` exists, or remove the `wipe`.",
        }
        NotConverged "not-converged" {
            kind: Symptom,
            meaning: "The replicas did not converge before the final reads.",
            remedy: "Lengthen `phases.quiesce`.",
        }
        UnansweredFinalReads "unanswered-final-reads" {
            kind: Symptom,
            meaning: "A replica or a serving node never answered the final reads.",
            remedy: "Raise `timeouts.final-reads` or `timeouts.recovery`. A client without local reads must answer \
                `read_replica` with error 10, and `isolated-reads` needs a read that one node can answer alone.",
        }
        FinalReadsCutShort "final-reads-cut-short" {
            kind: UnmetDemand,
            meaning: "The final reads ended before missing data was due, because the run was interrupted or the machine \
                starved.",
            remedy: "Run again.",
        }
        NoLocalReads "no-local-reads" {
            kind: UnmetDemand,
            meaning: "`convergence` could not read the replicas individually.",
            cases: "In a run this is a gap only if the suite names `convergence`, or has `isolated-reads`.",
            remedy: "Implement `read_replica`, give the target `isolated-reads`, or take `convergence` out of \
                `checkers` and check `lost-writes`.",
        }
        ReplicaCount "replica-count" {
            kind: Symptom,
            meaning: "The nodes that answered the local reads of a key were not as many as its replicas.",
            remedy: "Set the target's `replicas`. A node that is no replica must answer with error 32, and never with \
                \"not found\".",
        }
        RepairFailed "repair-failed" {
            kind: Symptom,
            meaning: "The target's `repair` command did not succeed, so the replicas need not agree and were not read.",
            remedy: "Follow the command's output, or raise `timeouts.recovery`.",
        }
        Interrupted "interrupted" {
            kind: UnmetDemand,
            meaning: "The run ended before this check.",
            remedy: "Run again.",
        }
        Starved "starved" {
            kind: Symptom,
            meaning: "A busy machine can explain a missed deadline, even if the server caused the load.",
            remedy: "Run fewer jobs at once, or lower the load.",
        }
        LeaderNotObserved "leader-not-observed" {
            kind: UnmetDemand,
            meaning: "The `leader` check never passed, or was too slow for `must-elect-within`.",
            remedy: "Fix the check, or use a less busy machine.",
        }
        SeveralLeaders "several-leaders" {
            kind: Symptom,
            meaning: "Connected nodes each passed the `leader` check for longer than `timeouts.recovery`.",
            remedy: "Fix the check if only one of them leads. With `must-elect-within`, this is a violation.",
        }
        NodeKeepsExiting "node-keeps-exiting" {
            kind: Symptom,
            meaning: "A node keeps exiting while a peer is not ready, or a Compose service without a port or health \
                check keeps exiting with 0.",
            remedy: "Read its log. List a periodic task in `no-faults`.",
        }
        CrashAtStart "crash-at-start" {
            kind: Symptom,
            meaning: "A node died of a signal such as SIGSEGV during start-up, and its restart policy brought it up.",
            remedy: "Read its log. If it cannot start without another service, add that to its dependencies.",
        }
        CommandFailed "command-failed" {
            kind: Symptom,
            meaning: "The command of `schism up` failed, so the session did not do all that it was meant to.",
            remedy: "Read the command's output.",
        }
        CommandUnfinished "command-unfinished" {
            kind: Symptom,
            meaning: "A test program or command gave no result.",
            cases: "So does a failed `finally_` after a killed driver or `first_`.",
            remedy: "Read its output, or raise `seconds` or `--window`.",
        }
        CommandSkipped "command-skipped" {
            kind: UnmetDemand,
            meaning: "A test command never ran, or a singleton driver was killed.",
            cases: "Its job had finished, only other templates have a driver or `anytime_` command, or the suite lacks \
                `test-template`.",
            remedy: "Follow the message.",
        }
        AssertionNotEvaluated "assertion-not-evaluated" {
            kind: UnmetDemand,
            meaning: "An `always` assertion of a test command was never evaluated, or none of those of a node was.",
            remedy: "Run a load that reaches it, or make it an `always_or_unreachable`.",
        }
        AssertionsLost "assertions-lost" {
            kind: UnmetDemand,
            meaning: "Antithesis assertions may have been lost.",
            cases: "The library was installed late or on the machine, a process without it lost the variable, or a \
                write failed.",
            remedy: "Put `libvoidstar.so` into the image only, pass `ANTITHESIS_SDK_LOCAL_OUTPUT` on, and check disk \
                space and open files.",
        }
        SilentNode "silent-node" {
            kind: Symptom,
            meaning: "A node did not answer at the end of the run, not even with a refusal.",
            cases: "Under `must-recover` it is a violation if the node had answered before, and now lets requests \
                time out.",
            remedy: "Read its log, or raise `timeouts.recovery`. A client must report a follower's refusal as a \
                definite error.",
        }
        UnreadableKeys "unreadable-keys" {
            kind: Symptom,
            meaning: "A node answered the final reads of some keys, and kept failing those of others.",
            remedy: "Follow the quoted error, or raise `timeouts.recovery`. A node that is no replica of a key must \
                answer `read_replica` with error 32.",
        }
        ResultsDiskFull "results-disk-full" {
            kind: Symptom,
            meaning: "The disk with the results, and with the data of the nodes, ran full.",
            remedy: "Free some space, or choose another disk with `--runs` or `--results`.",
        }
    } } };
}
