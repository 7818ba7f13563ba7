//! Checks a server after a crash: start, read, write, restart and read again.
//!
//! A step ends the check by returning a [`Symptom`] as its error. Any other error is one of the harness.

use std::time::{Duration, Instant};

use anyhow::Result;
use checker::{Anomaly, Budget, Finding, Function, Value, Verdict};
use crash::{Outcome, Steps, Symptom, SymptomKind};
use results::printable::one_line;
use workloads::{Completion, Invocation, OperationKind};

use super::server::{NODE, Server, write_events};
use crate::plan::seed::Seed;
use crate::plan::targets::fatal_patterns;

/// The updates of each workload after a recovery.
const UPDATES: usize = 2;
/// A generator that makes no update in this many operations has none.
const DRAWS_MAX: usize = 1_000;
const LOG_LINES: usize = 20;

fn failure(kind: SymptomKind, summary: &str) -> anyhow::Error {
    Symptom { kind, summary: one_line(summary, 600), detail: String::new() }.into()
}

impl Server {
    /// Carries out `steps` on a stopped server, which may be running afterwards.
    pub(super) async fn verify(&mut self, steps: &Steps) -> Result<Outcome> {
        self.findings.clear();
        let longest = self
            .plan
            .suite
            .workloads
            .iter()
            .fold(self.plan.suite.connect_timeout(), |longest, it| longest.max(it.timeout));
        self.session.timeout =
            self.timeout.unwrap_or(longest.max(self.plan.suite.recovery_timeout() / 4));
        let (result, prefix) = match (self.first_start(steps).await, steps) {
            (Ok(()), Steps::All) => {
                (self.second_start().await, "after a further write and a restart, ")
            }
            (result, _) => (result, ""),
        };
        let Err(error) = result else { return Ok(None) };
        let mut symptom: Symptom = error.downcast()?;
        symptom.summary.insert_str(0, prefix);
        let has_wrong_data = self.findings.iter().any(|it| it.verdict == Verdict::Invalid);
        if has_wrong_data || symptom.kind == SymptomKind::Undecided {
            return Ok(Some(symptom));
        }
        if matches!(steps, Steps::ReadCorrupted) {
            symptom.kind = SymptomKind::Detected;
        }
        let log = self.log_text();
        symptom.detail = itertools::join(
            log.lines()
                .skip(log.lines().count().saturating_sub(LOG_LINES))
                .map(|it| one_line(it, 400)),
            "\n",
        );
        self.findings = vec![outage(&symptom.summary)];
        Ok(Some(symptom))
    }

    async fn first_start(&mut self, steps: &Steps) -> Result<()> {
        self.start().await?;
        if self.position <= 2 * self.setup_operations().len() {
            // The crash may have interrupted the setup. If it has not, a second one may fail.
            let _ = self.cluster.set_up_again().await;
            self.set_up_workloads().await?;
        }
        self.read_all(steps).await?;
        if matches!(steps, Steps::All) {
            for load in 0..self.session.loads.len() {
                self.update(load).await?;
            }
        }
        self.require_no_crash()
    }

    async fn second_start(&mut self) -> Result<()> {
        self.kill().await?;
        self.start().await?;
        self.read_all(&Steps::All).await?;
        self.require_no_crash()?;
        self.require_no_failed_assertion()?;
        let undecided = self.findings.iter().find(|it| it.verdict == Verdict::Unknown);
        undecided.map_or(Ok(()), |it| {
            Err(failure(SymptomKind::Undecided, &format!("{}: {}", it.checker, it.summary)))
        })
    }

    pub(super) async fn kill(&mut self) -> Result<()> {
        self.session.disconnect();
        self.cluster.kill(&[NODE.to_owned()]).await?;
        self.cluster.crashes().map(drop)
    }

    async fn start(&mut self) -> Result<()> {
        let Some(why) = self.cluster.start_and_wait(NODE, self.timeout).await? else {
            return Ok(());
        };
        let kind = if self.cluster.is_running(NODE) {
            SymptomKind::Timeout
        } else {
            SymptomKind::Violation
        };
        Err(failure(kind, &format!("the server did not start: {why}")))
    }

    pub(super) fn require_no_crash(&mut self) -> Result<()> {
        let Some(crash) = self.cluster.crashes()?.pop() else { return Ok(()) };
        Err(failure(
            SymptomKind::Violation,
            &format!("the server {}: {}", crash.status, crash.end_of_log),
        ))
    }

    fn log_text(&self) -> String {
        String::from_utf8_lossy(&std::fs::read(self.log()).unwrap_or_default()).into_owned()
    }

    fn require_no_failed_assertion(&mut self) -> Result<()> {
        let (patterns, log) =
            (fatal_patterns(&self.cluster.node(NODE)?.launch.fail_on_log)?, self.log_text());
        if let Some(line) = log.lines().find(|line| patterns.iter().any(|it| it.is_match(line))) {
            return Err(failure(
                SymptomKind::Violation,
                &format!("the log matches `fail-on-log`: {line}"),
            ));
        }
        let assertions = self.cluster.local_assertions().remove(NODE).unwrap_or_default();
        let failed = assertions.iter().find(|(_, it)| it.violation.is_some());
        failed.map_or(Ok(()), |(message, _)| {
            Err(failure(SymptomKind::Violation, &format!("an assertion failed: {message}")))
        })
    }

    fn setup_operations(&self) -> Vec<(usize, Invocation)> {
        let mut operations = Vec::new();
        for (index, load) in self.session.loads.iter().enumerate() {
            operations.extend(
                load.workload
                    .choose_first(Seed(self.plan.seed).stream("first"))
                    .into_iter()
                    .map(|it| (index, it)),
            );
        }
        operations
    }

    pub(super) async fn set_up_workloads(&mut self) -> Result<()> {
        for (load, invocation) in self.setup_operations() {
            self.send_until_served(load, &invocation, Instant::now()).await?;
        }
        Ok(())
    }

    /// Pauses before another attempt, or fails with `summary` if the server has had its time since `start`.
    async fn retry(&mut self, start: Instant, summary: &str) -> Result<()> {
        self.require_no_crash()?;
        if start.elapsed() > self.timeout.unwrap_or(self.plan.suite.recovery_timeout()) {
            return Err(failure(SymptomKind::Timeout, summary));
        }
        tokio::time::sleep(
            (start.elapsed() / 2).clamp(Duration::from_millis(10), Duration::from_secs(1)),
        )
        .await;
        Ok(())
    }

    async fn send_until_served(
        &mut self,
        load: usize,
        invocation: &Invocation,
        start: Instant,
    ) -> Result<Value> {
        loop {
            match self.session.send(load, invocation, None).await? {
                Completion::Ok(value, _) => return Ok(value),
                Completion::Fail(error) | Completion::Info(error) => {
                    self.retry(
                        start,
                        &format!(
                            "every `{}` of {} failed: {error}",
                            invocation.f.name(),
                            invocation.key
                        ),
                    )
                    .await?;
                }
            }
        }
    }

    /// Sends what the generator makes, until enough updates have succeeded.
    async fn update(&mut self, load: usize) -> Result<()> {
        let (plan, mut start, mut updates) = (self.plan.clone(), Instant::now(), 0);
        let workers = (0..plan.clients.len()).filter(|it| plan.clients[*it].workload == load);
        for worker in workers.cycle().take(DRAWS_MAX) {
            let Some(next) = self.session.generate(worker) else { continue };
            let kind = self.session.loads[load].workload.classify(&next.f, &next.key, &next.value);
            match self.session.send(load, &next, Some(worker)).await? {
                _ if kind != Some(OperationKind::Update) => {}
                Completion::Ok(reply, _) if !OperationKind::Update.is_shown_by(&next.f, &reply) => {
                }
                Completion::Ok(..) if updates + 1 == UPDATES => break,
                Completion::Ok(..) => (updates, start) = (updates + 1, Instant::now()),
                Completion::Fail(error) | Completion::Info(error) => {
                    self.retry(start, &format!("every update failed: {error}")).await?;
                }
            }
        }
        Ok(())
    }

    /// Reads all data, and checks the history. A broker may redeliver only after a timeout, so drains are repeated.
    async fn read_all(&mut self, steps: &Steps) -> Result<()> {
        self.session.final_reads = self.session.events.len();
        let start = Instant::now();
        loop {
            let (mut served, mut has_drained) = (Ok(()), false);
            for load in 0..self.session.loads.len() {
                served = served.and(self.read(load, start).await);
                if served.is_ok() && !matches!(steps, Steps::RecordRecovery(_)) {
                    served = self.drain(load).await.map(|it| has_drained |= it);
                }
            }
            match self.check_history()? {
                // Data that could not be read is not wrong.
                Some((_, true)) if served.is_err() && has_drained => {
                    return served.inspect_err(|_| self.findings.clear());
                }
                Some((symptom, true)) if has_drained => self.retry(start, &symptom.summary).await?,
                Some((symptom, _)) => return Err(symptom.into()),
                None => return served,
            }
        }
    }

    /// Reads every key, also after one has failed.
    async fn read(&mut self, load: usize, start: Instant) -> Result<()> {
        let (workload, history) =
            (self.session.loads[load].workload.clone(), self.session.history()?);
        let keys: Vec<String> =
            history.keys(workload.keyspace()).into_iter().map(str::to_owned).collect();
        let (mut reads, has_plain_reads) =
            (Vec::new(), workload.operations().contains(&Function::Read));
        if has_plain_reads {
            reads.extend(keys.iter().map(|key| Invocation {
                f: Function::Read,
                key: key.clone(),
                value: Value::Nil,
            }));
        }
        reads.append(&mut workload.final_reads(&keys));
        reads.append(&mut workload.final_transactions(&history));
        let mut served = Ok(());
        for read in &reads {
            // A client need not support replica reads.
            if served.is_err() || has_plain_reads && read.f == Function::ReadReplica {
                self.session.send(load, read, None).await?;
            } else {
                served = self.send_until_served(load, read, start).await.map(drop);
            }
        }
        served
    }

    /// Returns whether the workload has anything to drain.
    async fn drain(&mut self, load: usize) -> Result<bool> {
        let workload = self.session.loads[load].workload.clone();
        let mut pending = workload.start_drain(&self.session.history()?);
        let has_drain = !pending.is_empty();
        // A queue may redeliver for ever.
        for _ in 0..self.session.events.len() + pending.len() {
            let Some(next) = pending.pop() else { break };
            let result = self.send_until_served(load, &next, Instant::now()).await?;
            pending.extend(workload.continue_drain(&next, &result));
        }
        Ok(has_drain)
    }

    /// Returns the first violation, and whether it is only that data is missing.
    fn check_history(&mut self) -> Result<Option<(Symptom, bool)>> {
        let (history, file, mut lacks_only_data) =
            (self.session.history()?, self.directory.path().join("checked.jsonl"), true);
        self.findings.clear();
        for load in &self.plan.suite.workloads {
            let commands = load.workload.checker_commands();
            for checker in load.workload.checkers(1, &Budget::default()) {
                let mut finding = checker.check(&history);
                if let Some(command) =
                    commands.iter().find(|it| checker::Checker::check(*it, &history) == finding)
                {
                    write_events(&file, history.events())?;
                    finding = command.run(&history, &file);
                }
                lacks_only_data &=
                    finding.verdict != Verdict::Invalid || checker.is_missing_data(&finding);
                self.findings.push(finding);
            }
        }
        if let Some(corruption) = checker::CorruptValues::violation(&history) {
            lacks_only_data = false;
            self.findings.push(corruption);
        }
        let Some(finding) = self.findings.iter().find(|it| it.verdict == Verdict::Invalid) else {
            return Ok(None);
        };
        let summary = crate::trials::kinds(&self.findings)
            .first()
            .map_or(finding.summary.clone(), ToString::to_string);
        let detail = finding.anomalies.first().map(|it| it.because.clone()).unwrap_or_default();
        Ok(Some((Symptom { kind: SymptomKind::Violation, summary, detail }, lacks_only_data)))
    }
}

/// Returns the finding on a server that does not serve.
fn outage(summary: &str) -> Finding {
    let (name, because) = ("failed recovery".to_owned(), summary.to_owned());
    let anomalies =
        vec![Anomaly { name, key: None, witness: Vec::new(), because, cycle: Vec::new() }];
    Finding {
        checker: "recovery".to_owned(),
        keyspace: None,
        verdict: Verdict::Invalid,
        summary: summary.to_owned(),
        anomalies,
        levels: Vec::new(),
    }
}
