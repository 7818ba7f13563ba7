//! Checks the rules of this project that no other tool checks.
//!
//! - Crates import only the crates that the diagram in ARCHITECTURE.md allows, according to their
//!   manifests.
//! - In crates with layers, modules import only earlier layers.
//! - Below the commands, only the bundled target knows the store, and only the YAML target its definitions.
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

use crate::layers::{code_lines, is_test, layer_complaint, lines_under_rules};
use crate::manifest::names;
use crate::reasons::{TABLE, successes_outside_the_rule, unused_reasons, used_reasons};
use crate::sentences::{KINDS, search_in_sentence, spelled_anomaly};

/// The folder of each crate, and the crates that it may import.
const EDGES: &[(&str, &[&str])] = &[
    ("store/decoding", &[]),
    ("store/instrumentation", &[]),
    ("store/vfs", &[]),
    ("store/yaml", &[]),
    ("store/engine", &["instrumentation", "vfs"]),
    ("store", &["decoding", "engine", "instrumentation", "vfs", "yaml"]),
    ("checker", &["decoding"]),
    ("results/secrets", &["decoding"]),
    ("results/logs", &["secrets"]),
    ("workloads", &["checker", "logs", "secrets", "store"]),
    ("results", &["checker", "decoding", "logs", "secrets", "yaml"]),
    ("harness/sandbox", &["decoding", "vfs"]),
    ("harness/test", &[]),
    ("harness/compose", &["decoding", "sandbox", "secrets"]),
    ("harness/crash", &["checker", "decoding", "logs", "results", "sandbox", "secrets", "yaml"]),
    ("harness/vm", &["checker", "decoding", "logs", "results", "sandbox", "secrets"]),
    (
        "harness",
        &[
            "checker",
            "compose",
            "crash",
            "decoding",
            "logs",
            "results",
            "sandbox",
            "schism-test",
            "secrets",
            "store",
            "vm",
            "workloads",
            "yaml",
        ],
    ),
    ("ci", &[]),
];

/// Further imports that are allowed in tests: the checker judges the store's simulation, as it
/// judges real runs, and the tests of pipelines install a package that `ci` has packed. Outside of
/// tests these crates do not depend on each other.
const TEST_EDGES: &[(&str, &str)] = &[("store", "checker"), ("harness", "ci")];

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
            complaints.extend(special_case(&name, &source));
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
    for name in names(&workspace, "workspace.dependencies") {
        if !used.contains(&name) && EDGES.iter().all(|(krate, _)| *krate != name) {
            complaints.push(format!("Cargo.toml: no crate uses `{name}`"));
        }
    }
    Ok(complaints)
}

/// Returns imports of workspace crates that [`EDGES`] does not allow.
fn edge_complaints(krate: &str, manifest: &str) -> Vec<String> {
    let allowed = EDGES.iter().find(|(name, _)| *name == krate).map_or(&[][..], |(_, to)| to);
    let forbidden = |name: &String| {
        EDGES
            .iter()
            .any(|(folder, _)| Path::new(folder).ends_with(name.trim_start_matches("schism-")))
            && !allowed.contains(&name.as_str())
    };
    let in_tests = names(manifest, "dev-dependencies").into_iter();
    let in_tests = in_tests.filter(|name| !TEST_EDGES.contains(&(krate, name.as_str())));
    names(manifest, "dependencies")
        .into_iter()
        .chain(in_tests)
        .filter(forbidden)
        .map(|name| format!("{krate}/Cargo.toml: {krate} must not import {name}"))
        .collect()
}

/// Returns a violation if generic code of the harness names one target or one fault.
fn special_case(name: &str, source: &str) -> Option<String> {
    let path = name.strip_prefix("harness/src/").filter(|_| !is_test(name))?;
    let is_in = |folders: &[&str]| folders.iter().any(|it| path.starts_with(it));
    let is_below_faults = is_in(&["plan/", "cluster/", "run/"]);
    if !is_below_faults && !is_in(&["faults/", "targets/yaml/", "targets/templates.rs"]) {
        return None;
    }
    let names_target = |line: &str| {
        names_crate(line, "store")
            || ["targets::bundled", "targets::yaml", "(Capability::Instrumented"]
                .iter()
                .any(|it| line.contains(it))
    };
    let names_fault = |line: &str| {
        ["Act::", "FaultSpec::"]
            .iter()
            .any(|it| line.split(it).skip(1).any(|rest| rest.starts_with(char::is_uppercase)))
    };
    let line = lines_under_rules(name, source)
        .find(|line| names_target(line) || is_below_faults && names_fault(line))?;
    Some(format!("{name}: must use the traits of targets and faults, not `{}`", line.trim()))
}

/// Returns a violation if code that runs clusters uses the Compose importer or its output.
fn compose_knowledge(name: &str, source: &str) -> Option<String> {
    let folder = name.strip_prefix("harness/src/")?.split('/').next()?;
    let knows_compose = |line: &&str| {
        // Sweeps have methods of these names.
        let line = line.replace("compose(", "").replace("compose_predicted(", "");
        let mut words = line.split(|it: char| !it.is_alphanumeric());
        words.any(|it| it == "compose" || it.starts_with("Compose"))
            || [".project()", "::project"].iter().any(|it| line.contains(it))
    };
    let applies = ["cluster", "run", "trials"].contains(&folder);
    let line = code_lines(source).take_while(|_| applies).find(knows_compose)?;
    Some(format!("{name}: must use node groups and launches, not Compose: `{}`", line.trim()))
}

/// Returns a violation if code builds a note or looks one up by strings.
fn untyped_note(name: &str, source: &str) -> Option<String> {
    let folders =
        ["harness/", "results/", "workloads/", "checker/src/checkers/", "checker/src/selection/"];
    let applies = folders.iter().any(|it| name.starts_with(it)) && !name.contains("/tests");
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
    let declared = DEPENDENCY_SECTIONS.map(|section| names(manifest, section));
    declared
        .into_iter()
        .flatten()
        .filter(|name| !names_crate(text, &name.replace('-', "_")))
        .map(|name| format!("{krate}/Cargo.toml: `{name}` is declared and never used"))
        .collect()
}

/// Returns whether `text` uses the crate `name`, as opposed to one whose name only ends with it.
fn names_crate(text: &str, name: &str) -> bool {
    if [format!("extern crate {name};"), format!("use {name} as _;")]
        .iter()
        .any(|it| text.contains(it))
    {
        return true;
    }
    let path = format!("{name}::");
    text.match_indices(&path).any(|(at, _)| {
        let before = text[..at].chars().next_back();
        !before.is_some_and(|c| c.is_alphanumeric() || c == '_')
    })
}

/// Returns the violations within one source file.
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
    let (lines, knows) = own.fold((0, None), |(lines, knows), line| {
        let told = UNKNOWN_TO_CHECKER.iter().find(|word| line.contains(**word));
        let told = told.filter(|_| !line.trim_start().starts_with("//"));
        (lines + 1, knows.or(told))
    });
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
    let entries = std::fs::read_dir(folder)
        .with_context(|| format!("failed to read {}", folder.display()))?
        .collect::<Result<Vec<_>, _>>()
        .with_context(|| format!("failed to read {}", folder.display()))?;
    let mut paths: Vec<PathBuf> = entries.iter().map(std::fs::DirEntry::path).collect();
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
            for folder in ["cluster", "run", "trials"] {
                assert!(compose_knowledge(&format!("harness/src/{folder}/a.rs"), line).is_some());
            }
            assert_eq!(compose_knowledge("harness/src/targets/a.rs", line), None);
        }
        assert_eq!(compose_knowledge("harness/src/trials/a.rs", "table.compose(faults)"), None);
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
    fn the_runner_knows_targets_and_faults_only_through_traits() {
        let runner = "harness/src/run/worker.rs";
        assert!(special_case(runner, "use store::Config;").is_some());
        assert!(special_case("harness/src/targets/bundled/mod.rs", "use store::Config;").is_none());
        assert!(special_case(runner, "if let Act::Kill(nodes) = act {").is_some());
        assert!(
            special_case("harness/src/faults/kill.rs", "use crate::targets::yaml::Definition;")
                .is_some()
        );
    }

    #[test]
    fn a_lookup_of_a_note_by_its_name_is_reported() {
        let reader = "results/src/marks.rs";
        assert!(untyped_note(reader, r#"history.notes("marks")"#).is_some());
        assert!(untyped_note(reader, "let Value::Note(note) = value").is_some());
        assert!(untyped_note(reader, "history.notes_of::<Marks>()").is_none());
    }

    #[test]
    fn a_leaf_must_not_import_another() {
        let manifest = "[dependencies]\nstore.workspace = true\n";
        assert_eq!(
            edge_complaints("checker", manifest),
            ["checker/Cargo.toml: checker must not import store"]
        );
        assert!(edge_complaints("workloads", manifest).is_empty());
    }

    #[test]
    fn only_the_tests_of_the_store_may_import_the_checker() {
        let tests = "[dev-dependencies]\nchecker.workspace = true\n";
        assert!(edge_complaints("store", tests).is_empty());
        let ships = "[dependencies]\nchecker.workspace = true\n";
        assert_eq!(edge_complaints("store", ships).len(), 1);
        let other = "[dev-dependencies]\nstore.workspace = true\n";
        assert_eq!(edge_complaints("checker", other).len(), 1);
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
        assert!(file_complaints("harness/src/run.rs", source).is_empty());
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
