//! Checks that the traits of `harness::api` can be implemented without any other module of schism.
//!
//! The compiler cannot list a trait's types, so this reads the sources as rustfmt lays them out.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use regex_lite::Regex;

use crate::workspace::project;

/// Names from the standard library, anyhow, serde and schemars, and associated types.
const EXTERNAL: &str = "Arc BTreeMap BTreeSet Box Clone Debug DeserializeOwned Duration Eq Future Hash Input \
    JsonSchema Option Output Path PathBuf RefUnwindSafe Result Self Send Serialize SocketAddr String Sync Vec";

/// Returns the text of all Rust files at or below `path`.
fn sources(path: &Path) -> String {
    if path.is_dir() {
        path.read_dir().unwrap().map(|entry| sources(&entry.unwrap().path())).collect()
    } else if path.extension().is_some_and(|it| it == "rs") {
        fs::read_to_string(path).unwrap()
    } else {
        String::new()
    }
}

/// Returns the words in camel case.
fn type_names(code: &str) -> impl Iterator<Item = &str> {
    code.split(|it: char| !it.is_alphanumeric() && it != '_')
        .filter(|word| word.starts_with(char::is_uppercase) && word.contains(char::is_lowercase))
}

#[test]
fn the_api_exports_every_type_that_its_traits_mention() {
    let api = sources(&project("harness/src/api.rs"));
    // The API exports this module as a whole.
    let membership = sources(&project("harness/plan/src/targets/membership.rs"));
    let exports = api.lines().filter(|line| !line.starts_with("//"));
    let exports = exports.chain(membership.lines().filter(|line| line.starts_with("pub ")));
    let exported: BTreeSet<_> = exports.flat_map(type_names).collect();

    // Comments, hidden methods, other attributes, and the bodies of provided methods.
    let ignored =
        r"(?s)//[^\n]*|#\[doc\(hidden\)\].*?(?:\n    \}|\{\}\n)|#\[.*?\]\n| \{\n {8}.*?\n    \}";
    let ignored = Regex::new(ignored).unwrap();
    let crates = "checker workloads harness harness/plan harness/cluster harness/targets harness/run \
        harness/faults harness/batch harness/sweep harness/bench harness/search harness/bundled";
    let code: String = crates.split(' ').map(|it| sources(&project(it).join("src"))).collect();
    let mut mentioned = BTreeSet::new();
    for rest in code.split("\npub trait ").skip(1) {
        if type_names(rest).next().is_some_and(|name| exported.contains(name)) {
            let signatures = ignored.replace_all(rest.split_once("\n}").unwrap().0, " ");
            mentioned.extend(type_names(&signatures).map(str::to_owned));
        }
    }
    for name in ["Finding", "OperationKind", "Launch", "ChangeError", "Injection"] {
        assert!(mentioned.contains(name), "the search has missed `{name}`");
    }
    mentioned.retain(|name| {
        !exported.contains(name.as_str()) && EXTERNAL.split(' ').all(|it| it != name)
    });
    assert!(mentioned.is_empty(), "`harness::api` lacks {mentioned:?}");
}
