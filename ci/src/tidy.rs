//! Checks the rules of this project that no other tool checks.
//!
//! - Crates import only the crates that the diagram in ARCHITECTURE.md allows.
//! - In crates with layers, modules import only earlier layers. No command imports another.
//! - Code that runs clusters knows nothing of Compose.
//! - Each file begins with a `//!` comment, has at most 400 lines without tests, and a name that
//!   says what it holds.
//! - The checker uses no clock, no async and no randomness.
//! - Notes of the harness are written and read through their types.
//! - Only the one rule produces the verdict Valid, and every `checker::Reason` is used.
//! - No code searches the sentences of findings, or spells out the name of an anomaly.
//! - Declared dependencies are used.
//! - Every test belongs to a tier that runs it.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

use crate::edges::{EDGES, edge_complaints, unlisted_members};
use crate::layers::{code_lines, command_complaint, layer_complaint};
use crate::manifest::names;
use crate::reasons::{TABLE, successes_outside_the_rule, unused_reasons, used_reasons};
use crate::sentences::{KINDS, search_in_sentence, spelled_anomaly};

const DEPENDENCY_SECTIONS: [&str; 3] = ["dependencies", "dev-dependencies", "build-dependencies"];

/// The attribute that moves a test to the slow tier.
const SLOW_TIER: &str = r#"#[ignore = "slow tier"]"#;

/// Largest number of lines of a file, without tests. A longer file should be split.
const LINES_MAX: usize = 400;

/// File names that do not say what the file holds.
const NAMELESS: &[&str] =
    &["utils.rs", "util.rs", "common.rs", "helpers.rs", "types.rs", "misc.rs"];

/// Names that must not appear in the code of the checker.
const UNKNOWN_TO_CHECKER: &[&str] =
    &["time::Instant", "tokio", "rand::", "SystemTime", "thread_rng"];

/// Returns every violation in the workspace at `root`, in the order of files.
pub fn tidy(root: &Path) -> Result<Vec<String>> {
    let mut complaints = Vec::new();
    let (mut used, mut reasons) = (BTreeSet::new(), Vec::new());
    let kinds = read(&root.join(KINDS))?;
    let mut table = String::new();
    for (krate, _) in EDGES {
        let folder = root.join(krate);
        let manifest = read(&folder.join("Cargo.toml"))?;
        let library = read(&folder.join("src/lib.rs"))?;
        let mut sources = Vec::new();
        collect(&folder, &mut sources)?;
        let mut text = String::new();
        for path in &sources {
            let source = read(path)?;
            let name = path.strip_prefix(root).unwrap_or(path).display().to_string();
            complaints.extend(file_complaints(&name, &source));
            complaints.extend(layer_complaint(&name, &source, &library));
            complaints.extend(command_complaint(&name, &source));
            complaints.extend(compose_knowledge(&name, &source));
            complaints.extend(untyped_note(&name, &source));
            complaints.extend(successes_outside_the_rule(&name, &source));
            complaints.extend(search_in_sentence(&name, &source));
            complaints.extend(spelled_anomaly(&name, &source, &kinds));
            reasons.extend(used_reasons(&name, &source));
            if name.starts_with(TABLE) {
                table.push_str(&source);
            }
            text.push_str(&source);
        }
        complaints.extend(edge_complaints(krate, &manifest));
        complaints.extend(unused(krate, &manifest, &text));
        for section in DEPENDENCY_SECTIONS {
            used.extend(names(&manifest, section));
        }
    }
    complaints.extend(unused_reasons(&table, &reasons));
    let workspace = read(&root.join("Cargo.toml"))?;
    complaints.extend(unlisted_members(&workspace));
    for name in names(&workspace, "workspace.dependencies") {
        if !used.contains(&name) {
            complaints.push(format!("Cargo.toml: no crate uses `{name}`"));
        }
    }
    Ok(complaints)
}

/// Returns a violation if code that runs clusters uses the Compose importer or its output.
fn compose_knowledge(name: &str, source: &str) -> Option<String> {
    let path = name.strip_prefix("harness/")?;
    let folders = "cluster/ run/ batch/ sweep/ bench/ search/ bundled/src/selftest/ src/runner.rs";
    // This file announces the services of a Compose file before the run starts.
    let applies =
        folders.split(' ').any(|it| path.starts_with(it)) && path != "run/src/pipeline/setup.rs";
    let knows_compose = |line: &&str| {
        // Sweeps have methods of these names.
        let line = line.replace("compose(", "").replace("compose_predicted(", "");
        let mut words = line.split(|it: char| !it.is_alphanumeric());
        words.any(|it| it == "compose" || it.starts_with("Compose"))
            || [".project()", "::project"].iter().any(|it| line.contains(it))
    };
    let line = code_lines(source).take_while(|_| applies).find(knows_compose)?;
    Some(format!("{name}: must use node groups and launches, not Compose: `{}`", line.trim()))
}

/// Returns a violation if code builds a note or looks one up by strings.
fn untyped_note(name: &str, source: &str) -> Option<String> {
    let folders =
        "harness/ results/ workloads/ store/cli/ checker/src/checkers/ checker/src/selection/";
    let applies = folders.split(' ').any(|it| name.starts_with(it)) && !name.contains("/tests");
    let is_untyped = |line: &&str| {
        let line = line.replace("Value::Note(_)", "");
        [".notes(\"", "Value::Note(", "Note::from(", "evidence.get(\"", "evidence.contains_key(\""]
            .iter()
            .any(|it| line.contains(it))
    };
    let line = code_lines(source).take_while(|_| applies).find(is_untyped)?;
    Some(format!(
        "{name}: must use a type of `checker::notes` or a constant, not `{}`",
        line.trim()
    ))
}

/// Returns dependencies that a crate declares but never uses.
fn unused(krate: &str, manifest: &str, text: &str) -> Vec<String> {
    let library =
        |name: &str| if name == "schism" { "harness".into() } else { name.replace('-', "_") };
    let declared = DEPENDENCY_SECTIONS.map(|section| names(manifest, section));
    declared
        .into_iter()
        .flatten()
        .filter(|name| !names_crate(text, &library(name)))
        .map(|name| format!("{krate}/Cargo.toml: `{name}` is declared and never used"))
        .collect()
}

/// Returns whether `text` uses the crate `name`, as opposed to one whose name only ends with it.
fn names_crate(text: &str, name: &str) -> bool {
    let forms =
        [format!("extern crate {name};"), format!("use {name} as _;"), format!("#[{name}(")];
    if forms.iter().any(|it| text.contains(it)) {
        return true;
    }
    let path = format!("{name}::");
    text.match_indices(&path).any(|(at, _)| {
        let before = text[..at].chars().next_back();
        !before.is_some_and(|c| c.is_alphanumeric() || c == '_')
    })
}

fn file_complaints(name: &str, source: &str) -> Vec<String> {
    let mut complaints = Vec::new();
    if !source.starts_with("//!") {
        complaints
            .push(format!("{name}: must begin with a `//!` comment that says what the file is"));
    }
    if NAMELESS.iter().any(|nameless| name.ends_with(&format!("/{nameless}"))) {
        complaints.push(format!("{name}: must have a name that says what the file holds"));
    }
    let own = source.lines().take_while(|line| *line != "#[cfg(test)]");
    let is_test = name.contains("/tests/") || name.ends_with("/tests.rs");
    let lines = own.clone().count();
    let mut code = own.filter(|line| !line.trim_start().starts_with("//"));
    let knows = code.find_map(|line| UNKNOWN_TO_CHECKER.iter().find(|it| line.contains(**it)));
    if lines > LINES_MAX && !is_test {
        complaints.push(format!("{name}: {lines} lines without tests, over {LINES_MAX}"));
    }
    if let Some(word) = knows
        && name.starts_with("checker/src")
        && !is_test
    {
        complaints.push(format!("{name}: the checker must not know `{word}`"));
    }
    complaints.extend(source.lines().filter_map(|line| attribute_complaint(name, line.trim())));
    complaints
}

/// Returns a complaint if `line` is an attribute with which no tier would run a test.
fn attribute_complaint(name: &str, line: &str) -> Option<String> {
    if line.starts_with("#[ignore") && line != SLOW_TIER {
        Some(format!("{name}: a test may only be ignored with {SLOW_TIER}"))
    } else if line.starts_with("#[tokio::test") && name.starts_with("harness/tests/system/") {
        Some(format!("{name}: the runner of system tests does not see {line}; use #[test]"))
    } else {
        None
    }
}

/// Collects every source file below `folder`, in order of path.
fn collect(folder: &Path, sources: &mut Vec<PathBuf>) -> Result<()> {
    let mut paths: Vec<PathBuf> = std::fs::read_dir(folder)
        .and_then(|entries| entries.map(|entry| entry.map(|it| it.path())).collect())
        .with_context(|| format!("failed to read {}", folder.display()))?;
    paths.sort();
    for path in paths {
        let is_other_crate = EDGES.iter().any(|(krate, _)| path.ends_with(krate))
            && path.join("Cargo.toml").exists();
        if path.is_dir() && !is_other_crate && path.file_name().is_some_and(|name| name != "target")
        {
            collect(&path, sources)?;
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            sources.push(path);
        }
    }
    Ok(())
}

fn read(path: &Path) -> Result<String> {
    std::fs::read_to_string(path).with_context(|| format!("failed to read {}", path.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn code_that_runs_clusters_must_not_know_compose() {
        for line in ["use compose::Kind;", "suite.cluster.project()", "own.compose.is_some()"] {
            for folder in ["cluster", "run", "batch", "sweep", "bench", "search"] {
                assert!(compose_knowledge(&format!("harness/{folder}/src/a.rs"), line).is_some());
            }
            assert_eq!(compose_knowledge("harness/targets/src/a.rs", line), None);
        }
        assert_eq!(compose_knowledge("harness/sweep/src/a.rs", "table.compose(faults)"), None);
    }

    #[test]
    fn the_workspace_is_tidy() {
        let root = Path::new(env!("CARGO_MANIFEST_DIR"))
            .parent()
            .expect("ci is a folder of the workspace");
        let complaints = tidy(root).expect("the workspace can be read");
        assert!(complaints.is_empty(), "\n{}", complaints.join("\n"));
    }

    #[test]
    fn a_lookup_of_a_note_by_its_name_is_reported() {
        let reader = "results/src/marks.rs";
        assert!(untyped_note(reader, r#"history.notes("marks")"#).is_some());
        assert!(untyped_note(reader, "let Value::Note(note) = value").is_some());
        assert!(untyped_note(reader, "history.notes_of::<Marks>()").is_none());
    }

    #[test]
    fn a_file_that_says_nothing_of_itself_or_too_much_is_named() {
        assert_eq!(file_complaints("store/src/ring.rs", "use x;").len(), 1);
        let long = format!("//! A file.\n{}", "let a = 1;\n".repeat(LINES_MAX));
        assert_eq!(file_complaints("store/src/ring.rs", &long).len(), 1);
        let tested = format!("//! A file.\n#[cfg(test)]\n{}", "let a = 1;\n".repeat(LINES_MAX));
        assert!(file_complaints("store/src/ring.rs", &tested).is_empty());
        assert_eq!(file_complaints("store/src/utils.rs", "//! A file.").len(), 1);
    }

    #[test]
    fn a_test_that_no_tier_would_run_is_named() {
        let count = |name, line| file_complaints(name, &format!("//! Tests.\n  {line}\n")).len();
        assert_eq!(count("store/src/ring.rs", SLOW_TIER), 0);
        assert_eq!(count("store/src/ring.rs", "#[ignore]"), 1);
        assert_eq!(count("store/src/ring.rs", "#[tokio::test]"), 0);
        assert_eq!(count("harness/tests/system/targets.rs", "#[tokio::test]"), 1);
    }

    #[test]
    fn a_checker_with_a_clock_is_named() {
        let source = "//! A file.\nuse std::time::Instant;\n";
        assert_eq!(file_complaints("checker/src/history.rs", source).len(), 1);
        assert!(file_complaints("harness/run/src/lib.rs", source).is_empty());
    }

    #[test]
    fn a_dependency_without_a_use_is_named() {
        let manifest = "[dependencies]\nserde.workspace = true\ntokio-util.workspace = true\n";
        let complaints = unused("x", manifest, "use tokio_util::codec;");
        assert_eq!(complaints, ["x/Cargo.toml: `serde` is declared and never used"]);
        let manifest = "[dependencies]\ntracing.workspace = true\n";
        assert_eq!(unused("x", manifest, "// tracing\nuse not_tracing::fmt;").len(), 1);
        assert!(unused("x", manifest, "tracing::info!(\"so\")").is_empty());
    }
}
