//! Tests shards, and `schism merge` on results as CI systems deliver them.

use std::fs;

use crate::workspace::{Workspace, assert_has, expect};

/// Returns suite, seed and status of every run in the record in `directory`, in order.
fn runs(here: &Workspace, directory: &str) -> Vec<String> {
    let record = here.record(directory);
    let runs = record["calls"]
        .as_array()
        .unwrap()
        .iter()
        .flat_map(|call| call["runs"].as_array().unwrap());
    itertools::sorted(runs.map(|run| format!("{} {} {}", run["suite"], run["seed"], run["status"])))
        .collect()
}

#[test]
#[ignore = "slow tier"]
fn twenty_seeds_in_four_shards_give_the_same_totals_as_one_call() {
    let here = Workspace::new();
    // Every third seed is invalid. The seed is the end of the name of the directory that the run prints to.
    let script = "read -r _ _ _ run _ </proc/self/stat; seed=$(readlink /proc/$run/fd/2)
        seed=${seed##*seed-}; [ $((${seed%%/*} % 3)) != 0 ]";
    here.suite("thirds", "100ms", script);
    here.schism("run thirds.yaml --seeds 20 --jobs 5 --results whole", 1);
    for shard in 1..=4 {
        here.schism(
            &format!(
                "run thirds.yaml --seeds 1..20 --jobs 5 --shard {shard}/4 --results shards/{shard}"
            ),
            1,
        );
    }
    here.schism("merge shards --results merged", 1);
    assert_eq!(here.totals("whole"), "6 invalid, 14 valid");
    assert_eq!(here.totals("merged"), here.totals("whole"));
    assert_eq!(runs(&here, "merged"), runs(&here, "whole"));
    assert_eq!(here.list("merged"), ["batch.json", "junit.xml", "report.md"]);
}

#[test]
fn a_retry_does_not_clear_a_violation_wherever_its_results_were_moved() {
    let (there, here) = (Workspace::new(), Workspace::new());
    there.schism("run bad.yaml --seeds 1", 1);
    there.suite("bad", "200ms", "true");
    there.schism("run bad.yaml --seeds 1 --results retry", 0);
    // An archive without links has the newest batch twice.
    expect(there.program("cp").args(["-rL", "runs"]).arg(here.path("first attempt")), 0);
    fs::rename(there.path("retry"), here.path("second")).unwrap();
    drop(there);
    let printed = here.schism("merge . --results merged", 1);
    assert_eq!(here.totals("merged"), "1 invalid");
    assert_eq!(here.record("merged")["calls"].as_array().unwrap().len(), 2);
    let files = printed.out.lines().find_map(|line| line.strip_prefix("Files   ")).unwrap();
    assert!(here.path(files).join("report.html").is_file(), "{files}");
    here.schism("merge second merged --results again", 1);
    assert_eq!(runs(&here, "again"), runs(&here, "merged"));
}

#[test]
fn results_behind_a_link_beside_a_plan_or_without_their_record_are_not_passed_over() {
    let here = Workspace::new();
    here.schism("run good.yaml --seeds 1 --results parts/good", 0);
    here.schism("run bad.yaml --seeds 1 --results bad", 1);
    std::os::unix::fs::symlink("../bad", here.path("parts/linked")).unwrap();
    std::os::unix::fs::symlink(".", here.path("parts/loop")).unwrap();
    here.schism("merge parts", 1);
    here.write("bad/plan.yaml", "");
    here.schism("merge parts", 1);
    for file in ["bad/plan.yaml", "bad/batch.json"] {
        fs::remove_file(here.path(file)).unwrap();
    }
    assert_has(&here.schism("merge parts", 255).out, "parts/linked/batch.json");
}

#[test]
fn a_shard_that_is_missing_or_damaged_is_named_and_is_no_success() {
    let here = Workspace::new();
    // The third shard has no runs.
    for shard in 1..=3 {
        here.schism(&format!("run good.yaml --seeds 2 --shard {shard}/3 --results s/{shard}"), 0);
    }
    let record = here.read("s/2/batch.json");
    let saved_by_hand = record.replacen('{', "\u{feff}{ \"comment\": 1,", 1).replace('\n', "\r\n");
    here.write("s/2/batch.json", &saved_by_hand);
    here.schism("merge s --results whole", 0);

    assert_has(&here.schism("merge s/1 s/3 --results lacking", 255).out, "Shard 2/3 is missing");
    assert_eq!(here.totals("lacking"), "1 missing, 1 valid");
    assert_has(&here.read("lacking/junit.xml"), r#"errors="2""#);
    here.schism("merge lacking s/2 --results completed", 0);

    assert_has(&here.schism("merge s s/4 --results absent", 255).out, "failed to read s/4");
    let newer = record.replace("\"format\": 5", "\"format\": 6");
    for (name, text, why) in
        [("cut", &record[..record.len() / 2], "corrupted"), ("newer", &newer, "format 6")]
    {
        here.write("s/2/batch.json", text);
        here.schism(&format!("merge s --results {name}"), 255);
        assert_has(&here.read(&format!("{name}/report.md")), why);
    }
    assert_has(&here.schism("merge good.template", 254).err, "good.template has no batch.json");
    assert!(!here.path("runs").exists());
}
