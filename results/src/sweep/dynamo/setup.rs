//! The cluster, links and keyspaces that a sweep measures.

use std::time::Duration;

use serde::Serialize;

/// The conditions of all experiments.
#[derive(Clone, Debug, Default, Serialize)]
#[non_exhaustive]
pub struct Setup {
    /// Replicas of each key.
    pub n: u8,
    /// Nodes under faults. Freshness is measured on `n` nodes.
    pub nodes: u8,
    /// The fixed part of a packet's delay.
    pub delay_ms: f64,
    /// The mean of the exponential part.
    pub tail_ms: f64,
    /// How long a read of a freshness probe waits before it asks the remaining replicas.
    pub hedge_ms: f64,
    /// How long replicas must agree before a run records that they do.
    #[serde(skip)]
    pub settle: Duration,
    /// The keyspaces of all runs.
    #[serde(skip)]
    pub keyspaces: Vec<Keyspace>,
}

/// The purpose of a keyspace.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Experiment {
    /// Latency and freshness without faults.
    Freshness,
    /// Reads and writes during a fault.
    Availability,
    /// Shopping carts under last-write-wins.
    LwwCart,
    /// Shopping carts under vector clocks.
    SiblingCart,
}

/// One configuration in one experiment.
#[derive(Clone, Copy, Debug, Serialize)]
#[non_exhaustive]
pub struct Keyspace {
    /// What it measures.
    pub experiment: Experiment,
    /// Replies that a read waits for.
    pub r: u8,
    /// Acknowledgements that a write waits for.
    pub w: u8,
    /// Whether fallback replicas count towards quorums.
    pub is_sloppy: bool,
    /// Operations per second.
    pub rate: u32,
}

impl Keyspace {
    /// Returns a keyspace with these fields.
    pub fn new(experiment: Experiment, [r, w]: [u8; 2], is_sloppy: bool, rate: u32) -> Keyspace {
        Keyspace { experiment, r, w, is_sloppy, rate }
    }

    /// Returns its name in suites and histories.
    pub fn name(self) -> String {
        match self.experiment {
            Experiment::Freshness => format!("probe-r{}-w{}", self.r, self.w),
            Experiment::Availability => format!("{}-r{}-w{}", self.quorum(), self.r, self.w),
            Experiment::LwwCart | Experiment::SiblingCart => {
                format!("cart-{}-{}", self.policy(), self.quorum())
            }
        }
    }

    /// Returns its `policy` in a suite.
    pub fn policy(self) -> &'static str {
        if self.experiment == Experiment::SiblingCart { "siblings" } else { "lww" }
    }

    /// Returns its `quorum` in a suite.
    pub fn quorum(self) -> &'static str {
        if self.is_sloppy { "sloppy" } else { "strict" }
    }

    /// Whether it holds shopping carts.
    pub fn is_cart(self) -> bool {
        matches!(self.experiment, Experiment::LwwCart | Experiment::SiblingCart)
    }

    /// Whether every read quorum shares one of the `n` replicas with every write quorum.
    pub(super) fn overlaps(self, n: u8) -> bool {
        !self.is_sloppy && self.r + self.w > n
    }

    pub(super) fn sizes(self) -> String {
        format!("R={} W={}", self.r, self.w)
    }

    pub(super) fn policy_in_words(self) -> &'static str {
        if self.experiment == Experiment::SiblingCart { "vector clocks" } else { "last-write-wins" }
    }
}
