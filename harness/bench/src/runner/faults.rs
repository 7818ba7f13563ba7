//! Injects faults while a benchmark is measured, by executing the fault schedule as a test run without workloads.
//!
//! The load generator first stores its initial records. The nemesis (fault injector) then executes the schedule. The
//! generator is told when each fault begins and ends, so that it can split its measurements into before, during and
//! after the fault. Finally the run's history is checked for crashes, and for faults that had no effect.

use std::sync::{Arc, Mutex};

use anyhow::Result;
use checker::notes::{Fault, FaultBegin, Phase, RunNote as _};
use checker::{Budget, Checker as _, Event, Gap, History, Kind, Reason, Undecided};
use cluster::{Cluster, marks};
use plan::Plan;
use results::RunDirectory;
use results::batch::Scope;
use results::bench::Check;
use results::events::Journal;
use run::checking::{derive_findings, read_history};
use run::clients::Clients;
use run::conductor::Conductor;
use run::evidence::fault_checker;
use run::evidence::service_log::AvailabilityTracker;
use run::history::clock::RunClock;
use run::history::recorder::{Observer, Recorder};
use run::progress::ProgressDisplay;
use run::supervisor::context::RunContext;
use run::timeline::container_workloads::ContainerWorkloads;
use tokio::sync::{mpsc, oneshot};
use tokio::time::Instant;

use super::{BenchChecks, BenchSession, Servers};

pub(super) enum FaultEvent {
    /// The warm-up begins, so the generator may start.
    Start,
    /// Fault `number` begins. This is sent twice: `name` is first `kill`, then `kill n1` once the nodes are chosen.
    Begin {
        number: u64,
        name: String,
        at: Instant,
    },
    End {
        number: u64,
        at: Instant,
    },
}

/// The generator's ends of the channels to the nemesis. It signals `loaded` once the initial records are stored.
pub(super) struct NemesisChannels {
    pub(super) loaded: oneshot::Sender<()>,
    pub(super) events: mpsc::UnboundedReceiver<FaultEvent>,
}

struct FaultEventForwarder(mpsc::UnboundedSender<FaultEvent>);

impl Observer for FaultEventForwarder {
    fn observe(&mut self, event: &Event) {
        let at = Instant::now();
        // Skip the events of a whole scenario (a scripted sequence of faults): each fault in it has its own events.
        let fault =
            Fault::from_event(event).filter(|fault| fault.kind.as_deref() != Some("scenario"));
        let forwarded = match fault {
            Some(fault) if event.f.name() == FaultBegin::NAME => {
                let kind = fault.kind.as_deref().unwrap_or_default();
                let name = format!("{kind} {}", fault.nodes.join(",")).trim_end().to_owned();
                FaultEvent::Begin { number: fault.number, name, at }
            }
            // A fault's end has two events: `Invoke` when healing is requested, and `Info` once it is done.
            Some(fault) if event.kind == Kind::Info => FaultEvent::End { number: fault.number, at },
            _ if Phase::from_event(event).is_some_and(|phase| phase.name == Phase::WARM_UP) => {
                FaultEvent::Start
            }
            _ => return,
        };
        // The receiver is gone if the measurement has ended.
        let _ = self.0.send(forwarded);
    }
}

/// The parts of a test run that are needed to inject faults into a cluster that is already available.
pub(super) struct FaultRun<'r> {
    pub(super) plan: &'r Plan,
    pub(super) directory: &'r RunDirectory,
    pub(super) journal: &'r Journal, // The log of node events, such as starts and exits.
    pub(super) clients: &'r Clients, // A run needs this for the nodes' addresses, even without workloads.
}

impl FaultRun<'_> {
    /// Measures `servers` under the faults of the plan, and stops the cluster.
    pub(super) async fn measure(
        &self,
        mut cluster: Cluster,
        session: BenchSession,
        servers: Servers,
    ) -> Result<BenchChecks> {
        let FaultRun { plan, directory, journal, clients } = *self;
        let (loaded, records_loaded) = oneshot::channel();
        let (sender, events) = mpsc::unbounded_channel();
        let channels = NemesisChannels { loaded, events };
        let measurement = session.start_generator(servers, Some(channels));
        // `supervise_during` awaits its argument, and meanwhile applies the restart policies of nodes that exit.
        if cluster.supervise_during(records_loaded).await?.is_err() {
            return measurement.await; // The generator ended before it stored its records. Its result says why.
        }
        let metric_scrapers = marks::MetricScrapers::start(&plan.suite, &cluster); // They poll the nodes' metrics.
        let leader_watch = cluster.watch_leaders();
        let clock = RunClock::start();
        journal.record_origin(clock.started_at().into_std(), clock.wall_start); // When the history begins.
        let recorder = Recorder::create(&directory.history(), clock)?;
        let forwarder = Arc::new(Mutex::new(FaultEventForwarder(sender)));
        recorder.add_observer(Arc::<Mutex<FaultEventForwarder>>::downgrade(&forwarder));
        let progress = ProgressDisplay::new(plan.faults.len());
        progress.set_hidden(true);
        let availability = AvailabilityTracker::new(&clients.workloads);
        let run = RunContext {
            plan,
            clients,
            directory,
            progress: &progress,
            recorder: &recorder,
            availability: &availability,
            session: None,
        };
        // The conductor runs the phases of a test run, and injects the faults on schedule.
        let mut conductor = Conductor::new(run, cluster, journal);
        conductor.execute_phases(&ContainerWorkloads::default()).await?;
        let mut checks = conductor.supervise_during(measurement).await??;
        drop(leader_watch);
        conductor.stop(metric_scrapers).await?;
        let history = read_history(&directory.history())?;
        checks.extend(problems(plan, &history));
        checks.gaps.extend(Scope::not_checked_in(&history).into_iter().map(Gap::scope)); // What was not checked.
        Ok(checks)
    }
}

/// Returns `Ok` with a failed `Check` for each checker that found a violation, and `Err` for each reason why a checker
/// could not decide. The reason `NoWorkload` is left out, because this history never has client operations.
fn problems(plan: &Plan, history: &History) -> Vec<Result<Check, Undecided>> {
    let mut findings = derive_findings(plan, history, &Budget::default());
    findings.push(fault_checker(plan).check(history));
    let mut problems = Vec::new();
    for finding in findings {
        if !finding.anomalies.is_empty() {
            problems.push(Ok(Check::failed(format!("{}: {}.", finding.checker, finding.summary))));
        }
        let waived = finding.waived.into_iter().map(|waived| waived.gap);
        let gaps = finding.undecided.into_iter().chain(waived);
        problems.extend(gaps.filter(|gap| gap.reason != Reason::NoWorkload).map(Err));
    }
    problems
}
