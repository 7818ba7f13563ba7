//! Tests the checkers of service and liveness on small histories with times in milliseconds.

use std::time::Duration;

use checker::notes::{Round, RunNote as _};
use checker::{
    Checker, Event, Finding, Function, History, Kind, Liveness, Note, Process, Service, Staleness,
    Uninterrupted, Value, Verdict,
};

/// Builds the events of a history, by time in milliseconds.
#[derive(Default)]
struct Script {
    events: Vec<Event>,
    processes: u32,
}

impl Script {
    fn push(
        &mut self,
        at: u64,
        process: Process,
        kind: Kind,
        f: Function,
        value: Value,
        node: &str,
    ) {
        let client = matches!(process, Process::Client(_));
        self.events.push(Event {
            time: at * 1_000_000,
            process,
            kind,
            f,
            key: client.then(|| "k:1".to_owned()),
            value,
            node: client.then(|| node.to_owned()),
            version: None,
            error: None,
            waited: 0,
        });
    }

    /// Adds an operation of a new process on `node`, invoked at `at`, that takes `takes`. With
    /// `end` as `None` it stays open.
    fn ask(&mut self, at: u64, takes: u64, f: Function, node: &str, end: Option<Kind>) {
        let process = Process::Client(self.processes);
        self.processes += 1;
        self.push(at, process, Kind::Invoke, f.clone(), Value::Nil, node);
        if let Some(kind) = end {
            self.push(at + takes, process, kind, f, Value::Nil, node);
        }
    }

    fn read(&mut self, at: u64, takes: u64, node: &str, end: Kind) {
        self.ask(at, takes, Function::Read, node, Some(end));
    }

    fn turn(&mut self, at: u64, kind: &str, f: &str) {
        let number = u64::from(kind == "kill") + 1;
        let note = [("fault".to_owned(), number.into()), ("kind".to_owned(), kind.into())];
        let note = Value::Note(Note::from(note));
        self.push(at, Process::Nemesis, Kind::Info, Function::Other(f.to_owned()), note, "");
    }

    fn fault(&mut self, kind: &str, begin: u64, end: u64) {
        self.turn(begin, kind, "begin");
        self.turn(end, kind, "end");
    }

    fn history(&self) -> History {
        let mut events = self.events.clone();
        events.sort_by_key(|event| event.time);
        History::from_events(events).unwrap()
    }

    fn served(&self) -> Finding {
        Service::new("k").check(&self.history())
    }

    /// Checks that no outage is longer than one second.
    fn is_uninterrupted(&self) -> Finding {
        Uninterrupted::new("k", Duration::from_secs(1)).check(&self.history())
    }

    /// Checks liveness with a deadline of one second.
    fn lives(&self) -> Finding {
        Liveness::new("k", Duration::from_secs(1)).check(&self.history())
    }
}

#[test]
fn what_was_served_is_told_by_the_faults_in_force() {
    let mut script = Script::default();
    (0..10).for_each(|step| script.read(100 * step, 50, "n1", Kind::Ok));
    script.fault("partition", 1000, 3000);
    script.fault("kill", 2000, 3000);
    script.read(1100, 100, "n1", Kind::Info);
    script.read(2500, 100, "n2", Kind::Ok);
    (0..5).for_each(|step| script.read(3100 + 100 * step, 50, "n1", Kind::Ok));
    script.read(3900, 100, "n2", Kind::Ok);
    let finding = script.served();
    assert_eq!(finding.verdict(), Verdict::Valid);
    assert_eq!(
        finding.summary,
        "18 operations invoked, 17 answered: 10.0/s healthy (1.0 s), 0.0/s during partition (1.0 \
         s), 1.0/s during kill + partition (1.0 s) and 6.0/s healed (1.0 s); longest outage \
         1500.000 ms, from 1100.000 ms on; first answer 150.000 ms after the last heal, from \
         every queried node within 1000.000 ms"
    );
}

#[test]
fn clients_that_get_no_answer_for_longer_than_the_limit_are_interrupted() {
    let mut script = Script::default();
    (0..5).for_each(|step| script.read(100 * step, 50, "n1", Kind::Ok));
    script.read(500, 900, "n1", Kind::Info);
    script.read(1400, 50, "n2", Kind::Ok);
    let finding = script.is_uninterrupted();
    assert_eq!(finding.verdict(), Verdict::Valid, "{}", finding.summary);
    assert!(finding.summary.ends_with("longest outage 950.000 ms"), "{}", finding.summary);

    script.read(1500, 2000, "n1", Kind::Info);
    script.read(3500, 50, "n1", Kind::Ok);
    let finding = script.is_uninterrupted();
    assert_eq!(finding.verdict(), Verdict::Invalid, "{}", finding.summary);
    let anomaly = &finding.anomalies[0];
    assert_eq!((anomaly.name.as_str(), anomaly.witness.len()), ("outage", 1));
    assert!(anomaly.because.contains("From 1500.000 ms to 3550.000 ms"), "{}", anomaly.because);
    assert_eq!(Script::default().is_uninterrupted().verdict(), Verdict::Unknown);
}

#[test]
fn a_pause_between_rounds_of_final_reads_is_no_outage() {
    let mut script = Script::default();
    script.read(0, 50, "n1", Kind::Ok);
    script.read(101, 50, "n1", Kind::Fail);
    script.read(5001, 50, "n1", Kind::Ok);
    assert_eq!(script.is_uninterrupted().verdict(), Verdict::Invalid);
    let mut round = Round::default();
    round.keyspace = "k".to_owned();
    script.events.extend([100, 5000].map(|at| round.to_event(at * 1_000_000)));
    assert_eq!(script.is_uninterrupted().verdict(), Verdict::Valid);
    assert!(script.served().summary.starts_with("1 operation invoked"));
}

#[test]
fn an_outage_begins_with_the_last_answer_if_something_was_open_then() {
    let mut script = Script::default();
    script.read(0, 100, "n1", Kind::Ok);
    script.read(50, 900, "n1", Kind::Fail);
    script.read(1000, 50, "n1", Kind::Ok);
    script.read(9000, 50, "n1", Kind::Ok);
    let summary = script.served().summary;
    assert!(summary.ends_with("longest outage 950.000 ms, from 100.000 ms on"), "{summary}");
}

#[test]
fn an_outage_that_never_ends_lasts_to_the_last_line() {
    let mut script = Script::default();
    script.read(0, 100, "n1", Kind::Ok);
    script.ask(200, 0, Function::Read, "n1", None);
    script.read(300, 1700, "n1", Kind::Fail);
    let summary = script.served().summary;
    assert!(summary.ends_with("longest outage 1800.000 ms, from 200.000 ms on"), "{summary}");
}

#[test]
fn a_node_that_never_answers_again_is_not_recovered() {
    let mut script = Script::default();
    script.fault("kill", 1000, 2000);
    script.read(2100, 100, "n1", Kind::Ok);
    script.read(2300, 100, "n2", Kind::Fail);
    let summary = script.served().summary;
    let end = "first answer 200.000 ms after the last heal, but some nodes never answered";
    assert!(summary.ends_with(end), "{summary}");
}

#[test]
fn without_answers_service_is_unknown() {
    let mut script = Script::default();
    script.read(0, 100, "n1", Kind::Fail);
    let finding = script.served();
    assert_eq!(finding.verdict(), Verdict::Unknown);
    assert_eq!(
        finding.summary_with_reasons(),
        "nothing was measured: 1 operation invoked, none answered [reason: nothing-succeeded]"
    );
}

/// A kill from 1 s to 2 s, so that requests must be answered from 3 s on.
fn healed() -> Script {
    let mut script = Script::default();
    script.read(100, 100, "n1", Kind::Ok);
    script.fault("kill", 1000, 2000);
    script
}

fn first_stuck(finding: &Finding) -> Vec<(&str, u64)> {
    let anomalies = finding.anomalies.iter();
    anomalies.map(|a| (a.name.as_str(), a.witness[0].began / 1_000_000)).collect()
}

#[test]
fn who_is_answered_after_the_deadline_is_alive() {
    let mut script = healed();
    script.read(3100, 100, "n1", Kind::Fail);
    script.read(3300, 100, "n1", Kind::Ok);
    let finding = script.lives();
    assert_eq!(finding.verdict(), Verdict::Valid, "{finding:#?}");
    let told = "2 operations invoked later than 1000.000 ms after the last heal, 1 answered";
    assert_eq!(finding.summary, told);
}

#[test]
fn no_answer_since_the_deadline_is_no_progress_and_the_first_to_ask_shows_it() {
    let mut script = healed();
    script.read(2500, 100, "n1", Kind::Ok);
    script.read(2900, 200, "n1", Kind::Fail);
    script.read(3100, 100, "n1", Kind::Fail);
    script.read(3300, 100, "n2", Kind::Info);
    let finding = script.lives();
    assert_eq!(finding.verdict(), Verdict::Invalid);
    assert_eq!(first_stuck(&finding), [("no progress after healing", 3100)]);
}

#[test]
fn an_answer_to_what_was_asked_before_the_deadline_is_progress_too() {
    let mut script = healed();
    script.read(2900, 300, "n1", Kind::Ok);
    script.read(3100, 100, "n1", Kind::Fail);
    assert_eq!(script.lives().verdict(), Verdict::Valid);
}

#[test]
fn a_node_that_refuses_five_times_in_a_row_is_stuck_but_not_one_that_refuses_four_times() {
    let mut script = healed();
    script.read(3000, 100, "n1", Kind::Ok);
    (0..4).for_each(|step| script.read(3200 + 200 * step, 100, "n2", Kind::Fail));
    assert_eq!(script.lives().verdict(), Verdict::Valid);
    script.read(4500, 100, "n2", Kind::Fail);
    let finding = script.lives();
    assert_eq!(first_stuck(&finding), [("no progress after healing", 3200)]);
    assert!(finding.anomalies[0].because.contains("answered by n2"), "{finding:#?}");
}

#[test]
fn what_was_left_open_for_longer_than_the_deadline_was_not_answered() {
    let mut script = healed();
    script.ask(3100, 0, Function::Read, "n1", None);
    assert_eq!(script.lives().verdict(), Verdict::Unknown);
    script.read(2900, 2000, "n1", Kind::Fail);
    assert_eq!(first_stuck(&script.lives()), [("no progress after healing", 3100)]);
}

#[test]
fn a_compare_and_set_that_found_something_else_was_answered() {
    let mut script = healed();
    script.ask(3100, 100, Function::Cas, "n1", Some(Kind::Fail));
    assert_eq!(script.lives().verdict(), Verdict::Valid);
}

#[test]
fn nothing_is_owed_while_a_fault_holds_or_where_none_was() {
    let mut script = Script::default();
    script.read(9000, 100, "n1", Kind::Fail);
    let finding = script.lives();
    assert_eq!(
        finding.summary_with_reasons(),
        "nothing was checked: no fault was healed [reason: not-exercised]"
    );
    script.turn(1000, "kill", "begin");
    let finding = script.lives();
    assert_eq!(
        finding.summary_with_reasons(),
        "nothing was checked: fault 2 (kill) never ended [reason: fault-incomplete]"
    );
    assert_eq!(finding.verdict(), Verdict::Unknown);
}

#[test]
fn a_history_without_times_gives_no_rates_and_no_delays() {
    let history = r#"{"process":0,"type":"invoke","f":"write","key":"k:1","value":1}
{"process":0,"type":"ok","f":"write","key":"k:1","value":1}
{"process":0,"type":"invoke","f":"write","key":"k:1","value":2}
{"process":0,"type":"ok","f":"write","key":"k:1","value":2}
{"process":1,"type":"invoke","f":"read","key":"k:1"}
{"process":1,"type":"ok","f":"read","key":"k:1","value":1}
"#;
    let history = History::parse(history.as_bytes()).unwrap();
    let service = Service::new("k").check(&history);
    let liveness = Liveness::new("k", Duration::from_secs(1)).check(&history);
    for finding in [service, liveness] {
        assert_eq!(finding.verdict(), Verdict::Unknown, "{}", finding.summary);
        assert!(
            finding
                .summary_with_reasons()
                .ends_with("the events of the history have no times [reason: no-real-time]")
        );
    }
    let staleness = Staleness::new("k").check(&history).summary;
    assert!(staleness.contains("1 stale, the lag is unknown"), "{staleness}");
}
