//! Generates reference pages from the registries. `SCHISM_UPDATE_DOCS=1` rewrites them.

use std::{env, fs};

use harness::plan::suite::{EMBEDDED, OF_TARGETS, Suite};
use itertools::Itertools as _;

use crate::workspace::{Workspace, project};

fn catalog(here: &Workspace) -> String {
    let support = here.schism("targets --support", 0).out;
    let suites = EMBEDDED.iter().chain(OF_TARGETS).map(|it| {
        let name = it.name.replace("stand-ins", "fallback-replicas");
        let about =
            Suite::parse(&name, it.text).map_or_else(|error| panic!("{error}"), |it| it.about);
        format!("| `{name}` | {about} |")
    });
    let bugs =
        store::Bug::ALL.iter().map(|it| format!("| `{it}` | {} | {} |", it.story(), it.source()));
    format!(
        "# Catalog\n\n<!-- Generated from the registries. -->\n\n\
         ## What works where\n\n\
         `schism targets --support` prints this table. See also the [limits of targets](targets.md#limits).\n\n\
         {}\n\n\
         ## Embedded suites\n\n\
         `schism run NAME` runs a suite. `schism suites NAME` prints it as a template.\n\n\
         | suite | description |\n|---|---|\n{}\n\n\
         ## Planted bugs\n\n\
         Each has a suite of the same name, which the [self-test](../internals/selftest.md) runs.\n\n\
         | bug | description | source |\n|---|---|---|\n{}\n",
        support.trim_end(),
        suites.format("\n"),
        bugs.format("\n"),
    )
}

#[test]
fn the_generated_pages_are_current() {
    let here = Workspace::new();
    for (name, text) in
        [("catalog", catalog(&here)), ("faults", here.schism("faults --markdown", 0).out)]
    {
        let path = project(&format!("docs/reference/{name}.md"));
        if env::var_os("SCHISM_UPDATE_DOCS").is_some() {
            fs::write(&path, &text).unwrap();
        }
        assert!(
            fs::read_to_string(path).unwrap() == text,
            "{name}.md is outdated: set SCHISM_UPDATE_DOCS=1"
        );
    }
}
