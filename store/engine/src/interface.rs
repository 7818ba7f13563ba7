//! The `Engine` trait: the durable, ordered key-value store of one node.
//!
//! An engine stores bytes only; versions, siblings and tombstones are handled by the layers above. The
//! interface is synchronous: a write is queued with a callback. Once the write is as durable as the sync mode
//! promises, it becomes visible to `get` and `scan`, and then the callback is called. Under `sync: always` no
//! read therefore returns a value that a crash could take back.
//!
//! A caller with many writes queues them all with [`Engine::leave`] and then calls [`Engine::lead`] once.
//! `lead` commits them on the calling thread if that does not block, because two thread switches cost more
//! than such a commit. Otherwise a thread of the engine commits them.
//!
//! Call order: `(leave* (lead | wake))*`. [`Engine::write`] does one `leave` and one `wake`.

use std::io;
use std::path::Path;

use bytes::Bytes;

/// Callback that receives the result of a write. It is called once, by the committing thread or by the
/// completion handler that was registered with the engine. It must not block: no other write is answered
/// while it runs.
pub type Done = Box<dyn FnOnce(Result<(), EngineError>) + Send>;

/// A batch that the engine refused immediately. Its callback was not called.
pub struct Refused {
    /// Why the batch was refused.
    pub why: EngineError,
    /// The callback, handed back to the caller.
    pub done: Done,
}

/// Keys to put or remove, atomically.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Batch {
    /// Keys with their new values; `None` removes the key. Applied in order, so the last entry for a key
    /// wins.
    pub entries: Vec<(Bytes, Option<Bytes>)>,
}

/// A page of a [range scan](Engine::scan_range).
#[derive(Clone, Debug, Default, PartialEq)]
#[non_exhaustive]
pub struct RangePage {
    /// Keys and values in ascending order. There may be none, even if the range continues.
    pub pairs: Vec<(Bytes, Bytes)>,
    /// The number of removed keys that were skipped.
    pub skipped: usize,
    /// The key after which the scan continues; `None` at the end of the range.
    pub resume_after: Option<Bytes>,
}

/// A durable key-value store, ordered by key.
pub trait Engine: Send + Sync + 'static {
    /// Returns the value of `key` as of the last durable write.
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, EngineError>;
    /// Prefetches the in-memory entries of keys that will be read next, so that their cache misses overlap.
    /// This is a hint and changes nothing.
    fn expect(&self, keys: &[&[u8]]) {
        let _ = keys;
    }
    /// Queues `batch`; `done` is called once it is durable and visible. Batches become visible in the order
    /// in which they were queued. No thread is woken: call [`Engine::lead`] or [`Engine::wake`] afterwards.
    fn leave(&self, batch: Batch, done: Done) -> Result<(), Refused>;
    /// Commits the queued batches. If that needs no waiting, this thread commits them and calls their
    /// callbacks; otherwise a thread of the engine does. Blocks no longer than a `write()` takes, unless the
    /// engine is configured to let callers wait for an fsync.
    fn lead(&self);
    /// Makes a thread of the engine commit the queued batches. For callers that hold a lock which a callback
    /// may take.
    fn wake(&self);
    /// Queues `batch` and wakes the engine. If the batch is refused, `done` is called on this thread.
    fn write(&self, batch: Batch, done: Done) {
        match self.leave(batch, done) {
            Ok(()) => self.wake(),
            Err(Refused { why, done }) => done(Err(why)),
        }
    }
    /// Returns up to `limit` pairs with keys at or after `from`, in ascending order.
    fn scan(&self, from: &[u8], limit: usize) -> Result<Vec<(Bytes, Bytes)>, EngineError>;
    /// Examines up to `limit` keys at or after `from` and before `end`. Removed keys count too, so that the
    /// work is bounded.
    fn scan_range(&self, from: &[u8], end: &[u8], limit: usize) -> Result<RangePage, EngineError> {
        let mut pairs = self.scan(from, limit)?;
        pairs.retain(|(key, _)| key < end);
        let resume_after =
            pairs.last().filter(|_| pairs.len() == limit).map(|(key, _)| key.clone());
        Ok(RangePage { pairs, skipped: 0, resume_after })
    }
    /// Begins to load many keys that the engine does not have, about this many bytes. `None` if it cannot do
    /// that now; then they must be written.
    fn begin_load(&self, bytes: u64) -> Result<Option<Box<dyn Load + '_>>, EngineError> {
        let _ = bytes;
        Ok(None)
    }
    /// Makes all committed batches survive a power loss, whatever the sync mode. Blocks meanwhile.
    fn sync(&self) -> Result<(), EngineError> {
        Ok(())
    }
    /// Frees the memory of recent writes after the next commit, because they will not be read soon.
    fn flush_soon(&self) {}
    /// Reports that so many keys were removed in bulk, so that their space is freed without further writes.
    fn reclaim(&self, removed: u64) {
        let _ = removed;
    }
    /// Waits until all queued writes are durable, then stops the engine's threads.
    fn close(&self) -> Result<(), EngineError>;
}

/// A load of new keys. They become durable and visible together, when it is finished; otherwise none does.
///
/// Merges of recent writes wait for its end, so it must not last long.
pub trait Load {
    /// Whether the engine knows nothing of `key`, not even that it was removed. Only such keys may be added.
    /// If a key that was added is written before the end, its new value replaces the loaded one.
    fn is_new(&self, key: &[u8]) -> Result<bool, EngineError>;
    /// Adds a key that is greater than the one before.
    fn add(&mut self, key: &[u8], value: &[u8]) -> Result<(), EngineError>;
    /// Makes all keys durable and visible.
    fn finish(self: Box<Self>) -> Result<(), EngineError>;
}

/// Why an engine operation failed.
#[derive(Clone, Debug, thiserror::Error)]
pub enum EngineError {
    /// An I/O operation failed. After a failed write or fsync the engine accepts no more writes.
    #[error("{action} {}: {message}", .path.display())]
    Io {
        /// The operation that failed.
        action: &'static str,
        /// The file or directory it was applied to.
        path: std::path::PathBuf,
        /// The kind of the error.
        kind: io::ErrorKind,
        /// The error message of the operating system.
        message: String,
    },
    /// Stored bytes fail their checksum or have an invalid form.
    #[error("{} is corrupt at byte {offset}: {message}", .path.display())]
    Damaged {
        /// The damaged file.
        path: std::path::PathBuf,
        /// Offset of the damaged record from the start of the file.
        offset: u64,
        /// What is wrong.
        message: String,
    },
    /// A later release has written the manifest.
    #[error("{} has version {version}, which only a newer release can read", .path.display())]
    Newer {
        /// The manifest.
        path: std::path::PathBuf,
        /// The version of its format.
        version: u8,
    },
    /// Another process has locked the directory.
    #[error("{} is in use by another process", .path.display())]
    InUse {
        /// The locked directory.
        path: std::path::PathBuf,
    },
    /// The queue of uncommitted writes is full. This write was not queued and never takes effect.
    #[error("take more writes: {waiting_bytes} bytes are already queued")]
    Overloaded {
        /// Memory that the queued writes take, in bytes.
        waiting_bytes: usize,
    },
    /// The engine was closed, or an earlier write or fsync failed.
    #[error("the engine is closed: {0}")]
    Closed(String),
}

impl EngineError {
    /// Returns a converter for `map_err`: an I/O error that happened while doing `action` to `path`.
    pub(crate) fn io(action: &'static str, path: &Path) -> impl FnOnce(io::Error) -> EngineError {
        let path = path.to_owned();
        move |error| EngineError::Io {
            action,
            path,
            kind: error.kind(),
            message: error.to_string(),
        }
    }

    pub(crate) fn damaged(path: &Path, offset: u64, message: &str) -> EngineError {
        EngineError::Damaged { path: path.to_owned(), offset, message: message.to_owned() }
    }
}
