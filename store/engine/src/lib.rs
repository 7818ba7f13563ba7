//! The storage engine of a node: a log-structured merge tree.
//!
//! This crate is internal. Its stable items are those that `store::storage` re-exports.
//!
//! ```text
//! write -> Log (durable) -> Memtable -> frozen -> flush -> level 0 -> compaction -> level 1 … 6
//! read  <- Memtable <- frozen <- level 0, newest first <- level 1 <- … <- level 6
//! ```
//!
//! | part | files | purpose |
//! |---|---|---|
//! | disk | [`vfs`], `directory` | all file operations; includes a modelled disk for tests |
//! | write-ahead log | `log`, `format` | acknowledged writes that are in no table yet |
//! | memory | `memtable`, `queue` | recent writes, and writes that wait to be committed |
//! | tables | `table/`, `filter`, `compression`, `cache`, `quarantine` | immutable sorted files |
//! | decisions | `levels`, `picker`, `manifest`, `pressure`, `pace` | pure: live tables, picks, backpressure |
//! | steps | [`Tree`]: `commit`, `flush`, `load`, `compaction`, `restore` | all operations, without threads |
//! | corruption | `scrub`, [`Rewrite`], [`set_aside`] | finds it, removes it, and records the [`Losses`] |
//! | reads | `state`, `view`, `run`, `merge`, `cursor`, [`Snapshot`] | the data as of one moment |
//! | threads | [`Lsm`] | runs the steps |
//! | diagnosis | [`inspect`], [`verify`], [`Statistics`] | contents of a directory, and counters of an engine |
//!
//! Source: O'Neil et al., "The Log-Structured Merge-Tree", Acta Informatica 1996; Chang et al.,
//! "Bigtable", OSDI 2006, §5.3; Dong et al., "Optimizing Space Amplification in RocksDB", CIDR 2017.

use bytes::Bytes;

mod cache;
mod commit;
mod compaction;
mod compaction_filter;
mod completions;
mod compression;
mod cursor;
mod directory;
mod filter;
mod flush;
mod format;
mod hooks;
mod inspect;
pub mod interface;
mod led;
mod levels;
mod load;
mod log;
mod log_writer;
mod losses;
mod lsm;
mod manifest;
mod memtable;
mod merge;
mod metrics;
mod migration;
mod options;
mod pace;
mod picker;
mod pressure;
mod publish;
mod quarantine;
mod queue;
mod restore;
mod rewrite;
mod run;
pub mod salvage;
mod scrub;
mod set_aside;
pub mod shield;
mod snapshot;
mod state;
mod statistics;
mod table;
pub mod time_slice;
mod tree;
mod view;

pub use compaction_filter::CompactionFilter;
pub use completions::{CompletionHandler, Completions};
pub use compression::Compression;
pub use directory::{Directory, TemporaryFile};
pub use inspect::{
    Facts, Inspection, Keys, Leftover, ManifestSummary, Owner, Problem, Progress, SegmentFacts,
    SegmentSummary, Start, TableSummary, Tally, Verification, inspect, verify,
};
pub use losses::{KeyRanges, Losses, key_after};
pub use lsm::Lsm;
pub use options::Options;
pub use picker::Shape;
pub use pressure::{Bound, Bounds};
pub use quarantine::DamagedRange;
pub use rewrite::Rewrite;
pub use set_aside::set_aside;
pub use snapshot::{Range, Snapshot};
pub use statistics::Statistics;
pub use table::TableShape;
pub use tree::Tree;

/// The entry that a memtable or table has for a key.
#[derive(Clone, Debug, PartialEq)]
enum Found {
    /// The value of the key.
    Value(Bytes),
    /// A tombstone: older memtables and tables must not be searched.
    Removed,
}

impl Found {
    fn value(self) -> Option<Bytes> {
        match self {
            Found::Value(value) => Some(value),
            Found::Removed => None,
        }
    }
}

impl From<Option<Bytes>> for Found {
    fn from(value: Option<Bytes>) -> Found {
        value.map_or(Found::Removed, Found::Value)
    }
}
