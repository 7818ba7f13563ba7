//! Detects a data directory that was restored from a copy of its files.
//!
//! No copy preserves a file's birth time, and `chmod`, `chown` and `touch` do not change it. The file
//! `SEAL` contains its own birth time, and is replaced whenever the data changes:
//!
//! ```text
//! birth time in nanoseconds, " ", number of the node's start, " ", last durable sequence of the log, padding, "\n"
//! ```
//!
//! A restore thus leaves an old text in a younger file, whether it creates files or overwrites them. The
//! seal is not synced: a power loss leaves a valid one, or an unreadable one that proves nothing.

use std::fs::{self, File, Metadata};
use std::io::{self, Write};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant, UNIX_EPOCH};

use tokio::task::spawn_blocking;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use crate::cluster::identity::Identity;
use crate::storage::lsm::{Lsm, Tree};

/// The name of the file by which a node recognises a restored data directory.
pub const SEAL_FILE: &str = "SEAL";
/// The shortest time between two replacements. A copy from within it may go unnoticed.
const RENEWAL_INTERVAL: Duration = Duration::from_millis(50);
/// Seals of one second differ in length, because rsync skips a file whose size and second match.
const PADDINGS: usize = 64;

/// The contents of the file.
struct Contents {
    birth_nanos: u64,
    boot: u64,
    durable_sequence: u64,
}

impl Contents {
    fn read(directory: &Path) -> Option<Contents> {
        let text = fs::read_to_string(directory.join(SEAL_FILE)).ok()?;
        let mut words = text.strip_suffix('\n')?.split(' ');
        let mut next = || words.next()?.parse().ok();
        Some(Contents { birth_nanos: next()?, boot: next()?, durable_sequence: next()? })
    }
}

/// Whether the files in `directory` are a copy, which may lack acknowledged writes.
pub(super) fn is_restored(directory: &Path, identity: &Identity) -> bool {
    let birth = fs::metadata(directory.join(SEAL_FILE)).and_then(|it| birth_nanos(&it));
    match (Contents::read(directory), birth) {
        (Some(seal), Ok(birth)) => seal.birth_nanos != birth || seal.boot > identity.boot,
        _ => identity.lock_ctime.is_some_and(|it| Some(it) != lock_ctime(directory)),
    }
}

/// Whether the log of `engine` ends before writes that were durable when the seal was written.
pub(super) fn has_lost_writes(directory: &Path, engine: &Lsm) -> bool {
    Contents::read(directory)
        .is_some_and(|it| it.durable_sequence > engine.tree().durable_sequence())
}

/// See [`Identity::lock_ctime`].
pub(super) fn lock_ctime(directory: &Path) -> Option<i64> {
    let lock = fs::metadata(directory.join("LOCK")).ok()?;
    Some(lock.ctime().wrapping_mul(1_000_000_000).wrapping_add(lock.ctime_nsec()))
}

fn birth_nanos(file: &Metadata) -> io::Result<u64> {
    let since_epoch = file.created()?.duration_since(UNIX_EPOCH).map_err(io::Error::other)?;
    Some(since_epoch.as_nanos() as u64)
        .filter(|it| *it > 0)
        .ok_or(io::ErrorKind::Unsupported.into())
}

/// Replaces the seal now, and before `engine` changes a file. *Requires* that `identity.yaml` has
/// recorded any distrust, whose evidence this destroys.
pub(super) fn maintain(engine: &Lsm, directory: &Path, boot: u64) {
    if fs::metadata(directory).and_then(|it| birth_nanos(&it)).is_err() {
        return tracing::info!("without birth times of files, a restore with rsync goes unnoticed");
    }
    let mut seal = Seal { directory: directory.to_owned(), boot, renewals: 0, due: Instant::now() };
    seal.renew_if_due(engine.tree());
    let seal = Mutex::new(seal);
    let renew =
        move |tree: &Tree| seal.lock().unwrap_or_else(PoisonError::into_inner).renew_if_due(tree);
    engine.tree().set_change_hook(Box::new(renew));
}

/// Replaces the seal after the last of a series of writes too, so that a start notices if the log has lost them.
pub(super) async fn follow_log(engine: Arc<Lsm>, stop: CancellationToken) {
    let mut sealed = engine.tree().durable_sequence();
    let mut previous = sealed;
    while stop.run_until_cancelled(sleep(2 * RENEWAL_INTERVAL)).await.is_some() {
        let durable = engine.tree().durable_sequence();
        if durable == previous && durable > sealed {
            let engine = engine.clone();
            spawn_blocking(move || engine.tree().announce_change()).await.ok();
            sealed = durable;
        }
        previous = durable;
    }
}

struct Seal {
    directory: PathBuf,
    boot: u64,
    renewals: usize,
    due: Instant,
}

impl Seal {
    fn renew_if_due(&mut self, tree: &Tree) {
        if Instant::now() < self.due {
            return;
        }
        if let Err(error) = self.replace(tree.durable_sequence()) {
            tracing::debug!("failed to replace {SEAL_FILE}: {error}");
        }
        (self.renewals, self.due) = (self.renewals + 1, Instant::now() + RENEWAL_INTERVAL);
    }

    fn replace(&self, durable_sequence: u64) -> io::Result<()> {
        let path = self.directory.join(SEAL_FILE);
        let temporary = path.with_extension("tmp");
        let mut file =
            File::options().write(true).create(true).truncate(true).mode(0o600).open(&temporary)?;
        let (birth, padding) =
            (birth_nanos(&file.metadata()?)?, " ".repeat(self.renewals % PADDINGS));
        file.write_all(format!("{birth} {} {durable_sequence}{padding}\n", self.boot).as_bytes())?;
        let old = File::options().write(true).open(&path);
        fs::rename(temporary, path)?;
        match old {
            // A hard link, as `cp -l` makes, would keep the old seal valid.
            Ok(mut old) if old.metadata()?.nlink() > 0 => old.write_all(b"0"),
            _ => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use bytes::Bytes;

    use super::*;
    use crate::cluster::identity::State;
    use crate::cluster::ring::NodeId;
    use crate::cluster::topology::Topology;
    use crate::storage::engine::Batch;
    use crate::storage::lsm::Options;

    /// Copies a directory in use, writes to it, and runs `script`. Returns whether it then counts as restored.
    fn is_restored_after(script: &str) -> bool {
        let home = tempfile::tempdir().unwrap();
        let shell = |line: &str| {
            assert!(
                Command::new("sh")
                    .args(["-ec", line])
                    .current_dir(&home)
                    .status()
                    .unwrap()
                    .success()
            );
        };
        let data = home.path().join("data");
        let engine = Lsm::open(&data, Options::default()).unwrap();
        let first =
            Identity::first("c", NodeId::new("n1").unwrap(), State::Settled, Topology::default());
        maintain(&engine, &data, first.boot);
        assert!(data.join(SEAL_FILE).exists(), "TMPDIR needs a file system with birth times");
        shell("cp -a data copy; cp -al data links");
        let identity = Identity { lock_ctime: lock_ctime(&data), ..first };
        for _ in 0..2 {
            std::thread::sleep(RENEWAL_INTERVAL);
            engine.commit(Batch { entries: vec![("k".into(), Some(Bytes::new()))] }).unwrap();
        }
        drop(engine);
        shell(script);
        is_restored(&data, &identity)
            || has_lost_writes(&data, &Lsm::open(&data, Options::default()).unwrap())
    }

    #[test]
    #[ignore = "slow tier"]
    fn every_restore_of_files_is_detected() {
        for script in [
            "rsync -a --delete copy/ data/",
            "rsync -a --inplace copy/ data/",
            "rsync -rc copy/ data/",
            "cp -a copy/log-* data",
            "rm -r data; mv links data",
            "cp -a copy/. data",
            "cp copy/* data",
            "tar -cC copy . | tar -xC data",
            "rm -r data; mv copy data",
            "rm -r data; cp -r copy data; rm data/SEAL",
        ] {
            assert!(is_restored_after(script), "{script}");
        }
    }

    #[test]
    #[ignore = "slow tier"]
    fn a_change_of_metadata_is_no_restore() {
        for script in [
            "chmod -R u+r data",
            "chown -R $(id -u) data",
            "touch -d yesterday data/*",
            "cp -al data more",
            "mv data away; mv away data",
            "rsync -a data/ now/; rsync -a --delete now/ data/",
            ": > data/SEAL",
        ] {
            assert!(!is_restored_after(script), "{script}");
        }
    }
}
