//! Sets aside records that release 0.1.0 left behind when `n`, the members or their weights
//! changed.
//!
//! That release kept them on nodes that were no longer replicas of their keys, did not use them for
//! reads, and reaped tombstones without asking those nodes. So some of these keys may have been
//! deleted since, and handing the records to the current replicas would bring them back. Instead,
//! the first start of a later release writes them as commands to a file in the data directory, from
//! which an operator can restore them, and removes them.

use crate::backup::set_aside::write_commands;
use crate::replication::replica::{Replica, ReplicaError};
use crate::storage::lsm::Lsm;

/// Writes all misplaced records of `replica` to a file in the directory of `engine`, and removes them
/// once that is durable. The file is named after `boot`.
pub(crate) fn set_aside_leftovers(
    replica: &Replica,
    engine: &Lsm,
    boot: u64,
) -> Result<(), ReplicaError> {
    let trees = replica.misplaced_trees();
    if trees.is_empty() {
        return Ok(());
    }
    write_commands(engine, &boot.to_string(), "records of other nodes' keys", |each| {
        replica.misplaced_records(each)
    })?;
    for tree in trees {
        let mut after = None;
        while let (_, Some(last)) = replica.remove_misplaced(tree, after.as_ref())? {
            after = Some(last);
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::path::Path;
    use std::sync::Arc;

    use bytes::{Bytes, BytesMut};
    use tokio_util::codec::Decoder;

    use super::*;
    use crate::backup::set_aside::BUFFER_BYTES;
    use crate::cluster::placement::Placement;
    use crate::replication::version::test_records::{lww, node};
    use crate::replication::version::{Actor, RECORD_BYTES};
    use crate::storage::lsm::Options;
    use crate::storage::lsm::vfs::{ModelDisk, Remains};
    use resp::{Limits, RequestDecoder};

    /// Returns the placement of the first of two nodes, with `n` replicas of each key.
    fn placement(n: usize) -> Arc<Placement> {
        let config = format!(
            "{{cluster: demo, node: n1, data: data, default: {{policy: lww, n: {n}, r: 1, w: 1}}, \
             members: [{{node: n1, client: '127.0.0.1:1', peer: '127.0.0.1:2'}}, \
             {{node: n2, client: '127.0.0.1:3', peer: '127.0.0.1:4'}}]}}"
        );
        Arc::new(Placement::new(&serde_yaml::from_str(&config).unwrap()).unwrap())
    }

    fn open(disk: &Arc<ModelDisk>, placement: &Arc<Placement>) -> (Replica, Arc<Lsm>) {
        let options = Options::for_memtable(256 * 1024);
        let engine = Arc::new(Lsm::open_on(disk.clone(), Path::new("data"), options).unwrap());
        let actor = Actor::new(node("n1"), 1);
        (Replica::open(engine.clone(), placement.clone(), actor, RECORD_BYTES).unwrap(), engine)
    }

    /// Two values fill the buffer.
    fn value_of(key: &Bytes) -> String {
        format!("{key:?}{}", "v".repeat(BUFFER_BYTES / 2))
    }

    /// Returns the disk of a node that holds `keys`.
    async fn disk_with(keys: &BTreeSet<Bytes>) -> Arc<ModelDisk> {
        let (disk, placement) = (Arc::new(ModelDisk::new()), placement(2));
        let (replica, _engine) = open(&disk, &placement);
        for key in keys {
            let record = lww(1, "n1", 1, Some(&value_of(key)));
            replica.join(placement.home(key), key, record).await.unwrap();
        }
        disk
    }

    /// Returns the keys that the files on `disk` restore.
    fn restorable(disk: &ModelDisk) -> BTreeSet<Bytes> {
        let mut keys = BTreeSet::new();
        for (path, bytes) in disk.files() {
            let mut rest = BytesMut::from(&bytes[..]);
            while path.extension().is_some_and(|it| it == "resp") && !rest.is_empty() {
                let command = RequestDecoder::new(Limits::default()).decode(&mut rest).unwrap();
                let words = command.expect("no command is cut short");
                assert!(words[0] == "KV.RESTORE" && words[2..] == [value_of(&words[1])]);
                keys.insert(words[1].clone());
            }
        }
        keys
    }

    #[tokio::test]
    async fn a_power_loss_at_any_step_loses_no_misplaced_record() {
        let placement = placement(1);
        let keys = (0..).map(|number| Bytes::from(format!("k{number}")));
        let keys: BTreeSet<Bytes> = keys.filter(|it| !placement.home(it).is_mine).take(3).collect();
        let before = disk_with(&keys).await.durable_files();
        for steps in 0..100 {
            let disk = Arc::new(ModelDisk::from_files(before.clone()));
            let (replica, engine) = open(&disk, &placement);
            disk.cut_after(disk.operations() + steps);
            let is_done = set_aside_leftovers(&replica, &engine, 1).is_ok();
            for remains in Remains::all() {
                let disk = Arc::new(disk.after_power_loss(remains));
                let (replica, engine) = open(&disk, &placement);
                set_aside_leftovers(&replica, &engine, 2).unwrap();
                assert_eq!(restorable(&disk), keys, "after {steps} steps; {remains}");
                assert_eq!(replica.misplaced(), 0);
            }
            if is_done {
                return;
            }
        }
        panic!("100 steps did not set three records aside");
    }
}
