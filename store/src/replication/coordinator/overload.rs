//! Applies [load shedding](crate::replication::shedding) to the links and the disk of this node.

use std::time::Instant;

use super::Coordinator;
use crate::cluster::placement::Home;
use crate::cluster::ring::NodeId;
use crate::config::Level;
use crate::peer::backlog::Fill;
use crate::peer::traffic::Class;
use crate::replication::request::Failure;
use crate::replication::shedding::Demand;

impl Coordinator {
    /// Whether any request may have to be refused. This is far cheaper than [`Coordinator::check_load`].
    pub(crate) fn may_be_overloaded(&self) -> bool {
        self.peers.may_be_full() || self.replica.may_be_full()
    }

    /// Refuses a read or write of `key` that would wait too long.
    pub(crate) fn check_load(&self, key: &[u8], class: Class) -> Result<(), Failure> {
        let home = self.placement.home(key);
        let (replicas, level) = match class {
            Class::Read => (&home.primaries, home.settings.r),
            _ => (&home.owners, home.settings.w),
        };
        let demand = Demand { replicas, fallbacks: &home.stand_ins, level };
        let Some(node) = demand.bottleneck(self.fills(class)) else { return Ok(()) };
        self.stats.requests_shed.add();
        Err(Failure::Backlogged(node))
    }

    /// Whether a write that needs `w` acknowledgements leaves `replica` out.
    pub(super) fn skips(&self, home: &Home, w: Level, replica: &NodeId) -> bool {
        let demand = Demand { replicas: &home.owners, fallbacks: &[], level: w };
        self.peers.may_be_full() && demand.skips(replica, self.fills(Class::Write))
    }

    fn fills(&self, class: Class) -> impl Fn(&NodeId) -> Option<Fill> {
        let now = Instant::now();
        move |node| match class {
            _ if node != self.me() => self.peers.fill(node, class, now),
            Class::Write => Some(self.replica.fill(now)),
            _ => Some(Fill::Open),
        }
    }
}
