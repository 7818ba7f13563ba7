//! Decides when a fault may destroy a disk without destroying the last copy of a write.

use crate::cluster::catch_up::{Standings, behind};

/// Returns why no disk may be lost now, or `None` if one may. `unfinished` are the nodes that have
/// lost their disk and have not caught up since.
pub(super) fn reason_to_wait<'n>(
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
        assert_eq!(reason_to_wait([], &standings(Ok(0))), None);
    }

    #[test]
    fn no_second_disk_is_lost_before_the_first_is_made_good() {
        let why = reason_to_wait(["n2"], &standings(Ok(0))).expect("n2 has not caught up");
        assert_eq!(why, "n2 has not caught up since its own disk was lost");
        let why =
            reason_to_wait([], &standings(Ok(1))).expect("n2 has to catch up for another reason");
        assert_eq!(why, "n2 has yet to sync with 1 replicas");
    }

    #[test]
    fn a_silent_node_that_kept_its_disk_holds_up_nothing() {
        assert_eq!(reason_to_wait([], &standings(Err("killed".to_owned()))), None);
        let lost = reason_to_wait(["n2"], &standings(Err("killed".to_owned())));
        assert!(lost.is_some(), "a node that lost its disk must hold up others");
    }
}
