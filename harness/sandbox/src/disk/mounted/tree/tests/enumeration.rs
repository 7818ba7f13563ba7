//! Compares the states that are built from a recording with a brute-force reading of `docs/reference/disks.md`.
//!
//! The oracle tries every subset of the journal, every length, and every prefix of the writes to each sector.

use std::ops::Range;

use itertools::Itertools as _;
use rand::RngExt;

use super::*;
use crate::disk::recording::{
    CrashPoint, Loss, LossKind, Model, Recorder, RecorderOptions, Recording,
};

const NAMES: [&str; 3] = ["a", "b", "c"];
/// The length of the two files that exist at first. It lies within the last sector of a page.
const LENGTH: usize = 3900;
const OFFSETS: [usize; 6] = [3400, 3700, LENGTH, 4000, 4200, 4700];

type Files = BTreeMap<String, Vec<u8>>;

#[derive(Clone, Debug)]
enum Step {
    /// The names and their new files, and every file that had or gets one.
    Names {
        change: Vec<(&'static str, Option<Id>)>,
        files: Vec<Id>,
    },
    Write {
        file: Id,
        range: Range<usize>,
    },
    Resize {
        file: Id,
        length: usize,
    },
    Fsync(Id),
}

struct Script {
    first_names: BTreeMap<&'static str, Id>,
    steps: Vec<Step>,
    recording: Recording,
    tree: Tree,
    scratch: TempDir,
}

/// The byte that a step writes.
fn byte(step: usize) -> u8 {
    step as u8 + 2
}

fn run_script(seed: u64) -> Script {
    let scratch = tempfile::tempdir_in("/dev/shm").or_else(|_| tempfile::tempdir()).unwrap();
    let path = |name: &str| scratch.path().join(name);
    fs::create_dir(path("data")).unwrap();
    for name in ["data/a", "data/b"] {
        fs::write(path(name), [1; LENGTH]).unwrap();
    }
    let mut tree = Tree::adopt(&path("data"), path("contents"), &path("orders")).unwrap();
    tree.record_to(
        Recorder::create(RecorderOptions::new(path("recording")), Box::new(|| 0)).unwrap(),
    )
    .unwrap();
    let first_names = ["a", "b"].map(|it| (it, find(&tree, it).unwrap())).into();
    let mut rng = ChaCha8Rng::seed_from_u64(seed);
    let steps = (0..5).map(|index| run_step(&tree, index, &mut rng)).collect();
    tree.recorder.as_ref().unwrap().mark().unwrap();
    Script {
        first_names,
        steps,
        recording: Recording::open(&path("recording")).unwrap(),
        tree,
        scratch,
    }
}

fn run_step(tree: &Tree, index: usize, rng: &mut ChaCha8Rng) -> Step {
    let chosen = [0, 0, 0, 0, 1, 1, 2][rng.random_range(0..7)];
    let (name, other) = (NAMES[chosen], NAMES[(chosen + rng.random_range(1..3)) % 3]);
    let Some(file) = find(tree, name) else {
        let file = create(tree, ROOT, name).id;
        return Step::Names { change: vec![(name, Some(file))], files: vec![file] };
    };
    let open = tree.open(file).unwrap();
    match rng.random_range(0..12) {
        0 => tree.sync_directory(ROOT).map(|()| Step::Fsync(ROOT)),
        1 | 2 => tree.sync(&open, false).map(|()| Step::Fsync(file)),
        3 => tree
            .remove(ROOT, name.as_ref())
            .map(|()| Step::Names { change: vec![(name, None)], files: vec![file] }),
        4 => {
            let files = [file].into_iter().chain(find(tree, other)).collect();
            let step = Step::Names { change: vec![(name, None), (other, Some(file))], files };
            tree.rename((ROOT, name.as_ref()), (ROOT, other.as_ref()), RenameFlags::empty())
                .map(|()| step)
        }
        5 | 6 => {
            let length = [0, 3584, 4096, 5120][rng.random_range(0..4)];
            tree.truncate(&open, length as u64).map(|()| Step::Resize { file, length })
        }
        _ => {
            let first = rng.random_range(0..5);
            let range = OFFSETS[first]..OFFSETS[rng.random_range(first + 1..6.min(first + 4))];
            tree.write(&open, range.start as u64, &vec![byte(index); range.len()])
                .map(|_| Step::Write { file, range })
        }
    }
    .unwrap()
}

impl Step {
    fn changes(&self, inode: Id) -> bool {
        match self {
            Step::Names { files, .. } => inode == ROOT || files.contains(&inode),
            Step::Write { file, .. } | Step::Resize { file, .. } => *file == inode,
            Step::Fsync(_) => false,
        }
    }

    /// Whether both change one name, or the length of one file.
    fn conflicts_with(&self, other: &Step) -> bool {
        match (self, other) {
            (Step::Names { change, .. }, Step::Names { change: other, .. }) => {
                change.iter().any(|(name, _)| other.iter().any(|(it, _)| it == name))
            }
            (Step::Resize { file, .. }, Step::Resize { file: other, .. }) => file == other,
            _ => false,
        }
    }
}

impl Script {
    fn is_synced(&self, step: usize, inode: Id) -> bool {
        self.steps[step..].iter().any(|it| matches!(it, Step::Fsync(synced) if *synced == inode))
    }

    /// Whether an fsync of `inode` commits the journal up to `step`. An overwrite is not in the journal.
    fn is_journaled_for(&self, step: usize, inode: Id) -> bool {
        let mut length = if self.first_names.values().contains(&inode) { LENGTH } else { 0 };
        let mut allocated = length;
        let mut is_metadata = false;
        for earlier in self.steps[..=step].iter().filter(|it| it.changes(inode)) {
            is_metadata = true;
            if let Step::Write { range, .. } = earlier {
                is_metadata = range.end > length.min(allocated);
                length = length.max(range.end);
                allocated = allocated.max(range.end.next_multiple_of(4096));
            } else if let Step::Resize { length: new, .. } = *earlier {
                length = new;
                allocated = allocated.min(new.next_multiple_of(4096));
            }
        }
        self.steps[step].changes(inode) && is_metadata
    }

    fn is_metadata_durable(&self, step: usize, model: Model) -> bool {
        match self.steps[step] {
            Step::Resize { file, .. } if model.posix => self.is_synced(step, file),
            _ if model.posix => self.is_synced(step, ROOT),
            _ => (step..self.steps.len()).any(|at| matches!(self.steps[at], Step::Fsync(inode) if (step..at).any(|it| self.is_journaled_for(it, inode)))),
        }
    }

    fn allowed_states(&self, model: Model) -> BTreeSet<Files> {
        let metadata = self
            .steps
            .iter()
            .positions(|it| matches!(it, Step::Names { .. } | Step::Resize { .. }))
            .collect_vec();
        let mut states = BTreeSet::new();
        for lost in metadata.iter().copied().powerset() {
            let is_overtaken = |step: usize| {
                let mut later = metadata.iter().filter(|it| **it > step && !lost.contains(it));
                later.any(|it| !model.posix || self.steps[*it].conflicts_with(&self.steps[step]))
            };
            if lost.iter().any(|it| self.is_metadata_durable(*it, model) || is_overtaken(*it)) {
                continue;
            }
            let mut names: BTreeMap<_, _> =
                self.first_names.iter().map(|(name, id)| (*name, Some(*id))).collect();
            for step in metadata.iter().filter(|it| !lost.contains(it)) {
                if let Step::Names { change, .. } = &self.steps[*step] {
                    names.extend(change.clone());
                }
            }
            let versions = names.iter().filter_map(|(name, file)| {
                Some(
                    self.allowed_contents((*file)?, &lost, model)
                        .into_iter()
                        .map(|it| ((*name).to_owned(), it))
                        .collect_vec(),
                )
            });
            states.extend(versions.multi_cartesian_product().map(Files::from_iter));
        }
        states
    }

    /// Returns all contents of `file` when the changes of names and lengths in `lost` are undone.
    fn allowed_contents(&self, file: Id, lost: &[usize], model: Model) -> BTreeSet<Vec<u8>> {
        let first =
            if self.first_names.values().contains(&file) { vec![1; LENGTH] } else { Vec::new() };
        // Each length, and each part of a write with whether it appends.
        let (mut lengths, mut parts) = (vec![first.len()], Vec::new());
        let (mut cached, mut is_journaled, mut freed) = (first.len(), true, usize::MAX);
        for (index, step) in self.steps.iter().enumerate() {
            is_journaled &= model.posix || !lost.contains(&index);
            match step {
                Step::Resize { length, .. } if step.changes(file) => {
                    is_journaled &= !lost.contains(&index);
                    let bytes = *length..length.next_multiple_of(4096);
                    if *length < cached && !is_journaled {
                        freed = freed.min(bytes.end);
                    }
                    if *length < cached.min(freed).min(bytes.end) {
                        parts.push(Part { step: index, bytes, old_length: usize::MAX });
                    }
                    cached = *length;
                    if is_journaled {
                        lengths = vec![cached];
                    }
                }
                Step::Write { range, .. } if step.changes(file) => {
                    let sectors = (range.start / 512..range.end.div_ceil(512))
                        .map(|it| range.start.max(it * 512)..range.end.min(it * 512 + 512));
                    parts.extend(sectors.filter(|it| it.start < freed).map(|bytes| Part {
                        step: index,
                        old_length: cached,
                        bytes,
                    }));
                    if range.end > cached && is_journaled {
                        lengths.extend((cached + 1..range.end).contains(&4096).then_some(4096));
                        lengths.retain(|_| !self.is_synced(index, file));
                        lengths.push(range.end);
                    }
                    cached = cached.max(range.end);
                }
                _ => {}
            }
        }
        let sectors = parts.iter().into_group_map_by(|it| it.bytes.start / 512);
        let prefixes =
            sectors.values().map(|writes| (0..=writes.len()).map(|count| writes.split_at(count)));
        let mut contents = BTreeSet::new();
        for (choice, &length) in prefixes.multi_cartesian_product().cartesian_product(&lengths) {
            let written =
                choice.iter().flat_map(|(written, _)| written.iter().copied()).collect_vec();
            let is_required = |it: &&Part| {
                self.is_synced(it.step, file)
                    || !model.append_holes && written.iter().any(|other| it.allocates_for(other))
            };
            if !choice.iter().flat_map(|(_, missing)| *missing).any(is_required) {
                contents.insert(
                    self.build(first.clone(), file, &written, lost, model)[..length].to_vec(),
                );
            }
        }
        contents
    }

    fn build(
        &self,
        mut content: Vec<u8>,
        file: Id,
        written: &[&Part],
        lost: &[usize],
        model: Model,
    ) -> Vec<u8> {
        static ZEROS: [u8; 5120] = [0; _];
        content.extend_from_slice(&ZEROS[content.len()..]);
        for (index, step) in self.steps.iter().enumerate().filter(|(_, it)| it.changes(file)) {
            if let Step::Resize { length, .. } = *step
                && !lost.contains(&index)
            {
                let start =
                    if model.posix { length.next_multiple_of(4096).min(5120) } else { length };
                content[start..].copy_from_slice(&ZEROS[start..]);
            }
            let byte = if matches!(step, Step::Write { .. }) { byte(index) } else { 0 };
            for part in written.iter().filter(|it| it.step == index) {
                content[part.bytes.clone()].copy_from_slice(&vec![byte; part.bytes.len()]);
            }
        }
        content
    }

    /// Writes out the distinct states with these sets of losses, and reads them back.
    fn built_states(
        &self,
        point: &CrashPoint<'_>,
        sets: impl IntoIterator<Item = Vec<Loss>>,
    ) -> BTreeSet<Files> {
        let directory = self.scratch.path().join("state");
        let snapshots = sets.into_iter().map(|it| point.apply(&it).unwrap().snapshot);
        let read = snapshots.unique_by(crate::disk::recording::Snapshot::digest).map(|snapshot| {
            let _ = fs::remove_dir_all(&directory);
            snapshot.write_to(&directory).unwrap();
            NAMES
                .iter()
                .filter_map(|it| Some(((*it).to_owned(), fs::read(directory.join(it)).ok()?)))
                .collect()
        });
        read.collect()
    }

    /// Lists the smallest losses: each change, each sector of a write, and its part beyond each possible length.
    fn smallest_losses(&self) -> Vec<Loss> {
        let mut losses = Vec::new();
        for (operation, recorded) in
            self.recording.operations.iter().enumerate().filter(|(_, it)| it.shape().is_some())
        {
            losses.push(Loss::whole(operation));
            let Some(range) = recorded.written() else {
                losses.push(Loss { operation, kind: LossKind::Torn, bytes: 0..0 });
                losses.push(Loss { operation, kind: LossKind::Hole, bytes: 3584..4096 });
                continue;
            };
            let edges = OFFSETS
                .iter()
                .chain(&[3584, 4096, 4608])
                .map(|it| *it as u64)
                .filter(|it| range.contains(it));
            let kinds = edges.cartesian_product([LossKind::Torn, LossKind::Hole]);
            losses.extend(kinds.map(|(start, kind)| Loss {
                operation,
                kind,
                bytes: start..start + 1,
            }));
        }
        losses
    }
}

struct Part {
    step: usize,
    bytes: Range<usize>,
    /// The length of the file before the write.
    old_length: usize,
}

impl Part {
    /// Whether it is the first write to a new block, without which `other` cannot survive.
    fn allocates_for(&self, other: &Part) -> bool {
        let block = self.bytes.start / 4096;
        block * 4096 >= self.old_length
            && other.bytes.start / 4096 == block
            && other.step >= self.step
    }
}

/// Returns one set for each state that combinations of `smallest` can reach.
fn combinations(point: &CrashPoint<'_>, smallest: &[Loss]) -> Vec<Vec<Loss>> {
    let mut sets = vec![Vec::new()];
    for loss in smallest {
        // A later change may hide a difference that shows once it is lost too.
        let key = |set: &Vec<Loss>| {
            // A truncation hides it too, until its own losses have been tried.
            let is_write = point.recording.operations[loss.operation].written().is_some();
            let later = (loss.operation + usize::from(is_write)..point.index).map(Loss::whole);
            let [state, uncovered] = [set.clone(), set.iter().cloned().chain(later).collect()]
                .map(|it| point.apply(&it).unwrap());
            (state.snapshot.digest(), uncovered.snapshot.digest(), state.lost)
        };
        sets = sets
            .into_iter()
            .flat_map(|set| [set.clone(), [set, vec![loss.clone()]].concat()])
            .unique_by(key)
            .collect();
    }
    sets
}

fn show<'a>(states: impl Iterator<Item = &'a Files>) -> Vec<String> {
    let file = |(name, bytes): (&String, &Vec<u8>)| {
        format!("{name}: {:?}", bytes.iter().dedup_with_count().collect_vec())
    };
    states.take(3).map(|files| files.iter().map(file).join(" ")).collect()
}

fn compare_with_the_model(seeds: Range<u64>) {
    for seed in seeds {
        let (script, mut rng) = (run_script(seed), ChaCha8Rng::seed_from_u64(seed));
        let model = Model { posix: seed % 2 == 1, append_holes: seed % 4 > 1 };
        let point =
            CrashPoint::at(&script.recording, model, script.recording.operations.len()).unwrap();
        let (allowed, context) =
            (script.allowed_states(model), format!("seed {seed}, {model:?}, {:?}", script.steps));
        let mut sets = point.systematic(0..usize::MAX, &script.recording.classes());
        assert_eq!(sets.len(), point.systematic_count(), "{context}");
        sets.extend(point.sole_survivors(0..usize::MAX, &script.recording.classes()));
        assert_eq!(sets.len(), point.systematic_count() + point.sole_survivor_count(), "{context}");
        sets.extend((0..20).map(|_| point.random(&mut rng)));
        sets.extend(combinations(&point, &script.smallest_losses()));
        let built = script.built_states(&point, sets);
        assert_eq!(show(built.difference(&allowed)), [""; 0], "forbidden states: {context}");
        assert_eq!(show(allowed.difference(&built)), [""; 0], "missing states: {context}");

        script
            .tree
            .lose_power(if model.append_holes { Remains::Some } else { Remains::Ordered }, &mut rng)
            .unwrap();
        let read = |name: &str| {
            Some((
                name.to_owned(),
                fs::read(script.tree.content(find(&script.tree, name)?)).unwrap(),
            ))
        };
        assert!(
            allowed.contains(&NAMES.into_iter().filter_map(read).collect()),
            "a live power loss: {context}"
        );
    }
}

#[test]
#[ignore = "slow tier"]
fn the_built_states_are_those_that_the_model_allows() {
    compare_with_the_model(0..40);
}

#[test]
#[ignore = "slow tier"]
fn the_built_states_of_many_scripts_are_those_that_the_model_allows() {
    compare_with_the_model(40..900);
}

#[test]
fn a_write_is_torn_between_the_sectors_that_it_changes() {
    let (scratch, mut tree) = disk();
    let directory = scratch.path().join("recording");
    let (file, mut page) = (create(&tree, ROOT, "f"), [1; 8192]);
    tree.write(&file, 0, &page).unwrap();
    tree.record_to(
        Recorder::create(RecorderOptions::new(directory.clone()), Box::new(|| 0)).unwrap(),
    )
    .unwrap();
    (page[1500], page[2600]) = (2, 2);
    tree.write(&file, 0, &page).unwrap();
    let end = tree.recorder.as_ref().unwrap().mark().unwrap();
    let recording = Recording::open(&directory).unwrap();
    let sets = CrashPoint::at(&recording, Model::default(), end)
        .unwrap()
        .systematic(0..1, &recording.classes());
    assert_eq!(
        sets.concat().into_iter().map(|it| it.bytes).collect_vec(),
        [0..u64::MAX, 2560..8192, 0..2560]
    );
}

#[test]
fn only_xfs_loses_a_name_that_precedes_the_fsync_of_another_directory() {
    let (scratch, mut tree) = disk();
    let directory = scratch.path().join("recording");
    let recorder = Recorder::create(RecorderOptions::new(directory.clone()), Box::new(|| 0));
    tree.record_to(recorder.unwrap()).unwrap();
    let below = find(&tree, "below").unwrap();
    let mark = || tree.recorder.as_ref().unwrap().mark().unwrap();
    create(&tree, below, "early");
    let before_sync = mark();
    tree.sync_directory(ROOT).unwrap();
    create(&tree, below, "late");
    let end = mark();
    let recording = Recording::open(&directory).unwrap();
    let names = |index, path| {
        let creation = recording.operations.iter().position(|it| it.path() == path).unwrap();
        let point = CrashPoint::at(&recording, Model::default(), index).unwrap();
        point.file_systems(&[Loss::whole(creation)]).unwrap().names()
    };
    assert_eq!(names(before_sync, "below/early"), ["ext4", "xfs"]);
    assert_eq!(names(end, "below/early"), ["xfs"]);
    assert_eq!(names(end, "below/late"), ["ext4", "xfs"]);
}
