//! The reasons of histories.

macro_rules! with_histories {
    ($($earlier:tt)*) => { with_crash_points! { $($earlier)* "Histories" {
        NothingSucceeded "nothing-succeeded" {
            kind: UnmetDemand,
            meaning: "No operation of a kind that the check needs succeeded.",
            cases: "Mismatches, empty reads, watches without events and banks without money do not count.",
            remedy: "Fix the quoted error, or inject fewer faults.",
        }
        NoReads "no-reads" {
            kind: UnmetDemand,
            meaning: "A keyspace has updates, but no operation whose result could show their effect.",
            remedy: "Record reads of the same keys after the updates.",
        }
        NoFinalRead "no-final-read" {
            kind: UnmetDemand,
            meaning: "No complete read or drain followed the last update.",
            cases: "Polls must reach the end of a log also after a seek.",
            remedy: "End with final reads or a drain.",
        }
        UnpolledRecords "unpolled-records" {
            kind: UnmetDemand,
            meaning: "No poll reached the last committed records of a log, so they may be lost.",
            remedy: "End with polls that reach the end of every log.",
        }
        IncompleteHistory "incomplete-history" {
            kind: Symptom,
            meaning: "A file of the history is truncated or was not read, so a violation may be missing.",
            remedy: "Check the complete files, and let the recorder flush them before it exits.",
        }
        AmbiguousOrder "ambiguous-order" {
            kind: Symptom,
            meaning: "A file may join several logs, and the order of its timestamps has a violation or could not be \
                checked.",
            remedy: "Sort the events by time if the file joins several logs. If the line order is right, remove the \
                times.",
        }
        UnsupportedOperation "unsupported-operation" {
            kind: UnmetDemand,
            meaning: "The checker does not understand an operation.",
            cases: "Examples are a write without a value, a reply with other steps than its transaction, a batch of values, a drain out of order under `fifo`, a bank \
                read with an argument, an argument that could name another lock or counter, an unknown or missing \
                field in etcd's reports, and `cas` under `lost-writes` or `resurrection`.",
            remedy: "Record supported operations, or change `-p`.",
        }
        AmbiguousResult "ambiguous-result" {
            kind: Symptom,
            meaning: "A result may mean success or refusal, or no checker reads it.",
            cases: "Examples are `null` from a leased `acquire` or `renew`, texts or maps from overlapping acquires, a \
                confirmed renewal or release by a non-holder, an indeterminate dequeue of a value never enqueued, \
                and a custom update that returns neither `true` nor its argument. So are wrong totals of adds if \
                they could be echoes or a status, or if the first four and half of all are out of bounds, as log \
                indexes are.",
            remedy: "Record a refusal as `fail` or `false`, or pass `--ignore-results`.",
        }
        AmbiguousModel "ambiguous-model" {
            kind: Symptom,
            meaning: "The model cannot be inferred, or only some plausible ones are violated.",
            cases: "Examples are a reordered queue, a lock reacquired by its holder, and a negative balance.",
            remedy: "Pass `--model` or `-p`.",
        }
        InitialValue "initial-value" {
            kind: Symptom,
            meaning: "A result may depend on data from before the history.",
            remedy: "Pass `--initial`, or record from an empty database.",
        }
        AmbiguousWriter "ambiguous-writer" {
            kind: UnmetDemand,
            meaning: "A read or a token cannot be attributed to one write or owner.",
            remedy: "Write unique values, and record a unique `owner` for locks.",
        }
        TooManyIndeterminate "too-many-indeterminate" {
            kind: Symptom,
            meaning: "Indeterminate operations excuse too much.",
            cases: "The limit is half of a key's acknowledged values, holds or results, or of etcd's revisions. \
                Timeouts of a drain itself excuse nothing, and the final reads of `eventual` must agree.",
            remedy: "Return definite errors, or lengthen the timeout.",
        }
        NoRealTime "no-real-time" {
            kind: UnmetDemand,
            meaning: "The history lacks times or a real-time order.",
            remedy: "Record them, or check a property that needs none.",
        }
        LeaseTooShort "lease-too-short" {
            kind: UnmetDemand,
            meaning: "Every lease expired before its reply arrived.",
            remedy: "Use longer leases.",
        }
        LockNotGranted "lock-not-granted" {
            kind: Symptom,
            meaning: "The history ends with three refusals of a lock that was released, or whose lease has passed \
                twice.",
            remedy: "Run longer, or look for a lease that never expires.",
        }
        RoundingError "rounding-error" {
            kind: Symptom,
            meaning: "A bank's total or balance is off by less than 0.001.",
            remedy: "Use integers or decimals.",
        }
        SearchLimit "search-limit" {
            kind: UnmetDemand,
            meaning: "A search exceeded its limit, by default ten million states or 256 MiB for a key.",
            remedy: "Write unique values, or reduce the concurrency per key.",
        }
        TimeBudget "time-budget" {
            kind: UnmetDemand,
            meaning: "A search timed out.",
            remedy: "Raise `--time-budget`.",
        }
        Unproven "unproven" {
            kind: UnmetDemand,
            meaning: "A certificate makes no claim about a key.",
            remedy: "Issue it with `-p` for a property that `check` decides, and with `--initial` or a larger \
                `--time-budget`.",
        }
        BehindKnownFailure "behind-known-failure" {
            kind: UnmetDemand,
            meaning: "The history cannot be checked again without its known anomalies.",
            remedy: "Fix the known failure, or name the checker in `allow-unknown`.",
        }
        MalformedNote "malformed-note" {
            kind: Symptom,
            meaning: "A note of the harness cannot be read.",
            remedy: "Check with the release that recorded it.",
        }
        CheckerCommandNotRun "checker-command-not-run" {
            kind: UnmetDemand,
            meaning: "A recheck skipped the checker command.",
            remedy: "Add `--run-checkers` if you trust the directory.",
        }
        CheckerCommandUndecided "checker-command-undecided" {
            kind: UnmetDemand,
            meaning: "The checker command reported `unknown`, failed, timed out, or printed other output or more than \
                16 MiB.",
            remedy: "Fix the command, or raise `check-seconds`.",
        }
        Unnamed "unnamed" {
            kind: UnmetDemand,
            meaning: "A checker of your own, or an earlier release, named no reason.",
            remedy: "Read the finding's summary.",
        }
    } } };
}
