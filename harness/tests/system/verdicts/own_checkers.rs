//! Tests that the checkers of users are treated like the built-in ones, whatever their names.

use std::sync::Arc;

use checker::{
    AwaitedData, Budget, CheckSettings, Checker, Finding, History, Needs, Property, Value, Verdict,
};
use plan::Plan;
use plan::suite::Suite;
use serde_json::json;
use workloads::objects::QueueOptions;
use workloads::{
    ChaCha8Rng, Datatype, FinalReads, Generator, Invocation, Workload, WorkloadInfo,
    WorkloadOptions,
};

use super::evidence::{suite, workspace};
use crate::faults::custom::schism;
use crate::workspace::assert_has;

/// A queue workload, which is also its checker.
#[derive(Clone, serde::Serialize, serde::Deserialize, schemars::JsonSchema)]
pub(crate) struct Mailbox {
    awaits: bool,
}

/// Returns a queue workload that only enqueues until its drain.
fn queue() -> QueueOptions {
    let mut queue = QueueOptions::default();
    (queue.keyspace, queue.read_ratio) = (Mailbox::NAME.to_owned(), 0.0);
    queue
}

impl WorkloadOptions for Mailbox {
    const NAME: &str = "mailbox";
    const SUMMARY: &str = "A queue.";

    fn build(&self) -> Arc<dyn Workload> {
        Arc::new(self.clone())
    }
}

impl Workload for Mailbox {
    fn describe(&self) -> WorkloadInfo<'_> {
        let operations = queue().describe().operations;
        WorkloadInfo::new(Self::NAME, Self::NAME, Datatype::Queue, operations)
    }

    fn generator(&self, rng: ChaCha8Rng) -> Box<dyn Generator> {
        queue().generator(rng)
    }

    fn checkers(&self, _: usize, _: &Budget) -> Vec<Box<dyn Checker>> {
        vec![Box::new(self.clone())]
    }

    fn final_reads(&self) -> Option<&dyn FinalReads> {
        Some(self)
    }
}

impl FinalReads for Mailbox {
    fn start_drain(&self, history: &History) -> Vec<Invocation> {
        queue().final_reads().unwrap().start_drain(history)
    }

    fn continue_drain(&self, last: &Invocation, result: &Value) -> Option<Invocation> {
        queue().final_reads()?.continue_drain(last, result)
    }
}

impl Checker for Mailbox {
    /// Also the name of an unrelated built-in checker.
    fn name(&self) -> &'static str {
        "assertions"
    }

    fn needs(&self) -> Needs {
        Needs { awaited_data: self.awaits.then_some(AwaitedData::Messages), ..Needs::default() }
    }

    fn check(&self, history: &History) -> Finding {
        let mut finding = Property::AtLeastOnce.checker(&CheckSettings::default()).check(history);
        for anomaly in &mut finding.anomalies {
            "undelivered letter".clone_into(&mut anomaly.name);
        }
        Finding { checker: Checker::name(self).to_owned(), ..finding }
    }
}

fn mailbox_suite(awaits: bool) -> serde_json::Value {
    let mut suite = suite(Mailbox::NAME, &["hides"]);
    suite["workloads"][0]["workload"][Mailbox::NAME]["awaits"] = json!(awaits);
    suite
}

#[test]
#[ignore = "slow tier"]
fn the_drain_is_repeated_for_a_checker_that_awaits_messages() {
    let run =
        |awaits, code| schism(&workspace(&mailbox_suite(awaits)), "run suite.yaml --seed 1", code);
    assert_has(&run(false, 1).out, "undelivered letter");
    run(true, 0);
}

const DRAIN: &str = r#"{"time":1,"process":0,"type":"invoke","f":"enqueue","key":"mailbox:0","value":1}
{"time":2,"process":0,"type":"ok","f":"enqueue","key":"mailbox:0","value":1}
{"time":3,"process":"nemesis","type":"info","f":"phase","value":{"phase":"final reads"}}
{"time":4,"process":"nemesis","type":"info","f":"limits","value":{"awaits data":"mailbox"}}
{"time":5,"process":1,"type":"invoke","f":"dequeue","key":"mailbox:0","value":null}
{"time":6,"process":1,"type":"ok","f":"dequeue","key":"mailbox:0","value":null}
{"time":7,"process":"nemesis","type":"info","f":"limits","value":{"awaits data":null}}"#;

#[test]
fn a_loss_in_an_interrupted_drain_is_unknown_for_a_checker_that_awaits_messages() {
    workloads::registry::register::<Mailbox>();
    let verdict = |awaits, lines: &str| {
        let suite = Suite::parse("suite.yaml", &mailbox_suite(awaits).to_string()).unwrap();
        let (plan, history) = (Plan::resolve(suite, 1), History::parse(lines.as_bytes()).unwrap());
        let findings = run::checking::derive_findings(&plan, &history, &Budget::default());
        findings.iter().find(|finding| finding.checker == "assertions").unwrap().verdict()
    };
    let (interrupted, _) = DRAIN.rsplit_once('\n').unwrap();
    assert_eq!(verdict(true, interrupted), Verdict::Unknown);
    assert_eq!(verdict(true, DRAIN), Verdict::Invalid);
    assert_eq!(verdict(false, interrupted), Verdict::Invalid);
}

#[test]
#[ignore = "slow tier"]
fn a_checker_command_decides_the_run_of_a_built_in_workload() {
    let mut suite = suite("set", &[]);
    let script = r#"grep -q "$SCHISM_KEYSPACE:0" && echo '{"verdict":"invalid"}'"#;
    suite["workloads"][0]["workload"]["set"]["check-command"] = json!(["sh", "-c", script]);
    let workspace = workspace(&suite);
    workspace.schism("run suite.yaml --seed 1", 1);
    assert_has(&workspace.schism("check runs/outages/latest", 2).out, "--run-checkers");
    workspace.schism("check runs/outages/latest --run-checkers", 1);
}
