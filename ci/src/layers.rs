//! Checks that the modules of a crate or a folder import each other in one direction only.

/// The folders with layers, and their modules. Each may import only those before it.
const LAYERS: &[(&str, &[&str])] = &[
    (
        "store/src",
        &[
            "net",
            "storage",
            "cluster",
            "metrics",
            "events",
            "peer",
            "client",
            "replication",
            "backup",
            "migration",
            "node",
        ],
    ),
    (
        "checker/src",
        &[
            "gaps",
            "histories",
            "anomaly_kind",
            "format",
            "verdict",
            "algorithms",
            "checkers",
            "properties",
            "certificate",
            "selection",
        ],
    ),
    (
        "results/src",
        &[
            "text",
            "directory",
            "faults",
            "latency",
            "marks",
            "known",
            "counterexample",
            "events",
            "snapshot",
            "run",
            "chart",
            "report",
            "timeline",
            "render",
            "batch",
            "artifact",
            "bundle",
            "browse",
            "bench",
            "sweep",
            "explore",
        ],
    ),
    ("harness/src", &["plan", "cluster", "run", "targets", "faults", "trials", "cli"]),
    (
        "harness/src/run",
        &[
            "history",
            "progress",
            "clients",
            "evidence",
            "nemesis",
            "supervisor",
            "timeline",
            "quiesce",
            "final_reads",
            "probes",
            "full_disk",
            "judge",
            "lost_host",
            "conductor",
            "bench",
        ],
    ),
];

/// The only places where the planner knows of later layers or of the store: a file, and a text in the line.
const EXCEPTIONS: &[(&str, &str)] = &[
    // Suites and plans have fields with the enums of all faults, and with the store's types.
    ("harness/src/plan/fault/mod.rs", "use crate::faults::registry::data::*"),
    ("harness/src/plan/suite/store_options.rs", "use store::{"),
    // Any target may declare that it runs `schism node`.
    ("harness/src/plan/targets/interface.rs", "crate::targets::bundled::parse_marks"),
];

/// Returns the first import of a later layer, be it direct or through a re-export in `library`, the
/// text of the crate's `lib.rs`.
pub(crate) fn layer_complaint(name: &str, source: &str, library: &str) -> Option<String> {
    LAYERS.iter().filter(|_| !is_test(name)).find_map(|(folder, layers)| {
        let path = name.strip_prefix(folder)?.strip_prefix('/')?;
        let own = path.split(['/', '.']).next()?;
        let Some(at) = layers.iter().position(|layer| *layer == own) else {
            let is_complete = folder.ends_with("/run") || *folder == "results/src";
            let is_unlisted = is_complete && !["mod", "lib", "migration"].contains(&own);
            return is_unlisted
                .then(|| format!("{name}: `{own}` is none of the layers of {folder}"));
        };
        let code = lines_under_rules(name, source).collect::<Vec<_>>().join("\n");
        let absolute = format!("crate{}::", folder.split_once("/src")?.1.replace('/', "::"));
        let relative = "super::".repeat(path.split('/').filter(|part| *part != "mod.rs").count());
        let paths = code.split(&absolute).skip(1).chain(code.split(&relative).skip(1));
        let later = paths
            .flat_map(first_segments)
            .map(|item| if layers.contains(&item) { item } else { origin(item, library) })
            .find(|module| layers[at + 1..].contains(module))?;
        Some(format!("{name}: the layer `{own}` must not import `{later}`, which comes after it"))
    })
}

/// Returns `a` for a text that begins with `a::b`, and `a` and `c` for `{a::b, c}`.
fn first_segments(path: &str) -> Vec<&str> {
    match path.strip_prefix('{').and_then(|group| group.split(';').next()) {
        Some(group) => group.split(',').filter_map(|member| words(member).next()).collect(),
        None => words(path).take(1).collect(),
    }
}

/// Returns the module from which `library` re-exports `item`, or else `item`.
fn origin<'a>(item: &'a str, library: &'a str) -> &'a str {
    let mut exports = library.split("\npub use ").skip(1).filter_map(|rest| rest.split(';').next());
    let has_item = |export: &&str| export.split(',').any(|it| words(it).last() == Some(item));
    match exports.find(has_item).and_then(|export| words(export).next()) {
        Some(module) if module != item => origin(module, library),
        _ => item,
    }
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|it: char| !it.is_alphanumeric() && it != '_').filter(|word| !word.is_empty())
}

/// Returns the lines of code of the file `name` without its [`EXCEPTIONS`].
pub(crate) fn lines_under_rules<'a>(
    name: &'a str,
    source: &'a str,
) -> impl Iterator<Item = &'a str> {
    let is_excepted = move |line: &str| {
        EXCEPTIONS.iter().any(|(file, text)| *file == name && line.contains(text))
    };
    code_lines(source).filter(move |line| !is_excepted(line))
}

/// Whether only tests compile this file, although it may be in `src`.
pub(crate) fn is_test(name: &str) -> bool {
    name.contains("/tests") || name.ends_with("_tests.rs") || name.contains("/simulation/")
}

/// Returns the lines that are neither comments nor tests.
pub(crate) fn code_lines(source: &str) -> impl Iterator<Item = &str> {
    let code = source.split("mod tests {").next().unwrap_or(source);
    code.lines().filter(|line| !line.trim_start().starts_with("//"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_layer_that_imports_a_later_one_is_named() {
        let source = "//! See crate::cli::main.\n#[cfg(test)]\nmod fakes;\nuse crate::run::Run;\n";
        let complaint = |name| layer_complaint(name, source, "");
        let message = complaint("harness/src/plan/seed.rs").unwrap_or_default();
        assert!(message.contains("`plan` must not import `run`"), "{message}");
        assert_eq!(complaint("harness/src/trials/mod.rs"), None);
        assert_eq!(complaint("harness/src/plan/tests.rs"), None);
        let excepted = "pub use crate::faults::registry::data::*;";
        assert_eq!(layer_complaint("harness/src/plan/fault/mod.rs", excepted, ""), None);
        assert!(layer_complaint("harness/src/plan/mod.rs", excepted, "").is_some());
        assert_eq!(complaint("workloads/src/plan/seed.rs"), None);
        assert!(complaint("results/src/text/table.rs").is_some());
    }

    #[test]
    fn the_phases_of_a_run_are_layers_too() {
        let complaint = |name, source| layer_complaint(name, source, "");
        for source in ["use crate::run::probes::Probes;", "use super::super::probes;"] {
            assert!(complaint("harness/src/run/quiesce/slow_start.rs", source).is_some());
        }
        assert_eq!(complaint("harness/src/run/probes/mod.rs", "use crate::run::quiesce;"), None);
        assert!(complaint("harness/src/run/stray.rs", "").is_some());
    }

    #[test]
    fn indirect_imports_of_a_later_layer_are_found() {
        let library = "\npub use algorithms::{model, search};\npub use search::Budget;";
        let complaint = |source| layer_complaint("checker/src/histories/event.rs", source, library);
        for source in [
            "use crate::model::Register;",
            "use crate::{\n    Value,\n    Budget,\n};",
            "use super::super::selection;",
        ] {
            assert!(complaint(source).is_some(), "{source}");
        }
        assert_eq!(complaint("use crate::{Value, histories::search};"), None);
    }
}
