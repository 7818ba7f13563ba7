//! The limits on text that all formats share: its encoding, and the size of an event.

/// The error for text in an unknown encoding, with a remedy.
pub(crate) const NOT_UTF8: &str = "bytes that are not UTF-8: the file has an unknown encoding; save it as UTF-8 \
                        (such as: iconv -f WINDOWS-1252 -t UTF-8)";

/// The longest line or event that is accepted. Checking one takes up to a hundred times its size in memory.
pub(crate) const EVENT_BYTES_MAX: usize = 16 << 20;

/// Returns the error for a line or an event beyond [`EVENT_BYTES_MAX`].
pub(crate) fn too_long() -> std::io::Error {
    std::io::Error::other(format!(
        "an event is longer than the limit of {} MiB",
        EVENT_BYTES_MAX >> 20
    ))
}
