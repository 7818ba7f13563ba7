//! The scrub: reads all files from the disk again, so that corruption is found while other copies are intact.
//!
//! A pass verifies the tables that exist when it begins, in the order of their numbers, then the manifest and the
//! log. A damaged table goes to the quarantine. The other two are still in memory, and are written again.
//!
//! The file `SCRUB` holds the position of the pass: a table and a partition, each a little-endian `u64`. It is
//! not synced, because a wrong position only changes where the next pass begins.

use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

use bytes::{Buf, BufMut};

use super::levels::Edit;
use super::log;
use super::manifest::Manifest;
use super::restore::load_manifest;
use super::tree::Tree;
use crate::interface::EngineError;

/// The rate of the background scrub, unless its period needs a higher one.
const BYTES_PER_SECOND_MIN: f64 = (4 << 20) as f64;
/// A small directory is verified once in this time, unless the period is shorter.
const PASS_INTERVAL: Duration = Duration::from_mins(1);
/// The position is stored after so many partitions.
const PARTITIONS_PER_SAVE: usize = 16;
/// A shorter pause is not worth a wake-up.
const PAUSE_MIN: Duration = Duration::from_millis(10);

/// The number of a table, and a partition of it.
type Position = (u64, usize);

impl Tree {
    /// Verifies all files at once. Blocks meanwhile.
    pub fn scrub(&self) -> Result<(), EngineError> {
        self.scrub_from((0, 0), &mut |_, _| {}).inspect_err(|error| self.stop_after_error(error))
    }

    /// Scrubs until the engine ends, so that corruption is found within `period`.
    pub(super) fn scrub_continuously(&self, period: Duration) -> Result<(), EngineError> {
        let (mut from, mut partitions) = (self.stored_position().unwrap_or_default(), 0);
        while !self.is_ending() {
            // Damage just behind the position is found by the end of the next pass.
            let (begun, pass) = (Instant::now(), period / 2);
            let sizes = self.statistics();
            let bytes = sizes.table_bytes.iter().sum::<u64>() + sizes.memtable_bytes;
            let rate = (bytes as f64 / pass.as_secs_f64()).max(BYTES_PER_SECOND_MIN);
            let mut read = 0;
            self.scrub_from(from, &mut |position, bytes| {
                partitions += usize::from(position.is_some());
                if let Some(position) = position.filter(|_| partitions % PARTITIONS_PER_SAVE == 0) {
                    self.store_position(position);
                }
                read += bytes;
                self.sleep_until(begun + Duration::from_secs_f64(read as f64 / rate));
            })?;
            if std::mem::take(&mut from) == (0, 0) {
                self.sleep_until(begun + pass.min(PASS_INTERVAL));
            }
        }
        Ok(())
    }

    /// Runs the rest of a pass. `advance` gets each size that was read, and in a table the next position.
    fn scrub_from(
        &self,
        from: Position,
        advance: &mut dyn FnMut(Option<Position>, u64),
    ) -> Result<(), EngineError> {
        let mut advance = |position, bytes| {
            self.counters.scrubbed_bytes.fetch_add(bytes, Relaxed);
            advance(position, bytes);
        };
        let levels = self.view.current().levels.clone();
        let mut numbers: Vec<u64> = levels.iter().map(|(_, table)| table.facts().number).collect();
        drop(levels);
        numbers.sort_unstable();
        for number in numbers.into_iter().filter(|number| *number >= from.0) {
            let mut partition = if number == from.0 { from.1 } else { 0 };
            while let Some(bytes) = self.scrub_partition(number, partition) {
                partition += 1;
                advance(Some((number, partition)), bytes);
            }
        }
        if self.is_ending() {
            return Ok(());
        }
        self.scrub_manifest()?;
        self.scrub_log(|bytes| advance(None, bytes))?;
        self.counters.scrub_passes.fetch_add(1, Relaxed);
        Ok(())
    }

    /// Returns the size that was verified; `None` at the end of the table, or if it was replaced.
    fn scrub_partition(&self, number: u64, partition: usize) -> Option<u64> {
        let levels = self.view.current().levels.clone();
        let (_, table) = levels.iter().find(|(_, table)| table.facts().number == number)?;
        (partition < table.partitions() && !self.is_ending()).then(|| {
            table.scrub(partition).unwrap_or_else(|error| {
                tracing::error!("the scrub has failed to verify a table: {error}");
                self.options.table.partition_bytes as u64
            })
        })
    }

    fn scrub_manifest(&self) -> Result<(), EngineError> {
        let mut manifest = self.manifest();
        let path = self.directory.manifest();
        if let Ok(file) = self.directory.vfs().open(&path) {
            file.evict(0, 0);
        }
        let is_current = |stored: &Manifest| {
            Manifest { next_table: manifest.next_table, ..stored.clone() } == *manifest
        };
        match load_manifest(&self.directory) {
            Ok(Some(stored)) if is_current(&stored) => return Ok(()),
            Err(EngineError::Io { .. }) => return Ok(()),
            _ if self.failure().initialized() => return Ok(()),
            _ => tracing::error!("{} is corrupt: writing it again", path.display()),
        }
        self.shared.quarantine.found.fetch_add(1, Relaxed);
        self.publish(&mut manifest, &Edit::NOTHING, |_| {})
    }

    /// Verifies the current segment. Earlier ones are about to be flushed.
    fn scrub_log(&self, read: impl FnMut(u64)) -> Result<(), EngineError> {
        let writer = self.writer();
        let (number, end) =
            (writer.segment.number(), (writer.segment.bytes(), writer.next_sequence));
        drop(writer);
        let Err(error @ EngineError::Damaged { .. }) =
            log::verify(&self.directory, number, end, read)
        else {
            return Ok(());
        };
        let mut writer = self.writer();
        if writer.segment.number() != number || self.queue.ended().is_some() {
            return Ok(());
        }
        tracing::error!("{error}; writing the memtable to a table, which replaces it");
        self.shared.quarantine.found.fetch_add(1, Relaxed);
        self.rotate(&mut writer)
    }

    fn sleep_until(&self, time: Instant) {
        loop {
            let (seen, left) =
                (self.view.generation(), time.saturating_duration_since(Instant::now()));
            if left < PAUSE_MIN || self.is_ending() {
                return;
            }
            self.view.wait(seen, left);
        }
    }

    fn stored_position(&self) -> Option<Position> {
        let stored = self.directory.read(&self.directory.scrub_position(), 16).ok()??;
        let mut fields = &stored[..];
        Some((fields.try_get_u64_le().ok()?, fields.try_get_u64_le().ok()? as usize))
    }

    fn store_position(&self, (table, partition): Position) {
        let mut fields = Vec::new();
        fields.put_u64_le(table);
        fields.put_u64_le(partition as u64);
        let file = self.directory.vfs().create(&self.directory.scrub_position());
        if let Err(error) = file.and_then(|file| file.write_at(&fields, 0)) {
            tracing::debug!(%error, "failed to store the position of the scrub");
        }
    }
}
