//! Former paths and method names of the cluster.

use ::sandbox::disk::{Erased, FilePattern};
use ::sandbox::network::grudge::Grudge;
pub use ::sandbox::{disk, doctor, isolation as sandbox, process};
use anyhow::Result;

use super::{Cluster, Dropped};
use crate::plan::fault::Impaired;
pub use crate::targets::bundled::control;

/// Clock skew.
pub mod skew {
    pub use ::sandbox::clock::*;

    pub use crate::targets::bundled::clock::SkewedClock;
}

#[doc(hidden)]
impl Cluster {
    pub async fn start_again(&mut self, names: &[String]) -> Result<()> {
        self.restart(names).await
    }

    pub fn cut(&mut self, fault: u64, grudge: &Grudge) -> Result<()> {
        self.links.partition(fault, grudge)
    }

    pub fn mend(&mut self, fault: u64) -> Result<()> {
        self.links.heal_partition(fault)
    }

    pub fn impair(&mut self, fault: u64, what: &Impaired) -> Result<()> {
        self.links.impair(fault, what)
    }

    pub fn dropped(&mut self) -> Result<Dropped> {
        self.links.dropped()
    }

    pub fn erase(&mut self, name: &str) -> Result<Erased> {
        self.disk(name)?.erase()
    }

    pub fn count_on_disk(&mut self, name: &str) -> Result<usize> {
        self.disk(name)?.count_entries()
    }

    pub fn count_file_operations(&mut self, node: &str, pattern: &FilePattern) -> Result<u64> {
        self.disk(node)?.count_operations(pattern)
    }
}
