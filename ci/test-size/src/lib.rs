//! Decides how many cases a randomized or exhaustive test tries.
//!
//! `cargo test` is not optimized, and tries a sample. `cargo test --release` and soaks try all
//! cases.

use std::ops::Div;

/// Whether tests try all their cases.
pub const IS_FULL: bool = !cfg!(debug_assertions);

/// A prime, so that a sample of seeds has all remainders by which tests choose their variants.
const STRIDE: u8 = 47;

/// Returns `full` if tests try all their cases, and else `quick`.
pub const fn quick_or_full<T: Copy>(quick: T, full: T) -> T {
    if IS_FULL { full } else { quick }
}

/// Returns the cases to try: all of them, or every 47th.
pub fn sample<T>(cases: impl IntoIterator<Item = T>) -> impl Iterator<Item = T> {
    cases.into_iter().step_by(quick_or_full(STRIDE, 1).into())
}

/// Scales a lower bound on a count over all cases to a [`sample`], which varies more.
pub fn scaled<T: Div<Output = T> + From<u8>>(lower_bound: T) -> T {
    lower_bound / quick_or_full(2 * STRIDE, 1).into()
}
