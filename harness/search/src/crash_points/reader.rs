//! Reads back all data of a `Server`: a single node that was restarted on the files that a crash could have left. As at
//! the end of a normal run, `FinalReadRule` decides which of these *final reads* to send and when to retry.
//! `shell::execute` sends them through the `FinalReader` below. To *drain* a queue is to dequeue until it is empty.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Result, bail, ensure};
use checker::notes::{FinalReadsBegin, RoundKind, TargetState};
use checker::{Budget, Event, History, Verdict};
use crash::Steps;
use run::final_reads::rule::{
    CurrentTime, FinalReadRule, MissingAnswer, RoundRequest, WaitRequest,
};
use run::final_reads::shell::FinalReader;
use run::final_reads::{drain, shell};
use workloads::Completion;

use super::server::Server;
use super::verification::CheckStopped;

const NODE_COUNT: usize = 1;

impl Server {
    /// Runs the final reads. Fails if a read never succeeds, or if a drain misses messages. `steps` says what the
    /// caller tests: recovery alone, for example, or also writes and a second restart.
    pub(super) async fn read_all(&mut self, steps: Steps) -> Result<()> {
        self.session.enter_final_reads();
        let plan = self.plan.clone();
        let mut rule = FinalReadRule::new(&plan, &History::default());
        rule.should_drain = !matches!(steps, Steps::Recover | Steps::RecoverAndWrite);
        let mut begin_note = FinalReadsBegin::default();
        begin_note.target = TargetState::Restarted;
        begin_note.recovery_ms = self.recovery_timeout().as_millis() as u64;
        begin_note.members = vec![self.session.node.clone()];
        let result = shell::execute(&rule, &begin_note, self).await?;
        if let Some(MissingAnswer { function, key, error, .. }) = result.unanswered.first() {
            if result.has_undelivered {
                // The drain is incomplete. Discard the final reads, or checkers would report unread messages as lost.
                self.session.leave_final_reads();
            }
            bail!(CheckStopped::TimedOut(format!("every `{function}` of {key} failed: {error}")));
        }
        ensure!(!result.has_undelivered, CheckStopped::MissingData);
        Ok(())
    }

    /// Whether the history has a violation that retries cannot undo. Missing data may still appear, so it is ignored.
    fn has_permanent_violation(&self) -> Result<bool> {
        let history = self.session.history()?;
        let workloads = self.session.workloads.iter().map(|client| &client.workload);
        let mut checkers = workloads.flat_map(|it| it.checkers(NODE_COUNT, &Budget::default()));
        Ok(checkers.any(|checker| {
            let finding = checker.check(&history);
            finding.verdict() == Verdict::Invalid && !checker.needs().is_missing_data(&finding)
        }))
    }
}

impl FinalReader for Server {
    fn history(&mut self) -> Result<Arc<History>> {
        self.session.history().map(Arc::new)
    }

    fn now(&mut self) -> CurrentTime {
        CurrentTime { time: self.session.now(), ..CurrentTime::default() }
    }

    fn record(&mut self, note: Event) -> Result<()> {
        self.session.add_final_note(note);
        Ok(())
    }

    async fn wait(&mut self, WaitRequest { until, .. }: WaitRequest) -> Result<()> {
        self.require_no_crash()?;
        ensure!(!self.has_permanent_violation()?, CheckStopped::WrongData);
        tokio::time::sleep(Duration::from_nanos(until.saturating_sub(self.session.now()))).await;
        Ok(())
    }

    async fn read(&mut self, requests: &[RoundRequest]) -> Result<()> {
        let [request] = requests else { unreachable!("one connection sends one round at a time") };
        let workload = self.session.workloads[request.workload_index].workload.clone();
        let operation_count = self.session.events.len() / 2; // An invocation and a completion each.
        let next_drain_read = drain::follow_up_generator(&*workload, operation_count, NODE_COUNT);
        let mut pending: Vec<_> = request.invocations.iter().rev().cloned().collect();
        while let Some(next) = pending.pop() {
            let completion = self.session.send(request.workload_index, &next, None).await?;
            if let (Completion::Ok(result, _), RoundKind::Drain) = (completion, request.round.reads)
            {
                pending.extend(next_drain_read(&next, &result));
            }
        }
        Ok(())
    }
}
