//! Runs callbacks of other components so that a panic in one of them does not reach the caller.

use std::panic::{AssertUnwindSafe, catch_unwind};

/// Calls `callback` and logs a panic instead of passing it on, so that the caller can go on to its other
/// callbacks.
pub fn catch_panic(callback: impl FnOnce()) {
    if catch_unwind(AssertUnwindSafe(callback)).is_err() {
        tracing::error!("a callback panicked");
    }
}
