//! Generates freshness probes: each key is written once, and read once after the acknowledgement.
//!
//! No other write or read repair can then affect what the read returns. Each operation reads a given
//! waiting key with a chance of one in `keys`. With Poisson arrivals, the time between acknowledgement
//! and read is therefore about exponential, with a mean of `keys / rate`.

use checker::{Event, Function, Kind, Value};
use rand::RngExt;
use rand::rngs::ChaCha8Rng;

use crate::generator::{Generator, Invocation};

pub(crate) struct WriteOnce {
    rng: ChaCha8Rng,
    keyspace: String,
    keys: usize,
    writes: u64,
    /// Keys whose write was acknowledged.
    unread: Vec<String>,
}

impl WriteOnce {
    pub(crate) const READ_RATIO: f64 = 0.5;

    pub(crate) fn new(rng: ChaCha8Rng, keyspace: &str, keys: usize) -> WriteOnce {
        WriteOnce { rng, keyspace: keyspace.to_owned(), keys, writes: 0, unread: Vec::new() }
    }
}

impl Generator for WriteOnce {
    fn next(&mut self, _worker: u32) -> Option<Invocation> {
        let index = self.rng.random_range(0..self.keys.max(self.unread.len()));
        if index < self.unread.len() {
            let key = self.unread.swap_remove(index);
            return Some(Invocation { f: Function::Read, key, value: Value::Nil });
        }
        self.writes += 1;
        let key = format!("{}:{}", self.keyspace, self.writes);
        Some(Invocation { f: Function::Write, key, value: Value::Int(1) })
    }

    fn observe(&mut self, event: &Event) {
        if event.kind == Kind::Ok && event.f == Function::Write {
            self.unread.extend(event.key.clone());
        }
    }
}

#[cfg(test)]
mod tests {
    use rand::SeedableRng;
    use serde_json::json;

    use super::*;

    #[test]
    fn only_acknowledged_writes_are_read_and_only_once() {
        let mut generator = WriteOnce::new(ChaCha8Rng::seed_from_u64(1), "k", 3);
        for kind in ["invoke", "fail", "info", "ok"] {
            let key = generator.next(0).unwrap().key;
            let event = json!({ "time": 0, "process": 0, "type": kind, "f": "write", "key": key });
            generator.observe(&serde_json::from_str(&event.to_string()).unwrap());
        }
        let reads = (0..100).filter_map(|_| generator.next(0)).filter(Invocation::is_read_only);
        assert_eq!(reads.map(|read| read.key).collect::<Vec<_>>(), ["k:4"]);
    }
}
