//! Tests `schism shrink` on a long fault schedule.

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
