//! Tests `schism sweep dynamo` on real clusters.

use checker::Verdict;
use results::sweep::Sweep;
use serde_json::Value;

use super::{Scratch, browser};

/// Slow links make timeouts long and races wide, so that a busy machine changes no outcome.
const SMALL: &str = "sweep dynamo --nodes 3 --r 1 --seeds 1 --delay 30ms --tail 5ms";

fn results(scratch: &Scratch) -> Value {
    serde_json::from_str(&scratch.read("runs/sweep/latest/dynamo.json")).unwrap()
}

fn count(share: &Value) -> u64 {
    share["count"].as_u64().unwrap()
}

#[test]
#[ignore = "slow tier"]
fn the_textbook_tradeoffs_are_measured() {
    let scratch = Scratch::new();
    let line = format!("{SMALL} --w 1,3 --fault kill --rate 45 --lasting 2s");
    let mut sweeps = (0..4).map(|_| (scratch.command(&line).output().unwrap(), results(&scratch)));
    let is_measured =
        |it: &Value| ["costs", "availability", "carts"].iter().all(|name| it[name][0].is_object());
    let (output, results) = sweeps
        .find(|(output, results)| output.status.code() != Some(2) || is_measured(results))
        .expect("each experiment has a cell that is not unknown");
    // A busy machine may leave too few samples of a figure.
    let is_complete = results["gaps"][0].is_null();
    assert_eq!(output.status.code(), Some(if is_complete { 0 } else { 2 }), "{output:?}");
    assert_eq!(results["recommendations"][2].is_object(), is_complete);

    // It may also fail a baseline. Exactly the unknown cells are left out.
    let rows = |name: &str| results[name].as_array().unwrap();
    let sweep: Sweep = serde_json::from_str(&scratch.read("runs/sweep/latest/sweep.json")).unwrap();
    let known = sweep
        .cells
        .iter()
        .filter(|cell| cell.promises.iter().all(|it| it.verdict != Verdict::Unknown));
    assert_eq!(sweep.cells.len(), 6);
    assert_eq!(
        rows("costs").len() + rows("availability").len() + rows("carts").len(),
        known.count()
    );

    for cost in rows("costs") {
        if cost["keyspace"]["w"] == 3 {
            let fastest_round_trip_us = 60_000;
            assert!(cost["writes"]["latency_us"]["p50"].as_u64() > Some(fastest_round_trip_us));
            assert_eq!(count(&cost["stale"]), 0, "{cost}");
        } else {
            assert!(count(&cost["stale"]) > 0, "{cost}");
            assert!(cost["freshness"][0]["predicted"].is_number(), "{cost}");
        }
    }
    for row in rows("availability") {
        assert!(count(&row["sides"][0]["reads"]) > 0, "{row}");
        assert_eq!(count(&row["sides"][0]["writes"]) == 0, row["keyspace"]["w"] == 3, "{row}");
    }
    for cart in rows("carts") {
        let is_lww = cart["keyspace"]["experiment"] == "lww-cart";
        let lost = count(&cart["lost_without_fault"]) + count(&cart["lost_with_fault"]);
        assert_eq!([lost > 0, count(&cart["reads_with_siblings"]) == 0], [is_lww; 2], "{cart}");
    }
    browser::look_at(&scratch.path("runs/sweep/latest/report.html"), rows("costs").len() as u64);
}

#[test]
#[ignore = "slow tier"]
fn too_few_samples_give_no_recommendation() {
    let scratch = Scratch::new();
    let text = scratch.schism(
        "sweep dynamo --nodes 3 --r 2 --w 2 --seeds 1 --fault partition --lasting 1s --rate 10",
        2,
    );
    assert!(text.contains("No recommendation"), "{text}");
    assert!(results(&scratch)["recommendations"][0].is_null());
    assert!(
        scratch.read("runs/sweep/latest/report.html").contains("Too few samples of availability")
    );
}
