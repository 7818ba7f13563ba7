//! Tests which configuration is active at each time of a plan, and at the end of a history.

use std::time::Duration;

use checker::History;
use plan::Plan;
use plan::configuration::Configuration;
use plan::configuration::{active_at, at_end, sequence};
use plan::suite::smoke_suite_with;

/// Returns a plan of the smoke suite, whose keyspaces have n = 3, with `faults` instead of its
/// own.
fn plan(faults: &[&str]) -> Plan {
    let suite = smoke_suite_with("", faults).unwrap_or_else(|error| panic!("{error}"));
    Plan::resolve(suite, 1)
}

fn grown_twice() -> Plan {
    plan(&[
        "reconfigure: { keyspaces: { register: { r: 3 } }, at: 9s, lasting: 1s }",
        "reconfigure: { keyspaces: { register: { n: 4 } }, at: 3s, lasting: 1s }",
    ])
}

fn quorum(configuration: &Configuration) -> (usize, usize) {
    let keyspace = &configuration.keyspaces["register"];
    (keyspace.n, keyspace.r.of(keyspace.n).expect("possible"))
}

#[test]
fn changes_add_up_in_the_order_of_their_times() {
    let plan = grown_twice();
    let seconds = |time| active_at(&plan.suite, &plan.faults, Duration::from_secs(time));
    // The phase of faults begins after 2 s.
    assert_eq!([4, 6, 12].map(|time| quorum(&seconds(time))), [(3, 2), (4, 2), (4, 3)]);
    let all = sequence(&plan.suite, &plan.faults).expect("possible");
    assert_eq!(all.iter().map(|(_, it)| quorum(it)).collect::<Vec<_>>(), [(3, 2), (4, 2), (4, 3)]);
}

#[test]
fn only_changes_that_were_made_count_at_the_end() {
    let plan = grown_twice();
    let begun = |fault: u64| {
        format!(
            "{{\"time\":{fault},\"process\":\"nemesis\",\"type\":\"info\",\"f\":\"begin\",\
                 \"value\":{{\"fault\":{fault},\"kind\":\"reconfigure\"}}}}\n"
        )
    };
    let last = |history: &str| {
        quorum(&at_end(&plan, &History::parse(history.as_bytes()).expect("a history")))
    };
    assert_eq!(last(""), (3, 2));
    assert_eq!(last(&begun(2)), (3, 3));
    assert_eq!(last(&(begun(1) + &begun(2))), (4, 3));
}

#[test]
fn a_key_is_cut_off_where_it_lives_by_then() {
    let cut = |at: &str| {
        let cut = format!("partition: {{ primaries-of: \"register:7\", at: {at}, lasting: 1s }}");
        let change =
            "reconfigure: { keyspaces: { register: { n: 1, r: 1, w: 1 } }, at: 5s, lasting: 1s }";
        let plan = plan(&[&cut, change]);
        let cut = plan.faults.into_iter().find(|fault| fault.act.kind() == "partition");
        // With n = 1 one node is cut off from all others, which still hear each other.
        let sides = cut.and_then(|fault| Some(fault.act.sides()?.len()));
        sides.expect("a clean split")
    };
    assert_eq!((cut("2s"), cut("8s")), (4, 2));
}
