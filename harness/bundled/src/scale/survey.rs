//! Collects a load report from each member of a cluster of schism's own store, as input for autoscaling. It uses only
//! the client protocol, so it also works with clusters that the harness did not start.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Context, Result, anyhow};
use cluster::tasks::join_all;
use itertools::Itertools as _;
use plan::scale::{LoadReport, LoadSurvey};
use resp::{Address, ConnectOptions};
use store::cluster::map::ClusterMap;

use crate::control;

const REQUEST_TIMEOUT: Duration = Duration::from_secs(1);

/// Asks the nodes at `addresses` for their cluster map (member list). Returns the newest map, which has the highest
/// epoch, and the load reports of its members. Fails if none of these nodes answers.
pub(crate) async fn collect(
    addresses: &BTreeSet<Address>,
    options: &ConnectOptions,
) -> Result<(ClusterMap, LoadSurvey)> {
    let requests = addresses.iter().map(async |address| {
        let map = control::cluster_map(options.endpoint(address.clone()), REQUEST_TIMEOUT).await;
        map.with_context(|| format!("{address} does not answer"))
    });
    let (maps, errors): (Vec<_>, Vec<_>) = join_all(requests).await.into_iter().partition_result();
    let Some(map) = maps.into_iter().min_by_key(|map| Reverse(map.epoch)) else {
        let error = errors.into_iter().next();
        return Err(error.unwrap_or_else(|| anyhow!("there are no addresses to ask")));
    };
    let reports = map.members.iter().map(async |member| {
        let info = control::info(options.endpoint(member.client_address()), REQUEST_TIMEOUT).await;
        let report =
            info.map_err(|error| format!("{error:#}")).and_then(|info| LoadReport::parse(&info));
        (member.node.clone(), report)
    });
    let members = join_all(reports).await.into_iter().collect();
    let change = pending_change(&map);
    Ok((map, LoadSurvey { members, change }))
}

fn pending_change(map: &ClusterMap) -> Option<String> {
    if let Some(change) = &map.change {
        return Some(format!("a membership change is in progress (phase `{}`)", change.phase));
    }
    let dead = map.dead.first()?;
    Some(format!("{dead} was declared dead, and is not removed yet"))
}
