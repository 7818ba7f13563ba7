//! Tests that an unoptimized binary says so where speed matters, and an optimized one does not.

use crate::workspace::{Workspace, assert_has, expect, project};

fn is_optimized() -> bool {
    env!("SCHISM_OPT_LEVEL") != "0"
}

#[test]
fn measurements_and_large_histories_warn_once_unless_the_binary_is_optimized() {
    let here = Workspace::new();
    let read = "0\t:invoke\t:read\tnil\n0\t:ok\t:read\tnil\n";
    here.write("small.txt", read);
    here.write("large.txt", &read.repeat(50_001));
    for release in ["f72168b", "97ef80c"] {
        let run = project("harness/tests/compat").join(release).join("run");
        std::os::unix::fs::symlink(run, here.path(release)).unwrap();
    }
    for (line, needs_speed) in [
        ("check small.txt", false),
        ("run good.yaml", false),
        ("check large.txt large.txt", true),
        ("compare f72168b 97ef80c", true),
        ("bench --records 1 --rates 10 --warm-up 0s --duration 100ms", true),
        ("sweep --nodes 3 --r 1 --w 1 --rate 20 --fault none --lasting 100ms --seeds 1", true),
    ] {
        let output = here.command(line).output().unwrap();
        let errors = String::from_utf8_lossy(&output.stderr);
        assert!(matches!(output.status.code(), Some(0..=2)), "{line}: {errors}");
        let expected = usize::from(needs_speed && !is_optimized());
        assert_eq!(errors.matches("is not optimized").count(), expected, "{line}: {errors}");
    }
}

#[test]
fn under_cargo_the_command_that_repeats_a_run_keeps_the_profile() {
    let printed = expect(Workspace::new().command("run good.yaml").env("CARGO", "cargo"), 0);
    let option = if is_optimized() { " --release" } else { "" };
    assert_has(&printed.out, &format!("cargo run{option} -- run good.yaml"));
}
