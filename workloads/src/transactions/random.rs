//! Generates random transactions on a few keys at a time: the workloads `append`, `rw-register` and
//! `predicate`.
//!
//! The values of a key ascend from one. After its share of writes a key is replaced by a new one,
//! because every read of a list returns all of it.
//!
//! In `predicate`, a key of this generator is a value that rows share. A read selects those rows, and a write
//! inserts another.

use checker::Event;
use rand::RngExt;
use rand::rngs::ChaCha8Rng;

use super::micro_op::{Action, MicroOp, decode, transaction};
use crate::generator::{Generator, Invocation};

/// The shapes that a varying mix cycles through, as divisors of `keys`, `writes_per_key` and `max_length`.
/// Most have few and short-lived keys, because databases treat conflicts on new rows differently from those
/// on existing ones.
const SHAPES: [[u64; 3]; 6] = [[2, 4, 1], [2, 8, 1], [1, 1, 1], [2, 4, 1], [4, 8, 1], [4, 2, 2]];
const TRANSACTIONS_PER_SHAPE: usize = 250;
/// The limit of `writes_per_key`. The rows with the value 7 are 7000, 7001, and so on.
pub(super) const WRITES_PER_KEY_MAX: u64 = 1000;

#[derive(Clone, Copy, Debug)]
pub(crate) struct Mix {
    pub(super) read: Action,
    /// What a step does if it does not read.
    pub(super) write: Action,
    pub(super) keys: u64,
    pub(super) writes_per_key: u64,
    pub(super) max_length: u64,
    pub(super) read_ratio: f64,
    pub(super) varying: bool,
}

impl Mix {
    fn at(self, number: usize) -> Mix {
        if !self.varying {
            return self;
        }
        let [keys, writes, length] = SHAPES[number / TRANSACTIONS_PER_SHAPE % SHAPES.len()];
        Mix {
            keys: self.keys.div_ceil(keys),
            writes_per_key: self.writes_per_key.div_ceil(writes),
            max_length: self.max_length.div_ceil(length),
            ..self
        }
    }
}

pub(super) struct RandomGenerator {
    rng: ChaCha8Rng,
    database: String,
    mix: Mix,
    /// The keys in use, each with its number of writes so far.
    active: Vec<(i64, u64)>,
    next_key: i64,
    generated: usize,
}

impl RandomGenerator {
    pub(super) fn new(rng: ChaCha8Rng, database: String, mix: Mix) -> RandomGenerator {
        let next_key = mix.keys.cast_signed();
        let active = (0..next_key).map(|key| (key, 0)).collect();
        RandomGenerator { rng, database, mix, active, next_key, generated: 0 }
    }

    fn draw(&mut self, read_ratio: f64) -> Invocation {
        let mix = Mix { read_ratio, ..self.mix.at(self.generated) };
        self.generated += 1;
        let length = self.rng.random_range(1..=mix.max_length);
        let ops: Vec<MicroOp> = (0..length).map(|_| self.step(mix)).collect();
        transaction(&self.database, ops)
    }

    fn step(&mut self, mix: Mix) -> MicroOp {
        let slot = self.rng.random_range(0..mix.keys as usize);
        let (key, writes) = &mut self.active[slot];
        if self.rng.random_bool(mix.read_ratio) {
            return MicroOp { action: mix.read, ..MicroOp::read(*key) };
        }
        // A full key stays until the next write, so that its last value can still be read.
        if *writes >= mix.writes_per_key {
            (*key, *writes) = (self.next_key, 0);
            self.next_key += 1;
        }
        *writes += 1;
        if mix.read == Action::Select {
            let row = key.cast_unsigned() * WRITES_PER_KEY_MAX + *writes - 1;
            return MicroOp::write(row.cast_signed(), *key);
        }
        MicroOp { action: self.mix.write, ..MicroOp::write(*key, writes.cast_signed()) }
    }
}

/// Returns a transaction that reads the first key which the one in `event` has written.
pub(super) fn read_of_first_write(event: &Event) -> Option<Invocation> {
    let write = decode(&event.value)?.into_iter().find(|step| !step.is_read())?;
    Some(transaction(event.key.as_ref()?, [MicroOp::read(write.key)]))
}

impl Generator for RandomGenerator {
    fn next(&mut self, _worker: u32) -> Option<Invocation> {
        Some(self.draw(self.mix.read_ratio))
    }

    fn next_read(&mut self, _worker: u32) -> Option<Invocation> {
        Some(self.draw(1.0))
    }
}
