//! The parameters of a run, drawn from its seed: the size of the cluster, the quality of network
//! and disks, and the faults.
//!
//! Every seed has the same keys; the store's ring places them (see `cluster`).

use std::collections::VecDeque;

use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};

use store::Policy;

use crate::agenda::{MS, Micros};
use crate::careless::OperatorAction;
use crate::cluster::Settings;
use crate::corruption::Extent;
use crate::flaw::Flaw;
use crate::letter::Key;
use crate::operator;

/// The time a request may take.
pub(crate) const DEADLINE: Micros = 1_000 * MS;

/// A keyspace: its conflict policy, and whether its quorums are sloppy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Keyspace {
    pub(crate) name: &'static str,
    pub(crate) policy: Policy,
    pub(crate) is_sloppy: bool,
}

const REGISTER: Keyspace =
    Keyspace { name: "register", policy: Policy::Register, is_sloppy: false };
const STRICT: Keyspace = Keyspace { name: "strict", policy: Policy::Siblings, is_sloppy: false };
const SLOPPY: Keyspace = Keyspace { name: "sloppy", policy: Policy::Siblings, is_sloppy: true };

/// All keyspaces.
pub(crate) const KEYSPACES: [Keyspace; 3] = [REGISTER, STRICT, SLOPPY];

/// The keyspace of each key in every run.
pub(crate) const KEYS: [Keyspace; 6] = [REGISTER, REGISTER, STRICT, STRICT, SLOPPY, SLOPPY];

/// The name of a key.
pub(crate) fn name(key: Key) -> String {
    format!("{}:{key}", KEYS[key].name)
}

/// Independent random streams, so that a change in the use of one does not affect the others.
#[derive(Clone, Copy)]
pub(crate) enum Stream {
    Plan,
    Network,
    Disks,
    Clients,
    Nemesis,
    Nodes,
    Reapers,
    Operator,
}

/// The parameters of a run.
#[derive(Clone, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "the options are independent")]
pub(crate) struct Plan {
    pub(crate) seed: u64,
    pub(crate) flaw: Option<Flaw>,
    /// The settings with which all nodes are started first.
    pub(crate) settings: Settings,
    /// Later settings, each applied while all nodes are stopped.
    pub(crate) changes: VecDeque<Settings>,
    /// The script of a careless operator; empty if the operator is careful.
    pub(crate) mistakes: Vec<OperatorAction>,
    /// The data centre in which all clients are; `None`: anywhere.
    pub(crate) clients_in: Option<usize>,
    /// Whether members and weights change while the cluster works.
    pub(crate) is_reshaped: bool,
    /// Whether every acknowledged write is on two disks, so that one may be lost.
    pub(crate) is_safe: bool,
    /// The average number of ticks between two comparisons of a node with another.
    pub(crate) idle_ticks: u32,
    /// The average number of ticks between two attempts to hand over hints and misplaced records.
    pub(crate) handover_ticks: u32,
    /// Of four crashes, how many lose the disk too where the rules allow it.
    pub(crate) lost_disks: usize,
    /// When clients stop and faults end.
    pub(crate) until: Micros,
    /// Lost messages per thousand.
    pub(crate) lost: u32,
    /// Late messages per thousand; some are later than the deadline of a request.
    pub(crate) late: u32,
    /// Slow disk writes per thousand.
    pub(crate) slow: u32,
    /// Calls per thousand that are refused because a send buffer is full.
    pub(crate) overloaded: u32,
    /// Whether nodes crash and disks are lost. If not, there is no anti-entropy, and hints alone
    /// must make replicas equal.
    pub(crate) has_crashes: bool,
    /// Whether the registers are under consensus, and clients use only them.
    pub(crate) has_consensus: bool,
    /// Whether the registers are under `lww`.
    pub(crate) has_lww: bool,
    /// How much the files of nodes are corrupted; `None`: they have no files.
    pub(crate) corruption: Option<Extent>,
}

impl Plan {
    /// The plan for `seed`; with a `flaw`, adjusted so that the flaw has an effect.
    pub(crate) fn new(seed: u64, flaw: Option<Flaw>) -> Plan {
        let mut random = stream(seed, Stream::Plan);
        let mut plan = Plan {
            seed,
            flaw,
            settings: operator::usual(random.random_range(3..=5)),
            changes: VecDeque::new(),
            mistakes: Vec::new(),
            clients_in: None,
            is_reshaped: false,
            has_consensus: false,
            has_lww: false,
            corruption: None,
            is_safe: true,
            idle_ticks: 8,
            handover_ticks: 1,
            lost_disks: 1,
            until: random.random_range(3_000..7_000) * MS,
            lost: [0, 5, 30][random.random_range(0..3)],
            late: [0, 20, 100][random.random_range(0..3)],
            slow: [0, 20, 100][random.random_range(0..3)],
            overloaded: [0, 0, 10][random.random_range(0..3)],
            has_crashes: random.random_range(0..4) > 0,
        };
        if plan.has_crashes && random.random_range(0..3) == 0 {
            plan.lost_disks = 4;
        }
        let needs_changes = flaw.is_some_and(Flaw::needs_changes);
        if plan.has_crashes && (random.random_range(0..3) == 0 || needs_changes) {
            plan.is_safe = random.random_range(0..4) > 0;
            let mut history = VecDeque::from(operator::history(seed, plan.is_safe));
            plan.settings = history.pop_front().expect("a history has at least one entry");
            plan.changes = history;
        }
        let is_reshaped = flaw.is_some_and(Flaw::needs_reshaping);
        if plan.has_crashes && plan.changes.is_empty() && (seed.is_multiple_of(2) || is_reshaped) {
            plan.is_reshaped = true;
            plan.until *= 2;
        }
        if (flaw.is_none() && seed % 5 == 3) || flaw.is_some_and(Flaw::needs_centres) {
            (plan.settings, plan.clients_in) = operator::spread(&mut random);
            plan.changes.clear();
            plan.is_safe = true;
            return plan;
        }
        match flaw {
            // Has an effect if one acknowledgement is very late and another replica misses the
            // write.
            Some(Flaw::WipedCatchesUpAtOnce) => {
                let settings = operator::usual(3);
                Plan { settings, lost: 30, late: 200, has_crashes: true, ..plan }
            }
            // Has an effect if there are many hints.
            Some(Flaw::ReapsDespiteHints) => Plan { lost: 30, late: 100, ..plan },
            // Have an effect if a disk is lost before a write has reached its replicas.
            Some(Flaw::HintForOne | Flaw::CaughtUpDespiteHints) => {
                let (settings, changes) = (operator::narrow(4), VecDeque::new());
                let until = 2 * plan.until;
                let hasty = Plan { settings, changes, until, is_safe: true, ..plan };
                Plan { has_crashes: true, lost_disks: 4, ..hasty }.with_slow_mending()
            }
            // Has an effect once the keys of the dead member have moved.
            Some(Flaw::DeadKeepAcknowledging) => {
                let (settings, until) = (operator::usual(4), 2 * plan.until);
                Plan { settings, until, lost: 0, late: 0, slow: 0, has_crashes: true, ..plan }
            }
            // Has an effect soonest if the old and the new replicas of a key are disjoint.
            Some(Flaw::PendingOwnersIgnored) => {
                Plan { settings: operator::single(4), is_safe: false, ..plan }
            }
            // Have an effect if replicas miss writes while keys move.
            Some(flaw) if flaw.needs_reshaping() => {
                let (settings, until) = (operator::usual(4), 2 * plan.until);
                Plan { settings, until, lost: 30, late: 100, has_crashes: true, ..plan }
            }
            // Has an effect if a key gets another node as its only replica.
            Some(Flaw::WritesAloneAtOnce) => plan.with_one_replica(),
            None if seed % 20 == 7 => plan.with_one_replica(),
            None if plan.has_crashes && seed.is_multiple_of(4) => plan.with_slow_mending(),
            _ => plan,
        }
    }

    /// Whether the operator is careless.
    pub(crate) fn is_careless(&self) -> bool {
        !self.mistakes.is_empty()
    }

    /// The factor by which requests and faults are rarer than usual. Runs with a careless operator
    /// must be cheap, and their changes must get past the first phase.
    pub(crate) fn slowdown(&self) -> u64 {
        if self.is_careless() { 3 } else { 1 }
    }

    /// Whether coordinators take the fast paths where they can. If not, requests serve every
    /// operation, as is needed to find a flaw in them soon.
    pub(crate) fn has_shortcuts(&self) -> bool {
        match self.flaw {
            Some(flaw) => flaw == Flaw::WritesAloneAtOnce,
            None if self.corruption.is_some() => !self.has_lww && self.seed % 5 > 1,
            None => !self.seed.is_multiple_of(3),
        }
    }

    /// Whether links have a limited bandwidth, and more clients than it can serve.
    pub(crate) fn has_overload(&self) -> bool {
        let is_plain = !self.is_careless() && !self.has_consensus && self.corruption.is_none();
        self.flaw.is_none() && self.seed % 7 == 5 && is_plain
    }

    /// Gives each key a single replica, which a change of members replaces by another for some keys.
    fn with_one_replica(self) -> Plan {
        let (settings, changes) = (operator::single(3), [operator::single(5)].into());
        let is_reshaped = false;
        Plan { settings, changes, is_reshaped, is_safe: false, has_crashes: true, ..self }
    }

    /// Makes background repair slow: nodes take seconds to send missing records to others.
    fn with_slow_mending(self) -> Plan {
        Plan { idle_ticks: 100, handover_ticks: 20, ..self }
    }
}

/// The random numbers of `seed` for one purpose.
pub(crate) fn stream(seed: u64, stream: Stream) -> ChaCha8Rng {
    let mut random = ChaCha8Rng::seed_from_u64(seed);
    random.set_stream(stream as u64);
    random
}
