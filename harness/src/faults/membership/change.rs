//! One change of the members of a working cluster: asks for it, and follows it until it is complete.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::sleep;

use crate::cluster::members;
use crate::cluster::members::{Addresses, ClusterMap, Survey, Unconfirmed};

/// How long a member may take to have a change decided. It gives up by itself before that.
pub(crate) const DECISION: Duration = Duration::from_secs(6);
/// The interval between two questions.
pub(crate) const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// A change of one member.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Change {
    Join { node: String, replaces: Option<String> },
    Leave { node: String },
    Remove { node: String },
    Reweigh { node: String, weight: u32 },
}

impl Change {
    /// Returns the node that joins, goes, or gets another weight.
    fn node(&self) -> &str {
        use Change::{Join, Leave, Remove, Reweigh};
        let (Join { node, .. } | Leave { node } | Remove { node } | Reweigh { node, .. }) = self;
        node
    }

    /// Returns whether `map` is that of a cluster in which this change was begun, or is complete.
    fn is_in(&self, map: &ClusterMap) -> bool {
        let weight = |name: &str| match &map.change {
            Some(change) => {
                let after = change.to.iter().find(|(node, _)| node.as_str() == name);
                after.map(|(_, weight)| *weight)
            }
            None => map.members.iter().find(|it| it.node == name).map(|it| it.weight),
        };
        match self {
            Change::Join { node, replaces } => {
                let is_gone = replaces.as_ref().is_none_or(|lost| weight(lost).is_none());
                weight(node).is_some() && is_gone
            }
            Change::Leave { node } => weight(node).is_none(),
            Change::Remove { node } => {
                weight(node).is_none() || map.dead.iter().any(|dead| dead.as_str() == node)
            }
            Change::Reweigh { node, weight: wanted } => weight(node) == Some(*wanted),
        }
    }

    /// Returns the words after `KV.CHANGE` that ask for this change. `None` if the node that joins
    /// asks for it.
    fn request(&self) -> Option<Vec<String>> {
        match self {
            Change::Join { .. } => None,
            Change::Leave { node } => Some(vec!["LEAVE".to_owned(), node.clone()]),
            Change::Remove { node } => Some(vec!["REMOVE".to_owned(), node.clone()]),
            Change::Reweigh { node, weight } => {
                Some(vec!["WEIGHT".to_owned(), node.clone(), weight.to_string()])
            }
        }
    }
}

/// Follows a change in the background.
pub(super) struct Follower {
    pub(super) nodes: Addresses,
    pub(super) change: Change,
    /// Set at the planned end of the fault: a change that has not begun by then is given up, unless a request
    /// for it may have had an effect.
    pub(super) is_ending: Arc<AtomicBool>,
    /// Set once the members use a map with the change.
    pub(super) has_begun: Arc<AtomicBool>,
    /// Is told what the change waits for.
    pub(super) waits_for: watch::Sender<String>,
}

impl Follower {
    /// Asks for the change until it begins, and waits until it is complete. Returns the state of the
    /// cluster after it, or why it was given up.
    pub(super) async fn run(self) -> Result<Survey, String> {
        // Votes never expire, so any later ballot can complete a change whose request timed out. If the
        // harness had given up by then, the member that leaves would count as crashed.
        let mut may_have_begun = false;
        // Each request goes to another member, because one that is paused or cut off decides nothing.
        for (name, &node) in self.nodes.iter().cycle() {
            let is_last = self.is_ending.load(Ordering::Relaxed) && !may_have_begun;
            let why = match members::survey(&self.nodes).await {
                Err(why) => format!("{why:#}"),
                Ok(survey) if self.change.is_in(&survey.map) => {
                    self.has_begun.store(true, Ordering::Relaxed);
                    match members::settled(&self.nodes).await {
                        Ok(_) => return Ok(survey),
                        Err(why) => why,
                    }
                }
                Ok(survey) if !survey.map.has_member(name) => self.waits_for.borrow().clone(),
                Ok(_) => match self.change.request() {
                    None => format!("{} has yet to join", self.change.node()),
                    Some(_) if is_last => return Err(self.waits_for.borrow().clone()),
                    Some(request) => {
                        let request: Vec<&str> = request.iter().map(String::as_str).collect();
                        let asked = members::change(node, &request, DECISION).await;
                        may_have_begun |= !matches!(asked, Err(Unconfirmed::Refused(_)));
                        asked
                            .err()
                            .map_or("the change has just begun".into(), |why| why.to_string())
                    }
                },
            };
            self.waits_for.send_replace(why);
            sleep(POLL_INTERVAL).await;
        }
        unreachable!("a cluster has nodes")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns a map of n1, n2 and n3, with this change under way.
    fn map(change: &str) -> ClusterMap {
        let member = |number| {
            format!("{{ node: n{number}, client: 127.0.0.1:1, peer: 127.0.0.1:2, weight: 1 }}")
        };
        let members = [1, 2, 3].map(member).join(", ");
        let text = format!("{{ epoch: 4, members: [{members}], {change} }}");
        serde_yaml::from_str(&text).expect("a map")
    }

    #[test]
    fn a_change_is_found_in_the_map_once_it_has_begun() {
        let join = |replaces: Option<&str>| Change::Join {
            node: "n3".to_owned(),
            replaces: replaces.map(str::to_owned),
        };
        let leave = Change::Leave { node: "n3".to_owned() };
        let remove = Change::Remove { node: "n3".to_owned() };
        let reweigh = Change::Reweigh { node: "n1".to_owned(), weight: 2 };
        let found = |map: &ClusterMap| {
            [join(None), join(Some("n2")), leave.clone(), remove.clone(), reweigh.clone()]
                .map(|it| it.is_in(map))
        };
        assert_eq!(found(&map("")), [true, false, false, false, false]);
        assert_eq!(found(&map("dead: [n3]")), [true, false, false, true, false]);
        let under_way = |to: &str| {
            map(&format!("change: {{ phase: copy, from: {{ n1: 1, n2: 1 }}, to: {{ {to} }} }}"))
        };
        assert_eq!(found(&under_way("n1: 1, n3: 1")), [true, true, false, false, false]);
        assert_eq!(found(&under_way("n1: 2, n2: 1")), [false, false, true, true, true]);
    }
}
