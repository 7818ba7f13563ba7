//! Tests `schism explore --shard`, and how `schism merge` unites explorations.

use serde_json::{Value, json};

use crate::workspace::{Workspace, assert_has, expect, project};

/// Every run of it has false siblings.
const SIBLINGS: &str = "
suite: siblings
bug: context-dropped
cluster: { nodes: 1, keyspaces: { k: { policy: siblings, n: 1, r: 1, w: 1 } } }
workloads: [{ workload: { mv-register: { keyspace: k, checkers: [false-siblings] } }, clients: 2 }]
phases: { warm-up: 1s, faults: 1s, recovery: 0s, quiesce: 30s }
faults: [{ kill: { at: 500ms, lasting: 50ms } }]
";

fn state(here: &Workspace, result: &str) -> Value {
    serde_json::from_str(&here.read(&format!("{result}/explore/explore.json"))).unwrap()
}

/// Returns a workspace with this fixture in `old`.
fn with_fixture(name: &str) -> Workspace {
    let here = Workspace::empty();
    expect(
        here.program("cp").arg("-r").arg(project("harness/tests/compat").join(name)).arg("old"),
        0,
    );
    here
}

#[test]
#[ignore = "slow tier"]
fn shards_divide_the_runs_and_the_next_round_continues_their_merge() {
    let here = Workspace::empty();
    here.write("suite.yaml", SIBLINGS);
    for shard in [1, 2] {
        let options = "--seed 1 --fault kill --jobs 1 --fail-fast";
        here.schism(
            &format!("explore suite.yaml {options} --shard {shard}/2 --results all/a{shard}"),
            1,
        );
    }
    let printed = here.schism("merge all --results all/first", 1).out;
    assert_has(&printed, "2 cases: 1 invalid, 1 valid");
    let first = state(&here, "all/first");
    assert_eq!(first["results"]["bugs"][0]["runs"], 2);
    assert!(first["drawn"].as_u64() >= Some(2), "{first}");
    let refusal = here.schism("explore --resume all/a1 --shard 1/2", 254).err;
    assert_has(&refusal, "is only shard 1/2");

    let mut shrunk = first.clone();
    shrunk["results"]["bugs"][0]["smallest"] = json!("to 2 operations");
    shrunk["results"]["bugs"][0]["replays"] = json!({ "shown": 7, "of": 7 });
    here.write("all/first/explore/explore.json", &shrunk.to_string());
    let mut runs = 2;
    for shard in [1, 2, 3] {
        let options =
            format!("--time-limit 10s --jobs 1 --shard {shard}/3 --results all/b/{shard}");
        here.schism(&format!("explore --resume all/first {options}"), 1);
        let own = &state(&here, &format!("all/b/{shard}"))["results"]["bugs"][0];
        assert_eq!(own["replays"]["of"], 7, "the bug was followed up again");
        runs += own["runs"].as_u64().unwrap();
    }
    // The last round suffices, and the earlier results add nothing to it.
    for (source, target) in [("all/b", "second"), ("all", "everything")] {
        here.schism(&format!("merge {source} --results {target}"), 1);
        let bugs = state(&here, target)["results"]["bugs"].take();
        assert_eq!(
            json!([bugs[0]["runs"], bugs[0]["smallest"], bugs[1]]),
            json!([runs, "to 2 operations", null])
        );
        let directory = format!("{target}/explore/{}", bugs[0]["directory"].as_str().unwrap());
        assert!(here.path(&directory).join("history.jsonl").exists());
    }
}

#[test]
fn a_merge_fails_unless_each_shard_has_ended_in_some_attempt() {
    let here = with_fixture("explore-format-2");
    assert_has(&here.schism("merge old/1 old/2 --results both", 0).out, "2 runs in ");
    assert_has(&here.schism("merge old/1", 255).out, "Shard 2/2 is missing");
    assert_has(&here.schism("merge old/1 old/killed", 255).out, "it was killed");
    here.schism("merge old", 0);
    here.schism("merge both old/killed", 0);
    here.write("old/killed/explore/explore.json", "{");
    assert_has(&here.schism("merge old", 255).out, "explore.json is corrupted");
}

#[test]
fn a_shard_that_decided_nothing_or_lacks_its_state_fails_the_merge() {
    let here = with_fixture("explore-format-2");
    let mut record: Value = serde_json::from_str(&here.read("old/2/batch.json")).unwrap();
    record["calls"][0]["runs"][0]["status"] = json!("unknown");
    here.write("old/2/batch.json", &record.to_string());
    here.schism("merge old/1 old/2", 2);
    std::fs::remove_file(here.path("old/1/explore/explore.json")).unwrap();
    assert_has(&here.schism("merge old/1 old/2", 255).out, "lacks its");
}

#[test]
fn a_bug_of_an_earlier_release_gets_its_signature() {
    let here = with_fixture("explore-format-1");
    here.schism("explore --resume old --time-limit 0s --shard 1/1 --results new", 1);
    let bug = state(&here, "new")["results"]["bugs"][0].take();
    assert_eq!(bug["first_run"][0]["anomaly"], "node crash");
    assert_eq!(bug["first_run"][0]["fingerprint"], bug["fingerprint"]);
    assert!(bug["first_run"][0]["cause"].is_string(), "{bug}");
}

#[test]
fn shards_need_a_common_seed() {
    assert_has(&Workspace::empty().schism("explore --shard 1/2", 254).err, "--shard needs --seed");
}
