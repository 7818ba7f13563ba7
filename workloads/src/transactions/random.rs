//! Generates random transactions on a few keys at a time: the workloads `append` and `rw-register`.
//!
//! The values of a key ascend from one. After its share of writes a key is replaced by a new one,
//! because every read of a list returns all of it.

use checker::Event;
use rand::RngExt;
use rand::rngs::ChaCha8Rng;

use super::micro_op::{Action, MicroOp, transaction};
use crate::generator::{Generator, Invocation};

/// The shape of random transactions.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Mix {
    /// What a step does if it does not read.
    pub(super) write: Action,
    pub(super) keys: u64,
    pub(super) writes_per_key: u64,
    pub(super) max_length: u64,
    pub(super) read_ratio: f64,
}

pub(super) struct RandomGenerator {
    rng: ChaCha8Rng,
    database: String,
    mix: Mix,
    /// The keys in use, each with its number of writes so far.
    active: Vec<(i64, u64)>,
    next_key: i64,
}

impl RandomGenerator {
    pub(super) fn new(rng: ChaCha8Rng, database: String, mix: Mix) -> RandomGenerator {
        let next_key = mix.keys.cast_signed();
        let active = (0..next_key).map(|key| (key, 0)).collect();
        RandomGenerator { rng, database, mix, active, next_key }
    }

    fn draw(&mut self, read_ratio: f64) -> Invocation {
        let length = self.rng.random_range(1..=self.mix.max_length);
        let ops: Vec<MicroOp> = (0..length).map(|_| self.step(read_ratio)).collect();
        transaction(&self.database, ops)
    }

    fn step(&mut self, read_ratio: f64) -> MicroOp {
        let slot = self.rng.random_range(0..self.active.len());
        let (key, writes) = &mut self.active[slot];
        if self.rng.random_bool(read_ratio) {
            return MicroOp::read(*key);
        }
        // A full key stays until the next write, so that its last value can still be read.
        if *writes == self.mix.writes_per_key {
            (*key, *writes) = (self.next_key, 0);
            self.next_key += 1;
        }
        *writes += 1;
        MicroOp { action: self.mix.write, ..MicroOp::write(*key, writes.cast_signed()) }
    }
}

impl Generator for RandomGenerator {
    fn next(&mut self, _worker: u32) -> Option<Invocation> {
        Some(self.draw(self.mix.read_ratio))
    }

    fn next_read(&mut self, _worker: u32) -> Option<Invocation> {
        Some(self.draw(1.0))
    }

    fn observe(&mut self, _event: &Event) {}
}
