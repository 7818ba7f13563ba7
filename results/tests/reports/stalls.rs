//! Tests that the latency log of a run has the operations that timed out or were shed.

use checker::History;
use itertools::Itertools as _;
use results::LatencyLog;
use serde_json::{Value, json};

use crate::whole_runs::read_back;

/// Returns a run of 20 s. n1 stalls from 1 s to 9 s, n2 answers meanwhile, and n3 never does.
fn history() -> History {
    let operations = [
        (1000, 3000, "n1", "stalled:1", "fail", Some("no reply in time")),
        (1500, 1501, "n1", "healthy:1", "ok", None), // before the client above gave up
        (4000, 4001, "n2", "healthy:1", "ok", None),
        (4000, 4500, "n2", "refused:1", "fail", Some("ERR no")),
        (5000, 7000, "n3", "dead:1", "info", None),
        (8999, 9000, "n1", "stalled:1", "ok", None),
    ];
    let note = json!({
        "keyspace": "stalled", "nodes": ["n1"], "due": 32, "late": 0, "waiting": 0, "seconds": 20,
        "shed": { "1050": 10, "5050": 20 },
    });
    let end = 20_000_000_000_u64;
    let mut events = vec![
        json!({ "time": end, "process": "nemesis", "type": "info", "f": "arrivals", "value": note }),
    ];
    for (process, (began, ended, node, key, outcome, error)) in operations.into_iter().enumerate() {
        for (ms, kind, error) in [(began, "invoke", None), (ended, outcome, error)] {
            let time: u64 = ms * 1_000_000;
            events.push(json!({
                "time": time, "process": process, "type": kind, "f": "read", "node": node, "key": key, "error": error,
            }));
        }
    }
    events.sort_by_key(|event| event["time"].as_u64());
    History::parse(events.iter().map(Value::to_string).join("\n").as_bytes()).unwrap()
}

#[test]
fn unanswered_operations_count_until_their_own_node_next_answers() {
    let log = LatencyLog::of(&history()).encode(jiff::Timestamp::UNIX_EPOCH).unwrap();
    let found = read_back(&log);
    let count_and_max = |tag: &str| format!("{}, {:.2} s", found[tag].0, found[tag].1 / 1e3);
    assert_eq!(count_and_max("stalled.read"), "2, 8.00 s");
    assert_eq!(count_and_max("stalled.shed"), "30, 7.95 s");
    assert_eq!(count_and_max("stalled.estimated"), "31, 8.00 s");
    assert_eq!(count_and_max(""), "35, 15.01 s");
    assert!((found["healthy"].1 - 1.0).abs() < 0.002, "{found:?}");
    let text = String::from_utf8(log).unwrap();
    for comment in ["#[Estimated = 32 ", "#[LowerBounds = 1 ", "#[Omitted = 1 "] {
        assert!(text.contains(comment), "{text}");
    }
}

#[test]
fn answered_reads_do_not_end_a_stall_of_writes() {
    // Writes time out until 8 s, and once more at 12 s.
    let events = (0..15_u64).flat_map(|second| {
        let outcome = if second < 8 || second == 11 { "info" } else { "ok" };
        let steps = [(0, 0, "write", "invoke"), (997, 0, "write", outcome), (998, 1, "read", "invoke"), (999, 1, "read", "ok")];
        steps.map(|(ms, client, f, kind)| {
            let time = (second * 1000 + ms) * 1_000_000;
            json!({ "time": time, "process": second * 2 + client, "type": kind, "f": f, "key": "k:1", "value": 1 })
        })
    });
    let history = History::parse(events.format("\n").to_string().as_bytes()).unwrap();
    let found = read_back(&LatencyLog::of(&history).encode(jiff::Timestamp::UNIX_EPOCH).unwrap());
    assert!((found["k.write"].1 - 8000.0).abs() < 20.0, "{found:?}");
}
