//! The cluster, links and keyspaces that a sweep measures.

use std::time::Duration;

use itertools::Itertools as _;
use serde::{Serialize, Serializer};
use settings::{Level, overlap};

/// The conditions of all experiments.
#[derive(Clone, Debug, Default, Serialize)]
#[non_exhaustive]
pub struct Setup {
    /// The name of the target. `None`: the bundled store.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub target: Option<String>,
    /// The facts about the target.
    #[serde(skip)]
    pub facts: TargetFacts,
    /// Replicas of each key, in all data centres together.
    pub n: u8,
    /// Nodes under faults.
    pub nodes: u8,
    /// The nodes on which freshness is measured, if these are more than `n`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub probed_nodes: Option<u8>,
    /// Empty unless there are several.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub datacentres: Vec<Datacentre>,
    /// The further delay of a packet between data centres.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub wan_ms: Option<f64>,
    /// The fixed part of a packet's delay.
    pub delay_ms: f64,
    /// The mean of the random part.
    pub tail_ms: f64,
    /// The shape of its Pareto distribution. `None`: it is exponential.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tail_shape: Option<f64>,
    /// How long the servers take to notice a fault, if that is known and the faults outlast it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub detection_ms: Option<u64>,
    /// How long a read of a freshness probe waits before it asks the remaining replicas.
    pub hedge_ms: f64,
    /// How long replicas must agree before a run records that they do.
    #[serde(skip)]
    pub settle: Duration,
    /// The keyspaces of all runs.
    #[serde(skip)]
    pub keyspaces: Vec<Keyspace>,
}

/// The facts about a target on which the model and the advice depend. By default none is known to hold.
#[derive(Clone, Copy, Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub struct TargetFacts {
    /// Whether the replicas of each key are known. A read then prefers those whose names follow the coordinator's.
    pub has_known_placement: bool,
    /// Whether a write waits to share a packet, except on its way to the first W replicas.
    pub batches_writes: bool,
    /// Whether nodes notice a fault so soon that the whole of a short one is as good as its later part.
    pub detects_faults_quickly: bool,
    /// Whether each keyspace chooses its conflict policy, and strict or sloppy quorums.
    pub has_policies: bool,
    /// Whether nodes report when their replicas agree, so that no copies must be read.
    pub reports_convergence: bool,
}

/// A data centre with its share of the replicas.
#[derive(Clone, Debug, Default, Serialize)]
#[non_exhaustive]
pub struct Datacentre {
    /// Its name.
    pub name: String,
    /// Its nodes.
    pub nodes: Vec<String>,
    /// How many of them hold each key.
    pub replicas: u8,
}

impl Setup {
    /// Returns the number of replicas in each data centre.
    pub fn replicas(&self) -> Vec<u8> {
        match &self.datacentres[..] {
            [] => vec![self.n],
            several => several.iter().map(|it| it.replicas).collect(),
        }
    }

    /// Whether every read quorum of `keyspace` shares a replica with every write quorum, while all nodes are up.
    pub fn overlaps(&self, keyspace: Keyspace) -> bool {
        let [read, write] = keyspace.levels();
        let centres = self.replicas().into_iter().map(usize::from).collect_vec();
        // `overlap` compares local levels within one data centre, but a sweep's reader and writer may be in two.
        let can_be_apart = centres.len() > 1 && read.is_local() && write.is_local();
        !can_be_apart && overlap((read, &centres), (write, &centres))
    }

    /// Whether theory guarantees that the reads of `keyspace` see every acknowledged write.
    pub fn guarantees_fresh_reads(&self, keyspace: Keyspace) -> bool {
        keyspace.is_strict() && self.overlaps(keyspace)
    }

    /// Returns the mean one-way delay of the slowest link.
    pub fn mean_delay_ms(&self) -> f64 {
        self.delay_ms + self.tail_ms + self.wan_ms.unwrap_or_default()
    }

    /// Describes the target and its links.
    pub(super) fn describe(&self) -> String {
        let Setup { n, delay_ms, tail_ms, .. } = *self;
        let mut places =
            self.datacentres.iter().map(|it| format!("{} in {}", it.replicas, it.name));
        let places = Some(places.join(", ")).filter(|it| !it.is_empty());
        let places = places.map_or_default(|it| format!(" ({it})"));
        let target = match &self.target {
            Some(name) => format!("The target is {name} with N={n}{places}."),
            None => {
                format!("The bundled store with N={n}{places} and last-write-wins, unless noted.")
            }
        };
        let tail = match self.tail_shape {
            Some(shape) => format!("a Pareto tail with the shape {shape} and"),
            None => "an exponential tail with".to_owned(),
        };
        let wan = self.wan_ms.map(|ms| format!(", and {ms} ms more between data centres"));
        format!(
            "{target} Each packet between nodes takes {delay_ms} ms plus {tail} a mean of {tail_ms} ms{}.",
            wan.unwrap_or_default()
        )
    }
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
    /// The levels of reads and writes, unless both are numbers. `r` and `w` are their sizes in the first data centre.
    #[serde(skip_serializing_if = "Option::is_none", serialize_with = "serialize_as_text")]
    pub levels: Option<[Level; 2]>,
    /// Whether the target may answer with fewer replicas than were asked for.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_best_effort: bool,
}

/// `dynamo.json` has numbers of replicas as strings, like the named levels beside them.
#[expect(clippy::ref_option, reason = "serde passes a reference to the field")]
fn serialize_as_text<S: Serializer>(levels: &Option<[Level; 2]>, to: S) -> Result<S::Ok, S::Error> {
    levels.map(|pair| pair.map(|it| it.to_string())).serialize(to)
}

impl Keyspace {
    /// Returns a keyspace with these fields.
    pub fn new(experiment: Experiment, [r, w]: [u8; 2], is_sloppy: bool, rate: u32) -> Keyspace {
        Keyspace { experiment, r, w, is_sloppy, rate, levels: None, is_best_effort: false }
    }

    /// Returns the levels of reads and writes.
    pub fn levels(self) -> [Level; 2] {
        self.levels.unwrap_or([self.r, self.w].map(|it| Level::Count(it.into())))
    }

    /// Returns its name in suites and histories.
    pub fn name(self) -> String {
        let [r, w] = self.levels();
        match self.experiment {
            Experiment::Freshness => format!("probe-r{r}-w{w}"),
            Experiment::Availability => format!("{}-r{r}-w{w}", self.quorum()),
            Experiment::LwwCart | Experiment::SiblingCart => {
                format!("cart-{}-{}", self.policy(), self.quorum())
            }
        }
    }

    /// Returns its `policy` in a suite.
    pub fn policy(self) -> &'static str {
        if self.experiment == Experiment::SiblingCart { "siblings" } else { "lww" }
    }

    /// Returns its type of quorum: for the bundled store, its `quorum` in a suite.
    pub fn quorum(self) -> &'static str {
        match (self.is_sloppy, self.is_best_effort) {
            (true, _) => "sloppy",
            (false, true) => "best-effort",
            (false, false) => "strict",
        }
    }

    /// Whether it holds shopping carts.
    pub fn is_cart(self) -> bool {
        matches!(self.experiment, Experiment::LwwCart | Experiment::SiblingCart)
    }

    /// Whether a request fails unless its quorum of the key's own replicas has answered.
    pub(super) fn is_strict(self) -> bool {
        !self.is_sloppy && !self.is_best_effort
    }

    /// Returns its levels in words: `R=1 W=QUORUM`.
    pub fn quorum_label(self) -> String {
        let [r, w] = self.levels();
        format!("R={r} W={w}")
    }

    pub(super) fn policy_in_words(self) -> &'static str {
        if self.experiment == Experiment::SiblingCart { "vector clocks" } else { "last-write-wins" }
    }
}

#[cfg(test)]
mod tests {
    use super::Level::{All, EachQuorum, LocalOne, LocalQuorum, Quorum};
    use super::*;

    fn overlaps(levels: [Level; 2], replicas: &[u8]) -> bool {
        let centres =
            replicas.iter().map(|&replicas| Datacentre { replicas, ..Datacentre::default() });
        let setup = Setup { datacentres: centres.collect(), ..Setup::default() };
        let keyspace = Keyspace::new(Experiment::Freshness, [1, 1], false, 1);
        setup.overlaps(Keyspace { levels: Some(levels), ..keyspace })
    }

    #[test]
    fn a_local_quorum_overlaps_only_with_one_that_covers_its_data_centre() {
        for (levels, expected) in [
            ([Quorum, Quorum], true),
            ([LocalQuorum, LocalQuorum], false),
            ([Quorum, LocalQuorum], false),
            ([LocalQuorum, Quorum], false),
            ([LocalQuorum, EachQuorum], true),
            ([LocalOne, EachQuorum], false),
            ([LocalOne, All], true),
        ] {
            assert_eq!(overlaps(levels, &[3, 2]), expected, "{levels:?}");
        }
        assert!(overlaps([LocalQuorum, LocalQuorum], &[3]));
    }
}
