//! Faults: how a suite asks for them, and the acts that are drawn from that.
//!
//! ```text
//! FaultSpec (suite) -draw(seed)-> Act (plan) -> run::fault::FaultAction
//! ```
//!
//! Each kind of fault implements `Family`: which parameters a suite may set, which values are
//! invalid, and which acts follow for a seed. An [`Act`] is plain data that is written to the plan.
//! How it is injected into a cluster, healed and measured is described in `run::fault`.

mod catalogue;
mod clock;
mod crash_at;
mod damage;
mod disk;
mod impair;
pub(crate) mod leader;
mod lose_datacentre;
mod members;
mod pace;
mod partition;
pub(crate) mod point;
mod reconfigure;
mod restart;
mod storm;
mod swap_disks;
mod victims;
mod wipe;

use std::fmt;
use std::time::Duration;

use rand::rngs::ChaCha8Rng;
use serde::{Deserialize, Serialize};

pub use catalogue::{Entry, Parameter, catalogue};
pub use clock::{ClockSpec, WrongClock};
pub use crash_at::{Crash, CrashSpec};
pub use damage::{DamageSpec, Decay, Rot};
pub use disk::{BadDisk, DiskSpec, Trouble};
pub(crate) use impair::validate_impairment;
pub use impair::{ImpairSpec, Impaired, Preset};
pub use lose_datacentre::{DatacentreSpec, LostDatacentre};
pub(crate) use members::Membership;
pub use members::{MemberSpec, Replacement, ReweighSpec, Reweighing};
pub use pace::Pace;
pub(crate) use pace::Window;
pub use partition::{PartitionSpec, Shape};
pub use point::Point;
pub use reconfigure::ReconfigureSpec;
pub use restart::{Restart, RestartSpec};
pub use swap_disks::SwapSpec;
pub use victims::{AtOnce, ProcessSpec};

use self::members::Changes;
use crate::plan::configuration::Reconfiguration;
use crate::plan::grudge::Grudge;
use crate::plan::schedule::PlannedFault;
use crate::plan::suite::{Mistake, Step, Suite};

/// An entry of a suite's faults: its kind, parameters, and when it comes in the faults phase.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum FaultSpec {
    /// Drops packets between some nodes.
    Partition(PartitionSpec),
    /// Delays, loses, duplicates or corrupts packets between some nodes.
    Impair(ImpairSpec),
    /// Makes the wall clock of a node wrong.
    Clock(ClockSpec),
    /// Kills nodes (SIGKILL) and starts them again.
    Kill(ProcessSpec),
    /// Shuts nodes down (SIGTERM) and starts them again, one after the other.
    Restart(RestartSpec),
    /// Stops nodes (SIGSTOP) and continues them.
    Pause(ProcessSpec),
    /// Kills a node repeatedly, each time before it has finished its start.
    Storm(ProcessSpec),
    /// Kills a node and slows down its next start.
    SlowStart(ProcessSpec),
    /// Prevents a node from opening files and connections.
    OutOfFiles(ProcessSpec),
    /// Kills nodes and discards what they had not synced.
    PowerLoss(ProcessSpec),
    /// Ends a node at a given point of its work, such as before an fsync.
    CrashAt(CrashSpec),
    /// Makes the disk of a node fail, full or slow.
    Disk(DiskSpec),
    /// Damages files of a node, and replaces its disk at the end.
    Damage(DamageSpec),
    /// Kills a node (SIGKILL), deletes its data, and starts it again with an empty directory. A
    /// second node is never wiped before the first has caught up.
    Wipe(ProcessSpec),
    /// Shuts down all nodes and starts them again with other quorums or weights.
    Reconfigure(ReconfigureSpec),
    /// Shuts down two nodes and starts each on the data of the other.
    SwapDisks(SwapSpec),
    /// Kills all nodes of a data centre, deletes their data for good, and rebuilds it.
    LoseDatacentre(DatacentreSpec),
    /// Lets a spare node join while the cluster works.
    Join(MemberSpec),
    /// Lets a member leave while the cluster works.
    Leave(MemberSpec),
    /// Cuts a member off from the others, and has it taken out as if it were dead.
    Remove(MemberSpec),
    /// Kills a member, deletes its data for good, and lets a spare node take its place.
    Replace(MemberSpec),
    /// Gives a member another weight while the cluster works.
    Reweigh(ReweighSpec),
    /// Copies the data of a node, and later restarts the node on that copy.
    Rollback(ProcessSpec),
}

/// What a planned fault does to the cluster.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Act {
    /// Drops packets of these directed pairs.
    Partition(Grudge),
    /// Delays, loses, duplicates or corrupts packets on these links.
    Impair(Impaired),
    /// Makes the wall clock of this node wrong.
    Clock(WrongClock),
    /// Kills these nodes, and starts them again at the end.
    Kill(Vec<String>),
    /// Shuts these nodes down and starts them again, one after the other.
    Restart(Restart),
    /// Stops these nodes (SIGSTOP), and continues them at the end.
    Pause(Vec<String>),
    /// Kills and starts this node repeatedly until the end.
    Storm(String),
    /// Kills and starts this node, and lets it run only half of the time until the end.
    SlowStart(String),
    /// Prevents this node from opening files and connections.
    OutOfFiles(String),
    /// Kills these nodes, discards what they had not synced, and starts them again at the end.
    PowerLoss(Vec<String>),
    /// Ends this node at a given point of its work, and starts it again at the end.
    CrashAt(Crash),
    /// Makes the disk of this node fail, full or slow.
    Disk(BadDisk),
    /// Kills this node, starts it on damaged files, and replaces its disk at the end.
    Damage(Rot),
    /// Kills this node, deletes its data, and starts it again at the end.
    Wipe(String),
    /// Stops all nodes, and starts them at the end with this change of their configuration.
    Reconfigure(Reconfiguration),
    /// Starts these two nodes on each other's data. If a node refused to start, both get their own
    /// data back at the end.
    SwapDisks(Vec<String>),
    /// Kills these nodes, deletes their data, has the others take them out, and lets them join again.
    LoseDatacentre(LostDatacentre),
    /// Lets the first of these that is a spare node join.
    Join(Vec<String>),
    /// Lets the first of these leave that can.
    Leave(Vec<String>),
    /// Cuts the first of these off that can be removed, and has it taken out as if it were dead.
    Remove(Vec<String>),
    /// Kills a member, deletes its data, and lets a spare node take its place.
    Replace(Replacement),
    /// Gives a member another weight.
    Reweigh(Reweighing),
    /// Copies the data of this node. At the end, kills it and starts it on the copy.
    Rollback(String),
}

/// A kind of fault with the parameters of a suite.
pub(crate) trait Family {
    /// Returns when the fault comes, and how long it lasts.
    fn pace(&self) -> Pace;
    /// Returns an error for invalid parameters. `at` is the path of the entry in the suite.
    fn validate(&self, suite: &Suite, at: &[Step]) -> Result<(), Mistake>;
    /// Draws what is done in one window of time. Empty if all eligible nodes are taken.
    fn draw(&self, scene: &Scene<'_>, rng: &mut ChaCha8Rng) -> Vec<Stroke>;
}

/// What a family needs to know to draw a fault.
pub(crate) struct Scene<'a> {
    pub(crate) suite: &'a Suite,
    /// Faults planned before.
    pub(crate) planned: &'a [PlannedFault],
    /// The window of time for which the fault is drawn.
    pub(crate) window: Window,
}

/// An act with its time within the window it was drawn for.
pub(crate) struct Stroke {
    pub(crate) after: Duration,
    pub(crate) lasting: Duration,
    pub(crate) act: Act,
}

impl FaultSpec {
    /// Returns the name used in suites, histories and reports.
    pub fn kind(&self) -> &'static str {
        match self {
            FaultSpec::Partition(_) => "partition",
            FaultSpec::Impair(_) => "impair",
            FaultSpec::Clock(_) => "clock",
            FaultSpec::Kill(_) => "kill",
            FaultSpec::Restart(_) => "restart",
            FaultSpec::Pause(_) => "pause",
            FaultSpec::Storm(_) => "storm",
            FaultSpec::SlowStart(_) => "slow-start",
            FaultSpec::OutOfFiles(_) => "out-of-files",
            FaultSpec::PowerLoss(_) => "power-loss",
            FaultSpec::CrashAt(_) => "crash-at",
            FaultSpec::Disk(_) => "disk",
            FaultSpec::Damage(_) => "damage",
            FaultSpec::Wipe(_) => "wipe",
            FaultSpec::Rollback(_) => "rollback",
            FaultSpec::Reconfigure(_) => "reconfigure",
            FaultSpec::SwapDisks(_) => "swap-disks",
            FaultSpec::LoseDatacentre(_) => "lose-datacentre",
            FaultSpec::Join(_) => "join",
            FaultSpec::Leave(_) => "leave",
            FaultSpec::Remove(_) => "remove",
            FaultSpec::Replace(_) => "replace",
            FaultSpec::Reweigh(_) => "reweigh",
        }
    }

    /// Whether nodes must run the bundled store for this fault: its steps, its configuration, or its
    /// way to tell disks apart.
    pub(crate) fn needs_bundled_store(&self) -> bool {
        match self {
            FaultSpec::Partition(_)
            | FaultSpec::Impair(_)
            | FaultSpec::Kill(_)
            | FaultSpec::Restart(_)
            | FaultSpec::Pause(_)
            | FaultSpec::Storm(_)
            | FaultSpec::SlowStart(_)
            | FaultSpec::OutOfFiles(_)
            | FaultSpec::PowerLoss(_)
            | FaultSpec::Disk(_)
            | FaultSpec::Damage(_)
            | FaultSpec::Wipe(_)
            | FaultSpec::Rollback(_)
            | FaultSpec::Clock(_) => false,
            FaultSpec::CrashAt(_)
            | FaultSpec::Reconfigure(_)
            | FaultSpec::SwapDisks(_)
            | FaultSpec::LoseDatacentre(_)
            | FaultSpec::Join(_)
            | FaultSpec::Leave(_)
            | FaultSpec::Remove(_)
            | FaultSpec::Replace(_)
            | FaultSpec::Reweigh(_) => true,
        }
    }

    pub(crate) fn family(&self) -> Box<dyn Family + '_> {
        match self {
            FaultSpec::Partition(spec) => Box::new(partition::Partitions(spec)),
            FaultSpec::Impair(spec) => Box::new(impair::Impairments(spec)),
            FaultSpec::Clock(spec) => Box::new(clock::Clocks(spec)),
            FaultSpec::Kill(spec) => Box::new(victims::Several(spec, Act::Kill)),
            FaultSpec::Restart(spec) => Box::new(restart::Restarts(spec)),
            FaultSpec::Pause(spec) => Box::new(victims::Several(spec, Act::Pause)),
            FaultSpec::Storm(spec) => Box::new(storm::Storms(spec)),
            FaultSpec::SlowStart(spec) => Box::new(victims::One(spec, Act::SlowStart)),
            FaultSpec::OutOfFiles(spec) => Box::new(victims::One(spec, Act::OutOfFiles)),
            FaultSpec::PowerLoss(spec) => Box::new(victims::Several(spec, Act::PowerLoss)),
            FaultSpec::CrashAt(spec) => Box::new(crash_at::Crashes(spec)),
            FaultSpec::Disk(spec) => Box::new(disk::Disks(spec)),
            FaultSpec::Damage(spec) => Box::new(damage::Damages(spec)),
            FaultSpec::Wipe(spec) => Box::new(wipe::Wipes(spec, Act::Wipe)),
            FaultSpec::Rollback(spec) => Box::new(wipe::Wipes(spec, Act::Rollback)),
            FaultSpec::Reconfigure(spec) => Box::new(reconfigure::Reconfigurations(spec)),
            FaultSpec::SwapDisks(spec) => Box::new(swap_disks::Swaps(spec)),
            FaultSpec::LoseDatacentre(spec) => Box::new(lose_datacentre::LostDatacentres(spec)),
            FaultSpec::Join(spec) => Box::new(Changes { spec, kind: members::Kind::Join }),
            FaultSpec::Leave(spec) => Box::new(Changes { spec, kind: members::Kind::Leave }),
            FaultSpec::Remove(spec) => Box::new(Changes { spec, kind: members::Kind::Remove }),
            FaultSpec::Replace(spec) => Box::new(Changes { spec, kind: members::Kind::Replace }),
            FaultSpec::Reweigh(spec) => Box::new(members::Reweighings(spec)),
        }
    }
}

impl Act {
    /// Returns the name used in suites, histories and reports.
    pub fn kind(&self) -> &'static str {
        match self {
            Act::Partition(_) => "partition",
            Act::Impair(_) => "impair",
            Act::Clock(_) => "clock",
            Act::Kill(_) => "kill",
            Act::Restart(_) => "restart",
            Act::Pause(_) => "pause",
            Act::Storm(_) => "storm",
            Act::SlowStart(_) => "slow-start",
            Act::OutOfFiles(_) => "out-of-files",
            Act::PowerLoss(_) => "power-loss",
            Act::CrashAt(_) => "crash-at",
            Act::Disk(_) => "disk",
            Act::Damage(_) => "damage",
            Act::Wipe(_) => "wipe",
            Act::Rollback(_) => "rollback",
            Act::Reconfigure(_) => "reconfigure",
            Act::SwapDisks(_) => "swap-disks",
            Act::LoseDatacentre(_) => "lose-datacentre",
            Act::Join(_) => "join",
            Act::Leave(_) => "leave",
            Act::Remove(_) => "remove",
            Act::Replace(_) => "replace",
            Act::Reweigh(_) => "reweigh",
        }
    }

    /// Returns the nodes whose processes this fault holds. No other fault that holds processes may
    /// use them at the same time.
    pub(crate) fn holds(&self) -> &[String] {
        match self {
            Act::Partition(_)
            | Act::Impair(_)
            | Act::Clock(_)
            | Act::Join(_)
            | Act::Leave(_)
            | Act::Remove(_)
            | Act::Replace(_)
            | Act::Reweigh(_) => &[],
            Act::Kill(nodes)
            | Act::Pause(nodes)
            | Act::PowerLoss(nodes)
            | Act::SwapDisks(nodes)
            | Act::LoseDatacentre(LostDatacentre { nodes, .. })
            | Act::Restart(Restart { nodes, .. })
            | Act::Reconfigure(Reconfiguration { nodes, .. }) => nodes,
            Act::Disk(BadDisk { node, .. })
            | Act::CrashAt(Crash { node, .. })
            | Act::Storm(node)
            | Act::SlowStart(node)
            | Act::OutOfFiles(node)
            | Act::Damage(Rot { node, .. })
            | Act::Rollback(node)
            | Act::Wipe(node) => std::slice::from_ref(node),
        }
    }

    /// Returns the node that has lost its disk when this fault is over and must catch up.
    pub(crate) fn costs_disk(&self) -> Option<&str> {
        match self {
            Act::Damage(Rot { node, .. }) | Act::Rollback(node) | Act::Wipe(node) => Some(node),
            _ => None,
        }
    }

    /// Returns whether nodes must fetch keys from each other after this fault. No other such fault
    /// begins before they have, because together they could destroy every copy of a key.
    pub(crate) fn moves_keys(&self) -> bool {
        self.costs_disk().is_some() || matches!(self, Act::Reconfigure(_)) || self.changes_members()
    }

    /// Returns whether nodes must run with the disk fault layer (`--disk-faults`) for this fault.
    pub(crate) fn orders_disk(&self) -> bool {
        matches!(self, Act::PowerLoss(_) | Act::CrashAt(_) | Act::Disk(_))
    }

    /// Returns the nodes that this fault affects, in order.
    pub fn nodes(&self) -> Vec<String> {
        match self {
            Act::Partition(links) | Act::Impair(Impaired { links, .. }) => {
                links.nodes().into_iter().map(str::to_owned).collect()
            }
            Act::Clock(wrong) => vec![wrong.node.clone()],
            Act::LoseDatacentre(lost) => lost.nodes.clone(),
            other if other.changes_members() => other.candidates().into_iter().cloned().collect(),
            other => other.holds().to_vec(),
        }
    }

    /// Returns the groups of nodes if this is a partition with a clean split.
    pub(crate) fn sides(&self) -> Option<Vec<Vec<&str>>> {
        if let Act::Partition(grudge) = self { grudge.sides() } else { None }
    }
}

/// Shows the affected nodes and parameters briefly, such as `n1 n2 | n3 n4 n5` for a partition.
impl fmt::Display for Act {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Act::Partition(grudge) => write!(f, "{grudge}"),
            Act::Impair(Impaired { links, how }) => write!(f, "{}: {how}", links.links()),
            Act::Clock(WrongClock { node, skew }) => write!(f, "{node}: {skew}"),
            Act::Restart(restart) => write!(f, "{restart}"),
            Act::CrashAt(crash) => write!(f, "{crash}"),
            Act::Disk(disk) => write!(f, "{disk}"),
            Act::Reconfigure(change) => write!(f, "{change}"),
            Act::LoseDatacentre(lost) => write!(f, "{lost}"),
            Act::Join(nodes) | Act::Leave(nodes) | Act::Remove(nodes) => {
                f.write_str(&nodes.join(" or "))
            }
            Act::Replace(replacement) => write!(f, "{replacement}"),
            Act::Reweigh(reweighing) => write!(f, "{reweighing}"),
            other => f.write_str(&other.holds().join(" ")),
        }
    }
}
