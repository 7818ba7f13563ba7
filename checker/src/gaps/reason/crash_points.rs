//! The reasons of crash points.

macro_rules! with_crash_points {
    ($($earlier:tt)*) => { with_benchmarks! { $($earlier)* "Crash points" {
        WeakCheck "weak-check" {
            kind: UnmetDemand,
            meaning: "The check cannot notice lost or destroyed data, or nearly all lines of the workload arrive at its \
                end.",
            cases: "Late lines are accepted if their changes also appear in one step.",
            remedy: "Print and flush a line for each commit, and check it. Or set `consistency-only: true`.",
        }
        UnreliableCheck "unreliable-check" {
            kind: Symptom,
            meaning: "A failure did not recur alone, or a replayed script could not find a program.",
            remedy: "Share no files outside `$DATA`, or use `--jobs 1`. For a replay, install the program.",
        }
        UnrepeatableCommand "unrepeatable-command" {
            kind: UnmetDemand,
            meaning: "`write`, or the check under `crash-recovery: true`, fails when it is repeated, so it cannot be \
                crashed.",
            remedy: "Let it accept the files that it has left.",
        }
        IncompleteRecording "incomplete-recording" {
            kind: UnmetDemand,
            meaning: "The recording may lack stores to a memory map before a kill, or `sync` and `syncfs` without a \
                seccomp listener.",
            remedy: "Use `--by power-loss`, on a machine that allows the listener.",
        }
        TimeLimit "time-limit" {
            kind: UnmetDemand,
            meaning: "The search stopped before the required states.",
            remedy: "Raise `--time-limit`, or lower `--depth`.",
        }
    } } };
}
