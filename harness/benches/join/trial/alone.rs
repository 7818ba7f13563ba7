//! Loads records into the engine of the store, without a node around it.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use bytes::Bytes;
use store::replication::layout;
use store::storage::engine::{Batch, Engine as _};
use store::storage::lsm::{Lsm, Options};

/// How many records the engine gets at once: about a megabyte.
const BATCH: usize = 1000;

/// Reads all records of a data directory that no node uses.
pub(crate) fn records(directory: &Path) -> Result<Vec<(Bytes, Bytes)>> {
    let engine = Lsm::open(directory, Options::default()).context("failed to open the data")?;
    let (mut records, mut from) = (Vec::new(), layout::data_start());
    loop {
        let page = engine.scan(&from, BATCH)?;
        let page = page.into_iter().take_while(|(key, _)| *key < layout::data_end());
        // Copied, because the engine's bytes would keep whole blocks in memory.
        let copied = page.map(|(key, record)| (copy(&key), copy(&record)));
        let known = records.len();
        records.extend(copied);
        match records.last() {
            Some((last, _)) if records.len() > known => from = layout::key_after(last),
            _ => return Ok(records),
        }
    }
}

fn copy(bytes: &Bytes) -> Bytes {
    Bytes::copy_from_slice(bytes)
}

/// Returns how long the engine takes until all these records are as durable as `sync` promises.
pub(crate) fn load(
    records: &[(Bytes, Bytes)],
    sync: store::Sync,
    directory: &Path,
) -> Result<Duration> {
    let options = Options { sync, ..Options::default() };
    let engine =
        Lsm::open(&directory.join("alone"), options).context("failed to open an engine")?;
    let begun = Instant::now();
    for batch in records.chunks(BATCH) {
        let entry = |(key, record): &(Bytes, Bytes)| (key.clone(), Some(record.clone()));
        engine.commit(Batch { entries: batch.iter().map(entry).collect() })?;
    }
    let loaded = begun.elapsed();
    engine.close()?;
    Ok(loaded)
}
