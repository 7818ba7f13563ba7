//! The rules by which a store may resolve conflicting updates.

use serde::{Deserialize, Serialize};

/// How a store chooses between two updates of a register, one of which began after the other was
/// acknowledged.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Conflicts {
    /// The later one wins.
    #[default]
    RealTime,
    /// The later one wins, unless a clock was skewed.
    WallClock,
    /// The later one wins if its node had accepted the earlier one, or had returned it to a client.
    LogicalClock,
    /// The later one wins if its client had written or read the earlier one through the same node.
    Session,
}
