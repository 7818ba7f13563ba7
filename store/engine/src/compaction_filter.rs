//! Lets the layer above the engine drop values that no replica needs any more.

/// Decides, for the layer that defines the values, which of them are no longer needed.
pub trait CompactionFilter: Send + Sync {
    /// Whether `value` of `key` can be dropped because no replica needs it any more.
    fn is_dead(&self, key: &[u8], value: &[u8]) -> bool;
}
