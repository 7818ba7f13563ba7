//! Decides whether nodes with outdated data directories take part in the cluster.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use tokio::sync::watch;

use super::Transport;
use super::backlog::Alarm;
use super::frame::{HandshakeError, Hello, NOT_A_MEMBER, Welcome};

/// Adds the current state of this node to a handshake. Returns the addresses at which to look for the
/// receiver in turn, given its listed one.
pub(super) type Introduce = Arc<dyn Fn(&mut Hello, SocketAddr) -> Vec<SocketAddr> + Send + Sync>;

/// Returns why the connection to a member must not be used, given its name and its answer.
pub(super) type CheckWelcome = Arc<dyn Fn(&str, &Welcome) -> Option<String> + Send + Sync>;

/// Returns whether a member has been removed from the cluster since its data directory was created
/// by the start with this number.
pub(super) type IsOutdated = Arc<dyn Fn(&str, u64) -> bool + Send + Sync>;

/// Keeps outdated data directories out of the cluster.
#[derive(Clone)]
pub(super) struct Vetting {
    /// Receives the reason if the other node refuses this node's directory for good.
    pub(super) end: watch::Sender<Option<String>>,
    /// Whether the directory of the other node is outdated.
    pub(super) is_outdated: IsOutdated,
    pub(super) introduce: Introduce,
    pub(super) check_welcome: CheckWelcome,
    /// Changes when all connections must be closed, because their handshakes no longer hold.
    pub(super) reconnect: watch::Sender<()>,
    /// Checks the certificate of the other node.
    pub(super) transport: Transport,
    /// Raised while one of the links may be full.
    pub(super) alarm: Arc<Alarm>,
    /// The members that have refused this node's directory.
    refused_by: Arc<Mutex<BTreeSet<String>>>,
    /// The listed nodes whose last answer was that this node is not a member.
    pub(super) denied_by: watch::Sender<BTreeSet<String>>,
    /// The number of other members.
    others: Arc<AtomicUsize>,
    /// The epoch of the map that this node uses.
    epoch: Arc<AtomicU64>,
}

impl Vetting {
    pub(super) fn new(
        end: watch::Sender<Option<String>>,
        is_outdated: IsOutdated,
        others: usize,
    ) -> Vetting {
        let others = Arc::new(AtomicUsize::new(others));
        Vetting {
            end,
            is_outdated,
            introduce: Arc::new(|_, listed| vec![listed]),
            check_welcome: Arc::new(|_, welcome| welcome.refusal()),
            reconnect: watch::Sender::default(),
            transport: Transport::default(),
            alarm: Arc::default(),
            refused_by: Arc::default(),
            denied_by: watch::Sender::default(),
            others,
            epoch: Arc::default(),
        }
    }

    /// The epoch of the map that this node uses.
    pub(super) fn epoch(&self) -> u64 {
        self.epoch.load(Ordering::Relaxed)
    }

    /// Notes that this node uses the map of `epoch`.
    pub(super) fn set_epoch(&self, epoch: u64) {
        self.epoch.store(epoch, Ordering::Relaxed);
    }

    /// The number of other members.
    pub(super) fn others(&self) -> usize {
        self.others.load(Ordering::Relaxed)
    }

    /// Notes that the number of other members has changed.
    pub(super) fn set_others(&self, others: usize) {
        self.others.store(others, Ordering::Relaxed);
    }

    /// Records whether `member` accepted this node as a member in a handshake.
    pub(super) fn record_handshake(&self, member: &str, error: Option<&HandshakeError>) {
        self.denied_by.send_if_modified(|denied_by| match error {
            None => denied_by.remove(member),
            Some(HandshakeError::Refused(why)) if why.contains(NOT_A_MEMBER) => {
                denied_by.insert(member.to_owned())
            }
            Some(_) => false,
        });
    }

    /// Whether this node must end, now that `member` has refused its directory.
    ///
    /// A member that has itself been removed from the cluster may have returned with an old directory, in which
    /// all others are gone. One such member must not stop the cluster: its word counts only if more than half of
    /// the others say the same.
    pub(super) fn is_final(&self, member: &str) -> bool {
        let mut refused_by = self.refused_by.lock().unwrap_or_else(PoisonError::into_inner);
        refused_by.insert(member.to_owned());
        // Every directory is older than the departure if it was created at time 0.
        let has_departed = (self.is_outdated)(member, 0);
        !has_departed || refused_by.len() * 2 > self.others()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The node among `others` other members, of which n4 was removed before.
    fn vetting(others: usize) -> Vetting {
        let is_outdated = |node: &str, born| node == "n4" && born < 7;
        Vetting::new(watch::Sender::default(), Arc::new(is_outdated), others)
    }

    #[test]
    fn a_member_that_never_left_is_believed_at_once() {
        assert!(vetting(3).is_final("n2"));
    }

    #[test]
    fn a_returned_member_alone_does_not_stop_the_others() {
        let vetting = vetting(3);
        assert!(!vetting.is_final("n4"));
        assert!(!vetting.is_final("n4"), "it counts once");
        assert!(vetting.is_final("n2"));
    }

    #[test]
    fn of_two_members_that_refuse_each_other_both_end() {
        assert!(vetting(1).is_final("n4"));
    }
}
