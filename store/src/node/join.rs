//! Finds out by which map of the cluster a node starts: the one in its data directory, or, if it joins
//! a cluster that works, the one that the members agree on.

use std::time::Duration;

use futures_util::future::join_all;
use tokio::net::TcpStream;
use tokio::time::{sleep, timeout};

use super::StartError;
use crate::cluster::identity::Identity;
use crate::cluster::map::ClusterMap;
use crate::cluster::topology::Topology;
use crate::config::{Config, Member};
use crate::peer::frame::{HandshakeError, Hello, ask_to_join};

/// Timeout for the answer of one member, which decides with the others.
const PATIENCE: Duration = Duration::from_secs(2);
/// Timeout for the answer of a member that may start at the same time, and cannot answer then.
const GLANCE: Duration = Duration::from_millis(500);
/// Pause before the members are asked again.
const PAUSE: Duration = Duration::from_millis(200);
/// The number of rounds between two warnings.
const QUIET_ROUNDS: u32 = 50;

/// The first word of a refusal that may be withdrawn later.
pub(super) const NOT_YET: &str = "NOTYET ";

/// The map by which the node starts, as far as it is known before the node joins: the one in its
/// directory, whose identity is `found`, or that of the other members. `None` if the configuration has
/// the members.
pub(super) async fn known(
    config: &Config,
    found: Option<&Identity>,
) -> Result<Option<ClusterMap>, StartError> {
    let map = match found {
        Some(identity) => identity.map.clone(),
        None if config.join => None,
        None => latest(config).await,
    };
    if map.as_ref().is_some_and(|map| !map.has_member(&config.node)) {
        let way_on = "to add it, start it with an empty directory and `join: true`";
        return Err(StartError::Join(format!("it has left the cluster; {way_on}")));
    }
    Ok(map)
}

/// The map of the cluster, for a node without data: members may have changed since its configuration
/// was written. `None` if no member answers, or none has a map, as at the first start of a cluster.
async fn latest(config: &Config) -> Option<ClusterMap> {
    let others = config.members.iter().filter(|member| member.node != config.node);
    let asked = others.map(async |other| {
        let hello = Hello {
            joins: Some(String::new()),
            ..Hello::new(&config.cluster, &config.node, &other.node)
        };
        timeout(GLANCE, ask_one(other, &hello)).await.ok()?.ok()
    });
    let maps = join_all(asked).await.into_iter().flatten();
    maps.max_by_key(|map| map.epoch)
}

/// Asks the members until they let this node join. Returns the map with it.
pub(super) async fn ask(config: &Config) -> Result<ClusterMap, StartError> {
    let me = config.members.iter().find(|member| member.node == config.node);
    let me = me.expect("the configuration was validated");
    let joins = serde_yaml::to_string(me).expect("a member can be serialized");
    let others = || config.members.iter().filter(|member| member.node != config.node);
    if others().next().is_none() {
        let why = "`join` needs at least one other entry in `members`, to ask it";
        return Err(StartError::Join(why.to_owned()));
    }
    for round in 0_u32.. {
        for other in others() {
            let hello = Hello {
                joins: Some(joins.clone()),
                keyspaces: Topology::of(config).keyspaces_digest(),
                replaces: config.replaces.clone(),
                ..Hello::new(&config.cluster, &config.node, &other.node)
            };
            let why = match ask_one(other, &hello).await {
                Ok(map) => return Ok(map),
                Err(why) => why,
            };
            if let HandshakeError::Refused(why) = &why
                && !why.starts_with(NOT_YET)
            {
                return Err(StartError::Join(format!("`{}` refuses: {why}", other.node)));
            }
            if round.is_multiple_of(QUIET_ROUNDS) {
                tracing::warn!("waits to join the cluster: `{}`: {why}", other.node);
            }
        }
        sleep(PAUSE).await;
    }
    unreachable!("the number of rounds has no end")
}

async fn ask_one(other: &Member, hello: &Hello) -> Result<ClusterMap, HandshakeError> {
    let asked = async {
        let stream = TcpStream::connect(other.peer).await?;
        ask_to_join(stream, hello).await
    };
    let timed_out = |_| std::io::Error::from(std::io::ErrorKind::TimedOut);
    let map = timeout(PATIENCE, asked).await.map_err(timed_out)??;
    crate::yaml::parse(&map).map_err(|error| HandshakeError::Refused(error.to_string()))
}
