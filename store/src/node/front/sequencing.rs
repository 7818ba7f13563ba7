//! Decides which pipelined commands must keep their order: those on linearizable keys.

use crate::client::command::{Command, Touched};
use crate::client::server::Sequencing;
use crate::config::{Keyspace, Policy};
use crate::replication::coordinator::Coordinator;

pub(super) fn of(command: &Command, coordinator: &Coordinator) -> Sequencing {
    let (touched, placement) = (command.touched(), coordinator.placement.get());
    let mut homes = touched.keys().iter().map(|key| placement.home(key));
    // Registers count with any quorums, because each request can choose its own.
    let is_ordered = |it: &Keyspace| matches!(it.policy, Policy::Register | Policy::Consensus);
    match homes.find(|home| is_ordered(&home.settings) || coordinator.is_atomic(home)) {
        None => Sequencing::Unordered,
        Some(home)
            if touched.keys().len() > 1
                || home.settings.policy == Policy::Consensus
                || !coordinator.is_atomic(home) =>
        {
            Sequencing::Serial
        }
        Some(_) if matches!(touched, Touched::Read(_)) => Sequencing::LocalRead,
        Some(_) => Sequencing::LocalWrite,
    }
}
