//! Generates the workload `write-skew`: two transactions in a row read the same new pair of keys, and
//! each writes one of the two.
//!
//! ```text
//! T1  r(0) r(1) w(0)
//! T2  r(0) r(1) w(1)
//! ```
//!
//! In a serial order the later one sees the write of the earlier. Under snapshot isolation both can
//! commit without seeing the other, because they write different keys.

use super::micro_op::{MicroOp, transaction};
use crate::generator::{Generator, Invocation};

pub(super) struct WriteSkewGenerator {
    pub(super) database: String,
    pub(super) next_key: i64,
}

fn read_pair(key: i64) -> [MicroOp; 2] {
    let first = key - key % 2;
    [first, first + 1].map(MicroOp::read)
}

impl Generator for WriteSkewGenerator {
    fn next(&mut self, _worker: u32) -> Option<Invocation> {
        let key = self.next_key;
        self.next_key += 1;
        let ops = read_pair(key).into_iter().chain([MicroOp::write(key, 1)]);
        Some(transaction(&self.database, ops))
    }

    fn next_read(&mut self, _worker: u32) -> Option<Invocation> {
        Some(transaction(&self.database, read_pair((self.next_key - 1).max(0))))
    }
}
