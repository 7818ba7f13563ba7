//! Finds reads of a version that was overwritten in their past.
//!
//! Such a read is *stale* in the order of the nodes: another write of its key lies between its
//! source and itself. Each version with a stale read gets a lane of two bits. The first says that
//! the version is in the past of a node. A write of the same key that inherits it sets the second,
//! and a read of the version that inherits the second is a violation. The initial state is in every
//! past.

use hashbrown::HashSet;

use super::EXPLAINED;
use super::lanes::{self, Batch, Lane};
use super::pasts::Pasts;
use crate::search::{Budget, Meter, Spent};

/// Returns the reads of the initial state with a write of their key in the past: the first to
/// complete for each key, of the first few keys.
pub(crate) fn uninitialized_reads(
    pasts: &Pasts<'_, '_>,
    budget: &Budget,
) -> Result<Vec<u32>, Spent> {
    wrong_reads(pasts, true, budget)
}

/// Returns the reads of a write that another write in their past follows: the first to complete for
/// each key, of the first few keys.
pub(crate) fn overwritten_reads(pasts: &Pasts<'_, '_>, budget: &Budget) -> Result<Vec<u32>, Spent> {
    wrong_reads(pasts, false, budget)
}

/// Returns the writes that have `write` in their past and overwrite it, up to its last read.
pub(crate) fn overwriting_writes(pasts: &Pasts<'_, '_>, write: u32) -> HashSet<u32> {
    let key = pasts.registers.step(write).key;
    let mut later = HashSet::new();
    let window = pasts.written(write)..=pasts.last_access(write);
    pasts.sweep(
        window,
        |one: bool, other| one | other,
        |_, access, follows| {
            if *follows && access.is_write && access.key == key {
                later.insert(access.step);
            }
            *follows |= access.version == write;
        },
    );
    later
}

/// A read, as the line of its completion and its step.
type Read = (u32, u32);

fn wrong_reads(
    pasts: &Pasts<'_, '_>,
    is_initial: bool,
    budget: &Budget,
) -> Result<Vec<u32>, Spent> {
    let (lanes, first_stale) = stale_versions(pasts, is_initial);
    let mut lanes = lanes.into_iter();
    let (mut batch, mut earliest) = (Batch::of(pasts.registers), Earliest::default());
    let everywhere = if is_initial { u64::MAX } else { 0 };
    loop {
        let may_be_earlier = |it: &Lane| earliest.admits(first_stale[it.version as usize], it.key);
        let Some(window) = batch.fill(lanes.by_ref().filter(may_be_earlier), |version| version)
        else {
            return Ok(earliest.reads.into_iter().map(|((_, read), _)| read).collect());
        };
        Meter::default().hold(budget, 0)?;
        let join = |one: (u64, u64), other: (u64, u64)| (one.0 | other.0, one.1 | other.1);
        pasts.sweep(window, join, |_, access, (seen, overwritten)| {
            if access.is_write {
                *overwritten |= (*seen | everywhere) & batch.of_key(access.key);
                *seen |= batch.of_version(access.version);
            } else if *overwritten & batch.of_version(access.version) != 0 {
                earliest
                    .add((pasts.registers.entry(access.step).completed, access.step), access.key);
            }
        });
    }
}

/// Returns the sorted lanes of the initial or of the written versions, and the first stale read of
/// each version.
fn stale_versions(pasts: &Pasts<'_, '_>, is_initial: bool) -> (Vec<Lane>, Vec<Read>) {
    const NEVER: Read = (u32::MAX, u32::MAX);
    let registers = pasts.registers;
    let (mut lanes, mut first_stale) = (Vec::new(), vec![NEVER; registers.versions()]);
    // The nodes of the first and of the latest write of each key.
    let mut writes: Vec<Option<(u32, u32)>> = vec![None; registers.keys.len()];
    for (node, access) in pasts.accesses() {
        let (key, version) = (access.key, access.version);
        let writes = &mut writes[key as usize];
        if access.is_write {
            writes.get_or_insert((node, node)).1 = node;
        } else if let Some((first_write, latest)) = *writes
            && latest != pasts.written(version)
            && pasts.is_initial(access) == is_initial
        {
            let known = &mut first_stale[version as usize];
            if *known == NEVER {
                let first = first_write.max(pasts.written(version));
                lanes.push(Lane { key, version, first, last: pasts.last_access(version) });
            }
            *known = (registers.entry(access.step).completed, access.step).min(*known);
        }
    }
    lanes::sort(&mut lanes);
    (lanes, first_stale)
}

/// The earliest violations so far, at most one for each key.
#[derive(Default)]
struct Earliest {
    /// Ascending, each with its key.
    reads: Vec<(Read, u32)>,
}

impl Earliest {
    fn admits(&self, read: Read, key: u32) -> bool {
        let mut earlier = self.reads.iter().take_while(|(known, _)| *known <= read);
        earlier.clone().count() < EXPLAINED && earlier.all(|(_, known)| *known != key)
    }

    fn add(&mut self, read: Read, key: u32) {
        if self.admits(read, key) {
            self.reads.retain(|(_, known)| *known != key);
            self.reads.push((read, key));
            self.reads.sort_unstable();
            self.reads.truncate(EXPLAINED);
        }
    }
}
