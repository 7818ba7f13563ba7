//! Measures the slowest fsync on this machine's disk during a run, so that a slow disk is not blamed on the servers.
//!
//! A thread regularly appends a byte to a file of its own and syncs it. Injected disk faults do not affect the result,
//! because they apply only to the data directory of a node.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::Path;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::Result;
use tokio::sync::watch;

use crate::tasks::{JoinHandle, spawn_blocking};

/// Pause between two fsyncs, long enough not to disturb the nodes.
const PAUSE: Duration = Duration::from_millis(100);

/// A measurement in progress. Dropping it ends the measurement.
pub struct FsyncWatch {
    stop: watch::Sender<bool>,
    thread: JoinHandle<Option<Duration>>,
}

impl FsyncWatch {
    pub(super) fn start(directory: &Path) -> FsyncWatch {
        let directory = directory.to_owned();
        let (stop, stopped) = watch::channel(false);
        FsyncWatch { stop, thread: spawn_blocking(move || slowest_sync(&directory, &stopped)) }
    }

    /// Returns the duration of the slowest fsync, or `None` if none succeeded.
    pub(super) async fn finish(self) -> Result<Option<Duration>> {
        drop(self.stop);
        Ok(self.thread.await?)
    }
}

/// Blocks until `stopped` changes or its sender is dropped. Returns the slowest fsync in `directory`, if any succeeded.
fn slowest_sync(directory: &Path, stopped: &watch::Receiver<bool>) -> Option<Duration> {
    let path = directory.join("sync-watch");
    let mut file = File::create(&path).ok()?;
    // Removed at once, so that an interrupted run leaves no file. The open handle stays usable.
    let _ = fs::remove_file(path);
    let mut slowest = None;
    while let Ok(elapsed) = sync(&mut file) {
        slowest = slowest.max(Some(elapsed));
        if !matches!(stopped.has_changed(), Ok(false)) {
            break;
        }
        thread::sleep(PAUSE);
    }
    slowest
}

fn sync(file: &mut File) -> io::Result<Duration> {
    let start = Instant::now();
    file.write_all(b".")?;
    file.sync_data()?;
    Ok(start.elapsed())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stops_on_a_signal_or_a_dropped_sender_and_leaves_no_file() {
        let directory = tempfile::tempdir().unwrap();
        for sends_stop in [true, false] {
            let (stop, stopped) = watch::channel(false);
            let slowest = thread::scope(|scope| {
                let watcher = scope.spawn(|| slowest_sync(directory.path(), &stopped));
                if sends_stop {
                    stop.send_replace(true);
                }
                drop(stop);
                watcher.join().unwrap()
            });
            assert!(slowest > Some(Duration::ZERO));
            assert_eq!(fs::read_dir(directory.path()).unwrap().count(), 0);
        }
        let (_stop, stopped) = watch::channel(false);
        assert_eq!(slowest_sync(&directory.path().join("missing"), &stopped), None);
    }
}
