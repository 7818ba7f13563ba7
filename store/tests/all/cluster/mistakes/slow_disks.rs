//! Changes on disks where one vote takes most of a second, and a decision longer than a handshake may.

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use store::Machine;
use store::peer::message::{Answer, Ask, TellHoldings};
use store::storage::lsm::vfs::{Lock, SystemDisk, Vfs, VfsFile};

use super::{assert_healthy, cluster_with, eventually, fill};

/// A disk that is slow to replace a file.
#[derive(Debug)]
struct SlowDisk;

impl Vfs for SlowDisk {
    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        std::thread::sleep(Duration::from_millis(600));
        SystemDisk.rename(from, to)
    }

    fn create(&self, path: &Path) -> io::Result<Arc<dyn VfsFile>> {
        SystemDisk.create(path)
    }

    fn open(&self, path: &Path) -> io::Result<Arc<dyn VfsFile>> {
        SystemDisk.open(path)
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        SystemDisk.remove(path)
    }

    fn list(&self, path: &Path) -> io::Result<Vec<String>> {
        SystemDisk.list(path)
    }

    fn create_directory(&self, path: &Path) -> io::Result<()> {
        SystemDisk.create_directory(path)
    }

    fn sync_directory(&self, path: &Path) -> io::Result<()> {
        SystemDisk.sync_directory(path)
    }

    fn lock(&self, path: &Path) -> io::Result<Option<Box<dyn Lock>>> {
        SystemDisk.lock(path)
    }
}

#[tokio::test]
#[ignore = "slow tier"]
async fn a_node_joins_although_its_handshakes_time_out_during_the_decision() {
    let mut fleet = cluster_with("", 3, 2).await;
    let keys = fill(&fleet, "k").await;
    for node in [1, 2] {
        fleet.stop(node).await;
        fleet.begin_on(Machine { disk: Arc::new(SlowDisk), ..Machine::default() }, node).await;
    }
    fleet.ask_to_join(3, 1).await;
    let adopted =
        async || match fleet.ask_as_peer(3, 1, Ask::Holdings(TellHoldings::default())).await {
            Ok(Answer::Holdings(holdings)) => Ok(holdings.adopted_ms),
            other => Err(other),
        };
    assert!(
        eventually("holdings", adopted).await.is_some(),
        "others count old requests from then on"
    );
    fleet.begin(3).await;
    assert_healthy(&fleet, &[1, 2, 3], &keys).await;
}
