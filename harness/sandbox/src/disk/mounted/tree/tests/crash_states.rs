//! Tests the set of states that power losses leave: none that Linux cannot leave, and all that
//! servers must expect.

use std::os::unix::fs::FileExt as _;
use std::time::Duration;

use nix::fcntl::FallocateFlags;
use rand::RngExt;

use super::*;

type Files = BTreeMap<String, Vec<u8>>;

/// Returns all states in which power losses leave a new directory after `script`.
fn states(remains: Remains, script: impl Fn(&Tree, Id)) -> BTreeSet<Files> {
    let (_scratch, tree) = disk();
    let state = |seed: u64| {
        let (name, kind) = (seed.to_string(), (FileType::Directory, 0o700));
        let directory = tree.make((ROOT, name.as_ref()), kind, OWNER, "".as_ref()).unwrap().ino.0;
        script(&tree, directory);
        tree.lose_power(remains, &mut ChaCha8Rng::seed_from_u64(seed)).unwrap();
        let mut files = Files::new();
        for (id, kind, name) in tree.list(directory) {
            if kind == FileType::RegularFile {
                files.insert(name.display().to_string(), fs::read(tree.content(id)).unwrap());
                tree.remove(directory, &name).unwrap();
            }
        }
        tree.remove(ROOT, name.as_ref()).unwrap();
        files
    };
    (0..400).map(state).collect()
}

/// Creates a durable file, without waiting for the host's disk.
fn durable(tree: &Tree, directory: Id, name: &str, content: &[u8]) -> Arc<Open> {
    let file = create(tree, directory, name);
    write(tree, &file, 0, content);
    tree.lose_power(Remains::All, &mut ChaCha8Rng::seed_from_u64(0)).unwrap();
    file
}

fn write(tree: &Tree, file: &Open, offset: u64, bytes: &[u8]) {
    assert_eq!(tree.write(file, offset, bytes).unwrap(), bytes.len());
}

fn rename(tree: &Tree, directory: Id, from: &str, to: &str) {
    tree.rename((directory, from.as_ref()), (directory, to.as_ref()), RenameFlags::empty())
        .unwrap();
}

fn describe(states: &BTreeSet<Files>) -> Vec<String> {
    let file = |(name, bytes): (&String, &Vec<u8>)| {
        format!("{name}={}", bytes.escape_ascii()).replace("\\x00", "0")
    };
    states.iter().map(|files| itertools::join(files.iter().map(file), " ")).collect()
}

#[test]
fn a_sector_keeps_a_prefix_of_its_writes() {
    let states = states(Remains::Some, |tree, directory| {
        let file = durable(tree, directory, "f", b"...");
        for offset in [1, 0, 2] {
            write(tree, &file, offset, b"x");
        }
    });
    assert_eq!(describe(&states), ["f=...", "f=.x.", "f=xx.", "f=xxx"]);
}

#[test]
fn sectors_survive_independently() {
    let states = states(Remains::Ordered, |tree, directory| {
        write(tree, &durable(tree, directory, "f", &[b'.'; 513]), 511, b"xx");
    });
    let ends: Vec<_> = states.iter().map(|files| &files["f"][511..]).collect();
    assert_eq!(ends, [b"..", b".x", b"x.", b"xx"]);
}

#[test]
fn an_append_can_read_as_zeros_but_its_new_block_is_not_torn() {
    let states = states(Remains::Ordered, |tree, directory| {
        write(tree, &durable(tree, directory, "f", &[1; 4000]), 4000, &[2; 1096]);
    });
    let logs: Vec<_> = states.into_iter().flat_map(Files::into_values).collect();
    assert!(logs.iter().any(|log| log[4000..] == [0; 1096]));
    assert!(logs.iter().all(|log| log.iter().skip(4096).all(|it| *it == log[4096])));
}

#[test]
fn appends_end_at_a_write_or_a_page_and_can_have_holes() {
    let append = |tree: &Tree, directory| {
        let file = durable(tree, directory, "f", &[1; 100]);
        for offset in [100, 2100, 4100] {
            write(tree, &file, offset, &[1; 2000]);
        }
    };
    let logs = |remains| states(remains, append).into_iter().flat_map(Files::into_values);
    let lengths: BTreeSet<_> = logs(Remains::Ordered).map(|log| log.len()).collect();
    assert_eq!(lengths, [100, 2100, 4096, 4100, 6100].into());
    assert!(logs(Remains::Some).any(|log| log.contains(&0) && log.ends_with(&[1])));
}

#[test]
fn a_file_that_is_replaced_without_an_fsync_may_be_empty() {
    let by_rename = states(Remains::Ordered, |tree, directory| {
        durable(tree, directory, "f", b"old");
        write(tree, &create(tree, directory, "g"), 0, b"new");
        rename(tree, directory, "g", "f");
    });
    assert_eq!(
        describe(&by_rename),
        ["f=", "f=000", "f=new", "f=old", "f=old g=", "f=old g=000", "f=old g=new"]
    );
    let in_place = states(Remains::Ordered, |tree, directory| {
        let file = durable(tree, directory, "f", b"older");
        tree.truncate(&file, 0).unwrap();
        write(tree, &file, 0, b"new");
    });
    assert_eq!(describe(&in_place), ["f=", "f=000", "f=new", "f=older"]);
}

#[test]
fn names_and_lengths_survive_in_one_order() {
    let states = states(Remains::Ordered, |tree, directory| {
        let file = durable(tree, directory, "f", b"ab");
        tree.truncate(&file, 1).unwrap();
        rename(tree, directory, "f", "g");
        write(tree, &file, 1, b"c");
    });
    assert_eq!(describe(&states), ["f=a", "f=a0", "f=ab", "f=ac", "g=a", "g=a0", "g=ac"]);
}

#[test]
fn each_sector_is_left_as_it_once_was() {
    let (_scratch, tree) = disk();
    let id = durable(&tree, ROOT, "f", &[1; 3000]).id;
    let read = || fs::read(tree.content(id)).unwrap();
    for seed in 0..200 {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let file = tree.open(id).unwrap();
        let mut versions = vec![read()];
        for _ in 0..8 {
            let (offset, length) = (rng.random_range(0..5000), rng.random_range(1..1500));
            let zero = FallocateFlags::FALLOC_FL_ZERO_RANGE;
            match rng.random_range(0..8) {
                0 => tree.truncate(&file, offset / 512 * 512).unwrap(),
                1 => tree.allocate(&file, offset, length, zero).unwrap(),
                _ => write(&tree, &file, offset, &vec![rng.random(); length as usize]),
            }
            versions.push(read());
        }
        tree.lose_power([Remains::Some, Remains::Ordered][seed as usize % 2], &mut rng).unwrap();
        let left = read();
        assert!(left.len() == 4096 || versions.iter().any(|it| it.len() == left.len()), "{seed}");
        for version in &mut versions {
            version.resize(left.len(), 0);
        }
        for (index, sector) in left.chunks(512).enumerate() {
            let existed = versions.iter().any(|it| it[index * 512..].starts_with(sector));
            assert!(existed, "seed {seed}, sector {index}");
        }
    }
}

#[test]
fn an_fsync_commits_names_only_up_to_the_last_change_of_its_inode() {
    let keeps_rename = |then: &dyn Fn(&Tree, &Open, &Open) -> io::Result<()>| {
        let (_scratch, tree) = disk();
        let [renamed, other] = ["f", "other"].map(|name| durable(&tree, ROOT, name, b"x"));
        rename(&tree, ROOT, "f", "g");
        then(&tree, &renamed, &other).unwrap();
        lose_power(&tree);
        find(&tree, "g").is_some()
    };
    assert!(keeps_rename(&|tree, _, _| tree.sync_directory(ROOT)));
    assert!(!keeps_rename(&|tree, _, _| tree.sync_directory(find(tree, "below").unwrap())));
    assert!(keeps_rename(&|tree, renamed, _| tree.sync(renamed, false)));
    assert!(!keeps_rename(&|tree, renamed, _| tree.sync(renamed, true)));
    assert!(!keeps_rename(&|tree, _, other| tree.sync(other, false)));
    for (offset, is_data_only, expected) in [(0, true, false), (0, false, false), (1, true, true)] {
        let kept = keeps_rename(&|tree, _, other| {
            write(tree, other, offset, b"y");
            tree.sync(other, is_data_only)
        });
        assert_eq!(kept, expected, "write at {offset}, fdatasync: {is_data_only}");
    }
}

#[test]
fn an_interrupted_fsync_makes_nothing_durable() {
    let (scratch, tree) = disk();
    let file = durable(&tree, ROOT, "f", b"old");
    write(&tree, &file, 0, b"new");
    rename(&tree, ROOT, "f", "g");
    let orders = scratch.path().join("orders");
    DiskFaultSettings { slow_syncs: Duration::from_mins(1), ..DiskFaultSettings::default() }
        .write_to(&orders)
        .unwrap();
    std::thread::scope(|scope| {
        let syncs =
            [scope.spawn(|| tree.sync(&file, false)), scope.spawn(|| tree.sync_directory(ROOT))];
        while DiskFaultCounts::read(&orders).unwrap().slow_syncs < 2 && !syncs[0].is_finished() {
            std::thread::yield_now();
        }
        let outage = tree.stall();
        outage.cut();
        assert_eq!(syncs.map(|sync| sync.join().unwrap().is_err()), [true; 2]);
    });
    assert_eq!(lose_power(&tree), Lost { bytes: 3, files: 1, names: 1 });
    assert_eq!(content(&tree, "f").as_deref(), Some("old"));
}

#[test]
fn a_refused_write_reports_what_it_has_written() {
    let (scratch, tree) = disk();
    let file = durable(&tree, ROOT, "f", &[1; 4000]);
    DiskFaultSettings { full: 1.0, ..DiskFaultSettings::default() }
        .write_to(&scratch.path().join("orders"))
        .unwrap();
    tree.write(&file, 4000, &[2; 50]).unwrap_err();
    assert_eq!(file.len().unwrap(), 4000);
    assert_eq!(tree.write(&file, 4000, &[2; 200]).unwrap(), 96);
    tree.write(&file, 4096, &[2; 104]).unwrap_err();
    assert_eq!(file.len().unwrap(), 4096);
}

#[test]
fn the_truncation_of_a_file_that_is_mostly_zeros_is_undone() {
    let (_scratch, tree) = disk();
    let mut before = vec![0; 400_000];
    (before[10], before[150_000]) = (1, 2);
    let file = durable(&tree, ROOT, "f", &before);
    tree.truncate(&file, 5).unwrap();
    lose_power(&tree);
    assert!(fs::read(tree.content(file.id)).unwrap() == before);
}

#[test]
fn the_holes_of_a_sparse_file_take_no_space_when_it_is_truncated_or_punched() {
    const FAR: u64 = 1 << 28;
    let offsets = [0, FAR, 2 * FAR];
    let (_scratch, tree) = disk();
    let file = create(&tree, ROOT, "f");
    for offset in offsets {
        write(&tree, &file, offset, b"ab");
    }
    tree.settle().unwrap();
    let punch = FallocateFlags::FALLOC_FL_PUNCH_HOLE | FallocateFlags::FALLOC_FL_KEEP_SIZE;
    tree.allocate(&file, FAR / 2, FAR, punch).unwrap();
    tree.truncate(&file, 1).unwrap();
    lose_power(&tree);
    let restored = fs::File::open(tree.content(file.id)).unwrap();
    assert!(restored.metadata().unwrap().blocks() * 512 < FAR / 8);
    for offset in offsets {
        let mut bytes = [0; 2];
        restored.read_exact_at(&mut bytes, offset).unwrap();
        assert_eq!(&bytes, b"ab", "at {offset}");
    }
}

#[test]
fn settling_makes_earlier_changes_durable_but_not_later_ones() {
    let left = states(Remains::Nothing, |tree, directory| {
        let file = create(tree, directory, "f");
        write(tree, &file, 0, b"early");
        tree.settle().unwrap();
        write(tree, &file, 5, b"late");
        rename(tree, directory, "f", "g");
    });
    assert_eq!(left, BTreeSet::from([Files::from([("f".to_owned(), b"early".to_vec())])]));
}

#[test]
fn the_sync_of_a_range_keeps_its_bytes_and_leaves_the_others_unsynced() {
    let (_scratch, tree) = disk();
    let mut lost_bytes = 0;
    for seed in 0..100 {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let file = durable(&tree, ROOT, &seed.to_string(), &[9; 3000]);
        let read = || fs::read(tree.content(file.id)).unwrap();
        for byte in 1..4 {
            let offset = rng.random_range(0..12_000);
            write(&tree, &file, offset, &vec![byte; rng.random_range(1..6000)]);
        }
        let written = read();
        tree.sync_within(&file, true, &SyncScope { start: None, range: Some(4096..8192) }).unwrap();
        let remains = if seed % 2 == 0 { Remains::Nothing } else { Remains::Ordered };
        lost_bytes += tree.lose_power(remains, &mut rng).unwrap().total.bytes;
        let mut left = read();
        left.resize(written.len(), 0);
        let page = written.len().min(4096)..written.len().min(8192);
        assert!(left[page.clone()] == written[page.clone()], "seed {seed}");
        if remains == Remains::Nothing {
            // The later sectors have appended data, which may reach the disk with the length.
            assert!(left[..2560] == [9; 2560], "seed {seed}");
        }
    }
    assert!(lost_bytes > 0);
}
