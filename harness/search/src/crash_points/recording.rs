//! Records the file operations of a single server: its first start, the workload, two restarts and a clean shutdown.
//! A *crash point* is a position in the recording, and a *crash state* is what a power loss there could leave on disk.
//! `Server::session` holds the clients, and the history of their operations (`events`).

use std::sync::Arc;
use std::sync::atomic::Ordering::SeqCst;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use checker::notes::{Limits, RunNote as _};
use checker::{Gap, History, Reason};
use crash::{ACKNOWLEDGED_FILE, Recorded, Steps};
use faults::crash_point::CrashPoint;
use plan::fault::FaultSpec;
use plan::targets::templates::Templates;
use run::clients::workers::Workers;
use run::evidence::crash_state::{checks_durability, first_acknowledgement};
use run::history::clock::RunClock;
use run::history::recorder::{EventCounts, Recorder};
use sandbox::disk::MountedDisk;
use sandbox::disk::recording::RecorderOptions;
use tokio::time::{Instant, sleep};

use super::server::{Server, write_events};

impl Server {
    pub(super) fn mounted_disk(&mut self) -> Result<&MountedDisk> {
        let instance = self.cluster.local_instance(&self.session.node)?;
        instance.data.mounted().context("the disk is not recorded")
    }

    /// Makes the recording. In the result, `first` and `last` bound the crash points to check. From the point `ready`
    /// on, an fsync may be made to fail. At the point `restart`, the server restarts after the workload.
    pub(super) async fn record(&mut self, options: RecorderOptions) -> Result<Recorded> {
        let (fails_fsync, events_file) =
            (options.failing_fsync.is_some(), options.directory.join(ACKNOWLEDGED_FILE));
        let recorder = self.mount(options)?;
        let detects_lost_updates =
            self.session.workloads.iter().any(|client| checks_durability(&*client.workload));
        let mut summary = Recorded {
            first: self.mounted_disk()?.current_crash_point()?,
            can_crash_recovery: true, // The search may crash the server again while it recovers.
            is_repeatable: true,      // A check can pass again on the files that it has left.
            checks_durability: detects_lost_updates,
            ..Recorded::default()
        };
        self.cluster.start_nodes().await?;
        ensure!(
            workloads::exported::environment().is_empty(),
            "a crash state cannot hold the variables that `setup` exports; use --live"
        );
        self.cluster.await_caught_up().await?; // Waits until the server accepts reads.
        if self.plan.suite.cluster.syncs_first_start() {
            // Make the files of the first start durable, and check no crash point before this one.
            self.mounted_disk()?.make_all_durable()?;
            summary.first = self.mounted_disk()?.current_crash_point()?;
        }
        self.set_up_workloads().await?;
        let setup_events = self.session.events.len();
        summary.ready = self.mounted_disk()?.current_crash_point()?;
        self.run_workload(&recorder, &mut summary).await?;
        // A server may exit when an fsync fails. So its exits count as crashes only if no such failure was injected.
        if !fails_fsync {
            for crash in &self.cluster.take_crashes()? {
                self.session.record_note(crash);
            }
        }
        self.cluster.disk(&self.session.node)?.record_written_files()?;
        self.kill().await?;
        (summary.restart, self.events_before_crash) =
            (self.mounted_disk()?.current_crash_point()?, self.session.events.len());
        summary.after_restart = self.verify(Steps::All).await?; // Starts, reads, writes, restarts, and reads again.
        // Copy the run's list of things that it did not check. A `Gap::Scope` does not change the verdict.
        let limits = self.session.events.iter().filter_map(Limits::from_event);
        summary.gaps.extend(limits.flat_map(|note| note.not_checked).map(Gap::Scope));
        self.mark_unknown_if_no_update(setup_events, &mut summary)?;
        self.check_data_location(&mut summary)?;
        self.session.disconnect();
        self.cluster.node(&self.session.node)?.terminate().await?;
        summary.last = summary.finish(self.mounted_disk()?)?; // Returns the recording's last crash point.
        write_events(&events_file, &self.session.events)?;
        Ok(summary)
    }

    /// Mounts a disk that tags each file operation with the number of client events so far. The tag tells what clients
    /// had seen at a crash there. Returns the recorder of the client history.
    fn mount(&mut self, options: RecorderOptions) -> Result<Recorder> {
        let recorder = Recorder::create(&self.directory.history(), RunClock::start())?;
        let (counter, session_event_count) =
            (recorder.clone(), Arc::clone(&self.session.added_events));
        let position = move || {
            let EventCounts { invoked, ok, fail, info, .. } = counter.counts();
            invoked + ok + fail + info + session_event_count.load(SeqCst)
        };
        self.session.resume(&[]); // Starts from an empty history.
        let instance = self.cluster.local_instance(&self.session.node)?;
        instance.populate_new_disk()?;
        instance.data.record(options, Box::new(position))?;
        Ok(recorder)
    }

    /// Runs the clients through the warm-up and the time to record (`--window`). If the plan's `crash-point` fault has
    /// a `run` command, the clients instead run until that command exits.
    async fn run_workload(&mut self, recorder: &Recorder, summary: &mut Recorded) -> Result<()> {
        let plan = Arc::clone(&self.plan);
        let spec = plan.suite.faults.first().and_then(FaultSpec::options::<CrashPoint>);
        let spec = spec.context("the plan has no `crash-point`")?;
        let workers = Workers::start_closed_loop(&plan, &self.session.clients, recorder).await;
        let start = Instant::now();
        while recorder.counts().ok == 0
            && start.elapsed() < plan.suite.timeouts.startup()
            && self.cluster.is_running(&self.session.node)
        {
            sleep(Duration::from_millis(10)).await;
        }
        sleep(plan.suite.phases.warm_up + spec.at.unwrap_or_default()).await;
        if spec.run.is_empty() {
            sleep(spec.lasting).await;
        } else {
            let node = Arc::clone(&self.cluster.node(&self.session.node)?.probe.node);
            let command = Templates::for_node(&node).render_command("run", &spec.run)?;
            summary.first = self.mounted_disk()?.current_crash_point()?;
            summary.ready = summary.first;
            let result = node.shell.run(&command, spec.lasting).await;
            summary.unknown = result.err().map(|error| {
                Reason::CommandUnfinished
                    .because(format!("the command failed, or outlasted --window: {error:#}"))
            });
            summary.gaps.push(Gap::scope(
                "file operations long after the command's exit, such as background work",
            ));
        }
        workers.finish().await?;
        let events = [&self.session.events, recorder.read_history()?.events()].concat();
        self.session.resume(&events);
        Ok(())
    }

    /// Makes the verdict unknown unless an update was acknowledged after the first `setup_events` events.
    fn mark_unknown_if_no_update(&self, setup_events: usize, summary: &mut Recorded) -> Result<()> {
        let events = &self.session.events;
        let history = History::from_events(events.iter().cloned())?;
        let clients = self.session.workloads.iter();
        let acknowledgements = clients
            .filter_map(|client| first_acknowledgement(&*client.workload, &history, setup_events));
        let first = acknowledgements.min().unwrap_or(events.len());
        summary.first_acknowledgement = first as u64 + 1;
        if first >= self.events_before_crash {
            let error = events.iter().rev().find_map(|event| event.error.as_deref());
            let error = error.unwrap_or("none was sent");
            let why = format!("no update succeeded, so there was nothing to lose ({error})");
            summary.unknown = Some(Reason::NothingToLose.because(why));
        }
        Ok(())
    }

    /// Makes the verdict unknown if the server keeps data outside the recorded disk.
    fn check_data_location(&mut self, summary: &mut Recorded) -> Result<()> {
        let location = self.cluster.disk(&self.session.node)?.locate_data()?;
        if let Some(file) = location.recovered_from.or(location.written_instead) {
            summary.unknown.get_or_insert(Reason::DataOutsideDisk.because(format!(
                "the server keeps data in {file}, which is not recorded; move it to {{{{data}}}}, or list it in the target's `files` if it holds none"
            )));
        }
        if let Some(file) = location.written_elsewhere {
            summary.gaps.push(Gap::scope(format!("files outside {{{{data}}}}, such as {file}")));
        }
        Ok(())
    }
}
