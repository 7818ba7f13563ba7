//! What a record says of explorations: which part of one a call was, and what the parts show together.

use std::collections::BTreeSet;
use std::path::PathBuf;

use results::batch::Run;
use serde::{Deserialize, Serialize};

use super::Shard;

/// The part of an exploration that one call was.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ExplorationShard {
    /// The ID of the call in `explore.json`.
    pub id: String,
    /// The name of the exploration, which names its suites.
    pub name: String,
    /// Equal for the shards that divide the same runs.
    pub round: String,
    pub shard: Shard,
}

/// An exploration that a merge has united. In reports, its cases replace those of its calls.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct MergedExploration {
    /// Its directory.
    pub home: PathBuf,
    /// The IDs of its calls.
    pub calls: BTreeSet<String>,
    /// Its bugs, and last the search.
    pub cases: Vec<Run>,
}

impl ExplorationShard {
    /// Whether both calls were asked for the same shard.
    pub(super) fn is_same_shard(&self, other: &ExplorationShard) -> bool {
        self.shard != Shard::WHOLE && self.shard == other.shard && self.round == other.round
    }
}
