//! Tests how reports show isolation levels, transactions and cycles.

use std::fs;

use checker::{Finding, History, Verdict};
use results::{RunDirectory, Style, Summary, counterexample_svg, findings_text, junit, markdown};

use crate::sample::{self, Run};
use crate::transaction_sample::{
    aborted_read, long_fork, ring, stale_snapshot, write_skew, wrong_total,
};
use crate::whole_runs::rendered;

/// Returns a history with a transaction, a transfer and a read of a bank.
fn history() -> History {
    let lines = r#"{"time":1000,"process":0,"type":"invoke","f":"txn","key":"append","value":[["r",1,null]]}
{"time":2000,"process":0,"type":"ok","f":"txn","key":"append","value":[["r",1,[1]]]}
{"time":3000,"process":1,"type":"invoke","f":"transfer","key":"bank","value":[["from",0],["to",1],["amount",5]]}
{"time":5000,"process":1,"type":"ok","f":"transfer","key":"bank"}
{"time":6000,"process":1,"type":"invoke","f":"read","key":"bank"}
{"time":9000,"process":1,"type":"ok","f":"read","key":"bank","value":[[0,5],[1,5]]}
"#;
    History::parse(lines.as_bytes()).unwrap()
}

fn summary(findings: &[Finding]) -> Summary {
    Summary::new(&sample::info("transactions", 7), &history(), findings)
}

fn on_terminal(findings: &[Finding]) -> String {
    findings_text(findings, &[], Style::PLAIN)
}

fn picture(finding: &Finding) -> String {
    counterexample_svg(&finding.anomalies[0], &[]).unwrap()
}

/// Writes all reports, and beside them the picture of each finding. Returns the directory and its page.
fn page(name: &str, findings: Vec<Finding>) -> (RunDirectory, String) {
    let run = Run { info: sample::info("transactions", 7), history: history(), findings };
    let (dir, _) = rendered(name, &run);
    for (at, finding) in run.findings.iter().enumerate() {
        fs::write(dir.report_html().with_file_name(format!("{at}.svg")), picture(finding)).unwrap();
    }
    let page = fs::read_to_string(dir.report_html()).unwrap();
    (dir, page)
}

fn samples() -> Vec<Finding> {
    vec![long_fork(), write_skew(), stale_snapshot(), aborted_read(), wrong_total()]
}

#[test]
fn a_terminal_shows_levels_transactions_and_edges() {
    let names = ["long-fork", "write-skew", "stale-snapshot", "aborted-read", "wrong-total"];
    for (name, finding) in names.into_iter().zip(samples()) {
        insta::assert_snapshot!(name, on_terminal(&[finding]));
    }
}

#[test]
fn a_job_summary_shows_levels_transactions_and_edges() {
    let findings = [write_skew(), aborted_read(), wrong_total()];
    insta::assert_snapshot!(markdown(&summary(&findings), &findings));
}

#[test]
fn a_ci_server_gets_the_levels_and_the_whole_explanation() {
    let findings = [write_skew()];
    insta::assert_snapshot!(junit(&summary(&findings), &findings).unwrap());
}

#[test]
fn the_picture_of_a_cycle_has_its_transactions_edges_and_evidence() {
    let picture = picture(&stale_snapshot());
    let ((head, _), (_, body)) =
        (picture.split_once("<style>").unwrap(), picture.split_once("</style>").unwrap());
    insta::assert_snapshot!(format!("{head}{body}").replace("><", ">\n<"));
}

#[test]
fn levels_and_transactions_fit_the_terminal() {
    let mut wordy = ring(3, "");
    for level in &mut wordy.levels {
        level.anomaly = Some("read of a value that no transaction wrote (garbage)".to_owned());
    }
    for finding in samples().into_iter().chain([wordy, ring(8, ""), ring(24, ""), ring(40, "")]) {
        for columns in [100, 92] {
            let style = Style::PLAIN.within(columns);
            let text = findings_text(std::slice::from_ref(&finding), &[], style);
            assert!(text.lines().all(|line| line.chars().count() <= columns), "{text}");
        }
    }
}

#[test]
fn colours_move_no_column() {
    let mut text = findings_text(&samples(), &[], Style::PLAIN.coloured());
    for code in ["0", "1", "2", "31", "32", "33"] {
        text = text.replace(&format!("\u{1b}[{code}m"), "");
    }
    assert_eq!(text, on_terminal(&samples()));
}

#[test]
fn a_history_that_allows_every_level_takes_one_line() {
    let mut finding = Finding { anomalies: vec![], ..long_fork() };
    for level in &mut finding.levels {
        (level.verdict, level.anomaly) = (Verdict::Valid, None);
    }
    let text = on_terminal(std::slice::from_ref(&finding));
    let line = "Isolation levels, by isolation (fork): all are allowed, up to the strongest.";
    assert!(text.ends_with(&format!("\n\n{line}\n")), "{text}");
    finding.levels.pop();
    assert!(on_terminal(&[finding]).contains("undecided"), "a missing level is not allowed");
}

#[test]
fn equal_tables_of_one_keyspace_are_shown_once() {
    let tables = |other: Finding| {
        let text = on_terminal(&[long_fork(), Finding { checker: "other".to_owned(), ..other }]);
        let titles = text.lines().filter_map(|line| line.strip_prefix("Isolation levels, by "));
        titles.collect::<Vec<_>>().join("; ")
    };
    assert_eq!(tables(long_fork()), "isolation and other (fork)");
    assert_eq!(tables(Finding { keyspace: None, ..long_fork() }), "isolation (fork); other");
    let other_levels = Finding { levels: write_skew().levels, ..long_fork() };
    assert_eq!(tables(other_levels), "isolation (fork); other (fork)");
}

#[test]
fn a_page_draws_real_time_unless_a_cycle_does_not_depend_on_it() {
    let (_, page) = page("transactions", samples());
    let sections = page.split(r#"<section class="anomaly">"#).skip(1);
    let drawn = |it: &str| (it.contains("A cycle of"), it.contains("counterexample in real time"));
    assert_eq!(
        sections.map(drawn).collect::<Vec<_>>(),
        [(true, false), (false, true), (false, true), (true, false), (true, true)]
    );
    assert_eq!(page.matches(r#"<table class="levels">"#).count(), 4);
    for part in ["opposite orders.", "append.txn", "bank.transfer", "svg .edge.anti", "(long fork)"]
    {
        assert!(page.contains(part), "{part}");
    }
    assert_eq!(page.matches(r#"class="op did read""#).count(), 4, "transactions that only read");
}

#[test]
fn a_long_cycle_is_cut_and_the_rest_counted() {
    let boxes = |length| picture(&ring(length, "")).matches(r#"class="txn""#).count();
    assert_eq!([1, 24, 25].map(boxes), [1, 24, 23]);
    let (dir, page) = page("long-cycles", vec![ring(7, "a-long-key-of-a-list-"), ring(40, "")]);
    assert!(page.contains("… 17 more transactions") && page.contains("from T24 to T40"));
    let markdown = fs::read_to_string(dir.report_md()).unwrap();
    for text in [page, markdown, on_terminal(&[ring(40, "")])] {
        assert!(text.contains("… and 16 edges more, in "), "{text}");
    }
}

#[test]
fn an_explanation_of_another_form_is_shown_whole() {
    let mut finding = write_skew();
    finding.anomalies[0].because = "No order exists.".to_owned();
    finding.anomalies[0].witness.pop();
    let text = on_terminal(std::slice::from_ref(&finding));
    assert!(text.contains("line 2 -rw-> line 3") && text.ends_with("No order exists.\n"), "{text}");
    assert!(picture(&finding).contains(">line 3<"));
}

#[test]
fn a_key_cannot_become_markup_or_control_the_terminal() {
    let mut finding = ring(2, "<q>\u{1b}");
    finding.levels[0].anomaly = Some("<q>\u{1b} (<q>)".to_owned());
    let (dir, page) = page("odd-keys", vec![finding.clone()]);
    for text in [page, picture(&finding), fs::read_to_string(dir.report_md()).unwrap()] {
        assert!(!text.contains("<q>"), "{text}");
    }
    assert!(!on_terminal(&[finding]).contains('\u{1b}'));
}
