//! Runs inside a bundled-store node, and replaces its clock and file system with versions that can simulate faults.

use std::io;
use std::path::Path;
use std::sync::Arc;

use sandbox::clock::ClockReader;
use sandbox::disk::FaultyDisk;
use store::clock::Clock;
use store::storage::lsm::vfs::Vfs;
use store_cli::TestHooks;

/// Creates the faulty clock and file system. The harness tells each its current faults through the path `control`.
pub struct NodeHooks;

impl TestHooks for NodeHooks {
    /// The environment variable that names the file in which the node counts *marks* (code paths that it has reached).
    const MARKS_VARIABLE: &str = cluster::marks::MARKS_PATH_VARIABLE;

    fn skewed_clock(control: &Path) -> io::Result<Arc<dyn Clock>> {
        Ok(Arc::new(SkewedClock(ClockReader::follow(control)?)))
    }

    fn faulty_disk(data: &Path, control: &Path) -> io::Result<Arc<dyn Vfs>> {
        Ok(Arc::new(FaultyDisk::open(data, control)?))
    }
}

#[derive(Debug)]
struct SkewedClock(ClockReader);

impl Clock for SkewedClock {
    fn micros(&self) -> u64 {
        self.0.micros()
    }
}
