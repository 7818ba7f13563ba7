//! Predicts from quorum theory which checkers pass under a given fault, for a keyspace of the bundled store (schism's
//! own database). A key has N replicas. A read needs R of them and a write W. A *sloppy* quorum lets other nodes stand
//! in for unreachable replicas. The prediction for a property is that it `Holds`, `MayBreak`, or surely `Breaks`.
//!
//! Strict quorums with R + W > N overlap, so a read sees every completed write. For linearizability, reads must also
//! write back what they return, and versions must not come from clocks. The conflict policy `register` (the ABD
//! algorithm) does both. Each of its operations may both read and write, so it needs max(R, W) replicas.
//! The policy `consensus` (Paxos) is also linearizable. Under `lww`, the write with the latest wall-clock time wins.

use checker::pbs::PartialQuorum;
use plan::suite::Suite;

use results::sweep::Expected::{self, Breaks, Holds, MayBreak};
use settings::{Keyspace, Policy, Quorum, Sync};
use workloads::WorkloadSpec;

use super::Fault;

struct KeyspaceUnderFault {
    quorum: PartialQuorum,
    policy: Policy,
    is_sloppy: bool,
    sync: Sync,
    nodes: u32,
    fault: Fault,
}

/// Returns N, R and W of a keyspace, if the suite sets them and has one data centre.
pub(super) fn quorum(suite: &Suite, keyspace: &str) -> Option<PartialQuorum> {
    let cluster = &suite.cluster;
    let keyspace = cluster.keyspace(keyspace).filter(|_| cluster.datacentres.is_empty())?;
    let Keyspace { n, r, w, .. } = *keyspace; // `r` and `w` are levels such as `quorum`; `of(n)` gives their count.
    let [replicas, read, write] = [n, r.of(n)?, w.of(n)?].map(|count| count as u32);
    Some(PartialQuorum { replicas, read, write })
}

/// Returns what is expected of `checker`, or `None` where these rules do not apply.
pub(super) fn expected_verdict(
    suite: &Suite,
    keyspace: &str,
    fault: Fault,
    checker: &str,
) -> Option<Expected> {
    let (quorum, settings) = (quorum(suite, keyspace)?, suite.cluster.keyspaces.get(keyspace)?);
    let entry = suite.workloads.iter().find(|entry| entry.workload.keyspace() == keyspace)?;
    let workload = entry.workload.without_check_command(); // Unwraps a workload that names its own client command.
    let is_register = matches!(workload, WorkloadSpec::Register(_));
    // The policy `siblings` keeps concurrent values. The rules assume that register workloads never use it, that all
    // others do, and that it has the default kind of version vector (`causality`).
    if is_register == (settings.policy == Policy::Siblings) || !settings.causality.is_default() {
        return None;
    }
    let case = KeyspaceUnderFault {
        quorum,
        policy: settings.policy,
        is_sloppy: settings.quorum == Quorum::Sloppy,
        sync: suite.cluster.sync,
        nodes: suite.cluster.nodes as u32,
        fault,
    };
    match checker {
        "linearizability" => Some(case.linearizability()),
        "stale-reads" => Some(case.stale_reads()),
        "lost-writes" => Some(case.lost_writes()),
        "convergence" => Some(Holds),
        _ => None,
    }
}

impl KeyspaceUnderFault {
    fn linearizability(&self) -> Expected {
        match self.stale_reads() {
            Holds if !matches!(self.policy, Policy::Register | Policy::Consensus) => {
                MayBreak("one read can see a write in progress that the next one misses".into())
            }
            expected => expected,
        }
    }

    fn stale_reads(&self) -> Expected {
        if self.fault == Fault::Partition && self.is_split_brain() {
            return Breaks("one side of the partition reads while the other writes".into());
        }
        match self.write_loss() {
            // A read shows the loss only if it comes before the next write of its key.
            Some(Breaks(why) | MayBreak(why)) => MayBreak(why),
            _ => self.non_overlap_reason().map_or(Holds, |why| MayBreak(why.into())),
        }
    }

    fn lost_writes(&self) -> Expected {
        let may_lose = self.policy == Policy::Register && self.non_overlap_reason().is_some();
        let loss = MayBreak("a write that reads a stale version loses to an older write".into());
        self.write_loss().unwrap_or(if may_lose { loss } else { Holds })
    }

    fn non_overlap_reason(&self) -> Option<&'static str> {
        let sloppy = self.is_sloppy.then_some("sloppy quorums need not overlap");
        (self.quorum.miss_probability() > 0.0).then_some("R + W ≤ N").or(sloppy) // A read may miss the last write.
    }

    /// Returns the expected violation if the fault itself can lose acknowledged writes.
    fn write_loss(&self) -> Option<Expected> {
        match self.fault {
            Fault::PowerLoss if self.sync == Sync::Never => {
                Some(Breaks("writes are not synced".into()))
            }
            Fault::PowerLoss if self.sync != Sync::Always => {
                Some(MayBreak("writes are synced late".into()))
            }
            Fault::Clock if self.policy == Policy::Lww => {
                Some(Breaks("a write with a slow clock loses to an older write".into()))
            }
            Fault::Wipe if self.quorum.write == 1 => {
                Some(MayBreak("the lost disk can hold the only copy".into()))
            }
            _ => None,
        }
    }

    /// Whether some key can be read on one side of a partition into halves and written on the other.
    fn is_split_brain(&self) -> bool {
        let PartialQuorum { replicas, read, write } = self.quorum;
        let larger = read.max(write);
        let smaller = if self.policy == Policy::Register { larger } else { read.min(write) };
        let fits_in_halves = smaller <= self.nodes / 2 && larger <= self.nodes.div_ceil(2);
        fits_in_halves && (self.is_sloppy || smaller + larger <= replicas)
    }
}

#[cfg(test)]
mod tests {
    use super::super::table::tests::grid;
    use super::*;

    #[test]
    fn the_rules_give_the_verdicts_of_the_textbook() {
        // Linearizability, stale reads and lost writes: ✓ holds, ~ may break, ✗ breaks.
        for (options, fault, verdicts) in [
            ("--r 2 --w 2", Fault::Partition, "✓✓✓"),
            ("--r 2 --w 2", Fault::Clock, "✓✓✓"),
            ("--r 2 --w 2", Fault::PowerLoss, "✓✓✓"),
            ("--r 2 --w 2 --sync never", Fault::Kill, "✓✓✓"),
            ("--r 2 --w 2 --sync never", Fault::PowerLoss, "~~✗"),
            ("--r 3 --w 1", Fault::Delay, "✓✓✓"),
            ("--r 3 --w 1", Fault::Wipe, "~~~"),
            ("--r 1 --w 2", Fault::Partition, "~~~"),
            ("--r 1 --w 2 --policy lww", Fault::Partition, "✗✗✓"),
            ("--r 1 --w 1 --policy lww", Fault::None, "~~✓"),
            ("--r 2 --w 2 --policy lww", Fault::Partition, "~✓✓"),
            ("--r 2 --w 2 --policy lww", Fault::Clock, "~~✗"),
            ("--r 2 --w 2 --policy lww --quorum sloppy", Fault::Partition, "✗✗✓"),
            ("--r 3 --w 3 --policy lww --quorum sloppy", Fault::Partition, "~~✓"),
            ("--target etcd", Fault::Partition, "---"),
        ] {
            let cell = grid(options, &[fault]).unwrap().cells.remove(0);
            let mark = |checker| match cell.expected("register", checker) {
                Some(Holds) => "✓",
                Some(MayBreak(_)) => "~",
                Some(Breaks(_)) => "✗",
                None => "-",
            };
            let marks = ["linearizability", "stale-reads", "lost-writes"].map(mark);
            assert_eq!(marks.concat(), verdicts, "{options} under {fault:?}");
        }
    }
}
