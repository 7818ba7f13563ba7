//! The reasons of benchmarks and their comparisons.

macro_rules! with_benchmarks {
    ($($earlier:tt)*) => { reasons! { $($earlier)* "Benchmarks and comparisons" {
        TooFewOperations "too-few-operations" {
            kind: UnmetDemand,
            meaning: "A threshold or a compared metric has too few operations.",
            cases: "A percentile needs ten operations beyond it, so p99 needs 1,000.",
            remedy: "Raise `duration` or the rate, or choose a lower percentile.",
        }
        FailedOperations "failed-operations" {
            kind: Symptom,
            meaning: "Operations failed, and no fault explains that.",
            cases: "These are over 1 % before the first fault or at the end of the step, over 1 % of reads without \
                their record, or more failures than in the baseline of a gate.",
            remedy: "Fix the quoted error. If the server recovers slowly, raise `duration`; if failures are expected, \
                give a threshold for `errors`.",
        }
        RateNotReached "rate-not-reached" {
            kind: UnmetDemand,
            meaning: "The server fell ever further behind the rate of a step.",
            remedy: "Lower the rate, add connections, or find the highest rate with `--rates ramp`.",
        }
        LateGenerator "late-generator" {
            kind: Symptom,
            meaning: "The load generator did not keep its schedule, so the figures may not be those of the server.",
            cases: "It was delayed for over a third of a step, or its delays or its lack of CPU time can explain the \
                result of a threshold or a comparison.",
            remedy: "Use an idle machine without a CPU quota, a lower rate, or a higher `pipeline`.",
        }
        UnderusedNode "underused-node" {
            kind: Symptom,
            meaning: "A node took no requests for a while, or answered far less than its share.",
            cases: "Operations take any free connection, so percentiles hide such a node.",
            remedy: "Read its log. If it is only slow, add connections.",
        }
        NodeRestarted "node-restarted" {
            kind: Symptom,
            meaning: "A node exited as `may-exit` allows, so the figures include an outage that no fault caused.",
            remedy: "Read its log.",
        }
        NoOverload "no-overload" {
            kind: UnmetDemand,
            meaning: "The server kept up with a spike.",
            remedy: "Raise the rate of the spike.",
        }
        RecoveryNotMeasured "recovery-not-measured" {
            kind: UnmetDemand,
            meaning: "The threshold `recovery` lacks normal latencies before the first fault, or time after a fault.",
            remedy: "Begin the faults later, space them, or raise `duration`.",
        }
        OtherLoad "other-load" {
            kind: UnmetDemand,
            meaning: "The sides of a comparison had different loads or faults.",
            remedy: "Measure both sides with the same load.",
        }
        OtherMachine "other-machine" {
            kind: UnmetDemand,
            meaning: "The sides of a comparison ran on different kinds of machines, or in different network modes.",
            remedy: "Measure both sides on one machine, preferably as two builds that alternate.",
        }
        FailedBaseline "failed-baseline" {
            kind: UnmetDemand,
            meaning: "The baseline of a comparison violated a property, missed a threshold, or did not pass its own \
                gate.",
            remedy: "Use a baseline that passed. `schism bench --rounds` without `--baseline` makes a new one.",
        }
        TooFewRuns "too-few-runs" {
            kind: UnmetDemand,
            meaning: "A side of a comparison has under three runs, or is an unfinished sweep.",
            remedy: "Record more runs on each side.",
        }
        Inconclusive "inconclusive" {
            kind: UnmetDemand,
            meaning: "The runs do not show whether the second side of a comparison is worse.",
            cases: "In a gate, the confidence interval includes the tolerance.",
            remedy: "Raise `--rounds` or `--seeds`, or use an idle machine.",
        }
    } } };
}
