//! A history of any bytes is refused, or is checked and rendered without a panic.
#![no_main]

use checker::{CheckSettings, History, Options, Order, check_all, for_history};
use libfuzzer_sys::fuzz_target;

fuzz_target!(|input: &[u8]| {
    // The length selects the order, so that recorded histories are seeds as they are.
    let order = if input.len() % 8 == 0 { Order::Times } else { Order::Recorded };
    let Ok(history) = History::read(input, &Options { order, ..Options::default() }) else {
        return;
    };
    let settings = CheckSettings { is_initial_unknown: true, ..CheckSettings::default() };
    let findings = check_all(&history, &for_history(&history, &settings));
    let faults = history.faults();
    let mut output = results::findings_text(&findings, &faults, results::Style::PLAIN);
    let anomalies = findings.iter().flat_map(|finding| &finding.anomalies);
    output.extend(anomalies.filter_map(|anomaly| results::counterexample_svg(anomaly, &faults)));
    for forbidden in ['\0', '\r', '\x1b', '\u{ffff}'] {
        assert!(!output.contains(forbidden), "{output:?}");
    }
    checker::write_edn(&history, checker::Keys::Field, &mut std::io::sink()).unwrap();
});
