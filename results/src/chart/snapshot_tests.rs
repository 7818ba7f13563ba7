//! Compares the charts of a small run with snapshots.

use checker::{Anomaly, History};

use super::frame::Run;
use super::*;
use crate::counterexample::witness::Layout;
use crate::faults::windows;

/// A history with a stale read, a partition and three phases, one second long.
const RECORDED: &str = include_str!("../../testdata/stale-read.invalid.jsonl");

/// Puts each element on a line of its own, so that differences are easy to find.
fn by_line(svg: &str) -> String {
    svg.replace("><", ">\n<")
}

fn recorded() -> History {
    History::parse(RECORDED.as_bytes()).unwrap()
}

#[test]
fn a_witness_is_drawn_in_the_order_it_happened() {
    let history = recorded();
    let anomaly =
        Anomaly::named("stale read", None, history.operations()[..5].to_vec(), String::new());
    let faults = history.faults();
    let run = Run { last: windows::last_moment(&history), faults: &faults, phases: &[] };
    insta::assert_snapshot!("interval", by_line(&interval_diagram(&Layout::of(&anomaly), run)));
}

#[test]
fn two_ticks_never_say_the_same() {
    let mut witness = recorded().operations()[..2].to_vec();
    let times = [(0, 1_000_000), (2_309_900_000, 2_310_100_000)];
    for (operation, (began, ended)) in witness.iter_mut().zip(times) {
        (operation.began, operation.ended) = (began, Some(ended));
    }
    let anomaly = Anomaly::named(String::new(), None, witness, String::new());
    let run = Run { last: 3_000_000_000, faults: &[], phases: &[] };
    let drawn = interval_diagram(&Layout::of(&anomaly), run).replace('\u{202f}', " ");
    assert_eq!(drawn.matches(">+2.31 s<").count(), 1, "{drawn}");
    assert_eq!(drawn.matches(r#"class="tick""#).count(), 3, "{drawn}");
}

#[test]
fn an_empty_witness_still_draws() {
    let run = Run { last: 0, faults: &[], phases: &[] };
    let nothing = Anomaly::named(String::new(), None, vec![], String::new());
    assert!(!interval_diagram(&Layout::of(&nothing), run).contains("NaN"));
}
