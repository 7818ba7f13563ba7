//! Decides which events are listed with their key, and which are only counted.
//!
//! Each mechanism has a budget for each second, of which a hot key gets only a small part. Handoffs come in bursts,
//! where a budget would cut off most of them. So the handoff of a listed hint is always listed, and that of a key
//! without a listed hint never.

use std::collections::BTreeMap;

use xxhash_rust::xxh3::xxh3_64;

use super::Mechanism;

pub(super) const SECOND_NS: u64 = 1_000_000_000;
/// Events of one mechanism in a second.
const EVENTS_MAX: usize = 100;
/// Those of them that have the same key and peer.
const REPEATS_MAX: usize = 5;

/// The hashes of an event's key and peer.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Subject {
    key: u64,
    peer: u64,
}

impl Subject {
    /// Takes the key as it is in the file, so that a later process finds the same subject.
    pub(super) fn of_line(line: &[u8]) -> Subject {
        let mut fields = line.splitn(4, |it| *it == b' ').skip(2).map(xxh3_64);
        let peer = fields.next().unwrap_or_default();
        Subject { key: fields.next().unwrap_or_default(), peer }
    }
}

#[derive(Default)]
pub(super) struct Sampler {
    second: u64,
    /// What each mechanism has listed in that second.
    listed: [Vec<Subject>; Mechanism::COUNT],
    /// The number of listed hints whose handoff is still to come. The file's size bounds the entries.
    hints: BTreeMap<Subject, u32>,
}

impl Sampler {
    /// Whether the event is the handoff of a listed hint.
    pub(super) fn is_awaited(&self, mechanism: Mechanism, subject: Subject) -> bool {
        mechanism == Mechanism::HintHandedOff && self.hints.get(&subject).is_some_and(|it| *it > 0)
    }

    /// Whether any event of `mechanism` may be listed at this time. In a flood, this is all that runs.
    pub(super) fn is_open(&mut self, time_ns: u64, mechanism: Mechanism) -> bool {
        if self.second != time_ns / SECOND_NS {
            self.second = time_ns / SECOND_NS;
            self.listed.iter_mut().for_each(Vec::clear);
        }
        mechanism == Mechanism::HintHandedOff || self.listed[mechanism as usize].len() < EVENTS_MAX
    }

    /// Charges the event to the current second. Returns whether the budget allowed that.
    pub(super) fn admit(&mut self, mechanism: Mechanism, subject: Subject) -> bool {
        // A sloppy quorum's hint goes to the other replicas too, after its owner.
        let any_peer = Subject { peer: 0, ..subject }..=Subject { peer: u64::MAX, ..subject };
        if mechanism == Mechanism::HintHandedOff && self.hints.range(any_peer).next().is_none() {
            return false;
        }
        let listed = &mut self.listed[mechanism as usize];
        let fits = listed.len() < EVENTS_MAX
            && listed.iter().filter(|it| **it == subject).count() < REPEATS_MAX;
        listed.extend(fits.then_some(subject));
        fits
    }

    /// Notes that an event is in the file.
    pub(super) fn note_listed(&mut self, mechanism: Mechanism, subject: Subject) {
        if mechanism == Mechanism::HintStored {
            *self.hints.entry(subject).or_default() += 1;
        } else if self.is_awaited(mechanism, subject) {
            self.hints.entry(subject).and_modify(|it| *it -= 1);
        }
    }
}
