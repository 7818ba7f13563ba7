//! Sets aside records that release 0.1.0 left behind when `n`, the members or their weights
//! changed.
//!
//! That release kept them on nodes that were no longer replicas of their keys, did not use them for
//! reads, and reaped tombstones without asking those nodes. So some of these keys may have been
//! deleted since, and handing the records to the current replicas would bring them back. Instead,
//! the first start of a later release writes them as commands to a file in the data directory, from
//! which an operator can restore them, and removes them.
//!
//! ```text
//! redis-cli -p PORT --pipe < DIR/set-aside-1766268000000000.resp
//! ```

use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::path::Path;

use crate::replication::replica::{Replica, ReplicaError};
use crate::storage::engine::EngineError;
use crate::storage::lsm::{Directory, Lsm};

/// Writes all misplaced records of `replica` to a file in the data directory `path`, and removes
/// them. The file is named after `boot`.
pub(super) fn set_aside(
    replica: &Replica,
    engine: &Lsm,
    path: &Path,
    boot: u64,
) -> Result<(), ReplicaError> {
    let trees = replica.misplaced_trees();
    if trees.is_empty() {
        return Ok(());
    }
    let path = path.join(format!("set-aside-{boot}.resp"));
    let mut out = BufWriter::new(File::create(&path).map_err(EngineError::io("create", &path))?);
    let mut records = 0_u64;
    replica.misplaced_records(|key, record| {
        let values = record.values();
        if !values.is_empty() {
            // A key that has been written since keeps its newer value.
            let words = [&b"KV.RESTORE"[..], key].into_iter();
            let words: Vec<&[u8]> = words.chain(values.iter().map(|value| &value[..])).collect();
            put(&mut out, &words).map_err(EngineError::io("write", &path))?;
        }
        records += 1;
        Ok(())
    })?;
    let synced =
        out.into_inner().map_err(io::IntoInnerError::into_error).and_then(|file| file.sync_all());
    synced.map_err(EngineError::io("sync", &path))?;
    engine.tree().change_directory(Directory::sync)?;
    tracing::warn!(
        records,
        "the release before left records of other nodes' keys here; they are set aside in {}",
        path.display()
    );
    for tree in trees {
        let mut after = None;
        while let (_, Some(last)) = replica.remove_misplaced(tree, after.as_ref())? {
            after = Some(last);
        }
    }
    Ok(())
}

/// Writes a command as clients send it.
fn put(out: &mut impl Write, words: &[&[u8]]) -> io::Result<()> {
    write!(out, "*{}\r\n", words.len())?;
    for word in words {
        write!(out, "${}\r\n", word.len())?;
        out.write_all(word)?;
        out.write_all(b"\r\n")?;
    }
    Ok(())
}
