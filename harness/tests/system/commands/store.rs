//! Tests `schism store` on an intact directory, a damaged one, and a missing one.

use std::path::{Path, PathBuf};

use store::storage::engine::{Batch, Engine};
use store::storage::lsm::{Lsm, Options};

use crate::workspace::{Workspace, assert_has};

/// Returns a data directory with tables and a log, which no process uses.
fn written() -> Workspace {
    let workspace = Workspace::empty();
    let options = Options { memtable_bytes: 20_000, ..Options::default() };
    let engine = Lsm::open(&workspace.path("data"), options).expect("an engine");
    for key in 0..1000 {
        let (key, value) = (format!("key-{key:04}"), format!("value {key}"));
        let entries = vec![(key.into(), Some(value.into()))];
        engine.commit(Batch { entries }).expect("a write");
    }
    engine.close().expect("an orderly end");
    workspace
}

/// Returns the files of a kind in ascending order.
fn files(workspace: &Workspace, kind: &str) -> Vec<PathBuf> {
    let listed = std::fs::read_dir(workspace.path("data")).expect("the data directory");
    let paths = listed.map(|entry| entry.expect("an entry").path());
    let is_kind =
        |path: &PathBuf| path.file_name().expect("a name").to_string_lossy().starts_with(kind);
    let mut paths: Vec<PathBuf> = paths.filter(is_kind).collect();
    paths.sort();
    paths
}

fn flip(path: &Path, byte: usize) {
    let mut bytes = std::fs::read(path).expect("a file");
    bytes[byte] ^= 1;
    std::fs::write(path, bytes).expect("a file that can be written");
}

#[test]
fn a_sound_directory_is_told_and_0() {
    let workspace = written();
    let text = workspace.schism("store inspect data", 0).both();
    for words in ["MANIFEST", "TABLES", "LOG", "\"key-0000\"", "Startup would succeed."] {
        assert!(text.contains(words), "no `{words}` in:\n{text}");
    }
    let text = workspace.schism("store verify data", 0).both();
    assert_has(&text, "Intact: no corruption found.");
}

#[test]
fn a_damaged_block_is_seen_by_verify_alone() {
    let workspace = written();
    let table = files(&workspace, "table-").remove(0);
    flip(&table, 100);
    workspace.schism("store inspect data", 0);
    let text = workspace.schism("store verify data", 1).both();
    assert!(text.contains("keys from \"key-") && text.contains("checksum"), "{text}");
    assert!(text.contains(&*table.file_name().expect("a name").to_string_lossy()), "{text}");
    assert!(text.trim_end().ends_with("Corrupt: 1 problem."), "{text}");
}

#[test]
fn a_directory_no_node_would_start_on_is_1_for_both() {
    let workspace = written();
    flip(&workspace.path("data/MANIFEST"), 9);
    let text = workspace.schism("store inspect data", 1).both();
    assert_has(&text, "Startup would fail: data/MANIFEST is corrupt at byte 0");
    assert!(
        text.contains("\"key-0000\""),
        "the tables must be listed although the manifest is damaged:\n{text}"
    );
    workspace.schism("store verify data", 1);
}

#[test]
fn a_directory_in_use_can_be_looked_at() {
    let workspace = written();
    let engine = Lsm::open(&workspace.path("data"), Options::default()).expect("an engine");
    let text = workspace.schism("store inspect data", 0).both();
    assert_has(&text, "in use: another process has it");
    workspace.schism("store verify data", 0);
    engine.close().expect("the inspection must not disturb the engine");
}

#[test]
fn a_file_that_cannot_be_read_is_255_and_no_damage() {
    let workspace = written();
    let table = files(&workspace, "table-").remove(0);
    std::fs::remove_file(&table).expect("a table");
    std::fs::create_dir(&table).expect("a directory in its place");
    let text = workspace.schism("store verify data", 255).both();
    assert_has(&text, "Undecided");
}

#[test]
fn what_is_no_data_directory_is_wrong_usage() {
    let workspace = Workspace::empty();
    for command in ["inspect", "verify"] {
        let text = workspace.schism(&format!("store {command} data"), 254).both();
        assert_has(&text, "there is no directory data");
        std::fs::create_dir(workspace.path("data")).expect("a directory");
        let text = workspace.schism(&format!("store {command} data"), 254).both();
        assert_has(&text, "data is not the data directory of a node");
        std::fs::remove_dir(workspace.path("data")).expect("it is still empty");
        workspace.write("data", "a file");
        let text = workspace.schism(&format!("store {command} data"), 254).both();
        assert_has(&text, "data is not a directory");
        std::fs::remove_file(workspace.path("data")).expect("the file");
    }
    workspace.schism("store inspect", 254);
}
