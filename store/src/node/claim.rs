//! Checks that a data directory has the layout of this release, before any record is read.
//!
//! An empty directory gets the current layout. Any other directory either records the layout with
//! which it was created, or is older than that entry and has the first layout.

use bytes::Bytes;
use tokio::sync::oneshot;

use crate::replication::layout;
use crate::replication::replica::ReplicaError;
use crate::storage::engine::{Batch, Engine, EngineError};

/// Returns an error if the directory has another layout.
pub(super) async fn claim(engine: &dyn Engine) -> Result<(), ReplicaError> {
    let kept = match load(engine, layout::LAYOUT)? {
        Some(kept) => kept,
        None if engine.scan(&[], 1)?.is_empty() => {
            return Ok(remember(engine, &[(layout::LAYOUT, layout::VERSION)]).await?);
        }
        None => 1,
    };
    let asked = layout::VERSION;
    if kept == asked { Ok(()) } else { Err(ReplicaError::Layout { kept, asked }) }
}

/// Loads the metadata entry `name`.
pub(super) fn load(engine: &dyn Engine, name: &str) -> Result<Option<u64>, EngineError> {
    let kept = engine.get(&layout::meta(name))?;
    Ok(kept.and_then(|bytes| Some(u64::from_be_bytes(bytes[..].try_into().ok()?))))
}

/// Stores metadata entries; returns when they are durable.
pub(super) async fn remember(engine: &dyn Engine, what: &[(&str, u64)]) -> Result<(), EngineError> {
    let entry = |(name, value): &(&str, u64)| {
        (layout::meta(name), Some(Bytes::copy_from_slice(&value.to_be_bytes())))
    };
    write(engine, Batch { entries: what.iter().map(entry).collect() }).await
}

/// Applies a batch; returns when it is durable.
pub(super) async fn write(engine: &dyn Engine, batch: Batch) -> Result<(), EngineError> {
    let (told, durable) = oneshot::channel();
    engine.write(batch, Box::new(move |result| drop(told.send(result))));
    durable.await.map_err(|_| EngineError::Closed("it exited immediately".to_owned()))?
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::storage::lsm::{Lsm, Options};

    #[tokio::test]
    async fn an_empty_directory_is_claimed_and_known_again() {
        let directory = tempfile::tempdir().unwrap();
        for _ in 0..2 {
            let engine = Lsm::open(directory.path(), Options::default()).unwrap();
            claim(&engine).await.unwrap();
            engine.close().unwrap();
        }
    }

    #[tokio::test]
    async fn a_directory_of_another_layout_is_refused_in_words() {
        let directory = tempfile::tempdir().unwrap();
        let engine = Lsm::open(directory.path(), Options::default()).unwrap();
        let refused = async || claim(&engine).await.unwrap_err().to_string();
        remember(&engine, &[(layout::BOOT, 1)]).await.unwrap();
        let told = "ERR the data has layout 1, and this release reads only layout 2";
        assert!(refused().await.starts_with(told), "{}", refused().await);
        remember(&engine, &[(layout::LAYOUT, 3)]).await.unwrap();
        assert!(refused().await.contains("has layout 3"), "{}", refused().await);
        engine.close().unwrap();
    }
}
