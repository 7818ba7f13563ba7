//! Verifies that no read contradicts its past, for operations that are sorted with causes first.
//!
//! Operation A is in the *past* of operation B if A came earlier in B's session, or B read what A
//! wrote, or transitively through other operations. Causal consistency: a read must return a write
//! that no other write in the read's past has replaced, where a write replaces those of its key
//! that are in its own past. The four session guarantees together also require one order of the
//! writes of each key, in which each write is newer than those in its past, and in which a read
//! returns the newest write of its past.
//!
//! A read that returns the latest write of its key before it is right in both senses. For the other
//! values, marks are passed from causes to effects, for 64 values at a time. Memory is linear.
//!
//! Source: Bouajjani, Enea, Guerraoui and Hamza, "On Verifying Causal Consistency", 2017, §4; Terry
//! et al., "Session Guarantees for Weakly Consistent Replicated Data", 1994, §3.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

/// An operation. It refers to earlier ones by their positions.
pub(super) struct Step {
    pub(super) line: usize,
    /// Keys are numbered from zero.
    pub(super) key: usize,
    /// The step before it in its session.
    pub(super) previous: Option<usize>,
    /// What it read, if that is known.
    pub(super) found: Option<Version>,
    pub(super) writes: bool,
}

/// What a register holds: the value of the step at this position, or its initial value.
pub(super) type Version = Option<usize>;

/// A version that was read after another write of its key.
#[derive(Clone, Copy)]
struct Stale {
    key: usize,
    version: Version,
    /// The position of its last read.
    end: usize,
}

/// Which writes replace a version.
#[derive(Clone, Copy, PartialEq)]
enum Replacing {
    /// Those that have it in their past.
    Effects,
    /// All that come later.
    Later,
}

/// Returns `Ok` if `steps` are causally consistent.
pub(super) fn are_causal(steps: &[Step]) -> Result<(), String> {
    match replaced(steps, Replacing::Effects).next() {
        None => Ok(()),
        Some((read, stale)) => Err(explain(&steps[read], stale)),
    }
}

/// Returns `Ok` if `steps` have the session guarantees.
///
/// If the order of the writes in `steps` does not do, another may. Every cycle of constraints
/// includes a version that this order wrongly replaces. It stays among the writes up to the last
/// read of such versions, and among the reads of these writes, so only these ranges are searched.
pub(super) fn keep_sessions(steps: &[Step]) -> Result<(), String> {
    let mut suspects = BTreeMap::<usize, BTreeMap<usize, usize>>::new();
    for (read, stale) in replaced(steps, Replacing::Later) {
        let write = stale.version.ok_or_else(|| explain(&steps[read], stale))?;
        suspects.entry(stale.key).or_default().insert(write, stale.end);
    }
    let ends = ends_of_reads(steps);
    for (key, suspects) in suspects {
        let end_of = |read: usize| ends[read];
        let mut ranges = suspects.into_iter().map(|(write, read)| (write, end_of(read))).peekable();
        while let Some((start, mut end)) = ranges.next() {
            while let Some((_, more)) = ranges.next_if(|(next, _)| *next <= end) {
                end = end.max(more);
            }
            if !has_order(steps, key, start..=end) {
                return Err("the dependencies between the writes of a key form a cycle".to_owned());
            }
        }
    }
    Ok(())
}

fn explain(read: &Step, stale: Stale) -> String {
    match stale.version {
        None => format!("line {} read nil after a write of its key", read.line),
        Some(_) => format!("line {} read a value that a write in its past had replaced", read.line),
    }
}

fn keys(steps: &[Step]) -> usize {
    steps.iter().map(|step| step.key + 1).max().unwrap_or(0)
}

/// Returns the positions of the direct causes of `step`.
fn causes(step: &Step) -> impl Iterator<Item = usize> {
    step.previous.into_iter().chain(step.found.flatten())
}

/// Returns for each step the last position at which it, or an earlier write of its key, is read or
/// written.
fn ends_of_reads(steps: &[Step]) -> Vec<usize> {
    let mut ends: Vec<usize> = (0..steps.len()).collect();
    for (at, step) in steps.iter().enumerate() {
        if let Some(write) = step.found.flatten() {
            ends[write] = at;
        }
    }
    let mut of_key = vec![0; keys(steps)];
    for (end, step) in ends.iter_mut().zip(steps) {
        of_key[step.key] = of_key[step.key].max(*end);
        *end = of_key[step.key];
    }
    ends
}

/// Returns the reads with a write in their past that replaces their version.
fn replaced(steps: &[Step], replacing: Replacing) -> impl Iterator<Item = (usize, Stale)> {
    let (mut latest, mut ends) = (vec![None; keys(steps)], BTreeMap::new());
    for (at, step) in steps.iter().enumerate() {
        if let Some(version) = step.found.filter(|version| *version != latest[step.key]) {
            ends.insert((version, step.key), at);
        }
        if step.writes {
            latest[step.key] = Some(at);
        }
    }
    let stale = ends.into_iter().map(|((version, key), end)| Stale { key, version, end });
    let mut stale: Vec<Stale> = stale.collect();
    // Versions that share a pass should live equally long, at about the same time.
    stale.sort_by_key(|it| (it.end - it.version.unwrap_or(0)).max(256).ilog2() / 2);
    let mut of_key = vec![0; latest.len()];
    (0..stale.len()).step_by(64).flat_map(move |first| {
        let some = &stale[first..stale.len().min(first + 64)];
        (0..).zip(some).for_each(|(bit, it)| of_key[it.key] |= 1 << bit);
        let found = replaced_among(steps, replacing, some, &of_key);
        for it in some {
            of_key[it.key] = 0;
        }
        found
    })
}

/// Returns the wrong reads of up to 64 versions. Each has one bit, and `of_key` has those of each
/// key.
fn replaced_among(
    steps: &[Step],
    replacing: Replacing,
    versions: &[Stale],
    of_key: &[u64],
) -> Vec<(usize, Stale)> {
    let start = versions.iter().map(|it| it.version.unwrap_or(0)).min().unwrap_or(0);
    let end = versions.iter().map(|it| it.end).max().unwrap_or(0);
    // For each step: its own bit, the versions in its past, and those replaced in its past.
    let mut marks = vec![(0_u64, 0_u64, 0_u64); end - start + 1];
    let mut initial = 0;
    for (bit, it) in versions.iter().enumerate() {
        *it.version.map_or(&mut initial, |write| &mut marks[write - start].0) |= 1 << bit;
    }
    let (mut wrong, mut everywhere) = (Vec::new(), initial);
    for (at, step) in (start..).zip(&steps[start..=end]) {
        let (own, mut seen, mut gone) = marks[at - start];
        for cause in causes(step).filter(|cause| *cause >= start) {
            seen |= marks[cause - start].1;
            gone |= marks[cause - start].2;
        }
        let read = match step.found {
            Some(None) => initial & of_key[step.key],
            Some(Some(write)) if write >= start => marks[write - start].0,
            _ => 0,
        };
        if gone & read != 0 {
            wrong.push((at, versions[read.trailing_zeros() as usize]));
        }
        if step.writes {
            gone |= (seen | everywhere) & of_key[step.key];
        }
        if replacing == Replacing::Later {
            everywhere |= own;
        }
        marks[at - start] = (own, seen | own, gone);
    }
    wrong
}

/// Whether the writes of `key` within `range` have an order.
///
/// Edges lead from causes to effects, and from the step before a read of the key to the write that
/// it returned. One write of the key must then be older than another exactly if a path leads to it.
///
/// Source: Sharir, "A Strong-Connectivity Algorithm and Its Applications", 1981.
fn has_order(steps: &[Step], key: usize, range: RangeInclusive<usize>) -> bool {
    let (start, steps) = (*range.start(), &steps[range]);
    let mut forward = vec![Vec::new(); steps.len()];
    let mut backward = forward.clone();
    for (at, step) in (start..).zip(steps) {
        let returned = step.previous.zip(step.found.flatten()).filter(|_| step.key == key);
        for (tail, head) in causes(step).map(|cause| (cause, at)).chain(returned) {
            if tail >= start && head >= start {
                forward[tail - start].push(head - start);
                backward[head - start].push(tail - start);
            }
        }
    }
    let mut is_visited = vec![false; steps.len()];
    let finished = (0..steps.len()).flat_map(|root| visit(&mut forward, &mut is_visited, root));
    let finished: Vec<usize> = finished.collect();
    is_visited.fill(false);
    finished.into_iter().rev().all(|root| {
        let component = visit(&mut backward, &mut is_visited, root).into_iter();
        component.filter(|at| steps[*at].writes && steps[*at].key == key).count() < 2
    })
}

/// Returns the nodes that a depth-first search from `root` visits, each after its descendants.
fn visit(edges: &mut [Vec<usize>], is_visited: &mut [bool], root: usize) -> Vec<usize> {
    let (mut path, mut finished, mut next) = (Vec::new(), Vec::new(), Some(root));
    loop {
        match next {
            Some(node) if !std::mem::replace(&mut is_visited[node], true) => path.push(node),
            Some(_) => {}
            None => finished.extend(path.pop()),
        }
        let Some(last) = path.last() else { return finished };
        next = edges[*last].pop();
    }
}
