//! Checks which crates of the workspace import each other, according to their manifests.

use crate::manifest::names;

/// The folder of each crate, and its arrows in the diagram of ARCHITECTURE.md.
///
/// A crate may import every crate that its arrows reach. Only `store` needs a direct arrow.
pub(crate) const EDGES: &[(&str, &str)] = &[
    ("store/decoding", ""),
    ("store/instrumentation", ""),
    ("store/settings", ""),
    ("store/vfs", ""),
    ("store/yaml", ""),
    ("store/resp", "decoding"),
    ("store/engine", "instrumentation settings vfs"),
    ("store", "engine resp yaml"),
    ("store/cli", "resp settings store vfs yaml"),
    ("checker", "decoding"),
    ("results/secrets", "decoding"),
    ("results/logs", "secrets"),
    ("results", "checker logs resp settings vfs yaml"),
    ("workloads", "checker logs resp settings vfs yaml"),
    ("harness/test", ""),
    ("harness/sandbox", "decoding vfs"),
    ("harness/compose", "sandbox secrets"),
    ("harness/crash", "results sandbox"),
    ("harness/vm", "results sandbox"),
    ("harness/plan", "compose crash schism-test vm workloads"),
    ("harness/cluster", "plan"),
    ("harness/targets", "cluster"),
    ("harness/run", "cluster"),
    ("harness/faults", "run"),
    ("harness/batch", "run"),
    ("harness/sweep", "batch"),
    ("harness/bench", "batch"),
    ("harness/search", "batch faults"),
    ("harness/bundled", "bench search store store-cli sweep targets"),
    ("harness", "bundled"),
    ("ci/test-macro", ""),
    ("ci/test-size", ""),
    ("ci", ""),
];

/// Further imports of tests: the checker checks the store's simulation, system tests and benchmarks
/// start the store, and the tests of pipelines install a package that `ci` has packed.
const TEST_EDGES: &[(&str, &str)] =
    &[("store", "checker"), ("harness", "store"), ("harness", "ci")];

/// Returns the name under which manifests declare the crate in `folder`.
fn dependency_name(folder: &str) -> &str {
    match folder {
        "harness" => "schism",
        "harness/test" => "schism-test",
        "store/cli" => "store-cli",
        _ => folder.rsplit('/').next().unwrap_or(folder),
    }
}

fn may_import(from: &str, to: &str) -> bool {
    let rows = EDGES.iter().filter(|(folder, _)| dependency_name(folder) == from);
    rows.flat_map(|(_, arrows)| arrows.split_whitespace())
        .any(|next| next == to || next != "store" && to != "store" && may_import(next, to))
}

/// Returns the imports of workspace crates that the crate in `folder` must not have.
pub(crate) fn edge_complaints(folder: &str, manifest: &str) -> Vec<String> {
    let is_for_tests = |name: &str| {
        // Parsing a suite needs the registry, which only `schism` fills.
        folder.starts_with("harness/") && (name == "schism" || may_import("schism", name))
            || TEST_EDGES.contains(&(folder, name))
            || name.starts_with("test-")
    };
    let in_tests = names(manifest, "dev-dependencies").into_iter().filter(|it| !is_for_tests(it));
    let imports = names(manifest, "dependencies").into_iter().chain(in_tests);
    imports
        .filter(|name| EDGES.iter().any(|(other, _)| dependency_name(other) == name))
        .filter(|name| !may_import(dependency_name(folder), name))
        .map(|name| format!("{folder}/Cargo.toml: {folder} must not import {name}"))
        .collect()
}

/// Returns a violation for each member of the `workspace` manifest that [`EDGES`] lacks.
pub(crate) fn unlisted_members(workspace: &str) -> Vec<String> {
    let lists = workspace.split("\nmembers = [").skip(1).filter_map(|it| it.split(']').next());
    let members = lists.flat_map(|list| list.split('"').skip(1).step_by(2));
    members
        .filter(|member| EDGES.iter().all(|(folder, _)| folder != member))
        .map(|member| format!("Cargo.toml: add the member `{member}` to ci/src/edges.rs"))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_crate_imports_only_what_its_arrows_reach() {
        for (folder, name, in_code, in_tests) in [
            ("harness/search", "checker", true, true),
            ("harness/bundled", "store", true, true),
            ("harness/run", "targets", false, true),
            ("harness/plan", "schism", false, true),
            ("harness", "store", false, true),
            ("store", "checker", false, true),
            ("harness/bundled", "engine", false, false),
            ("harness/faults", "store", false, false),
            ("checker", "yaml", false, false),
        ] {
            let allows = |it| edge_complaints(folder, &format!("[{it}]\n{name} = 1")).is_empty();
            let allowed = ["dependencies", "dev-dependencies"].map(allows);
            assert_eq!(allowed, [in_code, in_tests], "{folder} imports {name}");
        }
    }

    #[test]
    fn a_new_member_must_be_listed() {
        assert_eq!(unlisted_members("[workspace]\nmembers = [\"ci\",\n\"new\"]").len(), 1);
    }
}
