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
    /// The name of the exploration, which names its suites.
    pub name: String,
    /// Identifies the search being split: a hash of its suites, seed, run numbers and starting state.
    pub round: String,
    /// Which shard this is, such as 2/4.
    pub shard: Shard,
}

/// An exploration that `schism merge` has combined from the states of its shards. `Run` is the type of a test case.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct MergedExploration {
    /// The directory with the merged `explore.json`.
    pub home: PathBuf,
    /// The [`ExplorationShard::id`] of each invocation whose findings were merged.
    pub calls: BTreeSet<String>,
    /// A test case for each bug, followed by one that summarizes the search.
    pub cases: Vec<Run>,
}

impl ExplorationShard {
    /// Whether both invocations ran the same shard of the same split exploration, as a retried CI job does.
    pub(super) fn is_same_shard(&self, other: &ExplorationShard) -> bool {
        self.shard != Shard::UNSHARDED && self.shard == other.shard && self.round == other.round
    }
}
