//! The settings with which the cluster of a run is started, and those to which the operator changes
//! it later.
//!
//! They are drawn from a fixed number of histories, not for each seed: many seeds go through the
//! same changes at different times, so that each placement is computed only once.

use rand::RngExt;
use rand::rngs::ChaCha8Rng;

use store::Level;

use crate::cluster::{Levels, NODES, Settings};
use crate::plan::{KEYSPACES, Stream, stream};

/// The number of histories.
const HISTORIES: u64 = 48;
/// The maximum number of changes.
const CHANGES: usize = 3;

/// N replicas, with quorums of these sizes.
pub(crate) const fn counts(n: usize, r: usize, w: usize) -> Levels {
    Levels { n, r: Level::Count(r), w: Level::Count(w) }
}

/// Settings in which every read quorum overlaps every write quorum.
const LEVELS: [Levels; 14] = [
    counts(3, 2, 2),
    counts(2, 1, 2),
    counts(3, 1, 3),
    counts(4, 3, 2),
    counts(5, 4, 2),
    counts(4, 2, 3),
    counts(3, 2, 3),
    counts(2, 2, 2),
    Levels { n: 2, r: Level::Quorum, w: Level::Quorum },
    Levels { n: 3, r: Level::Quorum, w: Level::Quorum },
    Levels { n: 5, r: Level::LocalQuorum, w: Level::EachQuorum },
    // An acknowledged write may be on one disk only, which must then not be lost.
    counts(1, 1, 1),
    counts(2, 2, 1),
    counts(3, 3, 1),
];
/// The number of these settings, from the first, that keep two copies of each write.
const SAFE: usize = 11;

/// The first `nodes` nodes, with N=3 and quorums of two.
pub(crate) fn usual(nodes: usize) -> Settings {
    let weights = std::array::from_fn(|node| (node < nodes).then_some(1));
    Settings { weights, levels: [LEVELS[0]; KEYSPACES.len()], centres: 1 }
}

/// The first `nodes` nodes, with N=2 and every write on both replicas.
pub(crate) fn narrow(nodes: usize) -> Settings {
    Settings { levels: [LEVELS[1]; KEYSPACES.len()], ..usual(nodes) }
}

/// The first `nodes` nodes, with N=1.
pub(crate) fn single(nodes: usize) -> Settings {
    Settings { levels: [LEVELS[SAFE]; KEYSPACES.len()], ..usual(nodes) }
}

/// Six nodes in several data centres. *Returns* also the data centre in which all clients are, if
/// only those in one see every write.
pub(crate) fn spread(random: &mut ChaCha8Rng) -> (Settings, Option<usize>) {
    let (centres, n, r, w, clients_in) = match random.random_range(0..6) {
        0 => (3, 1, Level::Quorum, Level::Quorum, None),
        1 => (3, 2, Level::Quorum, Level::Quorum, None),
        2 => (2, 3, Level::Quorum, Level::EachQuorum, None),
        3 => (2, 2, Level::LocalQuorum, Level::LocalQuorum, Some(0)),
        4 => (2, 3, Level::LocalQuorum, Level::LocalQuorum, Some(0)),
        _ => (3, 2, Level::LocalQuorum, Level::EachQuorum, Some(0)),
    };
    let levels = [Levels { n, r, w }; KEYSPACES.len()];
    (Settings { levels, centres, ..usual(NODES) }, clients_in)
}

/// All settings of a history, including the first. `is_safe`: every acknowledged write is on two
/// disks.
pub(crate) fn history(seed: u64, is_safe: bool) -> Vec<Settings> {
    let mut random = stream(seed % HISTORIES, Stream::Operator);
    let levels = if is_safe { &LEVELS[..SAFE] } else { &LEVELS };
    let mut history = vec![usual(random.random_range(3..=5))];
    let mut first = history[0].clone();
    first.levels = any_levels(&mut random, &first, levels);
    if is_sound(&first) {
        history[0] = first;
    }
    for _ in 0..random.random_range(1..=CHANGES) {
        let before = history.last().expect("a history has at least one entry");
        let mut next = before.clone();
        // Returning to earlier settings is a change too, which data directories must record.
        if let [.., earlier, _] = &history[..]
            && random.random_range(0..4) == 0
        {
            next = earlier.clone();
        }
        while next == *before || !is_sound(&next) {
            next = before.clone();
            for _ in 0..random.random_range(1..=2) {
                change(&mut random, &mut next, levels);
            }
        }
        history.push(next);
    }
    history
}

fn change(random: &mut ChaCha8Rng, settings: &mut Settings, levels: &[Levels]) {
    let node = random.random_range(0..NODES);
    match random.random_range(0..7) {
        0..=2 => settings.levels = any_levels(random, settings, levels),
        3 => settings.weights[node] = Some(1),
        4 => settings.weights[node] = None,
        5 => {
            let other = random.random_range(0..NODES);
            settings.weights.swap(node, other);
        }
        _ => {
            let weight = random.random_range(0..=2);
            settings.weights[node] = settings.weights[node].map(|_| weight);
        }
    }
}

/// Random levels, the same for all keyspaces or changed for one of them.
fn any_levels(
    random: &mut ChaCha8Rng,
    settings: &Settings,
    levels: &[Levels],
) -> [Levels; KEYSPACES.len()] {
    let any = levels[random.random_range(0..levels.len())];
    let mut all = settings.levels;
    match random.random_range(0..2 * all.len()) {
        one if one < all.len() => all[one] = any,
        _ => all.fill(any),
    }
    all
}

/// Whether enough nodes hold keys for the number of replicas.
fn is_sound(settings: &Settings) -> bool {
    let holders = settings.weights.iter().flatten().filter(|weight| **weight > 0).count();
    settings.levels.iter().all(|levels| levels.n <= holders)
}
