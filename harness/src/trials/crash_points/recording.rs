//! Records a single server: its first start, the workload, two restarts and a clean shutdown.

use std::sync::atomic::Ordering::SeqCst;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use anyhow::{Context, Result};
use checker::{Budget, Event, Kind};
use crash::{ACKNOWLEDGED, Recorded, Steps};
use sandbox::disk::MountedDisk;
use sandbox::disk::recording::RecorderOptions;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};
use workloads::{Datatype, OperationKind};

use super::server::{NODE, Server, write_events};
use crate::cluster::tasks::JoinSet;
use crate::plan::fault::FaultSpec;
use crate::run::clock::Clock;
use crate::run::judge::read_history;
use crate::run::pacing::Pacing;
use crate::run::recorder::{Recorder, Tally};
use crate::run::seat::Seat;
use crate::run::worker::Worker;
use crate::run::workers::new_generator;
use crate::targets::templates::Templates;

impl Server {
    pub(super) fn mounted(&mut self) -> Result<&MountedDisk> {
        self.cluster.local_instance(NODE)?.data.mounted().context("the disk is not recorded")
    }

    pub(super) async fn record(&mut self, options: RecorderOptions) -> Result<Recorded> {
        let (has_fault, acknowledged) =
            (options.failing_fsync.is_some(), options.directory.join(ACKNOWLEDGED));
        let recorder = self.mount(options)?;
        let mut facts = Recorded {
            first: self.mounted()?.mark()?,
            can_crash_recovery: true,
            is_repeatable: true,
            ..Recorded::default()
        };
        self.cluster.launch().await?;
        self.cluster.ready().await?;
        if self.plan.suite.cluster.settle == Some(true) {
            self.mounted()?.settle()?;
            facts.first = self.mounted()?.mark()?;
        }
        self.set_up_workloads().await?;
        facts.ready = self.mounted()?.mark()?;
        self.run_workload(&recorder, &mut facts).await?;
        // A server may exit when an fsync fails.
        let crash = self
            .require_no_crash()
            .err()
            .filter(|_| !has_fault)
            .map(anyhow::Error::downcast)
            .transpose()?;
        self.cluster.disk(NODE)?.survey_files()?;
        self.kill().await?;
        (facts.restart, self.position) = (self.mounted()?.mark()?, self.session.events.len());
        facts.after_restart = self.verify(&Steps::All).await?.or(crash);
        self.note_evidence(&mut facts)?;
        self.session.disconnect();
        self.cluster.node(NODE)?.terminate().await?;
        facts.last = facts.finish(self.mounted()?)?;
        write_events(&acknowledged, &self.session.events)?;
        Ok(facts)
    }

    /// Starts the recording, whose positions count the events of the session and of the returned recorder.
    fn mount(&mut self, options: RecorderOptions) -> Result<Recorder> {
        let recorder = Recorder::create(&self.directory.history(), Clock::start())?;
        let (counted, added) = (recorder.clone(), Arc::clone(&self.session.added));
        let position = move || {
            let Tally { invoked, ok, fail, info, .. } = counted.tally();
            invoked + ok + fail + info + added.load(SeqCst)
        };
        self.session.resume(&[]);
        let instance = self.cluster.local_instance(NODE)?;
        instance.seed_new_disk()?;
        instance.data.record(options, Box::new(position))?;
        Ok(recorder)
    }

    /// Runs the clients for the warm-up, and then for the window or during the fault's command.
    async fn run_workload(&mut self, recorder: &Recorder, facts: &mut Recorded) -> Result<()> {
        let (plan, (stop, stopped), start) =
            (Arc::clone(&self.plan), watch::channel(false), Instant::now());
        let Some(FaultSpec::CrashPoint(spec)) = plan.suite.faults.first() else {
            anyhow::bail!("the plan has no `crash-point`")
        };
        let mut workers = self.start_workers(recorder, &stopped);
        while recorder.tally().ok == 0
            && start.elapsed() < plan.suite.timeouts.startup()
            && self.cluster.is_running(NODE)
        {
            sleep(Duration::from_millis(10)).await;
        }
        sleep(plan.suite.phases.warm_up + spec.at.unwrap_or_default()).await;
        if spec.run.is_empty() {
            sleep(spec.lasting).await;
        } else {
            let node = Arc::clone(&self.cluster.node(NODE)?.probe.node);
            let command = Templates::of(&node).command("run", &spec.run)?;
            facts.first = self.mounted()?.mark()?;
            facts.ready = facts.first;
            let result = node.machine.run(&command, spec.lasting).await;
            facts.unknown =
                result.err().map(|it| format!("the command failed, or outlasted --window: {it:#}"));
            facts.not_checked.push(
                "file operations long after the command's exit, such as background work".to_owned(),
            );
        }
        stop.send_replace(true);
        while let Some(result) = workers.join_next().await {
            result.context("a worker panicked")??;
        }
        recorder.flush()?;
        let events =
            [&self.session.events, read_history(&self.directory.history())?.events()].concat();
        self.session.resume(&events);
        Ok(())
    }

    fn start_workers(
        &self,
        recorder: &Recorder,
        stop: &watch::Receiver<bool>,
    ) -> JoinSet<Result<()>> {
        let (plan, workers, mut running) =
            (&*self.plan, self.plan.clients.len() as u32, JoinSet::default());
        for (index, (load, options)) in
            self.session.loads.iter().zip(&plan.suite.workloads).enumerate()
        {
            let generator = Arc::new(Mutex::new(new_generator(plan, index, &*load.workload)));
            for number in (0..workers).filter(|it| plan.clients[*it as usize].workload == index) {
                let seat = Seat::new(
                    vec![(NODE.to_owned(), self.session.address)],
                    0,
                    Arc::clone(&load.connector),
                    options.timeout,
                );
                let pacing = Pacing::paced(
                    options.rate.as_ref(),
                    f64::from(options.clients).recip(),
                    Instant::now(),
                    (number, workers),
                );
                let (generator, recorder, stop) =
                    (Arc::clone(&generator), recorder.clone(), stop.clone());
                running.spawn(
                    Worker { number, workers, seat, generator, recorder, pacing, stop }.run(),
                );
            }
        }
        running
    }

    /// Notes whether there was something to lose, and whether it was on the recorded disk.
    fn note_evidence(&mut self, facts: &mut Recorded) -> Result<()> {
        // An empty bank is as consistent as a used one.
        facts.checks_durability = self.session.loads.iter().any(|load| {
            load.workload.datatype() != Datatype::Transactional
                || load
                    .workload
                    .checkers(1, &Budget::default())
                    .iter()
                    .any(|it| it.awaited_data().is_some())
        });
        let events = &self.session.events;
        let is_update = |event: &Event| {
            let load = self
                .session
                .worker_of(event)
                .map(|it| &self.session.loads[self.plan.clients[it].workload]);
            let kind = load
                .and_then(|it| it.workload.classify(&event.f, event.key.as_deref()?, &event.value));
            event.kind == Kind::Ok && kind == Some(OperationKind::Update)
        };
        let first = events.iter().position(is_update).unwrap_or(events.len());
        facts.first_acknowledgement = first as u64 + 1;
        if first >= self.position {
            let error =
                events.iter().rev().find_map(|it| it.error.as_deref()).unwrap_or("none was sent");
            facts.unknown =
                Some(format!("no update succeeded, so there was nothing to lose ({error})"));
        }
        let location = self.cluster.disk(NODE)?.locate_data()?;
        if let Some(file) = location.recovered_from.or(location.written_instead) {
            facts.unknown.get_or_insert(format!(
                "the server keeps data in {file}, which is not recorded; move it to {{{{data}}}}, or list it in the target's `files` if it holds none"
            ));
        }
        facts.not_checked.extend(
            location
                .written_elsewhere
                .map(|it| format!("files outside {{{{data}}}}, such as {it}")),
        );
        Ok(())
    }
}
