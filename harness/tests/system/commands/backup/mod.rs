//! Tests `schism store backup`, `restore`, `export`, `import` and `salvage` with real nodes.

mod under_load;

use std::fmt::Display;
use std::fs;

use super::nodes::Nodes;
use crate::workspace::{Workspace, assert_has, expect};

/// In sorted order.
const LINES: &str = r#"{"key":"café","values":["two\nlines"]}
{"key":"r:ada","values":[""]}
{"key":"s:eve","values":["milk","tea"]}
{"key":{"base64":"/wA="},"values":[{"base64":"gA=="}]}"#;

fn export(workspace: &Workspace, source: impl Display) -> String {
    let lines = workspace.schism(&format!("store export {source}"), 0).out;
    itertools::join(itertools::sorted(lines.lines()), "\n")
}

async fn filled(workspace: &Workspace) -> Nodes {
    let nodes = Nodes::start(workspace, 1, 1).await;
    workspace.write("keys.jsonl", LINES);
    workspace.schism(&format!("store import {} keys.jsonl", nodes.address), 0);
    nodes
}

#[test]
async fn only_a_complete_archive_is_written_or_restored() {
    let workspace = Workspace::new();
    let (source, target) = (filled(&workspace).await, Nodes::start(&workspace, 2, 1).await);
    let (backup, to) = (format!("store backup {} all", source.address), target.address);
    assert_has(&workspace.schism(&backup, 0).err, "backed up 4 keys");
    assert_has(&workspace.schism(&backup, 254).err, "--force");
    let files = workspace.list(".");
    drop(source);
    workspace.schism(&format!("{backup} --force"), 255);
    assert_eq!(workspace.list("."), files);

    let archive = fs::read(workspace.path("all")).unwrap();
    fs::write(workspace.path("short"), &archive[..archive.len() - 1]).unwrap();
    assert_has(&workspace.schism(&format!("store restore {to} short"), 1).err, "truncated");
    workspace.schism(&format!("store restore {to} all --dry-run"), 0);
    assert_eq!(export(&workspace, to), "");

    let input = fs::File::open(workspace.path("all")).unwrap();
    expect(workspace.command(&format!("store restore {to} -")).stdin(input), 0);
    assert_eq!(export(&workspace, to), LINES);
}

#[test]
async fn an_import_replaces_values_in_any_encoding_and_only_if_all_lines_are_valid() {
    let workspace = Workspace::new();
    let nodes = filled(&workspace).await;
    let import = |bytes: &[u8], code| {
        fs::write(workspace.path("saved"), bytes).unwrap();
        workspace.schism(&format!("store import {} saved", nodes.address), code).err
    };
    let saved = format!("\u{feff}{}\r\n \r\n", LINES.replace('\n', "\r\n\r\n"));
    let little: Vec<u8> = saved.encode_utf16().flat_map(u16::to_le_bytes).collect();
    let big: Vec<u8> = saved.encode_utf16().flat_map(u16::to_be_bytes).collect();
    for bytes in [saved.as_bytes(), &little, &big] {
        assert_has(&import(bytes, 0), "imported 4 keys");
    }
    // More than one batch.
    let valid =
        "{\"key\":\"new\",\"value\":\"VALUE\"}\n".replace("VALUE", &"v".repeat(9000)).repeat(60);
    for (line, problem) in [
        (&br#"{"key":"k","value":1}"#[..], "must be a string"),
        (br#"{"key":"k","value":"v","ttl":1}"#, "unknown field `ttl`"),
        (br#"{"key":"k","values":["a","b"]}"#, "keeps one"),
        (br#"{"key":"k","values":[]}"#, "has no value"),
        (b"{\"key\":\"caf\xe9\",\"value\":\"v\"}", "not UTF-8"),
    ] {
        let error = import(&[valid.as_bytes(), line].concat(), 254);
        assert_has(&error, "line 61");
        assert_has(&error, problem);
    }
    assert_eq!(export(&workspace, nodes.address), LINES);
}

#[test]
async fn a_node_with_damaged_data_names_salvage_which_brings_its_keys_back() {
    let workspace = Workspace::new();
    let nodes = filled(&workspace).await;
    assert_has(&workspace.schism("store salvage c1-1 rest", 254).err, "in use");
    drop(nodes);
    workspace.write("c1-1/MANIFEST", "damaged");
    assert_has(&workspace.schism("node --config c1-1.yaml", 255).err, "schism store salvage");
    assert_has(&workspace.schism("store salvage c1-1 c1-1/rest", 254).err, "outside of");
    assert_has(&workspace.schism("store salvage c1-1 rest", 1).out, "MANIFEST is corrupt");
    assert_eq!(export(&workspace, "rest"), LINES);

    fs::rename(workspace.path("c1-1"), workspace.path("damaged")).unwrap();
    let nodes = Nodes::start(&workspace, 1, 1).await;
    workspace.schism(&format!("store restore --merge {} rest", nodes.address), 0);
    assert_eq!(export(&workspace, nodes.address), LINES);
}
