//! Talks to members before this node is connected with them: asks for the state of the cluster, or to join it.

use std::time::Duration;

use resp::Address;
use serde::{Deserialize, Serialize};
use tokio::net::TcpStream;
use tokio::time::{sleep, timeout};

use super::StartError;
use super::maps::anonymous_rights;
use crate::cluster::identity::Identity;
use crate::cluster::keyspaces::Keyspaces;
use crate::cluster::map::ClusterMap;
use crate::cluster::origin::Credentials;
use crate::cluster::ring::NodeId;
use crate::config::Config;
use crate::peer::Transport;
use crate::peer::frame::{DUPLICATE, HandshakeError, Hello, NOT_YET, OUTDATED, ask_to_join};
use crate::peer::message::Introduction;

/// Timeout for the answer of a member.
pub(super) const ANSWER_TIMEOUT: Duration = Duration::from_secs(2);
/// Timeout for a connection to a member, whose machine may be gone.
pub(super) const CONNECT_TIMEOUT: Duration = Duration::from_millis(500);
/// Pause before the members are asked again.
const PAUSE: Duration = Duration::from_millis(200);
/// The number of rounds between two warnings.
const QUIET_ROUNDS: u32 = 50;

/// The state of the cluster, as a running member reports it.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct ClusterState {
    /// `None` while the files have the members.
    pub(super) map: Option<ClusterMap>,
    pub(super) keyspaces: Keyspaces,
    /// The digest of its topology.
    pub(super) topology: u64,
    /// See [`Introduction::is_unproven`].
    pub(super) is_unproven: bool,
    /// Whether its members do not include the node that asked.
    pub(super) denies_membership: bool,
    /// `None` if the member is shutting down.
    pub(super) credentials: Option<Credentials>,
}

/// The credentials of a directory that is not open yet, for the node `to`.
pub(super) fn credentials(identity: &Identity, to: &str) -> Option<Box<Credentials>> {
    let credentials = Credentials::of(identity, &NodeId::new(to).ok()?, identity.boot);
    // The file may list members that the directory does not.
    Some(Box::new(Credentials { lists_you: true, ..credentials }))
}

/// Asks the member `node` for the state of the cluster; `None` if it does not answer within `limit`.
///
/// # Errors
///
/// If it knows that this node must not run.
pub(super) async fn query(
    config: &Config,
    transport: &Transport,
    (node, address): (&str, &Address),
    introduction: Introduction,
    limit: Duration,
) -> Result<Option<ClusterState>, StartError> {
    let hello = Hello {
        joins: Some(String::new()),
        introduction: Some(Introduction {
            anonymous_rights: Some(anonymous_rights(config)),
            ..introduction
        }),
        ..Hello::new(&config.cluster, &config.node, node)
    };
    match request(transport, address, &hello, limit).await {
        Ok(text) => Ok(crate::yaml::parse(&text).ok()),
        Err(HandshakeError::Refused(refusal)) => {
            let why = [OUTDATED, DUPLICATE].into_iter().find_map(|it| refusal.strip_prefix(it));
            why.map_or(Ok(None), |why| Err(StartError::Join(format!("`{node}` refuses: {why}"))))
        }
        Err(_) => Ok(None),
    }
}

/// Asks the members until they let this node join. Returns the map with it.
pub(super) async fn ask(
    config: &Config,
    transport: &Transport,
    identity: Option<&Identity>,
) -> Result<ClusterMap, StartError> {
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
                replaces: config.replaces.clone(),
                accepts_loss: config.accept_loss,
                introduction: Some(Introduction {
                    keyspaces: Keyspaces::of(config).digest(),
                    credentials: identity.and_then(|it| credentials(it, &other.node)),
                    anonymous_rights: Some(anonymous_rights(config)),
                    ..Introduction::default()
                }),
                ..Hello::new(&config.cluster, &config.node, &other.node)
            };
            let why = match request(transport, &other.peer_address(), &hello, ANSWER_TIMEOUT).await
            {
                Ok(map) => {
                    return crate::yaml::parse(&map).map_err(|it| StartError::Join(it.to_string()));
                }
                Err(why) => why,
            };
            if let HandshakeError::Refused(why) = &why
                && !why.starts_with(NOT_YET)
            {
                return Err(StartError::Join(format!("`{}` refuses: {why}", other.node)));
            }
            if round.is_multiple_of(QUIET_ROUNDS) {
                tracing::warn!("waiting to join the cluster: `{}`: {why}", other.node);
            }
        }
        sleep(PAUSE).await;
    }
    unreachable!("the number of rounds has no end")
}

async fn request(
    transport: &Transport,
    address: &Address,
    hello: &Hello,
    limit: Duration,
) -> Result<String, HandshakeError> {
    let resolved =
        timeout(ANSWER_TIMEOUT, address.resolve()).await.map_err(std::io::Error::from)??;
    let stream = timeout(CONNECT_TIMEOUT, TcpStream::connect(&resolved[..])).await;
    let stream = stream.map_err(std::io::Error::from)??;
    let answer = async { ask_to_join(transport.connect(stream, &hello.to).await?, hello).await };
    timeout(limit * transport.timeout_factor(), answer).await.map_err(std::io::Error::from)?
}
