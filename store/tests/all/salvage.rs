//! Salvage of directories with each kind of damage: what is lost, and that all of it is reported.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::ops::Range;
use std::path::PathBuf;

use bytes::Bytes;
use store::backup::{Salvaged, salvage};
use store::cluster::ring::NodeId;
use store::replication::layout;
use store::replication::version::{Nonce, Record, Tag};
use store::storage::engine::{Batch, Engine};
use store::storage::lsm::{Lsm, Options, TableShape};
use tempfile::TempDir;

/// A directory with an old table, a new table and a log, which overlap.
struct Written {
    directory: TempDir,
    newest: BTreeMap<Bytes, Bytes>,
}

#[derive(Debug, Default)]
struct Outcome {
    /// Keys that are missing, or have an older value.
    wrong: usize,
    /// Keys that have an older value, and are not listed as possibly outdated.
    unlisted: usize,
    listed: usize,
    damage: String,
}

fn record(counter: u64, value: Option<Bytes>) -> Bytes {
    let nonce = Nonce { epoch: 1, sequence: counter };
    let tag = Tag { counter, node: NodeId::new("n1").unwrap(), nonce };
    Record::Register { tag, value }.encode()
}

impl Written {
    fn new() -> Written {
        let directory = tempfile::tempdir().unwrap();
        let table = TableShape { block_bytes: 256, partition_bytes: 700, ..TableShape::default() };
        let engine = Lsm::open(directory.path(), Options { table, ..Options::default() }).unwrap();
        let mut newest = BTreeMap::new();
        for (round, keys) in [(1, 0..60), (2, 20..80), (3, 75..85)] {
            for number in keys {
                let key = Bytes::from(format!("k{number}"));
                let value = (number % 10 != round).then(|| format!("{round}-{number}").into());
                let entries =
                    vec![(layout::data("default", &key), Some(record(round, value.clone())))];
                engine.commit(Batch { entries }).unwrap();
                newest.remove(&key);
                newest.extend(value.map(|value| (key, value)));
            }
            if round < 3 {
                engine.flush().unwrap();
            }
        }
        for (sequence, key) in [(1, "k0"), (2, "kh")] {
            let hint = [b"\0\0\0\x02", key.as_bytes(), &record(9, Some("hint".into()))].concat();
            let entries = vec![(layout::hint("n2", sequence), Some(hint.into()))];
            engine.commit(Batch { entries }).unwrap();
            newest.insert(key.into(), "hint".into());
        }
        engine.close().unwrap();
        let written = Written { directory, newest };
        // Without the zeros that were allocated ahead, which take long to skip.
        let log = fs::File::options().write(true).open(written.last("log-")).unwrap();
        log.set_len(2000).unwrap();
        written
    }

    fn files(&self) -> BTreeMap<PathBuf, Vec<u8>> {
        let paths = fs::read_dir(&self.directory).unwrap().map(|it| it.unwrap().path());
        paths.map(|path| (path.clone(), fs::read(path).unwrap())).collect()
    }

    fn last(&self, prefix: &str) -> PathBuf {
        let is_named = |it: &PathBuf| it.file_name().unwrap().to_str().unwrap().starts_with(prefix);
        self.files().into_keys().rfind(is_named).unwrap()
    }

    /// Salvages the directory while the last file with this prefix is damaged.
    fn with_damage(&self, prefix: &str, damage: impl FnOnce(&mut Vec<u8>)) -> Outcome {
        let path = self.last(prefix);
        let intact = fs::read(&path).unwrap();
        let mut bytes = intact.clone();
        damage(&mut bytes);
        fs::write(&path, bytes).unwrap();
        let outcome = self.salvage();
        fs::write(&path, intact).unwrap();
        assert!(outcome.damage.contains(prefix), "{outcome:?}");
        outcome
    }

    fn salvage(&self) -> Outcome {
        let (mut found, mut listed, mut damage) = (BTreeMap::new(), BTreeSet::new(), String::new());
        let before = self.files();
        let mut each = |result, _| {
            match result {
                Salvaged::Entry(it) => assert_eq!(found.insert(it.key, it.values[0].clone()), None),
                Salvaged::Outdated(key) => assert!(listed.insert(key)),
                Salvaged::Damage(text) => damage += &text,
                other => panic!("{other:?}"),
            }
            Ok(())
        };
        salvage(self.directory.path(), &mut each).unwrap();
        assert!(before == self.files(), "the directory was changed");
        let missing = self.newest.keys().filter(|key| !found.contains_key(*key)).count();
        found.retain(|key, value| self.newest.get(key) != Some(value));
        let unlisted = found.keys().filter(|key| !listed.contains(*key)).count();
        Outcome { wrong: missing + found.len(), unlisted, listed: listed.len(), damage }
    }
}

fn zero(range: Range<usize>) -> impl FnOnce(&mut Vec<u8>) {
    |bytes| bytes[range].fill(0)
}

#[test]
fn an_intact_directory_yields_its_newest_values_and_hints() {
    let outcome = Written::new().salvage();
    assert_eq!((outcome.wrong, outcome.listed, &*outcome.damage), (0, 0, ""));
}

#[test]
fn a_flipped_bit_in_a_table_loses_at_most_one_block_and_older_values_are_listed() {
    let written = Written::new();
    let length = fs::read(written.last("table-")).unwrap().len();
    let (mut harmless, mut listed) = (0, 0);
    for at in (0..length).step_by(29) {
        let it = written.with_damage("table-", |bytes| bytes[at] ^= 4);
        assert!(it.wrong <= 7 && it.unlisted == 0 && it.listed < 15, "byte {at}: {it:?}");
        if it.damage.contains("lost: nothing") {
            assert_eq!((it.wrong, it.listed), (0, 0), "byte {at}: {it:?}");
            harmless += 1;
        }
        listed += it.listed;
    }
    assert!(harmless > 5 && listed > 5, "{harmless} {listed}");
}

#[test]
fn a_table_without_its_start_or_its_end_yields_the_other_blocks() {
    let written = Written::new();
    let it = written.with_damage("table-", zero(0..50));
    assert!((1..=7).contains(&it.wrong) && it.unlisted == 0, "{it:?}");
    let it = written.with_damage("table-", |bytes| bytes.truncate(bytes.len() / 2));
    assert!((1..=35).contains(&it.wrong) && it.unlisted == 0, "{it:?}");
    fs::remove_file(written.last("table-")).unwrap();
    let it = written.salvage();
    assert!(it.damage.contains("lost: 60 of the table's 60") && it.unlisted == 0, "{it:?}");
}

#[test]
fn the_log_is_read_past_a_damaged_record_or_header() {
    let written = Written::new();
    let it = written.with_damage("log-", |bytes| {
        let at = bytes.windows(4).position(|it| it == b"3-77").unwrap();
        bytes[at] ^= 1;
    });
    assert!(
        it.wrong == 1 && it.damage.contains("lost: 1 of") && it.damage.contains("k77"),
        "{it:?}"
    );
    assert_eq!(written.with_damage("log-", zero(0..40)).wrong, 0);
    assert_eq!(written.with_damage("log-", zero(0..100)).wrong, 1);
}

#[test]
fn a_damaged_or_outdated_manifest_loses_nothing() {
    let written = Written::new();
    assert_eq!(written.with_damage("MANIFEST", zero(0..10)).wrong, 0);
    let outdated = fs::read(written.last("MANIFEST")).unwrap();
    let engine = Lsm::open(written.directory.path(), Options::default()).unwrap();
    engine.flush().and_then(|()| engine.close()).unwrap();
    assert_eq!(written.with_damage("MANIFEST", |bytes| *bytes = outdated).wrong, 0);
}

#[test]
fn a_key_that_the_log_removes_stays_removed_without_a_manifest() {
    let mut written = Written::new();
    let engine = Lsm::open(written.directory.path(), Options::default()).unwrap();
    engine.commit(Batch { entries: vec![(layout::data("default", b"k5"), None)] }).unwrap();
    engine.close().unwrap();
    written.newest.remove(&b"k5"[..]).unwrap();
    fs::remove_file(written.last("MANIFEST")).unwrap();
    let outcome = written.salvage();
    assert_eq!((outcome.wrong, outcome.listed), (0, 0));
}
