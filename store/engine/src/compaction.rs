//! Compaction: merges tables, so that reads search fewer of them and overwritten values are dropped.
//!
//! The [picker](super::picker) decides what to merge; this module does it. The inputs are read as one
//! sequence, newest first, and the newest version of each key is written to new tables. Readers are not
//! blocked, because they keep the state they started with.
//!
//! A tombstone is dropped if no deeper table can contain its key. A value that the layer above declares dead
//! (see [`CompactionFilter`](super::CompactionFilter)) becomes a tombstone, so that no older value of its key reappears from a deeper level.
//!
//! With a small memtable, output tables start at the memtable's size and grow to 1/256 of the data, up to 64
//! MiB. Every compaction rewrites the manifest, so thousands of tiny tables would stall writes. Tables that are
//! only moved keep their size.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, PoisonError};
use std::time::{Duration, Instant};

use instrumentation::mark::Mark;

use super::cursor::Cursor;
use super::levels::{LEVELS, Levels};
use super::merge::Merge;
use super::pace::Need;
use super::picker::{Kind, Task, pick};
use super::run::RunCursor;
use super::table::{Access, Pieces, Table, TableWriter};
use super::tree::Tree;
use crate::interface::EngineError;

/// A merge was stopped because the engine is closing.
struct Abandoned;

impl Tree {
    /// Runs one compaction task, if one is due. Returns whether there was one. *Requires* that only one
    /// thread calls this at a time.
    pub fn compact_one(&self) -> Result<bool, EngineError> {
        let _alone = self.merging.lock().unwrap_or_else(PoisonError::into_inner);
        let held = self.shared.quarantine.held();
        let (levels, since_load) = self.levels_to_merge();
        let Some(task) = self.due(&levels, &held, since_load) else { return Ok(false) };
        match task.kind {
            Kind::Move => self.move_down(&levels, &task)?,
            Kind::Merge => match self.merge(&levels, &task) {
                Ok(()) => {}
                // The damaged block is now in quarantine, so the next task leaves its table out.
                Err(error) if !self.shared.quarantine.held().is_subset(&held) => {
                    tracing::error!(%error, "a table is corrupt; it is excluded from compaction");
                }
                Err(error) => return Err(error),
            },
        }
        self.end_reclaiming();
        Ok(true)
    }

    /// Forgets a bulk removal once its tombstones are gone, so that later ones start no compaction.
    fn end_reclaiming(&self) {
        let bulk_removals = self.bulk_removals.load(Relaxed);
        let state = self.view.current();
        let all = state.active.census().with_tables(&state.levels);
        if state.frozen.is_empty() && all.tombstones <= bulk_removals / 8 {
            self.bulk_removals.fetch_sub(bulk_removals, Relaxed);
        }
    }

    /// Whether no memtable waits to be flushed and no compaction is due.
    pub fn is_settled(&self) -> bool {
        let (levels, since_load) = self.levels_to_merge();
        let held = self.shared.quarantine.held();
        self.view.current().frozen.is_empty() && self.due(&levels, &held, since_load).is_none()
    }

    fn due(
        &self,
        levels: &Levels<Arc<Table>>,
        held: &BTreeSet<u64>,
        since_load: Vec<u64>,
    ) -> Option<Task> {
        let held = held.iter().copied().chain(since_load).collect();
        pick(levels, &self.options.shape, &held, self.bulk_removals.load(Relaxed))
    }

    /// Moves tables to a deeper level where nothing overlaps them. Only the manifest changes.
    fn move_down(&self, levels: &Levels<Arc<Table>>, task: &Task) -> Result<(), EngineError> {
        let tables = inputs(levels, task);
        Mark::TableMoved.hit();
        self.counters.moves.fetch_add(tables.len() as u64, Relaxed);
        self.publish_merge(&task.edit(tables.into_iter().map(|(_, table)| table).collect()))
    }

    fn merge(&self, levels: &Levels<Arc<Table>>, task: &Task) -> Result<(), EngineError> {
        let inputs = inputs(levels, task);
        let input_bytes = inputs.iter().map(|(_, table)| table.facts().bytes).sum::<u64>();
        let tree_bytes = (0..LEVELS).map(|level| levels.bytes(level)).sum();
        let cut_bytes = match task.output_level {
            // Splitting the output would not reduce the number of tables on level 0.
            0 => u64::MAX,
            _ => self.options.shape.output_bytes(tree_bytes),
        };
        let mut outputs = Outputs {
            tree: self,
            task,
            writer: None,
            cut_bytes,
            expected_bytes: input_bytes.min(cut_bytes),
            begun: Vec::new(),
            done: Vec::new(),
        };
        let written = outputs.write(sources(&inputs, Access::Merge));
        let Outputs { begun, done, .. } = outputs;
        if !matches!(written, Ok(Ok(()))) {
            for number in begun {
                self.discard(&self.directory.table(number));
            }
            return written.map(|_| ());
        }
        Mark::Merge.hit();
        Mark::DeepMerge.hit_if(|| inputs.iter().all(|(level, _)| *level > 0));
        Mark::MergeSplitsOutput.hit_if(|| done.len() > 1);
        self.counters.merges.fetch_add(1, Relaxed);
        let bytes = done.iter().map(|table| table.facts().bytes).sum::<u64>();
        self.counters.merged_bytes.fetch_add(bytes, Relaxed);
        self.publish_merge(&task.edit(done))?;
        for (_, table) in &inputs {
            self.retire(table);
        }
        Ok(())
    }

    /// Sleeps to keep to the rate limit of merges, unless writers wait for level 0 or the engine is closing.
    fn keep_pace(&self, bytes: u64) {
        let need = if self.is_level0_urgent() { Need::Urgent } else { Need::Background };
        let until = Instant::now() + self.pace().spend(self.opened.elapsed(), bytes, need);
        while !self.is_ending() && !self.is_level0_urgent() {
            let left = until.saturating_duration_since(Instant::now());
            if left.is_zero() {
                return;
            }
            std::thread::sleep(left.min(Duration::from_millis(20)));
        }
    }

    /// Whether level 0 has so many tables that merges must not be delayed.
    pub(super) fn is_level0_urgent(&self) -> bool {
        self.view.current().levels.level(0).len() > 2 * self.options.shape.level0_trigger
    }
}

/// The tables that a merge writes.
struct Outputs<'a> {
    tree: &'a Tree,
    task: &'a Task,
    writer: Option<TableWriter>,
    /// The size at which a table is finished.
    cut_bytes: u64,
    /// The size of a table, at most.
    expected_bytes: u64,
    /// Numbers of all tables that were started; they are removed if the merge fails.
    begun: Vec<u64>,
    done: Vec<Arc<Table>>,
}

impl Outputs<'_> {
    fn write(&mut self, mut entries: Merge<'_>) -> Result<Result<(), Abandoned>, EngineError> {
        entries.seek(b"")?;
        while let Some((key, value)) = entries.entry() {
            if self.tree.is_ending() {
                return Ok(Err(Abandoned));
            }
            let compaction_filter = self.tree.options.compaction_filter.as_deref();
            let value =
                value.filter(|value| !compaction_filter.is_some_and(|it| it.is_dead(key, value)));
            Mark::MergeKeepsDeletion.hit_if(|| value.is_none() && !self.task.is_bottom);
            Mark::MergeDropsDeletion.hit_if(|| value.is_none() && self.task.is_bottom);
            if value.is_some() || !self.task.is_bottom {
                self.add(key, value)?;
            }
            entries.advance()?;
        }
        self.finish()?;
        Ok(Ok(()))
    }

    fn add(&mut self, key: &[u8], value: Option<&[u8]>) -> Result<(), EngineError> {
        if self.writer.is_none() {
            let compression = self.tree.compression_of(self.task.output_level, self.task.is_bottom);
            let (number, writer) =
                self.tree.create_table(compression, self.expected_bytes, Pieces::LARGE)?;
            self.begun.push(number);
            self.writer = Some(writer);
        }
        let writer = self.writer.as_mut().expect("created above");
        writer.add(key, value)?;
        if writer.bytes_written() >= self.cut_bytes {
            self.finish()?;
        }
        Ok(())
    }

    fn finish(&mut self) -> Result<(), EngineError> {
        let Some(writer) = self.writer.take() else { return Ok(()) };
        let table = self.tree.finish_table(writer)?;
        self.tree.keep_pace(table.facts().bytes);
        self.done.push(table);
        Ok(())
    }
}

/// Returns the input tables of a task with their levels, newest first.
fn inputs(levels: &Levels<Arc<Table>>, task: &Task) -> Vec<(usize, Arc<Table>)> {
    let named: BTreeSet<u64> = task.inputs.iter().map(|(_, number)| *number).collect();
    let all = (0..LEVELS)
        .flat_map(|level| levels.level(level).iter().map(move |table| (level, table.clone())));
    all.filter(|(_, table)| named.contains(&table.facts().number)).collect()
}

/// Merges the inputs, newest first: each table of level 0 is one source, and each deeper level is one.
pub(super) fn sources(inputs: &[(usize, Arc<Table>)], access: Access) -> Merge<'static> {
    let mut runs: Vec<(usize, Vec<Arc<Table>>)> = Vec::new();
    for (level, table) in inputs {
        match runs.last_mut() {
            Some((last, run)) if *last == *level && *level > 0 => run.push(table.clone()),
            _ => runs.push((*level, vec![table.clone()])),
        }
    }
    let cursor = |(_, run)| Box::new(RunCursor::new(run, access)) as Box<dyn Cursor + Send>;
    Merge::new(runs.into_iter().map(cursor).collect())
}
