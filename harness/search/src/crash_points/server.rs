//! Implements `crash::Subject` for a single server. The crate `crash` first records the server's file operations under
//! a workload. It then restarts and checks the server on each *crash state*: the files that a crash could have left.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering::SeqCst;
use std::time::Duration;

use anyhow::Result;
use checker::{Event, Finding};
use cluster::Cluster;
use cluster::tasks::block_on;
use crash::{ACKNOWLEDGED_FILE, Check, Outcome, Recorded, STATE_DIR, Subject};
use plan::Plan;
use plan::suite::Suite;
use results::{RunDirectory, RunInfo};
use run::checking::read_history;
use run::clients::Clients;
use sandbox::disk::MountedDisk;
use sandbox::disk::recording::RecorderOptions;
use sandbox::home::LOG_FILE;
use tokio::runtime::Runtime;
use workloads::Datatype;

use super::session::ClientSession;

/// A saved crash state is marked by this text in `RunInfo::network_mode`. Saved runs contain it, so never change it.
pub const NETWORK_MODE: &str = "a recorded crash state";

/// Returns why the crash states of `suite` cannot be derived from a recording, or `None` if they can. Without a
/// recording, each crash needs a *live run*: a normal run in which the server is really killed.
pub fn live_runs_reason(suite: &Suite) -> Option<&'static str> {
    let can_read_data_back = suite.workloads.iter().all(|entry| {
        let workload = entry.workload.build();
        let datatype = workload.describe().datatype;
        !matches!(datatype, Datatype::Custom | Datatype::Lock | Datatype::Watch)
            // `final_checks` are a workload's own closing operations, which run only once.
            && workload.hooks().is_none_or(|hooks| hooks.final_checks().is_empty())
    });
    let reasons = [
        (suite.cluster.nodes > 1, "it has several nodes"),
        (!suite.cluster.hosts.is_empty(), "it runs on a host"),
        (!suite.support_node_names().is_empty(), "it has jobs or nodes without faults"),
        (!suite.expects_recovery(), "it expects no recovery"),
        (!can_read_data_back, "the data of its workloads cannot be read back"),
    ];
    reasons.into_iter().find_map(|(applies, reason)| applies.then_some(reason))
}

/// The server under test (a cluster of one node), with its clients and the results of the last check.
pub(super) struct Server {
    pub(super) plan: Arc<Plan>,
    pub(super) cluster: Cluster,
    pub(super) session: ClientSession, // The clients, and the history of their operations.
    pub(super) directory: RunDirectory,
    /// If set, replaces the suite's timeouts with a shorter one for the current check.
    pub(super) timeout: Option<Duration>,
    pub(super) findings: Vec<Finding>,
    pub(super) events_before_crash: usize,
    /// The path and events of the recorded history that was read last. Many crash states share one history.
    cached_history: (PathBuf, Vec<Event>),
}

struct ServerSubject {
    server: Server,
    /// The runtime has one thread, so that the history records operations in the order in which they were generated.
    runtime: Runtime,
}

/// Prepares the node of the serialized plan in `output_dir`, without starting it.
pub fn open(plan_text: &str, output_dir: &Path) -> Result<Box<dyn Subject>> {
    let (plan, directory) = (Plan::parse("the plan", plan_text)?, RunDirectory::open(output_dir)?);
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    // The crate `crash` simulates the crashes, so the cluster itself gets no faults.
    let without_faults = Plan { faults: Vec::new(), ..plan.clone() };
    let cluster = block_on(&runtime, Cluster::create_stopped(&without_faults, &directory))?;
    let plan = Arc::new(plan);
    let clients = Clients::new(&plan, cluster.addresses(), cluster.driver());
    let session = ClientSession::new(Arc::clone(&plan), clients);
    let server = Server {
        plan,
        cluster,
        session,
        directory,
        timeout: None,
        findings: Vec::new(),
        events_before_crash: 0,
        cached_history: Default::default(),
    };
    Ok(Box::new(ServerSubject { server, runtime }))
}

pub(super) fn write_events(path: &Path, events: &[Event]) -> Result<()> {
    let mut text = Vec::new();
    for event in events {
        serde_json::to_writer(&mut text, event)?;
        text.push(b'\n');
    }
    Ok(fs::write(path, text)?)
}

impl Subject for ServerSubject {
    fn record(&mut self, options: RecorderOptions) -> Result<Recorded> {
        let recorded = block_on(&self.runtime, self.server.record(options));
        // If the recording outgrows its size limit, the server's writes fail and `recorded` holds a misleading error.
        // We call `current_crash_point` only because it then fails with the real cause.
        self.server.mounted_disk().map_or(Ok(0), MountedDisk::current_crash_point)?;
        recorded
    }

    fn check(&mut self, check: &Check) -> Result<Outcome> {
        block_on(&self.runtime, self.server.check(check))
    }

    /// Saves the history, plan, log and reports of the last check, so that `directory` is a normal run directory.
    fn save_evidence(&mut self, directory: &Path, repro_command: &str) -> Result<()> {
        let Server { plan, session, findings, events_before_crash, .. } = &self.server;
        let (run, history) = (RunDirectory::open(directory)?, session.history()?);
        write_events(&directory.join(ACKNOWLEDGED_FILE), &session.events[..*events_before_crash])?;
        write_events(&run.history(), history.events())?;
        batch::write_yaml(&**plan, &run.plan())?;
        fs::create_dir_all(run.node(&session.node))?;
        fs::copy(self.server.log(), run.node(&session.node).join(LOG_FILE))?;
        let info = RunInfo {
            suite: plan.suite.suite.clone(),
            seed: plan.seed,
            network_mode: NETWORK_MODE.to_owned(),
            started: jiff::Timestamp::now(),
            repeat: repro_command.to_owned(),
            nodes: plan.suite.node_names(),
            interrupted: false,
            configuration: plan.settings(),
        };
        Ok(results::render_all(&run, &info, &history, findings).map(drop)?)
    }
}

impl Server {
    pub(super) fn log(&self) -> PathBuf {
        self.directory.node(&self.session.node).join(LOG_FILE)
    }

    async fn check(&mut self, check: &Check) -> Result<Outcome> {
        // `check.acknowledged` is the recorded history's file. Its first `check.position` events precede the crash.
        let (path, events) = &mut self.cached_history;
        if *path != check.acknowledged {
            (*path, *events) =
                (check.acknowledged.clone(), read_history(&check.acknowledged)?.events().to_vec());
        }
        (self.events_before_crash, self.timeout) =
            (events.len().min(check.position as usize), check.timeout);
        self.session.resume(&events[..self.events_before_crash]);
        let instance = self.cluster.local_instance(&self.session.node)?;
        instance.reset(&self.directory.path().join(STATE_DIR))?; // Installs the files of the crash state.
        let resumed_len = self.session.events.len();
        if let Some(options) = &check.recorder {
            // The recovery is recorded too. Each file operation is stamped with the history's length at that time.
            let added_events = Arc::clone(&self.session.added_events);
            let added_before = added_events.load(SeqCst);
            let crash = self.events_before_crash as u64;
            let position = move || match added_events.load(SeqCst) - added_before {
                0 => crash,
                count => resumed_len as u64 + count,
            };
            instance.data.record(options.clone(), Box::new(position))?;
        }
        let outcome = self.verify(check.steps).await?;
        self.kill().await?;
        if let Some(options) = &check.recorder {
            self.mounted_disk()?.current_crash_point()?;
            self.session.mark_reads_unchecked(resumed_len);
            write_events(&options.directory.join(ACKNOWLEDGED_FILE), &self.session.events)?;
        }
        Ok(outcome)
    }
}
