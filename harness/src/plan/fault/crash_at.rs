//! Faults that end a node at a given point of its work, such as after a log record was written and
//! before it is synced, or after the fsync and before the write is acknowledged.
//!
//! A kill from outside comes at an arbitrary time and rarely hits such a point. Here the node's
//! file layer has orders ([`Orders`](crate::cluster::disk::Orders)) to kill the process when it
//! reaches the point, which under load happens at once. The node stays down until the fault ends.
//! With `power-loss` it also loses what was not synced.
//!
//! Every write passes through the log. Tables, manifests and new logs are written when a memtable
//! is full (64 MiB by default), which a run of a few minutes never reaches: their points need a
//! suite with smaller memtables.

use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom;
use serde::{Deserialize, Serialize};

use super::pace::timed;
use super::{Act, AtOnce, Family, Pace, ProcessSpec, Scene, Stroke};
use crate::plan::fault::Point;
use crate::plan::suite::{Mistake, Step, Suite};

/// The points that a node reaches under any load, whatever the size of its memtables.
const REACHED: [Point; 3] = [Point::LogTorn, Point::LogWritten, Point::LogSynced];

timed! {
    /// Parameters of crashes at a point.
    pub struct CrashSpec {
        /// Affected nodes. Empty: any.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        pub nodes: Vec<String>,
        /// The possible points. One is drawn each time.
        pub points: Vec<Point>,
        /// Whether the node also loses what it had not synced.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        pub power_loss: bool,
    }
}

/// A node that is to end at a point of its work.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Crash {
    /// Name of the node.
    pub node: String,
    /// The point at which it ends.
    pub point: Point,
    /// Whether the node also loses what it had not synced.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub power_loss: bool,
}

/// Shows node and point: `n1: log synced and not acknowledged, with power loss`.
impl std::fmt::Display for Crash {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Crash { node, point, power_loss } = self;
        write!(f, "{node}: {point}{}", if *power_loss { ", with power loss" } else { "" })
    }
}

/// Draws crashes at a point as a suite asks for them.
pub(super) struct Crashes<'a>(pub &'a CrashSpec);

impl Crashes<'_> {
    /// Returns the parameters that this fault shares with other faults of processes.
    fn process(&self) -> ProcessSpec {
        ProcessSpec::at(self.0.pace(), self.0.nodes.clone(), AtOnce::One)
    }
}

impl Family for Crashes<'_> {
    fn pace(&self) -> Pace {
        self.process().pace()
    }

    fn validate(&self, suite: &Suite, at: &[Step]) -> Result<(), Mistake> {
        let points = [at, &["points".into()]].concat();
        if self.0.points.is_empty() {
            return Err(Mistake::at(&points, "names no point"));
        }
        let is_rare = |point| suite.cluster.memtable_bytes.is_none() && !REACHED.contains(point);
        if let Some(rare) = self.0.points.iter().position(is_rare) {
            let at = [&points[..], &[rare.into()]].concat();
            return Err(Mistake::at(&at, "is a point that no node gets to within a run").help(
                "memtables are flushed at 64 MiB, unless `cluster` has `memtable-bytes` (16000, for example)",
            ));
        }
        self.process().validate_one(suite, at)
    }

    fn draw(&self, scene: &Scene<'_>, rng: &mut ChaCha8Rng) -> Vec<Stroke> {
        let power_loss = self.0.power_loss;
        let victims = self.process().victims(scene, rng).into_iter();
        let crash = |node| {
            let point = *self.0.points.choose(rng)?;
            Some(scene.whole(Act::CrashAt(Crash { node, point, power_loss })))
        };
        victims.filter_map(crash).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::suite::EMBEDDED;

    fn read(points: &str) -> Result<Suite, String> {
        read_with("", points)
    }

    fn read_with(of_cluster: &str, points: &str) -> Result<Suite, String> {
        let smoke = EMBEDDED[0].text.replacen("cluster:\n", &format!("cluster:\n{of_cluster}"), 1);
        let (above, _) = smoke.split_once("faults:\n").expect("it has faults");
        let fault = format!("crash-at: {{ points: {points}, every: 3s, lasting: 1s }}");
        let text = format!("{above}faults:\n  - {fault}\n");
        Suite::parse("crashes.yaml", &text).map_err(|error| error.to_string())
    }

    #[test]
    fn a_point_that_no_run_gets_to_is_refused() {
        assert!(read("[log-torn, log-written, log-synced]").is_ok());
        let refused = read("[log-torn, manifest-renamed]").expect_err("it is never reached");
        assert!(refused.contains("faults[0].crash-at.points[1]: is a point that no"), "{refused}");
        assert!(read_with("  memtable-bytes: 16000\n", "[log-torn, manifest-renamed]").is_ok());
        assert!(read("[]").expect_err("there is none").contains("names no point"));
    }
}
