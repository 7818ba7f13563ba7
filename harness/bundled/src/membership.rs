//! Requests and observes membership changes of the bundled store (schism's own Dynamo-style database). `KV.CHANGE`
//! requests one, `KV.MAP` returns the members and their *weights* (shares of the keys), and `KV.MEMBERS` their health.

use std::time::Duration;

use anyhow::{Context, Result};
use async_trait::async_trait;
use plan::targets::NodeContext;
use plan::targets::membership::{Change, ChangeError, Member, MembershipApi, MembershipView};
use resp::{Endpoint, Reply};
use store::client::command::ClusterChangeCommand;
use store::cluster::map::ClusterMap;
use workloads::RequestError;
use workloads::connection::Connection;

use super::BundledStore;
use crate::control;

#[async_trait]
impl MembershipApi for BundledStore {
    async fn view(&self, node: &NodeContext, timeout: Duration) -> Result<MembershipView> {
        let mut view = view_of(&control::cluster_map(node.address, timeout).await?);
        let rows = control::request(node.address, &["KV.MEMBERS"], timeout).await?;
        add_health(&mut view, &rows).context("KV.MEMBERS did not return members")?;
        let info = control::info(node.address, timeout).await?;
        let field = |name| control::info_field(&info, name);
        view.received_bytes = field("exchange_received_bytes")?; // Bytes received in syncs with other replicas.
        // These count the replicas that the node must still sync with, and the records that belong on other nodes.
        view.backlog = match (field("catching_up")?, field("misplaced_records")?) {
            (0, 0) => None,
            (0, records) => Some(format!("has yet to hand over {records} records")),
            (replicas, _) => Some(format!("has yet to sync with {replicas} replicas")),
        };
        Ok(view)
    }

    async fn request(
        &self,
        contact_node: &NodeContext,
        change: &Change,
        timeout: Duration,
    ) -> Result<(), ChangeError> {
        request(contact_node.address.into(), change, timeout).await
    }

    fn exits_when_removed(&self) -> bool {
        true
    }
}

/// Sends `change` to the node at `address` as a `KV.CHANGE` command.
pub(crate) async fn request(
    address: Endpoint,
    change: &Change,
    timeout: Duration,
) -> Result<(), ChangeError> {
    let arguments = match change {
        // A joining node asks to join by itself when it starts, so there is nothing to send.
        Change::Join { .. } => return Ok(()),
        Change::Leave { node } => format!("LEAVE {node}"),
        Change::Remove { node, accept_loss: false } => format!("REMOVE {node}"),
        Change::Remove { node, accept_loss: true } => format!("REMOVE {node} ACCEPT-LOSS"),
        Change::Reweigh { node, weight } => format!("WEIGHT {node} {weight}"),
    };
    let request: Vec<&str> = ["KV.CHANGE"].into_iter().chain(arguments.split(' ')).collect();
    let opened = Connection::open_to(&address, timeout).await;
    let mut connection = opened.map_err(|error| ChangeError::Refused(error.to_string()))?;
    connection.request(&request).await.map(drop).map_err(|error| to_change_error(&error))
}

fn view_of(map: &ClusterMap) -> MembershipView {
    let members = map.members.iter().map(|entry| {
        // During a change, report the weight in `change.to`, the members after the change. A leaving member has none.
        let weight = map.change.as_ref().map_or(Some(entry.weight), |change| {
            let new_entry = change.to.iter().find(|(node, _)| node.as_str() == entry.node);
            new_entry.map(|(_, weight)| *weight)
        });
        let member = Member {
            is_leaving: weight.is_none(),
            is_dead: map.dead.iter().any(|dead| dead.as_str() == entry.node),
            token_seed: entry.token_seed.clone(), // If it replaced a member, it hashes this name to get the same keys.
            weight,
            ..Member::default()
        };
        (entry.node.clone(), member)
    });
    let phase = map.change.as_ref().map(|change| change.phase.to_string());
    MembershipView {
        epoch: map.epoch,
        members: members.collect(),
        phase,
        ..MembershipView::default()
    }
}

/// Fills in each member's share of the keys and its health from the reply to `KV.MEMBERS`, which has one row of
/// alternating field names and values for each member. Returns `None` if the reply is malformed.
fn add_health(view: &mut MembershipView, rows: &Reply) -> Option<()> {
    let Reply::Array(rows) = rows else { return None };
    for row in rows {
        let Reply::Array(row) = row else { return None };
        let field = |name: &str| {
            row.as_chunks().0.iter().find_map(|pair| match pair {
                [Reply::Bulk(key), Reply::Bulk(value)] if key == name => str::from_utf8(value).ok(),
                _ => None,
            })
        };
        if let Some(member) = view.members.get_mut(field("node")?) {
            member.share = Some(field("share")?.parse().ok()?);
            member.is_marked_up = matches!(field("health")?, "up" | "suspected");
        }
    }
    Some(())
}

fn to_change_error(error: &RequestError) -> ChangeError {
    let is_definite = match error {
        RequestError::Unsent(_) => true,
        // The error `UNDECIDED` means that consensus was not reached in time. The change may still be applied later.
        RequestError::Refused(reason) => {
            !reason.trim_start_matches("ERR ").starts_with(ClusterChangeCommand::UNDECIDED)
        }
        RequestError::Timeout | RequestError::Lost(_) | RequestError::Garbled(_) => false,
    };
    let reason = error.to_string();
    if is_definite { ChangeError::Refused(reason) } else { ChangeError::Indeterminate(reason) }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns a map of n1, n2 and n3, with this change under way.
    fn map(change: &str) -> MembershipView {
        let member = |number| {
            format!("{{ node: n{number}, client: 127.0.0.1:1, peer: 127.0.0.1:2, weight: 1 }}")
        };
        let members = [1, 2, 3].map(member).join(", ");
        let text = format!("{{ epoch: 4, members: [{members}], {change} }}");
        view_of(&serde_yaml::from_str(&text).expect("a map"))
    }

    #[test]
    fn a_change_is_found_in_the_map_once_it_has_begun() {
        let join = |replaces: Option<&str>| Change::Join {
            node: "n3".to_owned(),
            replaces: replaces.map(str::to_owned),
        };
        let leave = Change::Leave { node: "n3".to_owned() };
        let remove = Change::Remove { node: "n3".to_owned(), accept_loss: false };
        let reweigh = Change::Reweigh { node: "n1".to_owned(), weight: 2 };
        let found = |map: &MembershipView| {
            [join(None), join(Some("n2")), leave.clone(), remove.clone(), reweigh.clone()]
                .map(|entry| entry.has_begun_in(map))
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
