//! A suite or a plan of any text is accepted, or refused with an error that can be printed.
#![no_main]

// Linking this crate fills the registry of targets and faults, which the parser needs.
use harness as _;
use libfuzzer_sys::fuzz_target;
use plan::Plan;
use plan::suite::Suite;

fuzz_target!(|input: &[u8]| {
    let text = String::from_utf8_lossy(input);
    let error = if text.contains("seed:") {
        Plan::parse("plan.yaml", &text).err()
    } else {
        Suite::parse("suite.yaml", &text).err()
    };
    assert!(error.is_none_or(|error| error.to_string().starts_with("error")));
});
