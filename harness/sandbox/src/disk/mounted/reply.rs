//! Sends the results of a mounted disk to the kernel.

use std::io;
use std::time::Duration;

use fuser::{Errno, FileAttr, Generation, ReplyEmpty, ReplyEntry, ReplyXattr};

/// How long the kernel may remember names and attributes. Nothing else changes them.
pub(super) const FOR_LONG: Duration = Duration::from_hours(24);
pub(super) const FIRST: Generation = Generation(0);

macro_rules! answer {
    ($reply:ident, $result:expr, $value:pat => $sent:expr) => {
        match $result {
            Ok($value) => $sent,
            Err(error) => $reply.error(error.into()),
        }
    };
}
pub(super) use answer;

pub(super) fn entry(reply: ReplyEntry, found: io::Result<FileAttr>) {
    answer!(reply, found, found => reply.entry(&FOR_LONG, &found, FIRST));
}

pub(super) fn done(reply: ReplyEmpty, done: io::Result<()>) {
    answer!(reply, done, () => reply.ok());
}

/// Sends `bytes` for a buffer of `size`, or their length if that is 0.
pub(super) fn sized(reply: ReplyXattr, size: u32, bytes: io::Result<Vec<u8>>) {
    answer!(reply, bytes, bytes => match bytes.len() as u32 {
        length if size == 0 => reply.size(length),
        length if length > size => reply.error(Errno::ERANGE),
        _ => reply.data(&bytes),
    });
}
