//! What `batch.json` records about `schism explore`, a search for bugs that can be split among CI jobs (shards).
//!
//! Each shard saves its findings in its own `explore.json`. `schism merge` combines those files, and the report then
//! lists the test cases of the merged exploration instead of those of each shard.

use std::collections::BTreeSet;
use std::path::PathBuf;

use results::batch::Run;
use serde::{Deserialize, Serialize};

use super::Shard;

/// Identifies the shard of an exploration that one invocation ran.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ExplorationShard {
    /// The random ID under which `explore.json` lists the invocation.
    pub id: String,
    /// The name of the exploration, from which the names of its generated suites are derived.
    pub name: String,
    /// A hash of the suites, seed, run numbers and starting state. All shards of one split search have the same value.
    pub round: String,
    /// Which shard this is, such as 2/4.
    pub shard: Shard,
}

/// An exploration that `schism merge` has combined from the `explore.json` files of its shards.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct MergedExploration {
    /// The directory with the merged `explore.json`.
    pub home: PathBuf,
    /// The [`ExplorationShard::id`] of each invocation whose findings were merged.
    pub calls: BTreeSet<String>,
    /// The test cases of the report, which share the type `Run`: one for each bug, and then a summary of the search.
    pub cases: Vec<Run>,
}

impl ExplorationShard {
    /// Whether both invocations ran the same shard of the same split exploration, as a retried CI job does.
    pub(super) fn is_same_shard(&self, other: &ExplorationShard) -> bool {
        self.shard != Shard::UNSHARDED && self.shard == other.shard && self.round == other.round
    }
}
