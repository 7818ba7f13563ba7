//! Expected staleness of reads under partial quorums, in closed form: probabilistically bounded
//! staleness (PBS).
//!
//! Of N replicas a write reaches W and a read asks R, each set chosen uniformly at random. The read
//! misses the write with probability
//!
//! ```text
//! p = C(N - W, R) / C(N, R)          p^k: it misses the last k writes, each on its own W replicas
//! ```
//!
//! and so returns one of the last k versions with probability `1 - p^k`. This is an upper bound of
//! staleness, because it assumes that a write never spreads beyond W replicas. A store that sends
//! writes to all replicas and repairs them is fresher. A store that is staler than this does
//! not wait for the quorums it was configured with.
//!
//! Source: Bailis et al., "Probabilistically Bounded Staleness for Practical Partial Quorums", VLDB
//! 2012, §3.1 and §3.2.

use std::str::FromStr;

/// The number of replicas of a key, and how many of them a read and a write wait for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PartialQuorum {
    /// N, the number of replicas.
    pub replicas: u32,
    /// R, the replicas that a read waits for.
    pub read: u32,
    /// W, the replicas that a write waits for.
    pub write: u32,
}

impl PartialQuorum {
    /// Returns the probability that a read misses the write before it.
    pub fn miss_probability(&self) -> f64 {
        let PartialQuorum { replicas, read, write } = *self;
        if u64::from(read) + u64::from(write) > u64::from(replicas) {
            return 0.0;
        }
        // C(N - W, R) / C(N, R), multiplied factor by factor, so that no factorial overflows.
        let asked = (0..read)
            .map(|asked| f64::from(replicas - write - asked) / f64::from(replicas - asked));
        asked.product()
    }

    /// Returns the probability that a read returns one of the last `versions` versions.
    pub fn within(&self, versions: u32) -> f64 {
        1.0 - self.miss_probability().powf(f64::from(versions))
    }
}

/// The text is not a valid N/R/W.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0:?} is not N/R/W, such as 3/1/2, with R and W from 1 to N")]
pub struct NoQuorum(String);

/// Parses `3/1/2` as N, R and W.
impl FromStr for PartialQuorum {
    type Err = NoQuorum;

    fn from_str(text: &str) -> Result<PartialQuorum, NoQuorum> {
        let numbers: Option<Vec<u32>> = text.split('/').map(|number| number.parse().ok()).collect();
        match numbers.as_deref() {
            Some(&[replicas, read, write])
                if (1..=replicas).contains(&read) && (1..=replicas).contains(&write) =>
            {
                Ok(PartialQuorum { replicas, read, write })
            }
            _ => Err(NoQuorum(text.to_owned())),
        }
    }
}
