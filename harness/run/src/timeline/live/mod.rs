//! Interactive sessions: the cluster stays up and takes faults from `schism ctl`, until a client ends the session.
//!
//! `server` reads requests from the control socket, and `queries` answers those that change nothing. Other requests are
//! *steps*: start a fault, stop it, or wait for an event. `LiveScenario` executes them, and records them for replay.

mod queries;
mod server;

use std::time::Duration;

use anyhow::Result;
use checker::Reason;
use checker::notes::CommandExit;
use cluster::tasks::JoinSet;
use tokio::sync::mpsc::UnboundedReceiver;
use tokio::time::timeout;

use crate::nemesis::LiveScenario;
use crate::nemesis::control::{ControlCall, ControlRequest, LiveSession};
use crate::supervisor::Supervisor;

/// Serves the control socket. Dropping it closes all connections, which ends the commands of `schism exec`.
pub(crate) struct Controller<'s> {
    session: &'s LiveSession,
    calls: UnboundedReceiver<ControlCall>,
    scenario: LiveScenario,
    tasks: JoinSet<()>,
}

impl<'s> Controller<'s> {
    pub(crate) fn start(session: &'s LiveSession, supervisor: &Supervisor<'_>) -> Result<Self> {
        let mut tasks = JoinSet::default();
        let calls = server::listen(&session.listener, &mut tasks)?;
        // Hide the progress line, because the user's command needs the terminal.
        supervisor.run.progress.set_hidden(true);
        let scenario = LiveScenario::new(session.scenario.clone(), &supervisor.cluster);
        Ok(Controller { session, calls, scenario, tasks })
    }

    /// Continues the steps in progress, and waits up to `interval` for one request. Returns false after `Finish`.
    pub(crate) async fn serve(
        &mut self,
        supervisor: &mut Supervisor<'_>,
        interval: Duration,
    ) -> Result<bool> {
        self.scenario.advance(&mut supervisor.cluster, &mut supervisor.scheduler).await?;
        while self.tasks.try_join_next().is_some() {}
        let call = timeout(self.scenario.poll_interval(interval), self.calls.recv()).await;
        let Ok(Some(ControlCall { request, responder })) = call else { return Ok(true) };
        match request {
            ControlRequest::Attach => {
                responder.send(queries::connection_info(self.session, supervisor));
            }
            ControlRequest::Status => {
                supervisor.record_crashes()?;
                let active_faults = self.scenario.describe_active(&supervisor.scheduler);
                let status = queries::status(supervisor, active_faults);
                self.tasks.spawn(async move { responder.send(Ok(status.await)) });
            }
            ControlRequest::Show { key } => {
                let report = queries::show_key(&supervisor.cluster, key);
                self.tasks.spawn(async move { responder.send(report.await) });
            }
            ControlRequest::Step(request) => self.scenario.submit(&request, responder),
            ControlRequest::Finish { exit_code } => {
                self.session.outcome().exit_code = Some(exit_code);
                let command = self.session.command.clone();
                supervisor.run.recorder.record_note(&CommandExit { command, code: exit_code })?;
                if exit_code != 0 {
                    let reason = format!("the command failed with exit code {exit_code}");
                    // A *gap* is a reason why the run proves nothing. It makes the verdict unknown.
                    supervisor.run.recorder.record_gap(Reason::CommandFailed.because(&reason))?;
                }
                supervisor.run.progress.set_hidden(false);
                self.scenario.finish(&mut supervisor.cluster, &mut supervisor.scheduler).await?;
                return Ok(false);
            }
        }
        Ok(true)
    }
}

impl Drop for Controller<'_> {
    /// Saves the steps that the session has executed, even if the run fails or is interrupted.
    fn drop(&mut self) {
        self.session.outcome().recording = self.scenario.take_recording();
    }
}
