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
//!
//! The slowest tests are divided in another way: `SCHISM_TEST_THIRD` selects a [`third`] of them.

use std::ops::Div;

/// Whether this build tries all cases. `SCHISM_TEST_SAMPLE` affects only [`sample`].
pub const IS_FULL: bool = !cfg!(debug_assertions);

/// A prime, so that a sample of seeds has all remainders by which tests choose their variants.
const STRIDE: u8 = 47;

const VARIABLE: &str = "SCHISM_TEST_SAMPLE";

/// Selects a [`third`].
pub const THIRD: &str = "SCHISM_TEST_THIRD";

/// Returns `full` if this build tries all cases, and else `quick`.
pub const fn quick_or_full<T: Copy>(quick: T, full: T) -> T {
    if IS_FULL { full } else { quick }
}

/// Returns the cases to try. *Panics* if `SCHISM_TEST_SAMPLE` is malformed.
pub fn sample<T>(cases: impl IntoIterator<Item = T>) -> impl Iterator<Item = T> {
    let setting = std::env::var(VARIABLE).unwrap_or_else(|_| "0".to_owned());
    Sample::parse(quick_or_full(setting.as_str(), "all")).select(cases)
}

/// Returns every third of the `cases`, from the one that `SCHISM_TEST_THIRD` names, or all if it is not set.
/// *Panics* if it is malformed.
pub fn third<T>(cases: impl IntoIterator<Item = T>) -> impl Iterator<Item = T> {
    select_third(std::env::var(THIRD).ok().as_deref(), cases)
}

fn select_third<T, C: IntoIterator<Item = T>>(
    setting: Option<&str>,
    cases: C,
) -> impl Iterator<Item = T> + use<T, C> {
    let (first, step) = match setting.map(str::parse::<usize>) {
        None => (0, 1),
        Some(Ok(third @ 1..=3)) => (third - 1, 3),
        Some(_) => panic!("{THIRD} must be 1, 2 or 3"),
    };
    cases.into_iter().skip(first).step_by(step)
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
    fn every_case_is_in_exactly_one_third() {
        let third = |setting| select_third(setting, 0..7).collect::<Vec<_>>();
        assert_eq!(
            [Some("1"), Some("2"), Some("3")].map(third),
            [vec![0, 3, 6], vec![1, 4], vec![2, 5]]
        );
        assert_eq!(third(None).len(), 7);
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
