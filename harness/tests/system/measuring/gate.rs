//! Tests the regression gate against servers whose delays are known.

use std::time::Duration;

use results::bench::Gate;

use super::{Scratch, browser, echo};
use crate::require;
use crate::workspace::assert_has;

/// Other tests run on the same machine, and may delay the generator.
const SHARED: &str = "--waive late-generator=shared";

fn result(scratch: &Scratch, directory: &str) -> Gate {
    serde_json::from_str(&scratch.read(&format!("{directory}/gate.json"))).unwrap()
}

#[test]
#[ignore = "slow tier"]
fn a_stored_baseline_decides_unless_it_is_from_another_machine_or_load() {
    let scratch = Scratch::new();
    let bench = |delay_ms, options: &str, code| {
        let delay = Duration::from_millis(delay_ms);
        let server =
            echo::serve(move |_| Some("+OK\r\n").inspect(|_| std::thread::sleep(delay))).unwrap();
        let load = "--rates 40 --records 1 --warm-up 0s --duration 600ms --timeout 1m --rounds 3";
        scratch.schism(&format!("bench --address {server} {load} {SHARED} {options}"), code)
    };
    assert_has(&bench(40, "--results base", 0), "Measured. 3 rounds");
    assert_has(
        &bench(400, "--baseline base --tolerance p50=10% --results slow", 1),
        "is beyond the tolerance of 10%",
    );
    assert_eq!(result(&scratch, "slow/bench").metrics[0].baseline.len(), 3);
    browser::look_at(&scratch.path("slow/bench/report.html"), 1);
    for failed in ["slow", "slow/bench/after"] {
        let refusal = bench(400, &format!("--baseline {failed} --tolerance p50=10%"), 254);
        assert_has(&refusal, "the gate against base failed [reason: failed-baseline]");
        assert_has(&scratch.schism(&format!("compare {failed} base"), 2), "failed-baseline");
    }
    let gate = "--baseline slow --waive failed-baseline=accepted";
    let output = bench(40, &format!("{gate} --tolerance p50=10% --results fast"), 0);
    for report in ["gate.json", "report.md", "report.html", "../junit.xml"] {
        assert_has(&scratch.read(&format!("fast/bench/{report}")), "accepted");
    }
    assert!(output.contains("Passed.") && output.contains("Waived: failed-baseline"), "{output}");
    assert_has(&bench(40, gate, 254), "p99 needs 1000 operations");
    assert_has(&bench(40, &format!("{gate} --tolerance p50=10% --mix c"), 254), "had another load");

    let file = "slow/bench/after/0001/bench/latest/bench.json";
    scratch.write(file, &scratch.read(file).replace("\"machine\": \"", "\"machine\": \"another "));
    assert_has(
        &bench(40, &format!("{gate} --tolerance p50=10%"), 254),
        "--waive 'other-machine=WHY'",
    );
    bench(40, &format!("{gate} --tolerance p50=10% --waive other-machine=alike"), 0);
}

#[test]
fn the_rounds_of_an_interrupted_gate_are_no_baseline() {
    let scratch = Scratch::new();
    let server = echo::serve(|_| Some("+OK\r\n")).unwrap();
    let line = format!(
        "bench --address {server} --rates 20 --records 1 --connections 1 --warm-up 0s --duration 50ms {SHARED}"
    );
    scratch.schism(&format!("{line} --rounds 3 --results base"), 0);
    scratch.interrupt(
        &format!("{line} --rounds 1000 --baseline base --tolerance max=9% --results cut"),
        "round 3 ",
    );
    assert_has(
        &scratch.schism(&format!("{line} --baseline cut --tolerance max=9%"), 254),
        "did not finish",
    );
}

#[test]
#[ignore = "slow tier"]
fn two_builds_alternate_and_the_slower_one_fails() {
    require::target(&["python3"]);
    let scratch = Scratch::new();
    let server = include_str!("../../../benches/gate/known_delay.py");
    scratch.write("fast.py", server);
    scratch.write("slow.py", &server.replace("FACTOR = 1.0", "FACTOR = 10.0"));
    scratch.write("b.yaml", include_str!("../../../benches/gate/bench.yaml"));
    let load =
        "bench b.yaml --rates 40 --duration 600ms --timeout 1m --rounds 3 --tolerance p50=10%";
    scratch.schism(&format!("{load} --baseline fast.py --candidate slow.py"), 1);
    scratch.schism(&format!("{load} --baseline slow.py --candidate fast.py"), 0);
    let mut gate = result(&scratch, "runs/bench/gate/latest");
    assert_has(&gate.run.configuration["target"], "fast.py");
    let metric = gate.metrics.remove(0);
    assert_eq!([metric.baseline.len(), metric.candidate.len()], [3, 3]);
}

#[test]
fn a_gate_that_cannot_decide_is_refused_before_it_runs() {
    let scratch = Scratch::new();
    let single = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/compat/bench-format-1");
    for (line, error) in [
        ("--rounds 3".to_owned(), "instead of a ramp"),
        ("--rates 10 --rounds 2".to_owned(), "3..=1000"),
        ("--rates 10 --tolerance 5%".to_owned(), "--baseline"),
        ("--rates 10 --baseline nowhere".to_owned(), "nowhere does not exist"),
        ("--rates 10 --baseline . --tolerance p95=5%".to_owned(), "there is no metric `p95`"),
        ("--rates 10 --baseline . --tolerance 5".to_owned(), "a percentage above zero"),
        ("--rates 10 --baseline . --allow-other-machine".to_owned(), "CHANGELOG.md"),
        (format!("--rates 10 --baseline {single}"), "at least 3 finished rounds"),
    ] {
        assert_has(&scratch.schism(&format!("bench {line}"), 254), error);
    }
}
