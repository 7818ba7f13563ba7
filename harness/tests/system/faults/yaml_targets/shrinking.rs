//! Tests `schism shrink` on a long fault schedule, a scenario, and a failure that does not recur.

use serde_json::json;

use super::{assert_has, run, suite};

#[test]
#[ignore = "slow tier"]
fn a_long_schedule_is_halved_and_not_tried_again() {
    let mut suite = suite(1, "echo BUG", "pause: { every: 50ms, lasting: 20ms }");
    suite["cluster"]["target"]["fail-on-log"] = json!(["BUG"]);
    suite["phases"]["faults"] = json!("2s");
    let run = run(&suite, 1);
    let printed = run.schism("shrink runs/test/latest --times 1 --time-limit 10m", 0);
    let progress = printed.out + &printed.err;
    let last_attempt = progress.lines().rfind(|it| it.contains("reproduced")).unwrap();
    assert_has(last_attempt, "all operations, 1 fault: reproduced");
    run.schism("replay runs/test/latest/smallest.yaml", 1);
}

#[test]
#[ignore = "slow tier"]
fn a_scenario_keeps_its_load_and_loses_the_steps_that_do_not_matter() {
    let steps =
        "[{ start: { pause: {} } }, { sleep: 50ms }, { stop: pause }, { start: { kill: {} } }]";
    let script = "if [ -e {{data}}/seen ]; then echo BUG; fi; touch {{data}}/seen";
    let mut suite =
        suite(1, script, &format!("scenario: {{ at: 0s, lasting: 3s, steps: {steps} }}"));
    suite["cluster"]["target"]["fail-on-log"] = json!(["BUG"]);
    suite["phases"]["faults"] = json!("3s");
    let run = run(&suite, 1);
    let printed = run.schism("shrink runs/test/latest --times 1 --time-limit 10m", 0).out;
    assert_has(&printed, "all operations, 1-step scenario");
    let plan = run.read("runs/test/latest/smallest.yaml");
    assert!(
        plan.starts_with("# 2 of 2 replays") && plan.contains("kill:") && !plan.contains("pause"),
        "{plan}"
    );
    run.schism("shrink runs/test/latest --time-limit 0", 255);
    assert_eq!(
        run.read("runs/test/latest/smallest.yaml"),
        plan,
        "a failed search must keep the earlier result"
    );
}

#[test]
#[ignore = "slow tier"]
fn the_whole_plan_is_tried_first_and_no_plan_is_saved_or_bundled_unless_it_failed() {
    const SMALLEST: &str = "runs/test/latest/smallest.yaml";
    let mut suite = suite(1, "[ -e fixed ] || echo BUG", "");
    suite["cluster"]["target"]["fail-on-log"] = json!(["BUG"]);
    let run = run(&suite, 1);
    run.write("fixed", "");
    let progress = run.schism("shrink runs/test/latest --times 1", 255).err;
    assert_has(&progress, "not reproduced in 2 runs");
    assert!(!run.path(SMALLEST).exists());
    run.write(SMALLEST, &format!("# 0 of 0 replays\n{}", run.read("runs/test/latest/plan.yaml")));
    let listing = run.schism("bundle runs/test/latest", 0).out;
    assert!(listing.contains("replay.yaml") && !listing.contains("smallest.yaml"), "{listing}");
}
