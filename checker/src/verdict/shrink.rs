//! Delta debugging (`ddmin`): reduces a list of items to a minimal one that still fails.
//!
//! Source: Zeller and Hildebrandt, "Simplifying and Isolating Failure-Inducing Input", 2002, §3
//! (`ddmin`).

/// Returns a sub-sequence of `items` for which `fails` holds, and no longer holds if any single
/// item is left out (provided that `fails` is deterministic). If `fails` returns `None`, shrinking
/// stops with the smallest failing sub-sequence found so far.
///
/// *Requires* that `fails` holds for `items`.
pub fn minimal<T: Clone>(items: &[T], mut fails: impl FnMut(&[T]) -> Option<bool>) -> Vec<T> {
    let mut kept = items.to_vec();
    let mut parts = 2;
    while kept.len() >= 2 {
        let size = kept.len().div_ceil(parts);
        let without = |at: usize| {
            let end = (at + size).min(kept.len());
            [&kept[..at], &kept[end..]].concat()
        };
        let parts_left_out = (0..kept.len()).step_by(size).map(without);
        let decided = parts_left_out
            .map(|rest| (fails(&rest), rest))
            .find(|(fails, _)| *fails != Some(false));
        match decided {
            Some((None, _)) => break,
            Some((Some(_), rest)) => {
                kept = rest;
                parts = (parts - 1).max(2);
            }
            None if size == 1 => break,
            None => parts = (parts * 2).min(kept.len()),
        }
    }
    kept
}

/// Returns the first index for which `holds` is false, by galloping search: 0, 1, 3, 7, … then a
/// binary search in between. Requires that `holds` is true up to some index and false after it.
pub(crate) fn gallop<T>(items: &[T], mut holds: impl FnMut(&T) -> bool) -> usize {
    let (mut from, mut step) = (0, 1);
    while from + step <= items.len() && holds(&items[from + step - 1]) {
        from += step;
        step *= 2;
    }
    let end = (from + step).min(items.len());
    from + items[from..end].partition_point(holds)
}
