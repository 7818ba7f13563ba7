//! Durable storage on one node: the [`engine`] interface, and the log-structured merge tree ([`lsm`]) behind it.

#[doc(inline)]
pub use ::engine::interface as engine;

pub mod lsm {
    //! The storage engine of a node: a log-structured merge tree.

    pub use engine::{
        Bound, Bounds, CompactionFilter, CompletionHandler, Completions, Compression, DamagedRange,
        Facts, Inspection, KeyRanges, Keys, Leftover, Losses, Lsm, ManifestSummary, Options, Owner,
        Problem, Progress, Range, Rewrite, SegmentFacts, SegmentSummary, Shape, Snapshot, Start,
        Statistics, TableShape, TableSummary, Tally, Tree, Verification, inspect, key_after,
        set_aside, verify,
    };
    pub(crate) use engine::{Directory, salvage};
    #[doc(inline)]
    pub use vfs;
}
