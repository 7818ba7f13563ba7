//! Tests that a run is valid only if the example server of `schism init` serves most of its load.

use serde_json::json;

use crate::require;
use crate::workspace::{Workspace, assert_has};

#[test]
#[ignore = "slow tier"]
fn a_server_that_is_slow_mostly_fails_or_stops_writing_is_unknown() {
    require::target(&["python3"]);
    let here = Workspace::new();
    here.schism("init", 0);
    let suite = json!({
        "suite": "load",
        "cluster": { "nodes": 1, "target": {
            "start": ["python3", "server.py", "{{ip}}:7000", "{{ip}}:7000", "{{data}}"],
            "client": { "command": ["python3", "client.py"] },
        } },
        "workloads": [{ "workload": { "register": {} }, "clients": 2, "rate": 50, "timeout": "3s" }],
        "phases": { "warm-up": "5s", "faults": "0s", "recovery": "0s", "quiesce": "30s" },
        "timeouts": { "recovery": "5s" },
    });
    here.write("suite.yaml", &suite.to_string());
    let (server, head) = (here.read("server.py"), "def serve(request: str) -> str:\n");
    for (defect, code, expected) in [
        ("pass", 0, "Valid."),
        ("if request.startswith('SET'): time.sleep(0.9)", 2, "without faults"),
        (
            "if request.startswith('SET') and time.monotonic() > globals().setdefault('first', time.monotonic()) + 4: \
             return 'UNAVAILABLE'",
            2,
            "not-recovered",
        ),
        (
            "if request.startswith(('GET', 'SET')) and os.urandom(1)[0] > 50: return 'UNAVAILABLE'",
            2,
            "low-load",
        ),
    ] {
        here.write("server.py", &server.replace(head, &format!("{head}    {defect}\n")));
        let output = here.schism("run suite.yaml --seed 1", code).out;
        assert_has(&output.split_whitespace().collect::<Vec<_>>().join(" "), expected);
    }
}
