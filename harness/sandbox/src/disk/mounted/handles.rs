//! A table of the files, or of the directories, that a server has open.

use std::collections::HashMap;
use std::io;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

use fuser::FileHandle;
use nix::errno::Errno;

use crate::mutex::locked;

pub(super) struct Handles<T> {
    open: Mutex<HashMap<u64, Arc<T>>>,
    next: AtomicU64,
}

impl<T> Handles<T> {
    pub(super) fn new() -> Handles<T> {
        Handles { open: Mutex::default(), next: AtomicU64::new(1) }
    }

    pub(super) fn add(&self, value: Arc<T>) -> FileHandle {
        let handle = FileHandle(self.next.fetch_add(1, Ordering::Relaxed));
        self.set(handle, value);
        handle
    }

    pub(super) fn set(&self, handle: FileHandle, value: Arc<T>) {
        locked(&self.open).insert(handle.0, value);
    }

    pub(super) fn get(&self, handle: FileHandle) -> io::Result<Arc<T>> {
        Ok(Arc::clone(locked(&self.open).get(&handle.0).ok_or(Errno::EBADF)?))
    }

    pub(super) fn remove(&self, handle: FileHandle) {
        locked(&self.open).remove(&handle.0);
    }
}
