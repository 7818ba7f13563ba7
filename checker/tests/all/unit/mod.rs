//! Tests of single modules. They are here so that the library is compiled only once.

mod format;
mod graph;
mod migration;
mod mixed_types;
mod numbering;
mod pbs;
mod pipeline_observations;
mod pipelines;
mod reasons;
mod run;
mod shrink;
mod words;
mod writers;
mod zone_numbering;

/// With `test = false` in the manifest, such a test would never run.
#[test]
fn the_library_contains_no_test() {
    let mut paths = vec![std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("src")];
    while let Some(path) = paths.pop() {
        if path.is_dir() {
            paths.extend(path.read_dir().unwrap().map(|entry| entry.unwrap().path()));
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            let source = std::fs::read_to_string(&path).unwrap();
            let has_test = source.lines().any(|line| line.trim() == "#[test]");
            assert!(!has_test, "move the tests of {} to tests/all/unit", path.display());
        }
    }
}
