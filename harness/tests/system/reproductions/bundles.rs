//! Tests what a bundle preserves, and which input it refuses.

use serde_json::json;

use super::{Recipient, copy_of, shell};
use crate::require;
use crate::workspace::{Workspace, assert_has, expect};

#[test]
#[ignore = "slow tier"]
fn a_crash_bundle_fails_for_its_cause_and_passes_without_it() {
    require::target(&["python3"]);
    require::fuse();
    let here = Workspace::empty();
    let setup = r#"cd "$DATA"; mkdir -m 710 empty; echo "$DATA" >.path; ln .path hard; ln -s "$DATA/hard" soft
        truncate -s 20M sparse; touch -d @1000.5 hard"#;
    let workload = r#"cd "$DATA"; python3 -Sc 'import os; os.setxattr("hard", "user.a", b"1")'; sync
        echo 1 >log; echo 1"#;
    here.script(
        "tools/intact",
        r#"python3 -Sc 'import os; os.getxattr("hard", "user.a")' &&
        [ "$(cat soft) $(stat -c %a empty) $(stat -c '%h %.1Y' hard) $(stat -c %s sparse)" = "$DATA 710 2 1000.5 20971520" ]"#,
    );
    std::fs::copy(require::program("cmp"), here.path("cmp")).unwrap();
    let check = format!(
        r#"cd "$DATA"; [ -s "$OUTPUT" ] || exit 0; {}; "$OLDPWD"/cmp "$OUTPUT" log"#,
        here.path("tools/intact").display()
    );
    let test = json!({"setup": setup, "workload": workload, "check": check});
    here.write("test.yaml", &test.to_string());
    here.schism("crash-points test.yaml --depth 1 --no-call-stacks --jobs 1", 1);
    let search = shell(&here, "printf %s runs/crash-points/2*");
    assert_has(&here.schism(&format!("bundle {search}"), 254).err, "/cause-1");
    here.schism(&format!("bundle {search}/cause-1 --out bug.tar.gz"), 0);

    let recipient = Recipient::of(here, false);
    assert_has(&recipient.home.read("the bug/BUG.md"), "  Crash    ");
    assert_has(&recipient.follow_report(1).out, "cmp: ");
    recipient.shell("schism replay bug.tar.gz", 1);
    for bundle in ["'the bug'", "runs/bundles/*/*"] {
        recipient
            .shell(&format!("(cd {bundle}; echo 1 >recorded/data/log); schism replay {bundle}"), 0);
    }
    recipient.shell("rm 'the bug/cmp'", 0);
    assert_has(&recipient.follow_report(2).out, "not found");
}

#[test]
fn a_state_of_version_2_gets_its_original_path_and_attributes() {
    require::namespaces();
    let here = Workspace::empty();
    here.write("bug/recorded/crash-state.json", include_str!("crash-state-2.json"));
    here.write("bug/recorded/inputs.json", "[]");
    here.write("bug/recorded/acknowledged", "");
    here.write("bug/recorded/data/log", "");
    here.script("bug/check", r#"stat -c '%n %a %Y' "$DATA/log" | tr / :; false"#);
    let output = here.schism("replay bug", 1).out;
    assert_has(&output, ":absent:scratch:work:");
    assert_has(&output, "log 660 1000");
    assert!(!std::path::Path::new("/absent").exists());
}

#[test]
fn a_damaged_archive_or_a_deep_plan_is_refused_and_leaves_nothing() {
    let here = copy_of("run");
    here.schism("bundle saved --out bug.tar.gz", 0);
    shell(
        &here,
        "head -c 3000 bug.tar.gz >short.tar.gz; tar -cf other.tar short.tar.gz; gunzip bug.tar.gz",
    );
    here.schism("check bug.tar", 1);
    for command in ["replay", "report", "check", "shrink", "bundle"] {
        assert_has(&here.schism(&format!("{command} short.tar.gz"), 254).err, "failed to unpack");
        assert_has(&here.schism(&format!("{command} other.tar"), 254).err, "no bundle");
    }
    assert_eq!(here.list("runs/bundles"), [""; 0]);
    here.write("saved/smallest.yaml", &"[".repeat(100_000));
    assert_has(&here.schism("bundle saved", 254).err, "nest");
}

#[test]
fn a_history_or_crashed_file_with_a_secret_is_packed_only_on_request_and_unaltered() {
    const SECRET: &str = "made-up-4f9a1c7e";
    for (fixture, file, log, code) in [
        ("run", "history.jsonl", "report.html", 0),
        ("crash/cause-1", "data/value", "check.log", 254),
    ] {
        let here = copy_of(fixture);
        let line = json!({"time": 1_u64 << 40, "process": "nemesis", "type": "info", "f": "remark", "value": {"text": SECRET}});
        shell(&here, &format!("echo '{line}' | tee -a saved/{file} saved/{log}"));
        let bundle = |options: &str, code| {
            expect(here.command(&format!("bundle saved {options}")).env("API_TOKEN", SECRET), code)
        };
        assert_has(&bundle("--out part.tar.gz", code).err, "holds the secret API_TOKEN");
        shell(&here, &format!("! gunzip <part.tar.gz | grep -qa {SECRET}"));
        here.schism("check part.tar.gz", code.max(1));
        bundle("--out whole.tar.gz --include-secrets", 0);
        shell(
            &here,
            &format!("tar -xf whole.tar.gz --strip-components=1; cmp saved/{file} recorded/{file}"),
        );
        assert!(!here.read(&format!("recorded/{log}")).contains(SECRET));
    }
}
