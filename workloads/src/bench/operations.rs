//! Draws the operations of a benchmark.
//!
//! Records are numbered in the order of their insertion. Other operations choose only among those up to which every
//! insert was acknowledged, and an insert that failed is drawn again. So a read that finds nothing says something about
//! the store.

use std::collections::BTreeSet;

use rand::RngExt as _;
use rand::rngs::ChaCha8Rng;
use rand_distr::Zipf;

use super::{KeyDistribution, Kind, Mix, Request};

/// The exponent of Zipf's distribution, and the longest scan, as in YCSB.
const SKEW: f64 = 0.99;
const SCAN_MAX: u64 = 100;
/// `zipfian` draws from this many ranks and folds them onto the records, as YCSB's
/// `ScrambledZipfianGenerator` does. So the hottest record gets about 3.8 %, however large the table is.
const ZIPFIAN_RANKS: f64 = 1e10;
/// A prime above every number of records. Multiplying by it permutes them, which scatters the popular ones.
const SCATTER: u64 = 4_294_967_311;

/// An operation, with its first request.
#[derive(Clone, Copy, Debug)]
pub struct Operation {
    /// Its kind.
    pub kind: Kind,
    /// The request that is to be sent, or in flight.
    pub request: Request,
}

/// An endless source of operations.
pub struct Operations {
    mix: Mix,
    distribution: KeyDistribution,
    random: ChaCha8Rng,
    ranks: Zipf<f64>,
    /// How many records are loaded before the benchmark.
    initial: u64,
    /// All records below this number are stored.
    stored: u64,
    /// Stored records above that.
    ahead: BTreeSet<u64>,
    /// The first record whose insert was never drawn.
    fresh: u64,
    failed: BTreeSet<u64>,
}

impl Operation {
    /// Returns the rest of the operation once its request has succeeded, if there is any.
    pub fn second_request(self) -> Option<Operation> {
        match (self.kind, self.request) {
            (Kind::ReadModifyWrite, Request::Get(record)) => {
                Some(Operation { request: Request::Put(record), ..self })
            }
            _ => None,
        }
    }
}

impl Operations {
    /// Creates the source for an empty store, into which `records` are to be loaded. *Requires* at least one.
    pub fn new(
        mix: Mix,
        distribution: KeyDistribution,
        records: u32,
        random: ChaCha8Rng,
    ) -> Operations {
        let ranks =
            if distribution == KeyDistribution::Zipfian { ZIPFIAN_RANKS } else { records.into() };
        let ranks = Zipf::new(ranks, SKEW).expect("there is at least one record");
        let (initial, ahead, failed) = (records.into(), BTreeSet::new(), BTreeSet::new());
        Operations { mix, distribution, random, ranks, initial, stored: 0, ahead, fresh: 0, failed }
    }

    /// Treats the initial records as stored. *Requires* that no operation was drawn yet.
    pub fn assume_loaded(&mut self) {
        (self.stored, self.fresh) = (self.initial, self.initial);
    }

    /// Returns how many of the initial records are not stored yet.
    pub fn unloaded(&self) -> u64 {
        self.initial.saturating_sub(self.stored + self.ahead.len() as u64)
    }

    /// Returns the insert of an initial record, unless all are stored or in flight.
    pub fn load(&mut self) -> Option<Operation> {
        (self.fresh < self.initial || !self.failed.is_empty()).then(|| self.insert())
    }

    /// Draws an operation. *Requires* that the initial records are stored.
    pub fn draw(&mut self) -> Operation {
        let kind = self.mix.draw(&mut self.random);
        let request = match kind {
            Kind::Insert => return self.insert(),
            Kind::Read | Kind::ReadModifyWrite => Request::Get(self.record()),
            Kind::Update => Request::Put(self.record()),
            Kind::CompareAndSet => Request::CompareAndSet(self.record()),
            Kind::Scan => {
                let first = self.record();
                let end = self.stored.min(first + self.random.random_range(1..=SCAN_MAX));
                Request::Scan { first, end }
            }
        };
        Operation { kind, request }
    }

    /// Takes note of how an operation ended.
    pub fn complete(&mut self, operation: Operation, is_ok: bool) {
        let (Kind::Insert, Request::Put(record)) = (operation.kind, operation.request) else {
            return;
        };
        if is_ok { &mut self.ahead } else { &mut self.failed }.insert(record);
        while self.ahead.remove(&self.stored) {
            self.stored += 1;
        }
    }

    fn insert(&mut self) -> Operation {
        let record = self.failed.pop_first().unwrap_or(self.fresh);
        self.fresh = self.fresh.max(record + 1);
        Operation { kind: Kind::Insert, request: Request::Put(record) }
    }

    fn record(&mut self) -> u64 {
        let mut rank = || self.random.sample(self.ranks) as u64;
        match self.distribution {
            KeyDistribution::Zipfian => {
                rank() % self.initial * (SCATTER % self.initial) % self.initial
            }
            KeyDistribution::Latest => self.stored - rank().min(self.initial),
            KeyDistribution::Uniform => self.random.random_range(0..self.stored),
        }
    }
}

#[cfg(test)]
mod tests {
    use rand::SeedableRng as _;

    use super::*;

    fn loaded(mix: &str, distribution: KeyDistribution) -> Operations {
        let random = ChaCha8Rng::seed_from_u64(1);
        let mut operations = Operations::new(mix.parse().unwrap(), distribution, 100, random);
        while let Some(insert) = operations.load() {
            operations.complete(insert, true);
        }
        operations
    }

    /// Returns how often each record is read by 100,000 operations.
    fn reads(operations: &mut Operations) -> [u32; 102] {
        let mut counts = [0; 102];
        for _ in 0..100_000 {
            if let Request::Get(record) = operations.draw().request {
                counts[record as usize] += 1;
            }
        }
        counts
    }

    #[test]
    fn kinds_and_records_are_as_frequent_as_asked() {
        let uniform = reads(&mut loaded("b", KeyDistribution::Uniform));
        assert!(uniform.iter().sum::<u32>().abs_diff(95_000) < 300);
        assert!(uniform[..100].iter().all(|count| count.abs_diff(950) < 130), "{uniform:?}");
        // The sum of k^-0.99 up to 100 is 5.295: the first gets 18.9 %, the second 9.5 %, the last 0.2 %.
        let latest = reads(&mut loaded("c", KeyDistribution::Latest));
        assert!(latest[99].abs_diff(18_900) < 500 && latest[98].abs_diff(9_500) < 400);
        assert!(latest[0].abs_diff(200) < 60, "{latest:?}");
        // Up to 10^10 the sum is 26.469: 3.8 % and 1.9 %, and each record gets 0.8 % from later ranks.
        let mut zipfian = reads(&mut loaded("c", KeyDistribution::Zipfian));
        zipfian[..100].sort_unstable();
        assert!(zipfian[99].abs_diff(4_600) < 250 && zipfian[98].abs_diff(2_700) < 200);
        assert!(zipfian[0].abs_diff(800) < 100, "{zipfian:?}");
    }

    #[test]
    fn a_record_is_read_only_after_all_inserts_up_to_it_were_acknowledged() {
        let mut operations = loaded("c", KeyDistribution::Latest);
        let (first, second) = (operations.insert(), operations.insert());
        operations.complete(second, true);
        operations.complete(first, false);
        assert_eq!(reads(&mut operations)[100..], [0, 0]);
        let again = operations.insert();
        assert_eq!(again.request, Request::Put(100));
        operations.complete(again, true);
        assert!(reads(&mut operations)[101] > 18_000);
    }
}
