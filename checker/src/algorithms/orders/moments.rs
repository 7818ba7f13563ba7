//! Estimates from real time when each step took effect.
//!
//! A *version* is a write, or the initial state of a key. A compare-and-set directly follows the
//! version that it found, so versions form *chains*. The chains of a key are sorted by the left
//! ends of their zones: the earlier of the first end and the last start of their operations.
//! [`crate::zones`] proves that this is a linearization if there is one. Each step then gets the
//! earliest moment in that order at which it is running, which merges the orders of all keys.
//!
//! No verdict depends on the estimate. The better it is, the fewer reads look stale, and only these
//! cost further work.

use crate::algorithms::orders::registers::Registers;

/// The chain of each version.
pub(super) struct Chains {
    /// The first version of the chain.
    pub(super) heads: Vec<u32>,
    /// The number of compare-and-sets since the head.
    pub(super) depths: Vec<u32>,
    /// All writes, each after the version that it found.
    writes: Vec<u32>,
}

const NONE: u32 = u32::MAX;

impl Chains {
    /// Finds the chains of `registers`. Those of compare-and-sets on a cycle are arbitrary.
    pub(super) fn of(registers: &Registers<'_>) -> Chains {
        let (steps, versions) = (registers.steps.len() as u32, registers.versions() as u32);
        let mut heads: Vec<u32> = (0..steps).map(|_| NONE).chain(steps..versions).collect();
        let (mut depths, mut writes) = (vec![0; heads.len()], Vec::new());
        let mut unplaced = Vec::new();
        for write in (0..steps).filter(|step| registers.step(*step).writes) {
            let mut next = Some(write);
            while let Some(version) = next.filter(|it| heads[*it as usize] == NONE) {
                heads[version as usize] = version;
                unplaced.push(version);
                next = registers.found(version);
            }
            while let Some(write) = unplaced.pop() {
                if let Some(found) = registers.found(write) {
                    heads[write as usize] = heads[found as usize];
                    depths[write as usize] = depths[found as usize] + 1;
                }
                writes.push(write);
            }
        }
        Chains { heads, depths, writes }
    }

    /// Returns a key that sorts the steps of one chain: each version before its reads, and these
    /// before the next version.
    pub(super) fn place(&self, registers: &Registers<'_>, step: u32) -> u32 {
        let depth = registers.left(step).map_or(0, |version| self.depths[version as usize]);
        2 * depth + u32::from(!registers.step(step).writes)
    }
}

/// The first end and the last start of some operations, as lines.
#[derive(Clone, Copy)]
struct Zone {
    settled: u32,
    wanted: u32,
}

impl Zone {
    const EMPTY: Zone = Zone { settled: u32::MAX, wanted: 0 };

    fn left(self) -> u32 {
        self.settled.min(self.wanted)
    }

    fn include(&mut self, other: Zone) {
        self.settled = self.settled.min(other.settled);
        self.wanted = self.wanted.max(other.wanted);
    }
}

/// Returns all steps, sorted by the moment at which they seem to have taken effect.
pub(super) fn by_moment(registers: &Registers<'_>) -> impl Iterator<Item = u32> {
    let chains = Chains::of(registers);
    let mut zones = vec![Zone::EMPTY; registers.versions()];
    let mut of_chain = zones.clone();
    for step in 0..registers.steps.len() as u32 {
        let entry = registers.entry(step);
        let zone = Zone { settled: entry.returned().unwrap_or(u32::MAX), wanted: entry.invoked };
        for version in registers.found(step).into_iter().chain(registers.left(step)) {
            zones[version as usize].include(zone);
            of_chain[chains.heads[version as usize] as usize].include(zone);
        }
    }
    let written = write_moments(registers, &chains, &zones, &of_chain);
    let key = |step: u32| {
        let entry = registers.entry(step);
        let (moment, chain) = registers.left(step).map_or_default(|it| written[it as usize]);
        let moment = moment.clamp(entry.invoked, entry.returned().unwrap_or(u32::MAX));
        let parts = [moment, chain, chains.place(registers, step), step];
        parts.into_iter().fold(0, |key, part| key << 32 | u128::from(part))
    };
    let mut keys: Vec<u128> = (0..registers.steps.len() as u32).map(key).collect();
    keys.sort_unstable();
    keys.into_iter().map(|key| key as u32)
}

/// Returns for each version the line at which it seems to have been written, and a number that
/// sorts its chain among those of its key, with zero for the initial one. `zones` are those of the versions.
fn write_moments(
    registers: &Registers<'_>,
    chains: &Chains,
    zones: &[Zone],
    of_chain: &[Zone],
) -> Vec<(u32, u32)> {
    let mut moments = vec![(0, 0); zones.len()];
    let heads = chains.writes.iter().copied().filter(|write| registers.found(*write).is_none());
    let mut heads: Vec<(u32, u32)> = heads.map(|it| (of_chain[it as usize].left(), it)).collect();
    heads.sort_unstable();
    // For each key, until when earlier chains are needed.
    let mut busy: Vec<u32> = of_chain[registers.steps.len()..].iter().map(|it| it.wanted).collect();
    for (left, head) in heads {
        let (zone, busy) = (of_chain[head as usize], &mut busy[registers.step(head).key as usize]);
        // A chain that cannot wait shows that the earlier one was read too late.
        if zone.settled < *busy {
            *busy = 0;
        }
        moments[head as usize] = (left.max(*busy), left + 1);
        *busy = zone.wanted.max(*busy);
    }
    for write in chains.writes.iter().copied() {
        let Some(found) = registers.found(write) else { continue };
        let (moment, chain) = moments[found as usize];
        let moment = moment.max(zones[found as usize].wanted).min(zones[write as usize].settled);
        moments[write as usize] = (moment, chain);
    }
    moments
}
