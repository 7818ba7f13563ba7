//! Executes runs concurrently, for every command that makes more than one run.
//!
//! A *task* is one run, or a sequence of runs that depend on each other's results. Each task gets a thread. Each run
//! gets a child process, because it must enter its Linux namespaces while it is still single-threaded. The kernel kills
//! that process when its task's thread ends.
//!
//! *Invariant*: work that a time limit, a signal or a failure leaves undone is reported as an error, never as a result.

mod capacity;
mod monitor;
mod process;
mod server_load;
mod stop;

use std::panic::resume_unwind;
use std::path::Path;
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::thread::ScopedJoinHandle;
use std::time::{Duration, Instant};

use anyhow::Result;
use checker::Signature;
use plan::Plan;
use results::batch::Scope;
use run::progress::status_line;

use self::capacity::Capacity;
pub(crate) use self::process::Job;
pub use self::process::{ProcessOutput, is_child, read_results};
pub(crate) use self::stop::watch_signals;
pub use self::stop::{Cancelled, signal_count};
use super::outcome::RunOutcome;

/// How often tasks, processes, the time and the CPU load are polled.
const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// When output goes to a log instead of a terminal, a status line is printed after this long without output.
pub const LOG_INTERVAL: Duration = Duration::from_secs(15);

/// Starts and stops the runs of a command. Stopping an executor also stops all its clones.
#[derive(Clone, Debug, Default)]
pub struct Executor {
    /// The number of concurrent tasks. `None` adapts it to the CPU load.
    pub jobs: Option<usize>,
    /// If `jobs` is `None`, another task starts only while more than this fraction of the CPU time is idle.
    pub min_idle_cpu: f64,
    /// How long a stopped run may take to check the history that it has so far, before it is killed.
    pub grace_period: Duration,
    /// Further command-line options of each run.
    pub run_options: Vec<String>,
    /// Whether to measure the servers' CPU use. A CPU-starved run is then not retried if its own servers caused that.
    pub measures_load: bool,
    /// Waivers to add to each plan. Each names a reason for the verdict Unknown that the user has chosen to tolerate.
    waivers: Vec<checker::Waiver>,
    deadline: Option<Instant>,
    /// Why and when the executor was stopped.
    stopped: Arc<OnceLock<(Cancelled, Instant)>>,
    peak_jobs: Arc<AtomicUsize>,
    scope: Arc<Mutex<Scope>>, // What the runs so far have and have not checked.
}

impl Executor {
    /// Starts the time limit, and installs handlers for SIGINT and SIGTERM. `run_options` are separated by spaces.
    pub fn new(
        jobs: Option<usize>,
        time_limit: Option<Duration>,
        run_options: &str,
    ) -> Result<Executor> {
        stop::watch_signals()?;
        Ok(Executor {
            jobs,
            min_idle_cpu: capacity::IDLE_MIN,
            run_options: run_options.split_whitespace().map(str::to_owned).collect(),
            deadline: time_limit.and_then(|limit| Instant::now().checked_add(limit)),
            ..Executor::default()
        })
    }

    /// Returns an executor that adds `waivers` to each plan.
    #[must_use]
    pub fn with_waivers(self, waivers: &[checker::Waiver]) -> Executor {
        Executor { waivers: waivers.to_vec(), ..self }
    }

    /// Returns the largest number of tasks that ran at once.
    pub fn peak_jobs(&self) -> usize {
        self.peak_jobs.load(Relaxed)
    }

    /// Returns what the runs so far have and have not checked.
    pub fn scope(&self) -> Scope {
        self.scope.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Stops all runs and starts no more. Only the first cause counts.
    pub fn stop(&self, cause: Cancelled) {
        self.stopped.get_or_init(|| (cause, Instant::now()));
    }

    /// Returns why and when the executor was stopped, if it was.
    pub fn stopped(&self) -> Option<(Cancelled, Instant)> {
        if stop::signal_count() > 0 {
            self.stop(Cancelled::Signal);
        } else if self.deadline.is_some_and(|deadline| Instant::now() >= deadline) {
            self.stop(Cancelled::TimeLimit);
        }
        self.stopped.get().copied()
    }

    /// Does `work` for each task in a thread, and shows a status line. See [`Executor::for_each_with_status`].
    pub fn for_each<T: Send, R: Send>(
        &self,
        tasks: impl Iterator<Item = T>,
        work: impl Fn(&T) -> Result<R> + Sync,
        on_result: impl FnMut(T, R) -> Result<()>,
    ) -> Result<()> {
        let (started, (total, _)) = (Instant::now(), tasks.size_hint());
        let result = self.for_each_with_status(tasks, work, on_result, |ended, running| {
            let seconds = started.elapsed().as_secs();
            status_line::update(LOG_INTERVAL, || {
                format!("{seconds} s  {ended} of {total} done, {running} running")
            });
        });
        status_line::clear();
        result
    }

    /// Does `work` for each task in a thread. A task is taken from `tasks` only when it can start. The calling thread
    /// passes each result to `on_result`, and regularly gives `show_status` the numbers of ended and running tasks.
    ///
    /// # Errors
    ///
    /// Returns the first error of `work` or `on_result`, or else [`Cancelled`] if the executor stopped early. No task
    /// starts after an error, but running tasks still report their results. An error of `on_result` also stops them.
    pub fn for_each_with_status<T: Send, R: Send>(
        &self,
        mut tasks: impl Iterator<Item = T>,
        work: impl Fn(&T) -> Result<R> + Sync,
        mut on_result: impl FnMut(T, R) -> Result<()>,
        show_status: impl Fn(usize, usize),
    ) -> Result<()> {
        let (mut capacity, work) = (Capacity::new(self.jobs, self.min_idle_cpu), &work);
        let (mut errors, mut ended) = (Vec::<anyhow::Error>::new(), 0);
        let mut may_start = !matches!(tasks.size_hint(), (_, Some(0)));
        std::thread::scope(|scope| {
            let mut running: Vec<ScopedJoinHandle<'_, _>> = Vec::new();
            while may_start || !running.is_empty() {
                self.poll_stop(&mut errors);
                may_start &= errors.is_empty();
                while may_start && capacity.can_start_another(running.len()) {
                    let task = tasks.next();
                    may_start = task.is_some() && tasks.size_hint().1 != Some(0);
                    running.extend(task.map(|task| scope.spawn(move || (work(&task), task))));
                }
                self.peak_jobs.fetch_max(running.len(), Relaxed);
                show_status(ended, running.len());
                std::thread::sleep(POLL_INTERVAL);
                for thread in running.extract_if(.., |thread| thread.is_finished()) {
                    let (result, task) = thread.join().unwrap_or_else(|panic| resume_unwind(panic));
                    // The task may have ended because it saw a stop first.
                    self.poll_stop(&mut errors);
                    let report = |value| {
                        on_result(task, value).inspect_err(|_| self.stop(Cancelled::Failure))
                    };
                    errors.extend(result.and_then(report).err());
                    ended += 1;
                }
            }
        });
        errors.into_iter().min_by_key(anyhow::Error::is::<Cancelled>).map_or(Ok(()), Err)
    }

    /// If the executor was stopped and `errors` is empty, adds the cause to `errors`.
    fn poll_stop(&self, errors: &mut Vec<anyhow::Error>) {
        let Some((cause, _)) = self.stopped().filter(|_| errors.is_empty()) else { return };
        errors.push(cause.into());
        if !self.grace_period.is_zero() {
            let hint =
                if cause == Cancelled::Signal { " (a second signal skips this)" } else { "" };
            status_line::print_above(&format!(
                "{cause}: active runs check what they have recorded{hint}"
            ));
        }
    }

    /// Runs `job` in a process, and waits until that has ended or was stopped.
    pub fn run(&self, job: &Job) -> Result<ProcessOutput> {
        let output = job.run(&self.run_options, self.measures_load, || {
            let (cause, since) = self.stopped()?;
            Some((cause, since.elapsed() >= self.grace_period || stop::signal_count() > 1))
        })?;
        if let Some((summary, findings)) = &output.results {
            let mut scope = self.scope.lock().unwrap_or_else(PoisonError::into_inner);
            scope.merge(&Scope::of(summary, findings));
        }
        Ok(output)
    }

    /// Runs `plan` to its verdict, with `directory` as its run directory.
    pub fn run_plan(&self, plan: &Plan, directory: &Path) -> Result<RunOutcome> {
        let mut plan = plan.clone();
        plan.suite.waive.extend_from_slice(&self.waivers);
        self.run(&Job::from_plan(&plan, directory, "")?)?.outcome()
    }

    /// Runs `plan` `times` times concurrently below `scratch`, and counts the runs with the anomaly `signature`.
    pub fn count_anomaly(
        &self,
        plan: &Plan,
        signature: &Signature,
        times: usize,
        scratch: &Path,
    ) -> Result<usize> {
        let (executor, mut count) = (Executor { jobs: Some(times), ..self.clone() }, 0);
        let run = |number: &usize| self.run_plan(plan, &scratch.join(number.to_string()));
        let on_result = |_, outcome: RunOutcome| {
            count += usize::from(outcome.symptoms.iter().any(|seen| seen.signature == *signature));
            Ok(())
        };
        executor.for_each_with_status(0..times, run, on_result, |_, _| {})?;
        let _ = std::fs::remove_dir_all(scratch);
        Ok(count)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the tasks of 1 to 5 that had a result, and the error.
    fn execute(jobs: usize, work: fn(&Executor, u8) -> Result<()>) -> (Vec<u8>, Option<String>) {
        let (executor, mut done) =
            (Executor { jobs: Some(jobs), ..Executor::default() }, Vec::new());
        let on_result = |task, ()| {
            done.push(task);
            Ok(())
        };
        let limit = |_, running| assert!(running <= jobs, "{running} tasks run");
        let result =
            executor.for_each_with_status(1..=5, |&task| work(&executor, task), on_result, limit);
        done.sort_unstable();
        (done, result.err().map(|error| error.to_string()))
    }

    #[test]
    fn every_task_runs_once_within_the_job_limit() {
        assert_eq!(execute(2, |_, _| Ok(())), (vec![1, 2, 3, 4, 5], None));
    }

    #[test]
    fn after_an_error_no_task_starts_and_running_ones_still_count() {
        let work = |_: &Executor, task| if task == 2 { anyhow::bail!("two") } else { Ok(()) };
        assert_eq!(execute(1, work), (vec![1], Some("two".to_owned())));
        assert_eq!(execute(5, work), (vec![1, 3, 4, 5], Some("two".to_owned())));
    }

    #[test]
    fn tasks_that_a_stop_leaves_undone_are_an_error() {
        let work = |executor: &Executor, _| {
            executor.stop(Cancelled::TimeLimit);
            Ok(())
        };
        assert_eq!(execute(1, work), (vec![1], Some(Cancelled::TimeLimit.to_string())));
    }
}
