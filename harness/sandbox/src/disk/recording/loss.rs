//! The ways to lose one unsynced change, and their selection at a crash point.

use std::collections::BTreeMap;
use std::ops::Range;

use itertools::Itertools as _;
use rand::RngExt;
use rand::rngs::ChaCha8Rng;

use super::crash_point::Pending;
use super::{CrashPoint, Model, Recording, split};
use crate::disk::survival::{PAGE_BYTES, SECTOR_BYTES};

/// What happens to a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum LossKind {
    /// None of it reaches the disk.
    Whole,
    /// Some bytes of a write do not. An append ends before them. A truncation loses its length, but zeroes the
    /// other bytes of its last block.
    Torn,
    /// The length of an append or a truncation does, but some of its bytes do not.
    Hole,
}

/// A change, or a part of one, that does not reach the disk.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Loss {
    /// Its index in the recording.
    pub operation: usize,
    /// What happens to it.
    pub kind: LossKind,
    /// The bytes of the file that are not written.
    pub bytes: Range<u64>,
}

impl Loss {
    /// Loses all of an operation.
    pub fn whole(operation: usize) -> Loss {
        Loss { operation, kind: LossKind::Whole, bytes: 0..u64::MAX }
    }

    /// Lists up to `count` other tears of a torn write, each of which loses one sector or block.
    pub fn other_tears(&self, recording: &Recording, count: usize) -> Vec<Loss> {
        let written = recording.operations[self.operation].written();
        let range = written.filter(|_| self.kind != LossKind::Whole).unwrap_or_default();
        // A hole may lie in a new block, which is lost as a whole.
        let unit = if self.kind == LossKind::Hole { PAGE_BYTES } else { SECTOR_BYTES };
        let sectors = split(&range, unit).collect_vec();
        // An odd step reaches different sectors of the pages.
        let step = sectors.len().div_ceil(count) | 1;
        sectors.into_iter().step_by(step).map(|bytes| Loss { bytes, ..*self }).collect()
    }

    /// Describes it as in `#7 write db (offset 0, 1024 bytes) was torn: bytes 512..1024 were lost`.
    pub fn describe(&self, recording: &Recording) -> String {
        let Loss { operation: index, kind, bytes } = self;
        let operation = &recording.operations[*index];
        match kind {
            LossKind::Whole => format!("#{index} {operation} was lost"),
            LossKind::Torn if operation.written().is_none() => {
                format!(
                    "#{index} {operation} was torn: the old length remains, with zeros after the new one"
                )
            }
            LossKind::Hole if operation.written().is_none() => {
                format!(
                    "#{index} {operation} did not clear bytes {bytes:?}, which return when the file grows"
                )
            }
            LossKind::Torn => format!("#{index} {operation} was torn: bytes {bytes:?} were lost"),
            LossKind::Hole => {
                format!(
                    "#{index} {operation} left a hole: the file grew, but bytes {bytes:?} were not written"
                )
            }
        }
    }
}

/// Lists the losses of a write to a file of `length`. It is torn between the sectors that it `changed`, because
/// losing any other sector makes no difference.
pub(super) fn of_write(
    operation: usize,
    range: &Range<u64>,
    length: u64,
    changed: &[u64],
    model: Model,
) -> Vec<Loss> {
    let (mut losses, is_append) = (vec![Loss::whole(operation)], range.end > length);
    let mut add = |kind, bytes| losses.push(Loss { operation, kind, bytes });
    if is_append {
        let pages = (length.max(range.start) + 1).next_multiple_of(PAGE_BYTES)..range.end;
        let ends = first_middle_last(&pages.step_by(PAGE_BYTES as usize).collect_vec());
        for end in ends.into_iter().chain((range.start < length).then_some(length)) {
            add(LossKind::Torn, end..range.end);
        }
    }
    let unit = |offset: u64| model.unit_at(offset, length);
    let starts = changed.iter().map(|it| unit(*it).start.max(range.start)).dedup().collect_vec();
    let tears = |starts: &[u64]| {
        let cuts = first_middle_last(starts.get(1..).unwrap_or_default());
        let middle = (starts.len() > 2).then(|| unit(starts[starts.len() / 2]));
        cuts.into_iter()
            .flat_map(|cut| [cut..range.end, range.start..cut])
            .chain(middle)
            .collect_vec()
    };
    if !(is_append && model.append_holes) {
        for bytes in tears(&starts[..starts.partition_point(|start| *start < length)]) {
            add(LossKind::Torn, bytes);
        }
    }
    if is_append {
        add(LossKind::Hole, range.clone());
        for bytes in tears(&starts) {
            add(LossKind::Hole, bytes);
        }
    }
    if range.start / PAGE_BYTES > length / PAGE_BYTES {
        // The writeback of an earlier page can take the length into the gap before this write.
        add(LossKind::Torn, (length + 1).next_multiple_of(PAGE_BYTES)..range.end);
    }
    losses
}

/// Lists the losses of a change of length. A truncation also zeroes the rest of its last block in the page cache.
pub(super) fn of_resize(operation: usize, old: u64, new: u64, model: Model) -> Vec<Loss> {
    let mut losses = vec![Loss::whole(operation)];
    let bytes = new..old.min(new.next_multiple_of(PAGE_BYTES));
    if !bytes.is_empty() {
        losses.push(Loss { operation, kind: LossKind::Torn, bytes: 0..0 });
        losses.extend(model.posix.then_some(Loss { operation, kind: LossKind::Hole, bytes }));
    }
    losses
}

fn first_middle_last(offsets: &[u64]) -> Vec<u64> {
    let chosen = [offsets.first(), offsets.get(offsets.len() / 2), offsets.last()];
    chosen.into_iter().flatten().copied().dedup().collect()
}

impl CrashPoint<'_> {
    fn losable(&self) -> impl DoubleEndedIterator<Item = &Pending> {
        self.pending.iter().filter(|it| !it.is_committed)
    }

    /// Returns how many sets [`CrashPoint::systematic`] has in all ranks.
    pub fn systematic_count(&self) -> usize {
        1 + self.loss_count + usize::from(self.losable().nth(1).is_some())
    }

    /// Lists the sets of losses to try: none, each single one, and all changes.
    ///
    /// Changes of one `class` are ranked from both ends, so rank 0 has the oldest and the newest. It also has
    /// the first and the last set.
    pub fn systematic(&self, ranks: Range<usize>, class: &[usize]) -> Vec<Vec<Loss>> {
        let ranked = self.ranked(&ranks, class);
        let mut singles = ranked.iter().flat_map(|it| it.losses.iter().cloned()).collect_vec();
        // Simple explanations come first, and the loss of a newer change takes fewer others along.
        singles.sort_unstable_by_key(|it| (it.kind, usize::MAX - it.operation));
        let mut sets = Vec::from_iter(ranks.contains(&0).then(Vec::new));
        sets.extend(singles.into_iter().map(|it| vec![it]));
        if ranks.contains(&0) && self.losable().nth(1).is_some() {
            sets.push(self.losable().map(|it| Loss::whole(it.operation)).collect());
        }
        sets
    }

    fn ranked(&self, ranks: &Range<usize>, class: &[usize]) -> Vec<&Pending> {
        let mut classes = BTreeMap::<usize, Vec<&Pending>>::new();
        for change in self.losable() {
            classes.entry(class[change.operation]).or_default().push(change);
        }
        let mut ranked = Vec::new();
        for changes in classes.values() {
            for (index, change) in changes.iter().enumerate() {
                if ranks.contains(&index.min(changes.len() - 1 - index)) {
                    ranked.push(*change);
                }
            }
        }
        ranked
    }

    /// Returns the operations that a power loss can undo, oldest first.
    pub fn unsynced(&self) -> Vec<usize> {
        self.losable().map(|it| it.operation).dedup().collect()
    }

    fn writes(&self) -> impl DoubleEndedIterator<Item = &Pending> {
        self.losable().filter(|it| !it.range.is_empty())
    }

    /// Returns how many sets [`CrashPoint::sole_survivors`] has in all ranks.
    pub fn sole_survivor_count(&self) -> usize {
        let older = self.writes().count().saturating_sub(1);
        self.writes().next_back().filter(|_| older > 0).map_or(0, |it| older + it.losses.len())
    }

    /// Lists the sets in which one write survives, with those that it depends on, and all other writes are lost.
    /// The newest write is also torn. Each older one was torn at the point after it.
    pub fn sole_survivors(
        &self,
        ranks: Range<usize>,
        class: &[usize],
    ) -> Box<dyn Iterator<Item = Vec<Loss>> + '_> {
        let Some(newest) = self.writes().next_back().filter(|_| self.writes().nth(1).is_some())
        else {
            return Box::new(std::iter::empty());
        };
        let whole = self.ranked(&ranks, class).into_iter().filter(|it| !it.range.is_empty());
        let torn = newest.losses[1..]
            .iter()
            .map(move |tear| [self.all_writes_but(newest), vec![tear.clone()]].concat());
        Box::new(whole.map(move |it| self.all_writes_but(it)).chain(torn))
    }

    fn all_writes_but(&self, survivor: &Pending) -> Vec<Loss> {
        let sectors =
            |it: &Pending| it.range.start / SECTOR_BYTES..it.range.end.div_ceil(SECTOR_BYTES);
        let mut needed = sectors(survivor);
        let mut needs_appends = false;
        let mut losses = Vec::new();
        for write in self.writes().rev() {
            let own = sectors(write);
            let overlaps = own.start < needed.end && needed.start < own.end;
            if write.file == survivor.file
                && write.operation <= survivor.operation
                && (overlaps || needs_appends && write.is_append())
            {
                needed = needed.start.min(own.start)..needed.end.max(own.end);
                needs_appends |= write.is_append();
            } else if write.operation != survivor.operation {
                losses.push(Loss::whole(write.operation));
            }
        }
        losses.reverse();
        losses
    }

    /// Lists the few sets that find most bugs: none, those of the newest change, all changes, and all writes.
    pub fn most_telling(&self) -> Vec<Vec<Loss>> {
        let newest = self.losable().next_back().map_or_default(|it| &*it.losses);
        let all = |with_metadata: bool| {
            self.losable()
                .filter(|it| with_metadata || !it.range.is_empty())
                .map(|it| Loss::whole(it.operation))
                .collect()
        };
        let mut sets = vec![Vec::new()];
        sets.extend(newest.iter().map(|it| vec![it.clone()]));
        sets.extend([all(true), all(false)]);
        sets
    }

    /// Draws a combination of lost changes and lost sectors.
    pub fn random(&self, rng: &mut ChaCha8Rng) -> Vec<Loss> {
        let count = self.losable().count() as u32;
        let (expected, mut losses) =
            (if rng.random() { 2 } else { rng.random_range(1..=count.max(1)) }, Vec::new());
        for Pending { operation, range, old_length, losses: single, .. } in self.losable() {
            if rng.random_range(0..=count) >= expected {
                continue;
            }
            if range.end.div_ceil(SECTOR_BYTES) <= range.start / SECTOR_BYTES + 1 || rng.random() {
                losses.push(single[rng.random_range(0..single.len())].clone());
                continue;
            }
            for _ in 0..rng.random_range(1..=3_u32) {
                let sector =
                    rng.random_range(range.start / SECTOR_BYTES..range.end.div_ceil(SECTOR_BYTES));
                let unit = self.model.unit_at(sector * SECTOR_BYTES, *old_length);
                let bytes = range.start.max(unit.start)..range.end.min(unit.end);
                let is_hole =
                    single.iter().any(|it| it.kind == LossKind::Hole) && rng.random_ratio(3, 4);
                let kind = if is_hole { LossKind::Hole } else { LossKind::Torn };
                losses.push(Loss { operation: *operation, kind, bytes });
            }
        }
        losses
    }
}
