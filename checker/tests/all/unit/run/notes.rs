//! Tests `src/histories/notes/` with the notes of earlier releases, and with malformed ones.

use std::collections::BTreeSet;

use checker::notes::{self, RunNote};
use checker::{
    CheckSettings, Checker, Crashes, Event, Finding, History, Keys, MalformedNotes, Options,
    Recovery, Verdict,
};

/// Returns the lines of the nemesis that earlier releases have written.
fn released_lines() -> Vec<String> {
    let runs = ["f72168b", "97ef80c", "3c3ef07", "f65f71c", "bc3ef6f", "4289224"]
        .map(|it| format!("{it}/run/history.jsonl"));
    let mut lines = Vec::new();
    for file in runs.iter().map(String::as_str).chain(["f65f71c/notes.jsonl"]) {
        let path = format!("{}/../harness/tests/compat/{file}", env!("CARGO_MANIFEST_DIR"));
        let text = std::fs::read_to_string(path).unwrap();
        lines.extend(text.lines().filter(|it| it.contains("nemesis")).map(str::to_owned));
    }
    // Commit fb072a8 wrote these kinds, which no release's run has.
    lines.extend(include_str!("later_notes.jsonl").lines().map(str::to_owned));
    lines
}

fn rewrite<N: RunNote>(event: &Event) -> Option<Event> {
    Some(Event { kind: event.kind, ..N::from_event(event)?.to_event(event.time) })
}

/// Returns a run's history with these notes, each of which is a name, a blank and JSON.
fn history(notes: &[&str]) -> History {
    let lines =
        [r#"phase {"phase":"faults"}"#].iter().chain(notes).enumerate().map(|(time, note)| {
            let (f, value) = note.split_once(' ').unwrap();
            format!(
                r#"{{"time":{time},"process":"nemesis","type":"info","f":"{f}","value":{value}}}"#
            )
        });
    History::read(lines.collect::<Vec<_>>().join("\n").as_bytes(), &Options::default()).unwrap()
}

fn finding(history: &History, checker: &str) -> Option<Finding> {
    let findings =
        checker::check_all(history, &checker::for_history(history, &CheckSettings::default()));
    findings.into_iter().find(|it| it.checker == checker)
}

#[test]
fn every_kind_of_released_note_is_read_and_written_unchanged() {
    let kinds = [
        rewrite::<notes::Arrivals>,
        rewrite::<notes::Assertions>,
        rewrite::<notes::CorruptValue>,
        rewrite::<notes::Crash>,
        rewrite::<notes::Failover>,
        rewrite::<notes::FaultBegin>,
        rewrite::<notes::FaultEnd>,
        rewrite::<notes::FinalReadsBegin>,
        rewrite::<notes::FinalReadsEnd>,
        rewrite::<notes::Round>,
        rewrite::<notes::Followers>,
        rewrite::<notes::Leaders>,
        rewrite::<notes::Limits>,
        rewrite::<notes::Marks>,
        rewrite::<notes::Phase>,
        rewrite::<notes::Probe>,
        rewrite::<notes::Quiesce>,
        rewrite::<notes::Reaped>,
        rewrite::<notes::Scale>,
        rewrite::<notes::Starved>,
        rewrite::<notes::Unserved>,
        rewrite::<notes::Wan>,
    ];
    let mut seen = BTreeSet::new();
    for line in released_lines() {
        let mut event: Event = serde_json::from_str(&line).unwrap();
        checker::migration::migrate_note(&mut event);
        assert_eq!(kinds.iter().find_map(|rewrite| rewrite(&event)).as_ref(), Some(&event));
        seen.insert(event.f);
    }
    assert_eq!(seen.len(), kinds.len(), "{seen:?}");
}

#[test]
fn released_notes_stay_well_formed_in_edn() {
    let events = released_lines()
        .into_iter()
        .map(|it| Event { time: 0, ..serde_json::from_str(&it).unwrap() });
    let mut edn = Vec::new();
    checker::write_edn(&History::from_events(events).unwrap(), Keys::Field, &mut edn).unwrap();
    let converted = History::read(&edn[..], &Options::default()).unwrap();
    assert!(converted.has_note::<notes::Limits>());
    assert_eq!(MalformedNotes::find(&converted), None);
}

#[test]
fn a_malformed_note_that_a_verdict_depends_on_is_named_in_an_unknown_finding() {
    for note in [
        r#"assertions {"node":"n1","failed":["terms grow"]}"#,
        r#"assertions {"node":"n1","passed":1}"#,
        r#"begin {"fault":"one"}"#,
        "corrupt-value null",
        r#"crash "n1""#,
        r#"crash-recovery {"error":null}"#,
        r#"crash-recovery {"eror":"no start"}"#,
        "crash-state {}",
        r#"followers {"keyspace":"queue","nodes":"n2"}"#,
        r#"limits {"no evidence":true}"#,
        r#"limits {"no-evidence":"nothing ran"}"#,
        r#"limits {"not checked":"anything"}"#,
        r#"phase {"phase":7}"#,
        r#"probe {"keyspace":"set","operation":"read","error":11}"#,
        r#"probe {"operation":"read","error":"refused"}"#,
        r#"quiesce {"quiescent":"false"}"#,
        "reaped {}",
        r#"scale {"decision":"double"}"#,
        r#"starved {"harness stall ms":-1}"#,
        "unserved [1]",
    ] {
        let finding = finding(&history(&[note]), "notes").expect(note);
        assert_eq!(finding.verdict(), Verdict::Unknown);
        assert!(finding.summary.contains(note.split(' ').next().unwrap()), "{}", finding.summary);
    }
    assert_eq!(finding(&history(&["leaders {}", "of-a-later-release {}"]), "notes"), None);
}

#[test]
fn a_single_checker_is_not_valid_with_a_malformed_note_of_its_own() {
    let cases: [(&dyn Checker, _, _); _] = [
        (&Crashes, r#"crash {"status":101}"#, Verdict::Invalid),
        (&Recovery, r#"unserved {"key":7}"#, Verdict::Invalid),
        (&Recovery, r#"probe {"error":11}"#, Verdict::Unknown),
        (&checker::Assertions::default(), r#"assertions {"failed":1}"#, Verdict::Unknown),
        (&checker::Quiescence, "quiesce {}", Verdict::Unknown),
    ];
    for (checker, note, verdict) in cases {
        let history = history(&[r#"quiesce {"quiescent":true}"#, note]);
        assert_eq!(checker.check(&history).verdict(), verdict, "{note}");
    }
}

#[test]
fn the_notes_of_a_crash_state_require_recovery_unless_it_is_corrupted() {
    let intact = r#"crash-state {"corrupted":false}"#;
    let failed = r#"crash-recovery {"error":"the server did not start"}"#;
    for (notes, verdict) in [
        (&[intact][..], Verdict::Unknown),
        (&[intact, "crash-recovery {}"], Verdict::Valid),
        (&[intact, failed], Verdict::Invalid),
        (&[r#"crash-state {"corrupted":true}"#, failed], Verdict::Valid),
        (&[r#"crash-state {"corrupted":"no"}"#, failed], Verdict::Invalid),
    ] {
        assert_eq!(finding(&history(notes), "recovery").unwrap().verdict(), verdict, "{notes:?}");
    }
}

#[test]
fn each_crash_has_the_time_of_its_own_note() {
    let history = history(&[r#"crash {"node":"n1"}"#, r#"crash {"node":"n2"}"#]);
    let anomalies = Crashes.check(&history).anomalies;
    let times: Vec<_> = anomalies.iter().map(|it| Crashes::time_of(&history, it)).collect();
    assert_eq!(times, [Some(1), Some(2)]);
}
