//! Assigns stand-ins to absent primaries, within one phase of one request.
//!
//! Stand-ins are taken from the preference list behind the primaries, in order, those believed up
//! first. Each replaces one primary only, so that two acknowledgements are always those of two
//! nodes. Source: DeCandia et al., "Dynamo", SOSP 2007, §4.6.

use std::collections::VecDeque;

use super::Target;
use crate::cluster::owners::Owners;
use crate::cluster::ring::NodeId;
use crate::mark::Mark;

/// The assignment of stand-ins to primaries.
#[derive(Clone, Debug)]
pub(super) struct StandIns {
    /// Stand-ins not yet used, in order.
    left: VecDeque<NodeId>,
    /// Primaries that have a stand-in which has not failed.
    covered: Vec<NodeId>,
    /// Primaries whose own call has failed.
    failed: Vec<NodeId>,
    /// All owners of the key, of which those in other data centres get no stand-in here.
    owners: Owners,
}

/// The next step for a primary that does not answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Step {
    /// Ask this stand-in.
    Ask(NodeId),
    /// Wait for the primary or its stand-in.
    Wait,
    /// No stand-in is left: count a refusal.
    Refuse,
}

impl StandIns {
    pub(super) fn new(target: &Target) -> StandIns {
        let mut left: VecDeque<NodeId> = target.stand_ins.iter().cloned().collect();
        left.make_contiguous().sort_by_key(|node| target.down.contains(node));
        let owners = target.owners.clone();
        StandIns { left, covered: Vec::new(), failed: Vec::new(), owners }
    }

    /// Finds a stand-in for `owner`, which is believed down or has been silent for long.
    pub(super) fn cover(&mut self, owner: &NodeId) -> Step {
        if self.covered.contains(owner) {
            return Step::Wait;
        }
        let is_remote = self.owners.is_remote(owner);
        match self.left.pop_front_if(|_| !is_remote) {
            Some(node) => {
                self.covered.push(owner.clone());
                Step::Ask(node)
            }
            None if self.failed.contains(owner) => Step::Refuse,
            None => Step::Wait,
        }
    }

    /// Finds a stand-in for `owner`, whose own call failed.
    pub(super) fn primary_failed(&mut self, owner: &NodeId) -> Step {
        self.failed.push(owner.clone());
        self.cover(owner)
    }

    /// Finds another stand-in for `owner` after the last one failed.
    pub(super) fn stand_in_failed(&mut self, owner: &NodeId) -> Step {
        Mark::StandInFailed.hit();
        self.covered.retain(|covered| covered != owner);
        self.cover(owner)
    }

    /// Whether `owner` has a stand-in.
    pub(super) fn covers(&self, owner: &NodeId) -> bool {
        self.covered.contains(owner)
    }
}
