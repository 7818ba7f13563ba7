//! A damaged block makes only its own keys unreadable, until a rewrite records them as lost.
//!
//! ```text
//! bit flips -> a read or the scrub finds it -> rewrite -> its keys are absent, and in the losses
//! ```

use std::path::PathBuf;
use std::sync::Arc;

use store::storage::lsm::vfs::{ModelDisk, Remains, Vfs};
use store::storage::lsm::{DamagedRange, KeyRanges, Losses, Tree, set_aside};

use super::by_hand::*;
use super::*;

const KEYS: usize = 60;

fn put_all(tree: &Tree, round: usize, map: &mut Map) {
    for number in 0..KEYS {
        let value = format!("{round}-{number}-{}", "abcdefghij".repeat(3));
        let entries = vec![(key(number), Some(Bytes::from(value)))];
        let batch = Batch { entries };
        *map = with(map, &batch);
        tree.commit(batch).unwrap();
        while tree.flush_one().unwrap() {}
    }
}

/// Creates a tree with all keys in tables and reopens it, so that nothing is cached.
fn merged(disk: &ModelDisk) -> (Tree, Map) {
    let mut map = Map::new();
    let tree = open_by_hand(disk, options()).unwrap();
    for round in 0..4 {
        put_all(&tree, round, &mut map);
        merge_all(&tree).unwrap();
    }
    tree.finish().unwrap();
    drop(tree);
    (open_by_hand(disk, options()).unwrap(), map)
}

/// Options without a cache, so that the next read finds the damage.
fn options() -> Options {
    Options { cache_bytes: 0, ..by_hand(Sync::Always) }
}

/// Flips a bit in the first data block of the largest table and returns its path.
fn flip(disk: &ModelDisk) -> PathBuf {
    let files = disk.files();
    let tables = files.iter().filter(|(path, _)| path.to_str().unwrap().contains("table-"));
    let (path, _) = tables.max_by_key(|(_, bytes)| bytes.len()).unwrap();
    disk.flip_bit(path, 8 * 20);
    path.clone()
}

fn is_damage_of(error: &EngineError, file: &Path) -> bool {
    is_damage_at(error, file, 8)
}

fn is_damage_at(error: &EngineError, file: &Path, at: u64) -> bool {
    matches!(error, EngineError::Damaged { path, offset, .. } if path == file && *offset == at)
}

/// Returns the keys that cannot be read because of the first block of a table. Asserts that they fail with
/// the right error, and that all others have the right value.
fn unreadable(tree: &Tree, map: &Map, path: &Path) -> Vec<Bytes> {
    unreadable_at(tree, map, path, 8)
}

fn unreadable_at(tree: &Tree, map: &Map, path: &Path, at: u64) -> Vec<Bytes> {
    let mut unreadable = Vec::new();
    for key in (0..KEYS).map(key) {
        match tree.get(&key) {
            Ok(found) => assert_eq!(found.as_ref(), map.get(&key), "{key:?}"),
            Err(error) => {
                assert!(is_damage_at(&error, path, at), "{error}");
                unreadable.push(key);
            }
        }
    }
    unreadable
}

fn covers(range: &DamagedRange, key: &Bytes) -> bool {
    range.after.as_ref().is_none_or(|after| key > after) && *key <= range.to
}

#[test]
fn only_the_keys_of_a_damaged_block_fail_and_they_are_offered_for_repair() {
    let disk = ModelDisk::new();
    let (tree, map) = merged(&disk);
    let path = flip(&disk);
    let lost = unreadable(&tree, &map, &path);
    assert!(!lost.is_empty() && lost.len() < KEYS / 4, "{lost:?}");
    let damaged = tree.damaged();
    assert_eq!((damaged.len(), &damaged[0].path, damaged[0].offset), (1, &path, 8));
    assert!(lost.iter().all(|key| covers(&damaged[0], key)), "{damaged:?} {lost:?}");
    // A scan fails only if its range includes the damaged block.
    assert!(is_damage_of(&tree.scan(b"", usize::MAX).unwrap_err(), &path));
    let behind = [&damaged[0].to[..], b"\0"].concat();
    let rest: Map = tree.scan(&behind, usize::MAX).unwrap().into_iter().collect();
    assert_eq!(
        rest,
        map.range(Bytes::from(behind)..).map(|(k, v)| (k.clone(), v.clone())).collect()
    );
}

#[test]
fn merges_leave_a_damaged_table_out_until_it_is_rewritten() {
    let disk = ModelDisk::new();
    let (tree, mut map) = merged(&disk);
    let path = flip(&disk);
    let lost = unreadable(&tree, &map, &path);
    // Other tables are merged meanwhile, and newer values of the unreadable keys can be read.
    let merges = tree.statistics().merges;
    for round in 4..8 {
        put_all(&tree, round, &mut map);
        merge_all(&tree).unwrap();
    }
    assert!(tree.statistics().merges > merges, "merges of other tables must continue");
    assert!(disk.open(&path).is_ok(), "the table is held");
    assert_eq!(unreadable(&tree, &map, &path), Vec::<Bytes>::new(), "newer values hide it");
    let damaged = tree.damaged();
    assert!(lost.iter().all(|key| covers(&damaged[0], key)));
    let rewrite = tree.begin_rewrite().unwrap().unwrap();
    assert!(lost.iter().all(|key| !rewrite.loses(key)), "they have newer values");
    rewrite.finish().unwrap();
    merge_all(&tree).unwrap();
    require_repaired(&tree, &disk, &path, &map);
}

/// Rewrites all tables that are known to be damaged.
fn rewrite_all(tree: &Tree) -> Result<(), EngineError> {
    while let Some(rewrite) = tree.begin_rewrite()? {
        rewrite.finish()?;
    }
    Ok(())
}

/// Four tables above each other, each of which overwrites or removes every second key that is left.
fn layered() -> (ModelDisk, Map) {
    let (disk, mut map) = (ModelDisk::new(), Map::new());
    let tree = open_by_hand(&disk, Options { memtable_bytes: 1 << 20, ..options() }).unwrap();
    for step in [1, 2, 4, 8] {
        let value = |number| {
            (step == 1 || number % 3 > 0).then(|| format!("{step}-{number}-abcdefghij").into())
        };
        let batch =
            Batch { entries: (0..KEYS).step_by(step).map(|it| (key(it), value(it))).collect() };
        map = with(&map, &batch);
        tree.commit(batch).unwrap();
        tree.freeze().unwrap();
        tree.flush_one().unwrap();
    }
    tree.finish().unwrap();
    (disk, map)
}

fn tables(disk: &ModelDisk) -> Vec<(PathBuf, Vec<u8>)> {
    let is_table = |path: &Path| path.to_str().unwrap().starts_with("/data/table-");
    disk.files().into_iter().filter(|(path, _)| is_table(path)).collect()
}

/// Checks that each key has its right value, or is absent and lost. Returns those that are gone.
fn missing_keys(tree: &Tree, map: &Map, case: &str) -> Vec<Bytes> {
    let is_missing = |key: &Bytes| {
        let found = tree.get(key).unwrap_or_else(|error| panic!("{case}: {error}"));
        let is_right = found.as_ref() == map.get(key);
        let is_lost = found.is_none() && tree.losses().ranges.contains(key);
        assert!(is_right || is_lost, "{case}: {key:?} is {found:?}");
        !is_right
    };
    (0..KEYS).map(key).filter(is_missing).collect()
}

#[test]
fn after_any_damage_of_tables_no_older_value_returns_and_each_missing_key_is_recorded() {
    let (whole, map) = layered();
    let tables = tables(&whole);
    let bytes =
        tables.iter().flat_map(|(path, bytes)| (0..bytes.len() as u64).map(move |at| (path, at)));
    let mut losing = 0;
    for (path, at) in test_size::sample(bytes) {
        for mode in ["flip", "truncation", "flips in all tables"] {
            let (disk, case) = (
                ModelDisk::from_files(whole.files()),
                format!("{mode} at {at} of {}", path.display()),
            );
            match mode {
                "flip" => disk.flip_bit(path, 8 * at + at % 8),
                "truncation" => disk.truncate(path, at),
                _ => tables
                    .iter()
                    .for_each(|(path, bytes)| disk.flip_bit(path, 8 * (at % bytes.len() as u64))),
            }
            let tree = open_by_hand(&disk, options()).unwrap();
            tree.scrub().unwrap();
            assert!(!tree.damaged().is_empty(), "the scrub has missed the {case}");
            rewrite_all(&tree).unwrap();
            let missing = missing_keys(&tree, &map, &case);
            assert!(mode != "flip" || missing.len() < KEYS / 5, "{case}: {missing:?}");
            losing += usize::from(!missing.is_empty());
            drop(tree);
            let tree = open_by_hand(&disk, options()).unwrap();
            merge_all(&tree).unwrap();
            tree.scrub().unwrap();
            assert_eq!((missing_keys(&tree, &map, &case), tree.damaged()), (missing, vec![]));
        }
    }
    assert!(losing > test_size::scaled(1000), "{losing}");
}

#[test]
fn a_power_loss_during_a_rewrite_leaves_the_damage_or_its_record() {
    let (whole, map) = layered();
    whole.flip_bit(&tables(&whole)[1].0, 8 * 20);
    let repair = |disk: &ModelDisk| {
        let tree = open_by_hand(disk, options())?;
        tree.scrub().and_then(|()| rewrite_all(&tree)).map(|()| tree)
    };
    let undisturbed = ModelDisk::from_files(whole.files());
    let missing = missing_keys(&repair(&undisturbed).unwrap(), &map, "no power loss");
    assert!(
        !missing.is_empty() && missing.iter().all(|key| key[4] % 2 == 0),
        "the filter keeps {missing:?}"
    );
    assert_eq!(undisturbed.list(Path::new("/data/discarded")).unwrap().len(), 1);
    for operation in 0..undisturbed.operations() {
        let disk = ModelDisk::from_files(whole.files());
        disk.cut_after(operation);
        drop(repair(&disk));
        for remains in test_size::sample(Remains::all()) {
            let (tree, case) =
                (repair(&disk.after_power_loss(remains)), format!("{operation}, {remains}"));
            assert_eq!(missing_keys(&tree.expect(&case), &map, &case), missing);
        }
    }
}

#[test]
fn a_tolerant_range_reads_all_keys_that_are_not_unknown() {
    let (disk, mut map) = layered();
    disk.flip_bit(&tables(&disk)[1].0, 8 * 20);
    let snapshot = open_by_hand(&disk, options()).unwrap().snapshot();
    let (mut range, mut read) = (snapshot.tolerant_range(b"").unwrap(), Map::new());
    while let Some((key, value)) = range.pair() {
        read.insert(Bytes::copy_from_slice(key), Bytes::copy_from_slice(value));
        range.advance().unwrap();
    }
    assert_ne!(read, map, "older values show through");
    for pairs in [&mut read, &mut map] {
        pairs.retain(|key, _| !snapshot.unknown().contains(key));
    }
    assert!(read == map && map.len() > KEYS / 2, "{read:?}");
}

#[test]
fn the_scrub_writes_a_corrupt_manifest_and_log_again_from_memory() {
    for file in ["MANIFEST", "log-"] {
        let (disk, mut map) = layered();
        let tree = open_by_hand(&disk, options()).unwrap();
        for value in ["first", "second"] {
            map.insert(key(1), value.into());
            tree.commit(batch(&[("key01", Some(value))])).unwrap();
        }
        tree.scrub().unwrap();
        assert_eq!(tree.statistics().corruptions_found, 0);
        disk.flip_bit(&Path::new(DIRECTORY).join(&names(&disk, file)[0]), 8 * 50);
        assert!(open_by_hand(&ModelDisk::from_files(disk.files()), options()).is_err());
        tree.scrub().unwrap();
        while tree.flush_one().unwrap() {}
        assert_eq!(tree.statistics().corruptions_found, 1);
        let tree = open_by_hand(&ModelDisk::from_files(disk.files()), options()).unwrap();
        assert_eq!(
            (missing_keys(&tree, &map, file), &*tree.losses()),
            (vec![], &Losses::default())
        );
    }
}

#[test]
fn the_background_scrub_resumes_at_its_stored_position() {
    let (disk, _) = layered();
    let tables = tables(&disk);
    let options = Options { scrub_period: Some(Duration::from_hours(1)), ..options() };
    let scrubbed_bytes_before_damage = |files| {
        let disk = ModelDisk::from_files(files);
        disk.flip_bit(&tables[0].0, 8 * 20);
        // No merge may find it first.
        let shape = Shape { level0_trigger: 99, ..options.shape };
        let options = Options { shape, ..options.clone() };
        let engine = Lsm::open_on(Arc::new(disk), Path::new(DIRECTORY), options).unwrap();
        let deadline = std::time::Instant::now() + TIMEOUT;
        while engine.statistics().scrub_passes < 1 || engine.tree().damaged().is_empty() {
            assert!(std::time::Instant::now() < deadline, "{:?}", engine.statistics());
            std::thread::yield_now();
        }
        engine.close().unwrap();
        engine.statistics().scrubbed_bytes
    };
    let one_pass = scrubbed_bytes_before_damage(disk.files());
    let position = (Path::new(DIRECTORY).join("SCRUB"), [3_u64, 0].map(u64::to_le_bytes).concat());
    // Tables 3 and 4 end the interrupted pass, and the next begins at once.
    let resumed = scrubbed_bytes_before_damage([disk.files(), vec![position]].concat());
    assert!(
        resumed > (tables[2].1.len() + tables[3].1.len()) as u64 && resumed != one_pass,
        "{resumed}"
    );
}

#[test]
fn a_corrupt_last_record_is_recorded_and_a_torn_one_is_not() {
    let disk = ModelDisk::new();
    let tree = open_by_hand(&disk, options()).unwrap();
    tree.commit(batch(&[("key", Some(&("value".repeat(150) + "\0\0\0\0\0")))])).unwrap();
    let log = Path::new(DIRECTORY).join(&names(&disk, "log-")[0]);
    let has_corrupt_tail = |change: &dyn Fn(&mut Vec<u8>)| {
        let mut files = disk.files();
        files.iter_mut().filter(|(path, _)| *path == log).for_each(|(_, bytes)| change(bytes));
        let disk = ModelDisk::from_files(files);
        assert_eq!(open_by_hand(&disk, options()).unwrap().get(b"key").unwrap(), None);
        // It is still known after the tail is gone.
        open_by_hand(&disk, options()).unwrap().losses().has_corrupt_tail
    };
    for at in test_size::sample(40..820) {
        assert!(has_corrupt_tail(&|bytes| bytes[at] ^= 1 << (at % 8)), "a flip at {at}");
        assert!(!has_corrupt_tail(&|bytes| bytes[at..].fill(0)), "a tear at {at}");
    }
    assert!(!has_corrupt_tail(&|bytes| bytes[40..512].fill(0)), "the first sector is lost");
}

#[test]
fn files_that_are_set_aside_are_kept_and_no_power_loss_hides_that() {
    let (whole, _) = layered();
    whole.flip_bit(&Path::new(DIRECTORY).join("MANIFEST"), 200);
    let lost = KeyRanges::from(["a".into().."z".into()]);
    let start = |disk: &ModelDisk| match open_by_hand(disk, options()) {
        Err(EngineError::Damaged { .. }) => {
            set_aside(Arc::new(disk.clone()), Path::new(DIRECTORY), "old", lost.clone())?;
            open_by_hand(disk, options())
        }
        opened => opened,
    };
    let undisturbed = ModelDisk::from_files(whole.files());
    start(&undisturbed).unwrap();
    for operation in 0..undisturbed.operations() {
        let disk = ModelDisk::from_files(whole.files());
        disk.cut_after(operation);
        drop(start(&disk));
        for remains in test_size::sample(Remains::all()) {
            let (disk, case) = (disk.after_power_loss(remains), format!("{operation}, {remains}"));
            let tree = start(&disk).expect(&case);
            assert_eq!(
                (&tree.losses().ranges, tree.scan(b"", 1).unwrap()),
                (&lost, vec![]),
                "{case}"
            );
            for (path, bytes) in
                whole.files().into_iter().filter(|(path, _)| !path.ends_with("LOCK"))
            {
                let kept = (Path::new("/data/old").join(path.file_name().unwrap()), bytes);
                assert!(disk.files().contains(&kept), "{case}: {}", path.display());
            }
        }
    }
}

/// Offsets of bytes without which the entries cannot be found: in both magics, the footer's checksum, the
/// properties and the top index.
fn ends(bytes: &[u8]) -> [u64; 5] {
    let footer = bytes.len() - 32;
    let field = |at: usize| u32::from_le_bytes(bytes[footer + at..][..4].try_into().unwrap());
    let (top, properties) = (u64::from(field(0)), u64::from(field(4)));
    let footer = footer as u64;
    [3, footer + 31, footer + 17, footer - properties + 3, footer - properties - top + 3]
}

/// The damage is reported when the tree is opened, before any read.
#[test]
fn a_table_whose_ends_are_damaged_costs_its_own_keys_until_it_is_rewritten() {
    let (whole, map) = {
        let disk = ModelDisk::new();
        let (tree, map) = merged(&disk);
        drop(tree);
        (disk.files(), map)
    };
    let (path, bytes) = whole
        .iter()
        .filter(|(path, _)| path.to_str().unwrap().contains("table-"))
        .max_by_key(|(_, bytes)| bytes.len())
        .unwrap();
    for at in ends(bytes) {
        let disk = ModelDisk::from_files(whole.clone());
        disk.flip_bit(path, 8 * at);
        let (tree, mut map) = (open_by_hand(&disk, options()).unwrap(), map.clone());
        let damaged = tree.damaged();
        let [range] = &damaged[..] else { panic!("byte {at}: {damaged:?}") };
        assert_eq!((&range.path, &range.after), (path, &None));
        let lost = unreadable_at(&tree, &map, path, range.offset);
        assert!(!lost.is_empty() && lost.iter().all(|key| covers(range, key)), "byte {at}");
        assert!(is_damage_at(&tree.scan(b"", usize::MAX).unwrap_err(), path, range.offset));
        // Merges of other tables continue, and the next start finds the damage again.
        put_all(&tree, 4, &mut map);
        merge_all(&tree).unwrap();
        assert!(disk.open(path).is_ok() && tree.scan(b"", usize::MAX).is_err(), "it is held");
        tree.finish().unwrap();
        drop(tree);
        let tree = open_by_hand(&disk, options()).unwrap();
        assert_eq!(tree.damaged(), damaged);
        rewrite_all(&tree).unwrap();
        assert_eq!(*tree.losses(), Losses::default(), "the blocks are found without an index");
        merge_all(&tree).unwrap();
        require_repaired(&tree, &disk, path, &map);
    }
}

fn require_repaired(tree: &Tree, disk: &ModelDisk, path: &Path, map: &Map) {
    assert_eq!(tree.damaged(), []);
    assert!(disk.open(path).is_err(), "{} must be removed", path.display());
    assert_eq!(unreadable(tree, map, path), Vec::<Bytes>::new());
    assert_eq!(tree.scan(b"", usize::MAX).unwrap().into_iter().collect::<Map>(), *map);
}

/// A held table of level 0 keeps all newer tables with its keys on level 0. These are merged with each other,
/// so their number grows only logarithmically, and backpressure does not stop writers.
#[test]
fn level_0_above_a_held_table_stays_below_the_bound_that_stops_writers() {
    let (disk, mut map) = (ModelDisk::new(), Map::new());
    let tree = open_by_hand(&disk, options()).unwrap();
    put_all(&tree, 0, &mut map);
    assert!(tree.statistics().tables[0] > 0);
    let path = flip(&disk);
    assert!(!unreadable(&tree, &map, &path).is_empty());
    let mut most = 0;
    for round in 1..40 {
        put_all(&tree, round, &mut map);
        merge_all(&tree).unwrap();
        most = most.max(tree.statistics().tables[0]);
    }
    assert!(disk.open(&path).is_ok() && tree.damaged().len() == 1, "the table is held");
    assert!(tree.statistics().flushes > 100 && most < Bounds::default().level0.slow, "{most}");
}

#[test]
fn damage_under_a_running_engine_neither_ends_nor_stops_it() {
    let disk = ModelDisk::new();
    let (tree, _) = merged(&disk);
    drop(tree);
    let options = Options { cache_bytes: 0, ..tiny(Sync::Always) };
    let path = flip(&disk);
    let engine = Lsm::open_on(Arc::new(disk.clone()), Path::new(DIRECTORY), options).unwrap();
    for round in 0..20 {
        for number in 0..KEYS {
            let (key, value) = (format!("key{number:02}"), format!("{round}-{}", "x".repeat(30)));
            write(&engine, batch(&[(&key, Some(&value))])).unwrap();
        }
    }
    for number in 0..KEYS {
        let found = engine.get(&key(number)).unwrap().unwrap();
        assert!(found.starts_with(b"19-"), "{found:?}");
    }
    let statistics = engine.statistics();
    assert!(statistics.flushes > 5, "{statistics:?}");
    assert!(engine.tree().damaged().iter().all(|range| range.path == path));
    rewrite_all(engine.tree()).unwrap();
    assert_eq!(all(&engine).unwrap().len(), KEYS);
    engine.close().unwrap();
}
