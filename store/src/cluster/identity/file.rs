//! The identity file of a data directory. It is read before anything else in the directory is
//! touched, and always replaced as a whole.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use super::{Identity, IdentityError, State, is_corrupt, spare};
use crate::cluster::agreement::Votes;
use crate::cluster::map::ClusterMap;
use crate::cluster::ring::NodeId;
use crate::cluster::topology::Topology;
use crate::storage::engine::EngineError;
use crate::storage::lsm::vfs::Vfs;
use crate::storage::lsm::{Directory, Lsm};

/// The name of the file in the data directory.
pub const NAME: &str = "identity.yaml";
/// Larger than the identity of any cluster, even with thousands of members and many changes.
const BYTES_MAX: u64 = 16 << 20;

/// The identity of an open data directory.
///
/// Writing the file takes as long as an fsync. Meanwhile others can read the identity before the change,
/// because the threads that serve requests need it too.
pub struct IdentityFile {
    engine: Arc<Lsm>,
    /// Held by whoever changes the file, and taken before `identity`.
    writing: Mutex<()>,
    identity: Mutex<Identity>,
}

/// Reads the identity file of the directory at `path`; `None` if it has none, or does not exist.
pub(crate) fn read_text(disk: Arc<dyn Vfs>, path: &Path) -> Result<Option<Vec<u8>>, EngineError> {
    Directory::open_unlocked(disk, path).read(&path.join(NAME), BYTES_MAX)
}

/// Why the identity of a directory cannot be read.
#[derive(Debug, thiserror::Error)]
pub enum ReadError {
    /// The file cannot be read.
    #[error(transparent)]
    Engine(#[from] EngineError),
    /// The file is invalid.
    #[error(transparent)]
    Identity(#[from] IdentityError),
}

impl IdentityFile {
    /// Writes `identity` to the directory of `engine`.
    pub fn create(engine: Arc<Lsm>, identity: Identity) -> Result<IdentityFile, EngineError> {
        publish(&engine, &identity)?;
        let (writing, identity) = (Mutex::default(), Mutex::new(identity));
        Ok(IdentityFile { engine, writing, identity })
    }

    /// How complete the data is known to be.
    pub fn state(&self) -> State {
        self.lock().state
    }

    /// Records that the data is more complete now, if `is_still_so` returns true: a [topology
    /// change](IdentityFile::learn) may have been learned meanwhile. `now` is the wall-clock time in
    /// microseconds. Calls `recorded` before anything else can change. *Returns* whether it was
    /// recorded. First syncs everything written so far, whatever the sync mode, because a power
    /// loss must not undo writes that the file vouches for. Blocks until then.
    pub fn advance(
        &self,
        state: State,
        now: u64,
        is_still_so: impl FnOnce() -> bool,
        recorded: impl FnOnce(),
    ) -> Result<bool, EngineError> {
        self.engine.tree().sync_log()?;
        let _writing = self.begin_write();
        if !is_still_so() {
            return Ok(false);
        }
        let mut next = self.lock().clone();
        next.advance(state, now);
        let _identity = self.store(next)?;
        recorded();
        Ok(true)
    }

    /// The number of the start that created the directory.
    pub fn born(&self) -> u64 {
        self.lock().born
    }

    /// The topologies that the directory was used with since the cluster was last settled, the
    /// current one last, and the total number of changes.
    pub fn topologies(&self) -> (Vec<Topology>, u64) {
        let identity = self.lock();
        (identity.topologies.clone(), identity.changes)
    }

    /// Whether the topology has changed since the cluster was last settled.
    pub fn is_changed(&self) -> bool {
        self.lock().topologies.len() > 1
    }

    /// See [`Identity::learn_departures`]; stored with the next [`IdentityFile::advance`].
    pub fn learn_departures(&self, departed: BTreeMap<NodeId, u64>, changes: u64) {
        self.lock().learn_departures(departed, changes);
    }

    /// Members that have departed, and how often the topology has changed.
    pub fn departures(&self) -> (BTreeMap<NodeId, u64>, u64) {
        let identity = self.lock();
        (identity.departed.clone(), identity.changes)
    }

    /// See [`Identity::is_outdated`].
    pub fn is_outdated(&self, node: &NodeId, born: u64) -> bool {
        self.lock().is_outdated(node, born)
    }

    /// See [`Identity::learn`]. If there is news, calls `catch_up` before storing it, so that the
    /// data is not [recorded](IdentityFile::advance) as complete in between. Blocks until the file
    /// is written.
    pub fn learn(
        &self,
        topologies: &[Topology],
        changes: u64,
        catch_up: impl FnOnce(&Identity),
    ) -> Result<(), EngineError> {
        let _writing = self.begin_write();
        // Kept until the file is written: nobody may rely on what the node was said to have before.
        let mut identity = self.lock();
        let mut next = identity.clone();
        if !next.learn(topologies, changes) {
            return Ok(());
        }
        catch_up(&next);
        publish(&self.engine, &next)?;
        *identity = next;
        Ok(())
    }

    /// The map of the cluster, if it was changed while the cluster worked.
    pub fn map(&self) -> Option<ClusterMap> {
        self.lock().map.clone()
    }

    /// The topology that the node uses.
    pub fn topology(&self) -> Topology {
        self.lock().topologies.last().expect("an identity has the current topology").clone()
    }

    /// The highest round in which this node has voted on the next map.
    pub fn round(&self) -> u64 {
        self.lock().votes.round()
    }

    /// Changes this node's votes on the map of `epoch`, and returns the answer once they are stored.
    /// Returns `None` if that is not the next one: a vote that is late must not count for the map
    /// after it. Blocks until the votes are stored.
    pub fn vote<T>(
        &self,
        epoch: u64,
        vote: impl FnOnce(&mut Votes) -> T,
    ) -> Result<Option<T>, EngineError> {
        let _writing = self.begin_write();
        let mut next = self.lock().clone();
        if epoch != next.map.as_ref().map_or(0, |map| map.epoch) + 1 {
            return Ok(None);
        }
        let before = next.votes.clone();
        let answer = vote(&mut next.votes);
        if next.votes != before {
            drop(self.store(next)?);
        }
        Ok(Some(answer))
    }

    /// Uses `map` from now on, by which keys are placed as `topology` says, unless the node has a
    /// later one. `change` replaces the placement; until it is done, the data is not
    /// [recorded](IdentityFile::advance) as complete. Blocks until the file is written and `change`
    /// has returned. *Returns* whether the map is new.
    pub fn adopt<E: From<EngineError>>(
        &self,
        map: ClusterMap,
        topology: Topology,
        change: impl FnOnce(&Identity) -> Result<(), E>,
    ) -> Result<bool, E> {
        let _writing = self.begin_write();
        let mut next = self.lock().clone();
        if next.map.as_ref().map_or(0, |known| known.epoch) >= map.epoch {
            return Ok(false);
        }
        if next.has_forgotten_steps_to(&map, &topology) {
            next.distrust();
        }
        next.adopt(topology);
        next.use_map(map);
        // Stored first: other members rely on it that this node never returns to an earlier map.
        let identity = self.store(next)?;
        change(&identity)?;
        Ok(true)
    }

    /// Records the map by which this node is no member any more. Blocks until it is stored.
    pub fn leave(&self, map: ClusterMap) -> Result<(), EngineError> {
        let _writing = self.begin_write();
        let mut next = self.lock().clone();
        next.use_map(map);
        self.store(next).map(drop)
    }

    /// Reads fields of the identity.
    pub(crate) fn read<T>(&self, read: impl FnOnce(&Identity) -> T) -> T {
        read(&self.lock())
    }

    /// Changes the identity. Blocks until it is stored.
    pub(crate) fn update(&self, change: impl FnOnce(&mut Identity)) -> Result<(), EngineError> {
        let _writing = self.begin_write();
        let mut next = self.lock().clone();
        change(&mut next);
        if next == *self.lock() { Ok(()) } else { self.store(next).map(drop) }
    }

    /// Records that the data is less complete than was known, if `change` returns true. Calls `catch_up` before
    /// it can be recorded as complete again.
    pub(crate) fn demote(
        &self,
        change: impl FnOnce(&mut Identity) -> bool,
        catch_up: impl FnOnce(&Identity),
    ) -> Result<(), EngineError> {
        let _writing = self.begin_write();
        let mut identity = self.lock();
        if !change(&mut identity) {
            return Ok(());
        }
        catch_up(&identity);
        publish(&self.engine, &identity)
    }

    /// Writes the file again if it has become corrupt, and its spare copy if that is lost. Blocks meanwhile.
    pub(crate) fn scrub(&self, disk: Arc<dyn Vfs>, path: &Path) -> Result<(), EngineError> {
        let _writing = self.begin_write();
        let identity = self.lock().clone();
        if read_text(disk, path)?.is_some_and(|text| is_corrupt(&text, &identity.cluster)) {
            tracing::error!("{NAME} is corrupt: writing it again");
            return publish(&self.engine, &identity);
        }
        spare::update(&*self.engine, &identity);
        Ok(())
    }

    /// The engine of the directory.
    pub(crate) fn engine(&self) -> &Lsm {
        &self.engine
    }

    /// Makes all writes to the directory durable, whatever the sync mode. Blocks until then.
    pub(crate) fn sync_data(&self) -> Result<(), EngineError> {
        self.engine.tree().sync_log()
    }

    fn begin_write(&self) -> MutexGuard<'_, ()> {
        self.writing.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Writes `next` to the file, and uses it from then on. *Requires* that the caller has begun to
    /// write.
    fn store(&self, mut next: Identity) -> Result<MutexGuard<'_, Identity>, EngineError> {
        publish(&self.engine, &next)?;
        let mut identity = self.lock();
        // Learned meanwhile, and stored with the next change.
        next.learn_departures(identity.departed.clone(), identity.changes);
        *identity = next;
        Ok(identity)
    }

    fn lock(&self) -> MutexGuard<'_, Identity> {
        self.identity.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn publish(engine: &Lsm, identity: &Identity) -> Result<(), EngineError> {
    let text = identity.to_text();
    engine.tree().with_directory(|it| it.publish(&it.path().join(NAME), text.as_bytes()))?;
    spare::update(engine, identity);
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use super::*;
    use crate::cluster::agreement::{Ballot, Question, Vote};
    use crate::cluster::ring::Sites;
    use crate::replication::version::test_records::node;
    use crate::storage::engine::Batch;
    use crate::storage::lsm::Options;
    use crate::storage::lsm::vfs::ModelDisk;

    fn one_node() -> Topology {
        Topology {
            members: BTreeMap::from([(node("n1"), 1)]),
            keyspaces: BTreeMap::new(),
            other: None,
            dead: BTreeSet::new(),
            sites: Sites::default(),
            ..Topology::default()
        }
    }

    #[test]
    fn a_failed_write_of_the_file_stops_the_engine_only_if_the_directory_failed_to_sync() {
        let steps = ["create", "write", "sync", "rename", "sync the directory"];
        for (step, offset) in steps.into_iter().zip(0..) {
            let disk = Arc::new(ModelDisk::new());
            let engine = Arc::new(
                Lsm::open_on(disk.clone(), Path::new("data"), Options::default()).unwrap(),
            );
            let identity = Identity::first("demo", node("n1"), State::Settled, one_node());
            disk.fail_operation(disk.operations() + offset, std::io::ErrorKind::Other);
            assert!(publish(&engine, &identity).is_err(), "{step}");
            let batch = Batch { entries: vec![("key".into(), None)] };
            let refused = [engine.commit(batch).is_err(), publish(&engine, &identity).is_err()];
            assert_eq!(refused, [step == "sync the directory"; 2], "{step}");
        }
    }

    #[test]
    fn a_late_vote_does_not_count_for_the_map_after_the_decided_one() {
        let directory = tempfile::tempdir().unwrap();
        let engine = Arc::new(Lsm::open(directory.path(), Options::default()).unwrap());
        let identity = Identity::first("demo", node("n1"), State::Settled, one_node());
        let file = IdentityFile::create(engine, identity).unwrap();
        let map = |epoch| ClusterMap { epoch, ..ClusterMap::first(Vec::new()) };
        let vote = |epoch, question| {
            let ballot = Ballot { round: 1, by: node("n1") };
            file.vote(epoch, |votes| votes.answer(&ballot, &question)).unwrap()
        };
        assert_eq!(vote(1, Question::Accept(map(1))), Some(Vote::Accepted));
        assert!(file.adopt(map(1), one_node(), |_| Ok::<_, EngineError>(())).unwrap());
        assert_eq!(vote(1, Question::Accept(map(1))), None);
        assert_eq!(vote(2, Question::Prepare), Some(Vote::Promised(None)));
    }
}
