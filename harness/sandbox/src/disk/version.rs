//! The versions of the disk model. A plan names one, so that it replays with the same states.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Which states a power loss can leave.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum DiskModel {
    /// Appended data precedes its length, truncations are atomic, and the fsync of an overwrite commits the journal.
    V1,
    /// Drops these three guarantees, which ext4 does not give.
    #[default]
    V2,
}

impl DiskModel {
    /// Returns the version of files that name none.
    pub(super) fn unversioned() -> DiskModel {
        DiskModel::V1
    }
}
