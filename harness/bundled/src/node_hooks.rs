//! Injects faults inside a node of the bundled store: its clock and file layer follow the harness's control files.

use std::io;
use std::path::Path;
use std::sync::Arc;

use sandbox::clock::ClockReader;
use sandbox::disk::FaultyDisk;
use store::clock::Clock;
use store::storage::lsm::vfs::Vfs;
use store_cli::TestHooks;

/// Connects a node to the control files that faults write.
pub struct NodeHooks;

impl TestHooks for NodeHooks {
    const MARKS_VARIABLE: &str = cluster::marks::VARIABLE;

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
