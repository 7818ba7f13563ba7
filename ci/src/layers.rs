//! Checks that the top modules of a crate import each other in one direction only.

/// The top modules of crates with layers. Each may import only those before it.
const LAYERS: &[(&str, &[&str])] = &[
    (
        "store",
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
            "node",
        ],
    ),
    (
        "checker",
        &[
            "histories",
            "display_name",
            "format",
            "verdict",
            "algorithms",
            "checkers",
            "properties",
            "certificate",
            "selection",
        ],
    ),
    ("harness", &["plan", "cluster", "run", "targets", "faults", "trials", "cli"]),
];

/// Returns the first import of a later layer, be it direct or through a re-export in `library`, the
/// text of the crate's `lib.rs`.
pub(crate) fn layer_complaint(name: &str, source: &str, library: &str) -> Option<String> {
    let (krate, path) = name.split_once("/src/").filter(|_| !is_exempt(name))?;
    let (_, layers) = LAYERS.iter().find(|(layered, _)| *layered == krate)?;
    let own = path.split(['/', '.']).next()?;
    let at = layers.iter().position(|layer| *layer == own)?;
    let code = code_lines(source).collect::<Vec<_>>().join("\n");
    let depth = path.split('/').filter(|part| *part != "mod.rs").count();
    let root = "super::".repeat(depth);
    let paths = code.split("crate::").skip(1).chain(code.split(&root).skip(1));
    let later = paths
        .flat_map(first_segments)
        .map(|item| if layers.contains(&item) { item } else { origin(item, library) })
        .find(|module| layers[at + 1..].contains(module))?;
    Some(format!("{name}: the layer `{own}` must not import `{later}`, which comes after it"))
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

pub(crate) fn is_exempt(name: &str) -> bool {
    name.ends_with("/compat.rs") || name.ends_with("/tests.rs")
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
        assert_eq!(complaint("harness/src/plan/compat.rs"), None);
        assert_eq!(complaint("results/src/plan/seed.rs"), None);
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
