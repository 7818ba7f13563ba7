//! Executes `KV.BACKUP`: the node's side of backup and restore.

mod load;
mod sessions;

pub(super) use sessions::Sessions;

use bytes::Bytes;
use prost::Message;
use resp::Reply;
use xxhash_rust::xxh3::Xxh3;

use super::front::ClientHandler;
use crate::backup::protocol::{Description, KeyspaceDescription, Operation, Request, kind_number};
use crate::cluster::placement::{Home, Placement};
use crate::cluster::ring::Token;
use crate::config::Member;
use crate::replication::request::Failure;
use crate::replication::version::Kind;

impl ClientHandler {
    pub(super) async fn backup(&self, request: Bytes) -> Result<Reply, Failure> {
        if let Some(why) = self.coordinator.placement.read_refusal() {
            return Err(Failure::Relayed(why.to_owned()));
        }
        let operation = Request::decode(request).ok().and_then(|request| request.operation);
        let unknown = || refused("unknown request: use `schism store backup` of this release");
        let reply = match operation.ok_or_else(unknown)? {
            Operation::Describe(()) => self.describe().encode_to_vec(),
            Operation::Begin(()) => self.backups.begin(&self.coordinator).encode_to_vec(),
            Operation::Freeze(id) => self.backups.freeze(id).map(|()| Vec::new())?,
            Operation::Confirm(id) => {
                self.backups.confirm(id)?;
                self.describe().encode_to_vec()
            }
            Operation::Scan(scan) => {
                let job = self.backups.scan(scan)?;
                self.anti_entropy.readers.run(job).await.map_err(refused)??
            }
            Operation::End(id) => {
                self.backups.end(id);
                Vec::new()
            }
            Operation::Load(load) => load::load(&self.coordinator, load).await?.encode_to_vec(),
        };
        Ok(Reply::Bulk(reply.into()))
    }

    fn describe(&self) -> Description {
        let (map, placement) = (self.maps.current(), self.coordinator.placement.now());
        let replica = &self.coordinator.replica;
        let is_live = |it: &&Member| map.dead.iter().all(|dead| dead.as_str() != it.node);
        let members = map.members.iter().filter(is_live);
        Description {
            cluster: self.maps.cluster().to_owned(),
            node: placement.me().to_string(),
            placement_digest: digest(map.epoch, &placement),
            is_settled: map.is_complete()
                && replica.catching_up_with() == 0
                && replica.misplaced() == 0,
            members: members
                .map(|it| (it.node.clone(), it.reachable_client_address().to_string()))
                .collect(),
            keyspaces: placement.homes_at(Token(0)).map(|it| keyspace(&placement, it)).collect(),
            pair_bytes: self.coordinator.limits.pair_bytes as u64,
            records: replica.live_keys() + replica.tombstones(),
            closed_keyspaces: placement.fences().keys().cloned().collect(),
            now_ms: Some(replica.now_ms()),
            keyspaces_digest: Some(keyspaces_digest(&placement)),
        }
    }
}

fn keyspace(placement: &Placement, home: &Home) -> KeyspaceDescription {
    let centres = placement.sites().by_centre(home.primaries.iter());
    let centres: Vec<usize> = centres.values().map(Vec::len).collect();
    KeyspaceDescription {
        name: home.keyspace.to_string(),
        kind: kind_number(Kind::of(&home.settings)),
        write_copies: home.settings.w.fewest(&centres).unwrap_or(1) as u64,
        max_siblings: home.settings.siblings_allowed() as u64,
    }
}

/// Hashes the keyspace, kind and replicas of every arc of the ring.
fn digest(epoch: u64, placement: &Placement) -> u64 {
    let mut hasher = Xxh3::with_seed(epoch);
    for token in placement.tokens() {
        hasher.update(&token.0.to_le_bytes());
        for home in placement.homes_at(token) {
            hasher.update(placement.tree(home.tree).name.as_bytes());
            hasher.update(&kind_number(Kind::of(&home.settings)).to_le_bytes());
        }
    }
    hasher.digest()
}

/// See [`Description::keyspaces_digest`].
fn keyspaces_digest(placement: &Placement) -> u64 {
    let mut hasher = Xxh3::new();
    for home in placement.homes_at(Token(0)) {
        hasher.update(home.keyspace.as_bytes());
        hasher.update(&kind_number(Kind::of(&home.settings)).to_le_bytes());
    }
    hasher.digest()
}

fn refused(problem: impl std::fmt::Display) -> Failure {
    Failure::Refused(format!("{problem}"))
}
