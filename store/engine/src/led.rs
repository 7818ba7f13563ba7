//! Lock guard of the log writer. The thread that holds it leads the group commit.

use std::ops::{Deref, DerefMut};
use std::sync::MutexGuard;

use super::log_writer::Writer;
use super::queue::Queue;

/// Exclusive access to the log writer. Dropping it wakes a thread that can commit the batches still queued.
pub(super) struct WriterGuard<'a> {
    /// `None` only during `drop`.
    writer: Option<MutexGuard<'a, Writer>>,
    queue: &'a Queue,
}

impl<'a> WriterGuard<'a> {
    pub(super) fn new(writer: MutexGuard<'a, Writer>, queue: &'a Queue) -> WriterGuard<'a> {
        WriterGuard { writer: Some(writer), queue }
    }
}

impl Deref for WriterGuard<'_> {
    type Target = Writer;

    fn deref(&self) -> &Writer {
        self.writer.as_deref().expect("the guard is present until drop")
    }
}

impl DerefMut for WriterGuard<'_> {
    fn deref_mut(&mut self) -> &mut Writer {
        self.writer.as_deref_mut().expect("the guard is present until drop")
    }
}

impl Drop for WriterGuard<'_> {
    /// Without this wake-up, a thread that found the writer locked could sleep for ever on a batch that it
    /// queued after the leader had taken its group.
    fn drop(&mut self) {
        drop(self.writer.take());
        self.queue.hand_over();
    }
}
