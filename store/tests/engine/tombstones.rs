//! Removed keys cost a scan bounded work, and do not stay.

use std::time::{Duration, Instant};

use bytes::Bytes;
use store::storage::engine::{Batch, Engine};
use store::storage::lsm::Options;

use super::{TIMEOUT, open, write};

#[test]
fn an_idle_engine_drops_many_tombstones_and_a_scan_counts_them_until_then() {
    let directory = tempfile::tempdir().unwrap();
    let engine = open(directory.path(), Options::default());
    let set = |keys: std::ops::Range<u32>, value: Option<Bytes>| {
        let entries = keys.map(|key| (format!("{key:04}").into(), value.clone())).collect();
        write(&engine, Batch { entries }).unwrap();
    };
    set(0..2000, Some("v".into()));
    engine.flush().unwrap();
    set(5..1000, None);
    let page = engine.scan_range(b"", b"z", 20).unwrap();
    assert_eq!((page.pairs.len(), page.skipped, page.resume_after), (5, 15, Some("0019".into())));
    let page = engine.scan_range(b"", b"0007", 20).unwrap();
    assert_eq!((page.pairs.len(), page.skipped, page.resume_after), (5, 2, None));

    set(1000..1995, None);
    let start = Instant::now();
    while engine.scan_range(b"", b"z", 20).unwrap().skipped > 0 {
        assert!(start.elapsed() < TIMEOUT, "{:?}", engine.statistics());
        std::thread::sleep(Duration::from_millis(20));
    }
    assert_eq!(engine.scan_range(b"", b"z", 20).unwrap().pairs.len(), 10);
}

#[test]
fn a_bulk_removal_frees_its_space_although_few_entries_are_tombstones() {
    let directory = tempfile::tempdir().unwrap();
    let engine = open(directory.path(), Options::default());
    let key = |number: u32| Bytes::from(format!("{number:04}"));
    let entries = (0..2000).map(|number| (key(number), Some(key(number)))).collect();
    write(&engine, Batch { entries }).unwrap();
    engine.flush().unwrap();
    let entries = (0..200).map(|number| (key(number * 10), None)).collect();
    write(&engine, Batch { entries }).unwrap();
    engine.reclaim(200);
    let start = Instant::now();
    while engine.scan_range(b"", b"z", 2000).unwrap().skipped > 0 {
        assert!(start.elapsed() < TIMEOUT, "{:?}", engine.statistics());
        std::thread::sleep(Duration::from_millis(20));
    }
    assert_eq!(engine.scan(b"", 2000).unwrap().len(), 1800);
}
