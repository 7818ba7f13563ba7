//! Asks the running members for the state of the cluster, before a node opens its directory.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::future::try_join_all;
use futures_util::stream::FuturesUnordered;
use resp::Address;
use tokio::time::timeout;

use crate::cluster::identity::Identity;
use crate::cluster::origin::contacts::Contacts;
use crate::cluster::origin::credentials::Relation;
use crate::cluster::origin::{Credentials, Origin};
use crate::config::{Config, Member};
use crate::node::join::{self, ANSWER_TIMEOUT, CONNECT_TIMEOUT, ClusterState};
use crate::node::{StartError, gate, maps};
use crate::peer::Transport;
use crate::peer::message::Introduction;

/// The longest delay of a restart by members that do not answer. Handshakes repeat the check later.
const ORIGIN_TIMEOUT: Duration = Duration::from_millis(200);

/// The members that have answered, by name.
pub(super) type Running = BTreeMap<String, ClusterState>;

/// Refuses a directory if most members belong to another cluster. Returns at the first that does not.
pub(super) async fn check_origin(
    file: &Config,
    transport: &Transport,
    identity: &Identity,
) -> Result<(), StartError> {
    let ask = async |(node, address): (String, Address)| {
        let own = join::credentials(identity, &node)?;
        let introduction = Introduction { boot: identity.boot.max(1), ..Introduction::default() };
        let query = join::query(file, transport, (&node, &address), introduction, ANSWER_TIMEOUT);
        let state = timeout(ORIGIN_TIMEOUT, query).await.ok()?.ok()??;
        Some((node, own, state.credentials?))
    };
    let mut answers: FuturesUnordered<_> =
        addresses(file, Some(identity)).into_iter().map(ask).collect();
    let mut contacts = Contacts::default();
    let mut refusal = String::new();
    while let Some(answer) = answers.next().await {
        let Some((node, own, other)) = answer else { continue };
        if own.relation_to(&other) != Relation::Foreign {
            return Ok(());
        }
        contacts.record(&node, &other, Relation::Foreign);
        refusal = gate::describe_foreign(&file.node, &own.origin, &node, &other.origin);
    }
    if contacts.is_outnumbered(maps::dialled_members(file, identity).len().saturating_sub(1).max(1))
    {
        return Err(StartError::Join(format!("{}: {refusal}", file.data.display())));
    }
    Ok(())
}

/// Asks the members of the file and of the stored map. Those of another cluster do not answer.
pub(super) async fn query(
    file: &Config,
    transport: &Transport,
    identity: Option<&Identity>,
) -> Result<Running, StartError> {
    let checkpoint = identity.filter(|it| !it.accept_loss).and_then(|it| it.checkpoint);
    // In a new cluster the others are starting too, and may be unable to answer yet.
    let limit = if identity.is_some() || file.join { ANSWER_TIMEOUT } else { CONNECT_TIMEOUT };
    let queries = addresses(file, identity).into_iter().map(|(node, address)| async move {
        let introduction = Introduction {
            checkpoint,
            is_unproven: identity.is_none_or(Identity::is_unproven),
            credentials: identity.and_then(|it| join::credentials(it, &node)),
            ..Introduction::default()
        };
        let state = join::query(file, transport, (&node, &address), introduction, limit).await?;
        Ok::<_, StartError>(state.map(|state| (node, state)))
    });
    Ok(try_join_all(queries.collect::<Vec<_>>()).await?.into_iter().flatten().collect())
}

/// Chooses the cluster of an empty directory: that of most members. Removes the others from `running`, and
/// also copies that are not admitted yet, because they may be foreign.
pub(super) fn choose_origin(running: &mut Running) -> Origin {
    running.retain(|_, state| state.credentials.as_ref().is_none_or(|it| !it.is_restored));
    let all: Vec<Credentials> = running.values().filter_map(|it| it.credentials.clone()).collect();
    let supporters = |id: &str| all.iter().filter(|it| it.origin.id == id).count();
    let candidates = all.iter().filter(|it| it.lists_you && !it.origin.is_blank());
    let Some(chosen) = candidates.max_by_key(|it| supporters(&it.origin.id)) else {
        return Origin::default();
    };
    let is_foreign = |it: &Credentials| it.origin.has_id() && it.origin.id != chosen.origin.id;
    running.retain(|_, state| !state.credentials.as_ref().is_some_and(is_foreign));
    Origin::default().adopting(&chosen.origin)
}

/// The other members, with each address at which they may be.
fn addresses(file: &Config, identity: Option<&Identity>) -> BTreeSet<(String, Address)> {
    let known = identity.map_or_default(|identity| maps::dialled_members(file, identity));
    let others = file.members.iter().chain(&known).filter(|it| it.node != file.node);
    let roster = identity.map_or_default(|it| it.roster.clone());
    let mut addresses = BTreeSet::new();
    for Member { node, peer, peer_host, .. } in others {
        let sockets =
            if peer_host.is_some() { vec![*peer] } else { roster.addresses_of(node, *peer) };
        for socket in sockets {
            addresses.insert((node.clone(), Address { host: peer_host.clone(), socket }));
        }
    }
    addresses
}
