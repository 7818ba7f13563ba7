//! The WARS model: whether a read that starts some time after a write's acknowledgement returns that write.
//!
//! Four messages pass between coordinators and each replica: the **w**rite, its **a**cknowledgement, the **r**ead
//! and its re**s**ponse. The write is acknowledged after W acknowledgements. The read is fresh if one of the first
//! R replicas to respond had the write when the read arrived. Times are in milliseconds since the write began.
//!
//! Source: Bailis et al., "Probabilistically Bounded Staleness for Practical Partial Quorums", VLDB 2012.

use rand::RngExt;
use rand::rngs::ChaCha8Rng;

/// A request to one replica.
#[derive(Clone, Copy)]
pub(super) struct Exchange {
    /// When it takes effect there.
    pub(super) applied: f64,
    /// When the coordinator has the reply.
    pub(super) answered: f64,
}

/// Draws the timing of one write and one read. Both list the replicas in the same order.
pub(super) trait Routing {
    fn write(&mut self) -> Vec<Exchange>;
    fn read(&mut self, start: f64) -> Vec<Exchange>;
}

/// Simulates a write, and a read `after_ms` its acknowledgement.
pub(super) fn is_fresh(routing: &mut dyn Routing, r: u8, w: u8, after_ms: f64) -> bool {
    let writes = routing.write();
    let reads = routing.read(quorum_time(&writes, w) + after_ms);
    let end = quorum_time(&reads, r);
    reads
        .iter()
        .zip(&writes)
        .any(|(read, write)| read.answered <= end && write.applied <= read.applied)
}

fn quorum_time(exchanges: &[Exchange], size: u8) -> f64 {
    let mut times: Vec<f64> = exchanges.iter().map(|it| it.answered).collect();
    times.sort_by(f64::total_cmp);
    times[usize::from(size) - 1]
}

pub(super) fn exponential(mean: f64, random: &mut ChaCha8Rng) -> f64 {
    -mean * (1.0 - random.random::<f64>()).ln()
}

/// Draws the random part of a link's delay: exponential, or Pareto (type II) with this `shape`.
pub(super) fn tail(mean: f64, shape: Option<f64>, random: &mut ChaCha8Rng) -> f64 {
    match shape {
        Some(shape) => mean * (shape - 1.0) * exponential(shape.recip(), random).exp_m1(),
        None => exponential(mean, random),
    }
}

type Delay<'a> = &'a dyn Fn(&mut ChaCha8Rng) -> f64;

/// The paper's routing: coordinators hold no replica and ask all `n`, and delays are independent.
pub(super) struct Published<'a> {
    pub(super) n: u8,
    pub(super) write_delay: Delay<'a>,
    pub(super) other_delay: Delay<'a>,
    pub(super) random: &'a mut ChaCha8Rng,
}

impl Published<'_> {
    fn ask_all(&mut self, start: f64, request_delay: Delay<'_>) -> Vec<Exchange> {
        let exchanges = (0..self.n).map(|_| {
            let applied = start + request_delay(self.random);
            Exchange { applied, answered: applied + (self.other_delay)(self.random) }
        });
        exchanges.collect()
    }
}

impl Routing for Published<'_> {
    fn write(&mut self) -> Vec<Exchange> {
        self.ask_all(0.0, self.write_delay)
    }

    fn read(&mut self, start: f64) -> Vec<Exchange> {
        self.ask_all(start, self.other_delay)
    }
}

#[cfg(test)]
mod tests {
    use rand::SeedableRng;

    use super::*;

    /// A Pareto body with an exponential tail, as the paper fits them to production latencies.
    fn mixture(body: f64, minimum: f64, shape: f64, rate: f64) -> impl Fn(&mut ChaCha8Rng) -> f64 {
        move |random| {
            if random.random_bool(body) {
                minimum * exponential(1.0 / shape, random).exp()
            } else {
                exponential(1.0 / rate, random)
            }
        }
    }

    #[test]
    fn the_published_values_are_reproduced_within_one_point() {
        let ssd = mixture(0.9122, 0.235, 10.0, 1.66);
        let disk = mixture(0.38, 1.05, 1.51, 0.183);
        let yammer_write = mixture(0.939, 3.0, 3.35, 0.0028);
        let yammer = mixture(0.982, 1.5, 3.8, 0.0217);
        for (write_delay, other_delay, published) in
            [(&ssd, &ssd, 0.974), (&disk, &ssd, 0.439), (&yammer_write, &yammer, 0.893)]
        {
            let random = &mut ChaCha8Rng::seed_from_u64(1);
            let mut routing = Published { n: 3, write_delay, other_delay, random };
            let fresh = (0..30_000).filter(|_| is_fresh(&mut routing, 1, 1, 0.0)).count();
            let share = fresh as f64 / 30_000.0;
            assert!((share - published).abs() < 0.01, "{share:.3}, published {published}");
        }
    }
}
