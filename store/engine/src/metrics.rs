//! The engine's statistics as metrics.
//!
//! The destructuring below names every field of [`Statistics`], so that a new one does not compile
//! until it is shown or left out by name.

use instrumentation::metric::{Labels, Metric, Section, Unit};

use crate::Statistics;

impl Statistics {
    /// The engine's activity, size and amplification.
    pub fn metrics(&self) -> Vec<Metric> {
        let mut metrics = self.written();
        metrics.extend(self.kept());
        metrics.extend(self.amplifications());
        metrics
    }

    fn written(&self) -> Vec<Metric> {
        let Statistics {
            writes,
            groups,
            syncs,
            flushes,
            merges,
            moves,
            user_bytes,
            log_bytes,
            flushed_bytes,
            loaded_bytes,
            merged_bytes,
            stalls,
            stalled,
            cache_hits,
            cache_misses,
            corruptions_found,
            scrubbed_bytes,
            scrub_passes,
            // Shown by `kept`.
            memtable_bytes: _,
            tables: _,
            table_bytes: _,
            cache_bytes: _,
            damaged_blocks: _,
            is_busy: _,
            has_failed: _,
        } = self;
        vec![
            counter("schism_engine_writes", "Batches written to the log.")
                .reads(*writes)
                .shown(Section::Persistence, "engine_writes"),
            counter("schism_engine_corruptions", "Corrupt blocks and files that were found.")
                .reads(*corruptions_found)
                .shown(Section::Persistence, "engine_corruptions"),
            counter("schism_engine_scrubbed", "Bytes that the scrub has verified.")
                .unit(Unit::Bytes)
                .reads(*scrubbed_bytes)
                .shown(Section::Persistence, "engine_scrubbed_bytes"),
            counter("schism_engine_scrub_passes", "Passes of the scrub over all files.")
                .reads(*scrub_passes)
                .shown(Section::Persistence, "engine_scrub_passes"),
            counter("schism_engine_groups", "Group commits, one write system call each.")
                .reads(*groups)
                .shown(Section::Persistence, "engine_groups"),
            counter("schism_engine_syncs", "Fsyncs of the write-ahead log.")
                .reads(*syncs)
                .shown(Section::Persistence, "engine_syncs"),
            counter("schism_engine_flushes", "Memtables flushed to level 0.")
                .reads(*flushes)
                .shown(Section::Persistence, "engine_flushes"),
            counter("schism_engine_merges", "Compactions into the next level.")
                .reads(*merges)
                .shown(Section::Persistence, "engine_merges"),
            counter("schism_engine_moves", "Tables moved down a level without a rewrite.")
                .reads(*moves)
                .shown(Section::Persistence, "engine_moves"),
            bytes("schism_engine_user", "Bytes of keys and values handed to the engine.")
                .reads(*user_bytes)
                .shown(Section::Persistence, "engine_user_bytes"),
            bytes("schism_engine_log", "Bytes written to the log.")
                .reads(*log_bytes)
                .shown(Section::Persistence, "engine_log_bytes"),
            bytes("schism_engine_flushed", "Bytes of tables written from memtables.")
                .reads(*flushed_bytes)
                .shown(Section::Persistence, "engine_flushed_bytes"),
            bytes(
                "schism_engine_loaded",
                "Bytes of tables written from records of other replicas.",
            )
            .reads(*loaded_bytes)
            .shown(Section::Persistence, "engine_loaded_bytes"),
            bytes("schism_engine_merged", "Bytes of tables written by compactions.")
                .reads(*merged_bytes)
                .shown(Section::Persistence, "engine_merged_bytes"),
            counter(
                "schism_engine_stalls",
                "Times writers were slowed or stopped because flushes or compactions were behind.",
            )
            .reads(*stalls)
            .shown(Section::Persistence, "engine_stalls"),
            counter("schism_engine_stalled", "Total duration of write stalls.")
                .unit(Unit::Seconds)
                .reads(*stalled)
                .shown_as(Section::Persistence, "engine_stalled_ms", |_| {
                    stalled.as_millis().to_string()
                }),
            counter(
                "schism_engine_cache_hits",
                "Block cache hits, including index and filter blocks.",
            )
            .reads(*cache_hits)
            .shown(Section::Persistence, "engine_cache_hits"),
            counter(
                "schism_engine_cache_misses",
                "Block cache misses, including index and filter blocks.",
            )
            .reads(*cache_misses)
            .shown(Section::Persistence, "engine_cache_misses"),
        ]
    }

    fn kept(&self) -> [Metric; 7] {
        [
            Metric::gauge("schism_engine_memtable", "Bytes of memtables, full ones included.")
                .unit(Unit::Bytes)
                .reads(self.memtable_bytes)
                .shown(Section::Persistence, "engine_memtable_bytes"),
            self.tables
                .iter()
                .zip(levels())
                .fold(
                    Metric::gauge("schism_engine_tables", "Tables, by level."),
                    |metric, (tables, level)| metric.reads_for(level, *tables),
                )
                .shown(Section::Persistence, "engine_tables"),
            self.table_bytes
                .iter()
                .zip(levels())
                .fold(
                    Metric::gauge("schism_engine_table", "Bytes of tables, by level.")
                        .unit(Unit::Bytes),
                    |metric, (bytes, level)| metric.reads_for(level, *bytes),
                )
                .shown(Section::Persistence, "engine_table_bytes"),
            Metric::gauge(
                "schism_engine_cache",
                "Bytes in the block cache, including index and filter blocks.",
            )
            .unit(Unit::Bytes)
            .reads(self.cache_bytes)
            .shown(Section::Persistence, "engine_cache_bytes"),
            Metric::gauge(
                "schism_engine_damaged_blocks",
                "Blocks whose checksum was wrong, and that are still in their tables.",
            )
            .reads(self.damaged_blocks)
            .shown(Section::Persistence, "engine_damaged_blocks"),
            Metric::gauge(
                "schism_engine_busy",
                "1 while a flush or compaction is under way or due.",
            )
            .reads(u64::from(self.is_busy))
            .shown(Section::Persistence, "engine_busy"),
            Metric::gauge(
                "schism_engine_failed",
                "1 if an error has stopped the engine and the node.",
            )
            .reads(u64::from(self.has_failed))
            .shown(Section::Persistence, "engine_failed"),
        ]
    }

    fn amplifications(&self) -> [Metric; 3] {
        [
            Metric::gauge(
                "schism_engine_write_amplification",
                "Write amplification since startup: bytes written by the log, flushes and compactions per byte of user data.",
            )
            .unit(Unit::Ratio)
            .reads(self.write_amplification())
            .shown(Section::Persistence, "engine_write_amplification"),
            Metric::gauge(
                "schism_engine_space_amplification",
                "Space amplification, as an upper estimate: bytes of all tables per byte of the \
                 deepest level.",
            )
            .unit(Unit::Ratio)
            .reads(self.space_amplification())
            .shown(Section::Persistence, "engine_space_amplification"),
            Metric::gauge(
                "schism_engine_read_amplification",
                "Sorted runs that a read may search: each table of level 0, each level below it.",
            )
            .unit(Unit::Ratio)
            .reads(self.read_amplification())
            .shown(Section::Persistence, "engine_read_amplification"),
        ]
    }
}

fn counter(name: &'static str, help: &'static str) -> Metric {
    Metric::counter(name, help)
}

fn bytes(name: &'static str, help: &'static str) -> Metric {
    counter(name, help).unit(Unit::Bytes)
}

fn levels() -> impl Iterator<Item = Labels> {
    (0..).map(|level: u32| vec![("level", level.to_string())])
}
