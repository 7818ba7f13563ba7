//! Engine options: durability, memory limits, and the shape of tables and levels.

use std::sync::Arc;
use std::time::Duration;

use settings::Sync;

use super::compaction_filter::CompactionFilter;
use super::compression::Compression;
use super::picker::Shape;
use super::pressure::Bounds;
use super::table::TableShape;

/// The smallest size to which tables shrink, because each is an open file.
const SCALED_BYTES_MIN: usize = 2048;

/// Options of an engine.
#[derive(Clone)]
pub struct Options {
    /// When a write counts as durable.
    pub sync: Sync,
    /// Whether a thread that commits its own queued writes may also wait for their fsync. Useful if it has
    /// nothing else to do meanwhile.
    pub guests_sync: bool,
    /// Size at which a memtable is frozen and flushed. Up to `bounds.frozen.stop` frozen memtables may wait.
    pub memtable_bytes: usize,
    /// Memory for cached data blocks, in bytes.
    pub cache_bytes: usize,
    /// Memory for cached guides, in bytes. A guide is the filter and index of a partition, about a fiftieth
    /// of its data.
    pub guide_bytes: usize,
    /// Memory for batches that wait to be committed, in bytes. Further batches are refused.
    pub queue_bytes: usize,
    /// Compression of tables that will be merged again.
    pub compression: Compression,
    /// Compression of tables with no deeper table below their keys.
    pub bottom_compression: Compression,
    /// Rate limit of merges in bytes per second. Does not apply while writers wait for merges.
    pub merge_bytes_per_second: Option<u64>,
    /// The time within which a background scrub finds corruption in any file; `None`: there is no scrub.
    pub scrub_period: Option<Duration>,
    /// Block sizes of tables.
    pub table: TableShape,
    /// Sizes of levels and tables.
    pub shape: Shape,
    /// Limits for backpressure.
    pub bounds: Bounds,
    /// Decides which values compaction may drop. If absent, all values are kept.
    pub compaction_filter: Option<Arc<dyn CompactionFilter>>,
}

impl Options {
    /// Returns the default options for memtables of this size. Levels, tables and blocks shrink with a small
    /// memtable, so that little data makes a tree as deep as much data does otherwise.
    pub fn for_memtable(memtable_bytes: usize) -> Options {
        let usual = Options::default();
        let bytes = memtable_bytes.clamp(SCALED_BYTES_MIN, usual.memtable_bytes);
        let table_bytes = bytes as u64;
        let level1_bytes = table_bytes * usual.shape.level0_trigger as u64;
        let table = TableShape {
            block_bytes: usual.table.block_bytes.min(bytes / 8),
            partition_bytes: usual.table.partition_bytes.min(bytes / 2),
            ..usual.table
        };
        let shape = Shape { level1_bytes, table_bytes, ..usual.shape };
        Options { memtable_bytes, table, shape, ..usual }
    }
}

impl Default for Options {
    fn default() -> Options {
        Options {
            sync: Sync::default(),
            guests_sync: false,
            memtable_bytes: 64 << 20,
            cache_bytes: 32 << 20,
            guide_bytes: 32 << 20,
            queue_bytes: 64 << 20,
            compression: Compression::Lz4,
            bottom_compression: Compression::Zstd,
            merge_bytes_per_second: None,
            scrub_period: None,
            table: TableShape::default(),
            shape: Shape::default(),
            bounds: Bounds::default(),
            compaction_filter: None,
        }
    }
}
