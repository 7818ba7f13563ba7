//! Tests what a summary says that a run has exercised.

use checker::History;
use results::{Exercised, Summary};
use serde_json::json;

use crate::sample::info;

/// Returns the result for n1 to n3. `[` and `]` enclose a fault, and `ok:n1` is an event of n1's client.
pub(crate) fn exercised(steps: &str) -> Exercised {
    let mut lines = String::new();
    for (time, step) in steps.split(' ').enumerate() {
        let nemesis =
            |f, value| json!({"process": "nemesis", "type": "info", "f": f, "value": value});
        let mut event = match step.split_once(':').unwrap_or((step, "")) {
            ("[", _) => nemesis("begin", json!({"fault": 1, "kind": "pause"})),
            ("]", _) => nemesis("end", json!({"fault": 1, "kind": "pause"})),
            ("phase", name) => nemesis("phase", json!({"phase": name})),
            ("leaders", changes) => {
                nemesis("leaders", json!({"changes": changes.parse::<u64>().unwrap()}))
            }
            (kind, node) => {
                json!({"process": 0, "type": kind, "f": "read", "value": null, "node": node})
            }
        };
        event["time"] = json!(time);
        lines = format!("{lines}{event}\n");
    }
    let mut info = info("suite", 1);
    info.nodes.truncate(3);
    Summary::new(&info, &History::parse(lines.as_bytes()).unwrap(), &[]).exercised.unwrap()
}

#[test]
fn neither_a_reply_after_the_fault_nor_a_final_read_counts() {
    let steps = "phase:warm-up invoke:n1 ok:n1 [ invoke:n1 ok:n1 invoke:n2 fail:n2 invoke:n1 ] ok:n1 \
                 phase:quiesce invoke:n3 ok:n3 leaders:0";
    assert_eq!(
        exercised(steps).to_string(),
        "no leader change · 1 of 3 operations succeeded during faults · no traffic to n3 · nothing succeeded on n2"
    );
}
