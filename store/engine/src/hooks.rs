//! Access for the node that keeps files and summaries of its own beside the data of a [`Tree`].

use bytes::Bytes;

use super::directory::Directory;
use super::tree::{ChangeHook, Tree};
use crate::interface::EngineError;

impl Tree {
    /// Lets `change` store a file of the node in the engine's directory. If a sync of the directory fails, the
    /// engine stops, because names of its own files may be lost too. Later calls then fail at once.
    #[doc(hidden)]
    pub fn with_directory<E: From<EngineError>>(
        &self,
        change: impl FnOnce(&Directory) -> Result<(), E>,
    ) -> Result<(), E> {
        self.directory.last_sync()?;
        self.announce_change();
        change(&self.directory).inspect_err(|_| {
            if let Err(error) = self.directory.last_sync() {
                self.stop_after_error(&error);
            }
        })
    }

    /// Calls `hook` before each commit, and before each change of a file of the node.
    #[doc(hidden)]
    pub fn set_change_hook(&self, hook: ChangeHook) {
        assert!(self.change_hook.set(hook).is_ok(), "the hook is set only once");
    }

    /// Calls that hook.
    #[doc(hidden)]
    pub fn announce_change(&self) {
        self.change_hook.get().inspect(|hook| hook(self));
    }

    /// The sequence number of the last batch that is known to be durable; 0 after a failed fsync.
    #[doc(hidden)]
    pub fn durable_sequence(&self) -> u64 {
        self.sync_tracker.synced().unwrap_or(0)
    }

    /// Calls `hook` before each flush, while the log still has the writes of the frozen memtable.
    #[doc(hidden)]
    pub fn set_flush_hook(&self, hook: ChangeHook) {
        assert!(self.flush_hook.set(hook).is_ok(), "the hook is set only once");
    }

    /// The sequence number of the last batch that reads see.
    #[doc(hidden)]
    pub fn visible_sequence(&self) -> u64 {
        self.view.current().active.visible()
    }

    /// The keys that batches after `sequence` have written or removed, each with its first batch in the active
    /// memtable; `None` if that does not reach back so far. Loads are not included.
    #[doc(hidden)]
    pub fn keys_written_after(&self, sequence: u64) -> Option<Vec<(Bytes, u64)>> {
        self.view.current().active.keys_written_after(sequence)
    }

    /// The value of `key` before its first batch in the active memtable.
    #[doc(hidden)]
    pub fn get_before_memtable(&self, key: &[u8]) -> Result<Option<Bytes>, EngineError> {
        self.view.current().get_before_active(key)
    }
}
