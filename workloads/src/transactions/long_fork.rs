//! Generates the workload `long-fork`: each write sets a new key, and each read takes the latest keys.
//!
//! ```text
//! T1 w(1)    T3 reads key 1, but not key 2
//! T2 w(2)    T4 reads key 2, but not key 1
//! ```
//!
//! Writes never conflict, so many commit at the same time. The window of keys slides with the writes,
//! so every read covers the writes in flight, which fixed groups of keys would split.

use rand::RngExt;
use rand::rngs::ChaCha8Rng;

use super::micro_op::{MicroOp, transaction};
use crate::generator::{Generator, Invocation};

pub(super) struct LongForkGenerator {
    pub(super) rng: ChaCha8Rng,
    pub(super) database: String,
    /// The number of keys that a read takes.
    pub(super) window: i64,
    pub(super) read_ratio: f64,
    pub(super) next_key: i64,
}

impl Generator for LongForkGenerator {
    fn next(&mut self, worker: u32) -> Option<Invocation> {
        if self.rng.random_bool(self.read_ratio) {
            return self.next_read(worker);
        }
        self.next_key += 1;
        Some(transaction(&self.database, [MicroOp::write(self.next_key - 1, 1)]))
    }

    fn next_read(&mut self, _worker: u32) -> Option<Invocation> {
        let first = (self.next_key - self.window).max(0);
        Some(transaction(&self.database, (first..first + self.window).map(MicroOp::read)))
    }
}
