//! A careless operator: issues any admin command at any time through any node, and mishandles
//! machines, data directories and configuration files.
//!
//! ```text
//! mistakes   what the operator does         commands     how a node executes admin commands
//! runbook    how the operator then repairs  ballots      how members agree on the next map
//! losses     which keys may lose writes     directories  copies of directories, and starts with them
//!                                           reports      what members remember of each other
//! ```
//!
//! Beside the properties of every run, these must hold:
//!
//! - No acknowledged write is lost, unless the operator accepted the loss or more disks were lost
//!   than its write quorum tolerates.
//! - The documented commands lead back to a healthy cluster.
//! - Repeating a command does not undo it, and one map is decided for each epoch.
//!
//! A key may lose an acknowledged sibling only if its last copy was on one of at least `w` lost disks, or the
//! operator accepted the loss. Linearizability and the absence of resurrected values are also waived if `w`
//! primaries are lost, or an old directory returns before every member can know that it is old. The simulation
//! assumes that a node with an empty directory or an edited configuration starts only while it reaches a
//! member, and that members declared dead are stopped.

mod ballots;
mod commands;
mod directories;
mod losses;
mod mistakes;
mod reports;
mod runbook;
mod tests;

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use store::cluster::keyspaces::Keyspaces;
use store::cluster::map::ClusterMap;

use crate::letter::Key;
use directories::Backup;
pub(crate) use mistakes::OperatorAction;

/// The state of the careless operator; unused in other runs.
#[derive(Default)]
pub(crate) struct Careless {
    /// The mistakes that are still to be made.
    pub(crate) script: VecDeque<OperatorAction>,
    /// Nodes whose machines never return.
    destroyed: BTreeSet<usize>,
    /// The last copy of each node's directory.
    backups: BTreeMap<usize, Backup>,
    /// Nodes that lost their disks since the cluster was last healthy.
    lost_disks: BTreeSet<usize>,
    /// Nodes that were declared dead since then.
    removed: BTreeSet<usize>,
    /// The settings that keyspaces had or were to get since then.
    settings: Vec<Keyspaces>,
    /// Keys whose overwritten values may be read again through no fault of the store.
    pub(crate) may_be_stale: BTreeSet<Key>,
    /// Keys that may have lost acknowledged writes through no fault of the store.
    pub(crate) forfeited: BTreeSet<Key>,
    /// The map that was decided for each epoch.
    decided: BTreeMap<u64, ClusterMap>,
    /// The reply to the last command of the runbook.
    last_reply: String,
    /// The kinds of events that happened, to measure coverage.
    seen: BTreeSet<&'static str>,
}
