//! Checks that the modules of a crate import each other in one direction only.

/// The crates with layers, and their modules. Each may import only those before it.
const LAYERS: &[(&str, &str)] = &[
    (
        "store/src",
        "net storage cluster metrics events peer client replication backup migration node",
    ),
    (
        "checker/src",
        "gaps histories anomaly_kind format verdict algorithms checkers properties certificate \
         selection",
    ),
    (
        "results/src",
        "text directory faults latency marks known counterexample events snapshot run chart report \
         timeline render batch artifact bundle browse bench sweep explore",
    ),
    (
        "harness/run/src",
        "history progress clients evidence nemesis supervisor timeline quiesce final_reads probes \
         full_disk empty_disk checking lost_host conductor pipeline",
    ),
    ("harness/src", "output options commands"),
];

/// The modules beside the commands that are not commands themselves.
const NOT_COMMANDS: &[&str] = &["attach", "client", "sockets", "source", "steps"];

/// Returns the first import of a later layer, be it direct or through a re-export in `library`, the
/// text of the crate's `lib.rs`.
pub(crate) fn layer_complaint(name: &str, source: &str, library: &str) -> Option<String> {
    LAYERS.iter().filter(|_| !is_test(name)).find_map(|(folder, layers)| {
        let path = name.strip_prefix(folder)?.strip_prefix('/')?;
        let layers: Vec<_> = layers.split(' ').collect();
        let own = path.split(['/', '.']).next()?;
        let Some(at) = layers.iter().position(|layer| *layer == own) else {
            let is_complete = ["harness/run/src", "results/src"].contains(folder);
            let is_unlisted = is_complete && !["lib", "migration"].contains(&own);
            return is_unlisted
                .then(|| format!("{name}: `{own}` is none of the layers of {folder}"));
        };
        let code = code_lines(source).collect::<Vec<_>>().join("\n");
        let relative = "super::".repeat(path.split('/').filter(|part| *part != "mod.rs").count());
        let paths = code.split("crate::").skip(1).chain(code.split(&relative).skip(1));
        let later = paths
            .flat_map(first_segments)
            .map(|item| if layers.contains(&item) { item } else { origin(item, library) })
            .find(|module| layers[at + 1..].contains(module))?;
        Some(format!("{name}: the layer `{own}` must not import `{later}`, which comes after it"))
    })
}

/// Returns a violation if a file of the command `commands/GROUP/NAME` imports another command.
pub(crate) fn command_complaint(name: &str, source: &str) -> Option<String> {
    let path = name.strip_prefix("harness/src/commands/").filter(|_| !is_test(name))?;
    let module: Vec<_> = path.trim_end_matches(".rs").trim_end_matches("/mod").split('/').collect();
    let [group, own, ..] = module[..] else { return None };
    let code = code_lines(source).collect::<Vec<_>>().join("\n");
    let code = code.replace(&format!("crate::commands::{group}::"), "crate::commands::");
    let relative = "super::".repeat(module.len() - 1);
    let paths = code.split("crate::commands::").skip(1).chain(code.split(&relative).skip(1));
    let other =
        paths.flat_map(first_segments).find(|it| *it != own && !NOT_COMMANDS.contains(it))?;
    Some(format!("{name}: must not import `{other}`; commands share code in `options` or `output`"))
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
        let source =
            "//! See crate::checking.\n#[cfg(test)]\nmod fakes;\nuse crate::probes::Probe;";
        let complaint = |name| layer_complaint(name, source, "");
        let message = complaint("harness/run/src/quiesce/mod.rs").unwrap_or_default();
        assert!(message.contains("`quiesce` must not import `probes`"), "{message}");
        assert_eq!(complaint("harness/run/src/pipeline/mod.rs"), None);
        assert_eq!(complaint("harness/run/src/quiesce/tests.rs"), None);
        assert!(complaint("harness/run/src/stray.rs").is_some());
    }

    #[test]
    fn only_the_command_line_imports_a_command() {
        let complaint = |source| command_complaint("harness/src/commands/live/up/mod.rs", source);
        for source in ["use super::{client, exec};", "use crate::commands::testing::run;"] {
            assert!(complaint(source).is_some(), "{source}");
        }
        assert_eq!(complaint("use super::client;\nuse crate::commands::live::up::Part;"), None);
        for name in ["harness/src/options/input.rs", "harness/src/output/help.rs"] {
            assert!(layer_complaint(name, "use crate::commands::live;", "").is_some());
        }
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
