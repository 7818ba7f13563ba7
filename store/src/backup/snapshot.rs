//! A snapshot of a whole cluster: the join of engine snapshots of all its members.
//!
//! A write with `W ONE` may be on a single node, so a quorum is not enough. Nodes take their
//! snapshots at different times, while records move between them. Each of these rounds therefore
//! ends on all nodes before the next begins:
//!
//! 1. *Describe.* All nodes must use the same placement.
//! 2. *Begin.* Each node pauses tombstone reaping and takes a first snapshot.
//! 3. *Freeze.* Each node takes a second snapshot.
//! 4. *Confirm.* Each node resumes reaping. If a placement has changed, the rounds start again.
//!
//! A node removes a hint or a misplaced record only after the key's replicas hold it, and under one
//! placement replicas keep their records. So an acknowledged write is in the first snapshot of its
//! holder or in the second of a replica. Without the pause, one snapshot could have an old value
//! and a later one lack the tombstone that replaced it, which would bring a deleted key back.

use std::collections::BTreeMap;
use std::time::Instant;

use bytes::Bytes;

use super::connection::{Connection, RETRY_INTERVAL, TIMEOUT};
use super::protocol::{Description, KeyspaceDescription, Operation, Page, Scan, StoredRecord};
use super::{BackupError, Cluster, Entry, Header, Result};
use crate::peer::message::KeyRange;
use crate::replication::layout;
use crate::replication::version::Encoded;
use crate::storage::lsm::KeyRanges;

/// All keys of a cluster, with every write that was acknowledged before the snapshot was taken.
pub struct ClusterSnapshot {
    header: Header,
    streams: Vec<Stream>,
    /// Hints are not stored in the order of their keys, so they are read first. `hint-bytes` limits them.
    hints: BTreeMap<Bytes, Encoded>,
    records_read: u64,
    records: u64,
    /// For each keyspace, the fewest of the nodes that are read which hold an acknowledged write.
    write_copies: Vec<(String, usize)>,
    _sessions: Vec<Session>,
}

impl ClusterSnapshot {
    /// Takes a snapshot on all members except those in `without`. Fails if one does not reply.
    pub fn take(cluster: &Cluster, without: &[String]) -> Result<ClusterSnapshot> {
        let start = Instant::now();
        loop {
            let cluster = Cluster::connect_to(&cluster.endpoint)?;
            if let Some(sessions) = open_sessions(&cluster, without)? {
                return ClusterSnapshot::read(&cluster.description, sessions);
            }
            if start.elapsed() > TIMEOUT {
                let problem = "the nodes disagree about members or keyspaces: \
                               compare `schism store members` on each, and try again";
                return Err(BackupError::Refused(problem.to_owned()));
            }
            std::thread::sleep(RETRY_INTERVAL);
        }
    }

    fn read(cluster: &Description, sessions: Vec<Session>) -> Result<ClusterSnapshot> {
        let is_settled = sessions.iter().all(|it| it.node.is_settled);
        let (mut streams, mut hints, mut records) = (Vec::new(), BTreeMap::new(), 0);
        for session in &sessions {
            let mut stream = Stream::open(session, 0, layout::hints_start())?;
            while let Some((place, hint)) = stream.pop()? {
                let joined = hints.remove(&place).into_iter().fold(hint, Encoded::join);
                hints.insert(place, joined);
            }
            // In a settled cluster only hints move, so the first snapshot has nothing else to add.
            for snapshot in u32::from(is_settled)..2 {
                streams.push(Stream::open(session, snapshot, layout::data_start())?);
                records += session.node.records;
            }
        }
        let warning = warning(cluster, &sessions, is_settled);
        let header = Header::new(format!("cluster `{}`", cluster.cluster), warning);
        let absent = cluster.members.len() - sessions.len();
        let copies =
            |it: &KeyspaceDescription| (it.write_copies as usize).saturating_sub(absent).max(1);
        Ok(ClusterSnapshot {
            write_copies: cluster
                .keyspaces
                .iter()
                .map(|it| (it.name.clone(), copies(it)))
                .collect(),
            header,
            streams,
            hints,
            records_read: 0,
            records,
            _sessions: sessions,
        })
    }

    /// The header for an archive of this snapshot.
    pub fn header(&self) -> &Header {
        &self.header
    }

    /// The number of replica records read so far, and an estimate of all.
    pub fn progress(&self) -> (u64, u64) {
        (self.records_read, self.records)
    }

    /// Returns the next key that has a value.
    pub fn next_entry(&mut self) -> Result<Option<Entry>> {
        while let Some((place, record)) = self.next_record()? {
            let (keyspace, key) = split(&place)?;
            if let Some(entry) = Entry::of(keyspace, key, &record) {
                return Ok(Some(entry));
            }
        }
        Ok(None)
    }

    /// Returns the next storage key with the join of all its records, which may be a tombstone.
    pub(super) fn next_record(&mut self) -> Result<Option<(Bytes, Encoded)>> {
        let places = self.streams.iter().filter_map(Stream::place).chain(self.hints.keys().next());
        let Some(place) = places.min().cloned() else { return self.check_losses().map(|()| None) };
        let mut joined = self.hints.remove(&place);
        for stream in self.streams.iter_mut().filter(|it| it.place() == Some(&place)) {
            joined = Encoded::join_held(joined, stream.pop()?.map(|(_, record)| record));
            self.records_read += 1;
        }
        Ok(joined.map(|record| (place, record)))
    }

    /// Fails if corruption has taken some keys from so many nodes that a write may be missing.
    fn check_losses(&self) -> Result<()> {
        let mut lost = BTreeMap::<&str, KeyRanges>::new();
        for stream in &self.streams {
            lost.entry(&stream.node).or_default().extend(stream.lost.iter().cloned());
        }
        for (keyspace, copies) in &self.write_copies {
            let own = KeyRanges::from([layout::keyspace_range(keyspace)]);
            // The most ranges overlap at the start of one.
            for range in lost.values().flat_map(|ranges| ranges & &own) {
                let lacking = lost.iter().filter(|(_, ranges)| ranges.contains(&range.start));
                let lacking: Vec<&str> = lacking.map(|(node, _)| *node).collect();
                if lacking.len() >= *copies {
                    return Err(BackupError::Corrupt(format!(
                        "CORRUPT too few copies of some keys of `{keyspace}` are intact. Try again once `INFO` shows \
                         `lost_ranges:0` on {}; `unrepairable_ranges` need `KV.REPAIR ACCEPT-LOSS` there",
                        lacking.join(", ")
                    )));
                }
            }
        }
        Ok(())
    }
}

/// Splits a storage key into its keyspace and the client's key.
pub(super) fn split(place: &Bytes) -> Result<(&str, Bytes)> {
    let parts =
        layout::keyspace_of(place).and_then(|it| Some((it, layout::data_key(it, place)?.1)));
    parts.ok_or_else(|| BackupError::Cluster("a node sent an invalid storage key".to_owned()))
}

/// Says which writes may be missing because members were left out.
fn warning(cluster: &Description, sessions: &[Session], is_settled: bool) -> Option<String> {
    let is_absent = |node: &&str| sessions.iter().all(|it| it.node.node != *node);
    let absent: Vec<&str> = cluster.members.keys().map(String::as_str).filter(is_absent).collect();
    let keyspaces = cluster.keyspaces.iter();
    let at_risk = keyspaces.filter(|it| !is_settled || it.write_copies <= absent.len() as u64);
    let mut writes: Vec<String> = at_risk.map(|it| format!("to keyspace `{}`", it.name)).collect();
    writes.push("with a lower W than that of their keyspace".to_owned());
    let (absent, writes) = (absent.join(", "), writes.join(", or "));
    (!absent.is_empty()).then(|| format!("taken without {absent}: it may lack writes {writes}"))
}

/// The snapshots on one node, which are released when this is dropped.
struct Session {
    connection: Connection,
    node: Description,
    id: u64,
}

impl Drop for Session {
    fn drop(&mut self) {
        // If this fails, the node releases them after a timeout.
        let _ = self.connection.send(Operation::End(self.id));
    }
}

/// Runs the four rounds. Returns `None` if the placement was not the same throughout.
fn open_sessions(cluster: &Cluster, without: &[String]) -> Result<Option<Vec<Session>>> {
    let Description { members, placement_digest, .. } = &cluster.description;
    if let Some(node) = without.iter().find(|node| !members.contains_key(*node)) {
        return Err(BackupError::Refused(format!("`{node}` is not a live member of the cluster")));
    }
    let connect = |node: &String| cluster.member(node).map_err(|error| failed(node, &error));
    let nodes = members.keys().filter(|node| !without.contains(node)).map(connect);
    let nodes = nodes.collect::<Result<Vec<_>>>()?;
    if nodes.is_empty() {
        return Err(BackupError::Refused("all members are left out".to_owned()));
    }
    if nodes.iter().any(|(_, node)| node.placement_digest != *placement_digest) {
        return Ok(None);
    }
    let mut sessions = Vec::new();
    for (mut connection, node) in nodes {
        let id = connection.call(Operation::Begin(()))?;
        sessions.push(Session { connection, node, id });
    }
    for Session { connection, id, .. } in &mut sessions {
        connection.call::<()>(Operation::Freeze(*id))?;
    }
    for Session { connection, node, id } in &mut sessions {
        let now: Description = connection.call(Operation::Confirm(*id))?;
        if now.placement_digest != *placement_digest {
            return Ok(None);
        }
        node.is_settled &= now.is_settled;
    }
    Ok(Some(sessions))
}

fn failed(node: &str, error: &dyn std::fmt::Display) -> BackupError {
    BackupError::Cluster(format!("failed to read member {node}: {error}"))
}

/// The records or hints of one engine snapshot. The node reads the next page while this one is used.
struct Stream {
    node: String,
    connection: Connection,
    /// The request that awaits its reply; `None` after the last page.
    pending: Option<Scan>,
    /// Empty only at the end.
    page: std::vec::IntoIter<StoredRecord>,
    /// The ranges that the node could not read; known at the end.
    lost: KeyRanges,
}

impl Stream {
    fn open(session: &Session, snapshot: u32, from: Bytes) -> Result<Stream> {
        let (node, page) = (session.node.node.clone(), Vec::new().into_iter());
        let connection = Connection::to(session.connection.endpoint());
        let mut stream = Stream { node, connection, pending: None, page, lost: KeyRanges::new() };
        stream.request(Scan { session: session.id, snapshot, from });
        stream.fill()?;
        Ok(stream)
    }

    fn place(&self) -> Option<&Bytes> {
        self.page.as_slice().first().map(|it| &it.place)
    }

    fn pop(&mut self) -> Result<Option<(Bytes, Encoded)>> {
        let Some(StoredRecord { place, record }) = self.page.next() else { return Ok(None) };
        self.fill()?;
        Ok(Some((place, Encoded::read(record).map_err(|error| failed(&self.node, &error))?)))
    }

    fn request(&mut self, scan: Scan) {
        // After an error `fill` receives nothing, and sends the request again.
        let _ = self.connection.send(Operation::Scan(scan.clone()));
        self.pending = Some(scan);
    }

    fn fill(&mut self) -> Result<()> {
        while self.place().is_none()
            && let Some(scan) = self.pending.take()
        {
            // The connection may have been closed while a slow consumer kept it idle.
            let page = self.connection.receive();
            let page = page.or_else(|_| self.connection.call(Operation::Scan(scan.clone())));
            let Page { records, next, lost } = page.map_err(|error| failed(&self.node, &error))?;
            (self.page, self.lost) = (records.into_iter(), KeyRange::union(&lost));
            if let Some(from) = next {
                self.request(Scan { from, ..scan });
            }
        }
        Ok(())
    }
}
