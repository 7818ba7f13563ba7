//! Kills a node, deletes its data, and starts it again with an empty directory.

use anyhow::Result;
use futures_util::future::BoxFuture;

use super::evidence::NOT_RUNNING;
use super::{FaultAction, Healed, Target};
use crate::cluster::catch_up::{Standings, behind};

pub(super) struct Wipe {
    node: Vec<String>,
    /// Whether this fault killed the node, and must start it again.
    owns_kill: bool,
}

impl Wipe {
    pub(super) fn new(node: String) -> Wipe {
        Wipe { node: vec![node], owns_kill: false }
    }
}

impl FaultAction for Wipe {
    fn inject<'a>(&'a mut self, to: Target<'a>) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let exit = to.cluster.kill(&self.node).await?.pop_first().and_then(|(_, exit)| exit);
            self.owns_kill = exit.is_some();
            let told = exit.map_or_else(|| NOT_RUNNING.to_owned(), |exit| exit.to_string());
            to.evidence.note("exit", told);
            if self.owns_kill {
                let erased = to.cluster.erase(&self.node[0])?;
                to.evidence.has_bitten(erased.files > 0);
                to.evidence.note("files removed", erased.files);
                to.evidence.note("bytes removed", erased.bytes);
            }
            Ok(())
        })
    }

    /// Starts the node again. Before that, checks that its directory is still empty.
    fn heal<'a>(&'a mut self, to: Target<'a>) -> BoxFuture<'a, Result<Healed>> {
        Box::pin(async move {
            if !self.owns_kill {
                return Ok(Healed::Over);
            }
            let entries = to.cluster.count_on_disk(&self.node[0])?;
            let was_erased = to.evidence.shows_effect();
            to.evidence.has_bitten(was_erased && entries == 0);
            to.evidence.note("entries on disk at the restart", entries);
            Healed::start_again(&self.node, to.cluster).await
        })
    }
}

/// Returns why no disk may be lost now, or `None` if one may. `unfinished` are the nodes that have
/// lost their disk and have not caught up since.
pub(crate) fn hindrance<'n>(
    unfinished: impl IntoIterator<Item = &'n str>,
    standings: &Standings,
) -> Option<String> {
    let lost = unfinished.into_iter().next();
    let lost = lost.map(|node| format!("{node} has not caught up since its own disk was lost"));
    lost.or_else(|| {
        standings.iter().find_map(|(node, standing)| match standing {
            Ok(0) | Err(_) => None,
            Ok(replicas) => Some(behind(node, *replicas)),
        })
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn standings(n2: Result<u64, String>) -> Standings {
        Standings::from([("n1".to_owned(), Ok(0)), ("n2".to_owned(), n2)])
    }

    #[test]
    fn a_disk_may_be_lost_where_all_others_are_whole() {
        assert_eq!(hindrance([], &standings(Ok(0))), None);
    }

    #[test]
    fn no_second_disk_is_lost_before_the_first_is_made_good() {
        let why = hindrance(["n2"], &standings(Ok(0))).expect("n2 has not caught up");
        assert_eq!(why, "n2 has not caught up since its own disk was lost");
        let why = hindrance([], &standings(Ok(1))).expect("n2 has to catch up for another reason");
        assert_eq!(why, "n2 has yet to compare its copies with 1 replicas");
    }

    #[test]
    fn a_silent_node_that_kept_its_disk_holds_up_nothing() {
        assert_eq!(hindrance([], &standings(Err("killed".to_owned()))), None);
        let lost = hindrance(["n2"], &standings(Err("killed".to_owned())));
        assert!(lost.is_some(), "a node that lost its disk must hold up others");
    }
}
