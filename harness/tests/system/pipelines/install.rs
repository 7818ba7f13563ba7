//! Tests where the action gets schism from: a release, its own checkout, the cache, or git.

use std::fs;

use super::package::{NEEDED, Package, serve};
use super::runner::{Runner, calling};
use crate::require;
use crate::workspace::{assert_has, expect, project};

const TAG: &str = concat!("v", env!("CARGO_PKG_VERSION"));

/// Runs a job that installs schism, but has no time for a run. Returns its log.
#[track_caller]
fn install(runner: &mut Runner, inputs: &str, code: i32) -> String {
    let _ = fs::remove_dir_all(runner.disk.path("artifacts"));
    let job =
        runner.job(&calling(&format!("suites: smoke, time-limit: 0s, {inputs}")), "test", None);
    assert_eq!(job.code, code, "{}", job.log);
    job.log
}

#[test]
#[ignore = "slow tier"]
fn a_tag_installs_its_release_and_checks_the_checksum() {
    require::programs(NEEDED);
    let (mut runner, package) = (Runner::new(""), Package::of_this_build());
    runner.context.insert("github.server_url".to_owned(), serve(runner.disk.path("server")));
    runner.context.insert("github.action_ref".to_owned(), TAG.to_owned());
    let log = install(&mut runner, "", 2);
    assert!(log.contains("could not be downloaded") && log.contains("cargo install"), "{log}");
    fs::remove_dir_all(runner.disk.path("cache")).unwrap();

    let releases = runner.disk.path("server/schism/releases/download");
    fs::create_dir_all(&releases).unwrap();
    std::os::unix::fs::symlink(package.directory(), releases.join(TAG)).unwrap();
    let log = install(&mut runner, "", 2);
    assert!(!log.contains("cargo install"), "{log}");

    assert_has(&install(&mut runner, "sha256: abc", 254), "not abc");
    fs::write(&package.archive, "truncated").unwrap();
    assert_has(&install(&mut runner, "", 254), "has the checksum");
}

#[test]
fn a_branch_is_built_from_the_checkout_of_the_action_once_for_each_state_of_its_sources() {
    let mut runner = Runner::new("");
    let sources =
        "Cargo.toml Cargo.lock rust-toolchain.toml checker/a ci/a results/a store/a workloads/a";
    for file in sources.split(' ') {
        runner.disk.write(&format!("schism/{file}"), "");
    }
    expect(runner.disk.program("cp").arg("-r").arg(project("ci/action")).arg("schism/ci"), 0);
    let action = runner.disk.path("schism/ci/action").display().to_string();
    runner.context.insert("github.action_path".to_owned(), action);
    assert_has(&install(&mut runner, "", 254), "a copy of this action needs");

    runner.disk.write("schism/harness/Cargo.toml", "");
    // The jobs fail for lack of time, which must not keep the binary out of the cache.
    let compiles = |runner: &mut Runner| install(runner, "", 2).contains("--path=harness");
    assert_eq!([compiles(&mut runner), compiles(&mut runner)], [true, false]);
    runner.disk.write("schism/store/a", "changed");
    assert_eq!([compiles(&mut runner), compiles(&mut runner)], [true, false]);
}

#[test]
fn another_revision_is_installed_from_git() {
    require::programs(&["git"]);
    let mut runner = Runner::new("");
    let git = "git init -qb main server/schism; cd server/schism
        git -c user.name=t -c user.email=t@example.com commit -q --allow-empty -m first; git tag v1";
    expect(runner.disk.program("sh").args(["-ec", git]).env("GIT_CONFIG_GLOBAL", "/dev/null"), 0);
    let repository = runner.disk.path("server/schism").display().to_string();
    for (revision, kind) in [("main", "branch"), ("v1", "tag"), ("0123abc", "rev")] {
        let log = install(&mut runner, &format!("revision: '{revision}'"), 2);
        assert_has(&log, &format!(" --git={repository} --{kind}={revision} schism\n"));
    }
}

#[test]
fn only_runners_hosted_by_github_are_reconfigured() {
    let mut runner = Runner::new("");
    assert_has(&install(&mut runner, "", 2), "sudo -n sysctl");
    runner.context.insert("runner.environment".to_owned(), "self-hosted".to_owned());
    assert!(!install(&mut runner, "", 2).contains("sudo"));
}
