//! Decides how many cases a randomized or exhaustive test tries.
//!
//! Optimized builds try all cases. `cargo test` is not optimized, and tries a fixed sample: every
//! 47th case. The variable `SCHISM_TEST_SAMPLE` adds cases to it:
//!
//! | Value | Added cases |
//! |---|---|
//! | 1 to 46 | Every 47th, from this offset. CI derives it from the commit. |
//! | `all` | All others. |
//!
//! Every sample contains the fixed one, so a lower bound that holds in `cargo test` holds for every
//! offset. That is not true of an upper bound or a snapshot, which need a fixed range of cases.

use std::ops::Div;

/// Whether this build tries all cases. `SCHISM_TEST_SAMPLE` affects only [`sample`].
pub const IS_FULL: bool = !cfg!(debug_assertions);

/// A prime, so that a sample of seeds has all remainders by which tests choose their variants.
const STRIDE: u8 = 47;

const VARIABLE: &str = "SCHISM_TEST_SAMPLE";

/// Returns `full` if this build tries all cases, and else `quick`.
pub const fn quick_or_full<T: Copy>(quick: T, full: T) -> T {
    if IS_FULL { full } else { quick }
}

/// Returns the cases to try. *Panics* if `SCHISM_TEST_SAMPLE` is malformed.
pub fn sample<T>(cases: impl IntoIterator<Item = T>) -> impl Iterator<Item = T> {
    let setting = std::env::var(VARIABLE).unwrap_or_else(|_| "0".to_owned());
    Sample::parse(quick_or_full(setting.as_str(), "all")).select(cases)
}

/// Scales a lower bound on a count over all cases to the fixed [`sample`], which varies more.
pub fn scaled<T: Div<Output = T> + From<u8>>(lower_bound: T) -> T {
    lower_bound / quick_or_full(2 * STRIDE, 1).into()
}

#[derive(Clone, Copy)]
enum Sample {
    All,
    /// The fixed sample, and the one that starts at this offset.
    Offset(u8),
}

impl Sample {
    fn parse(text: &str) -> Sample {
        match text.parse() {
            Ok(offset) if offset < STRIDE => Sample::Offset(offset),
            _ if text == "all" => Sample::All,
            _ => panic!("{VARIABLE} must be `all` or a number below {STRIDE}, not `{text}`"),
        }
    }

    fn select<T>(self, cases: impl IntoIterator<Item = T>) -> impl Iterator<Item = T> {
        (0..STRIDE).cycle().zip(cases).filter_map(move |(remainder, case)| match self {
            Sample::Offset(offset) if remainder != 0 && remainder != offset => None,
            _ => Some(case),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cases(setting: &str) -> Vec<u32> {
        Sample::parse(setting).select(0..100).collect()
    }

    #[test]
    fn an_offset_adds_cases_to_the_fixed_sample() {
        assert_eq!(cases("0"), [0, 47, 94]);
        assert_eq!(cases("1"), [0, 1, 47, 48, 94, 95]);
        assert_eq!(cases("46"), [0, 46, 47, 93, 94]);
        assert_eq!(cases("all"), (0..100).collect::<Vec<_>>());
    }

    #[test]
    #[should_panic = "must be `all` or a number below 47"]
    fn an_offset_that_would_add_nothing_is_refused() {
        cases("47");
    }
}
