//! Follows "Dynamo in ten minutes" as an ordinary user, and compares the output with the page.

use std::os::unix::process::CommandExt as _;
use std::{fs, iter};

use itertools::Itertools as _;

use super::Page;
use crate::require;
use crate::users::{NOBODY, install};
use crate::workspace::{SCHISM, Workspace, assert_has, expect, project};

fn session() -> String {
    Page::read(project("docs/guides/dynamo.md")).blocks("console").collect()
}

/// Runs each command of the session, after `preparation`.
fn follow_guide(network_mode: &str, preparation: &str) {
    require::program("redis-cli");
    let session = session();
    let steps = session.split("\n$ ").collect_vec();
    let ["$ schism up", steps @ .., "exit\n"] = &steps[..] else { panic!("{session}") };
    let here = Workspace::empty();
    install(SCHISM.as_ref(), &here.path("schism"));
    // This is the default cluster, with a request timeout that a loaded machine can meet.
    let suite = fs::read_to_string(project("harness/src/commands/live/dynamo.yaml")).unwrap();
    let mut suite: serde_json::Value = serde_yaml::from_str(&suite).unwrap();
    suite["cluster"]["timeout"] = "3s".into();
    suite["timeouts"]["startup"] = "2m".into();
    here.write("dynamo.yaml", &serde_yaml::to_string(&suite).unwrap());

    let player = fs::read_to_string(project("harness/tests/system/manual/session.sh")).unwrap();
    let mut up = here.program(here.path("schism"));
    up.args(["up", "dynamo.yaml", "--no-workload", "--network-mode", network_mode]);
    up.args(["--", "bash", "-c", &format!("{preparation}\n{player}")]);
    up.args(iter::once(&"session").chain(steps))
        .env("TMPDIR", here.path(""))
        .env("HOME", here.path(""));
    if nix::unistd::getuid().is_root() {
        for file in ["", "dynamo.yaml"] {
            std::os::unix::fs::chown(here.path(file), Some(NOBODY), Some(NOBODY)).unwrap();
        }
        up.uid(NOBODY).gid(NOBODY);
    }
    assert_has(&expect(&mut up, 0).out, &format!("played {} steps", steps.len()));
}

#[test]
#[ignore = "slow tier"]
fn the_guide_works_in_namespaces() {
    require::namespaces();
    if nix::unistd::getuid().is_root() {
        require::namespaces_for(NOBODY);
    }
    follow_guide("namespaces", "");
}

#[test]
#[ignore = "slow tier"]
fn the_guide_works_behind_relays() {
    let guide = Page::read(project("docs/guides/dynamo.md"));
    follow_guide("relays", guide.blocks("sh").next().unwrap());
}

#[test]
fn the_readme_shows_the_first_lines_of_the_guide() {
    let session = session();
    assert!(Page::read(project("README.md")).blocks("console").any(|it| session.starts_with(it)));
}
