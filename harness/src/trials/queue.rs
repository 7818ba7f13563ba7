//! A queue of tasks for several threads.
//!
//! A run spends most of its time waiting, so two runs at once take little more than half the time
//! of two in sequence.

use std::collections::VecDeque;
use std::sync::{Mutex, PoisonError, mpsc};

use anyhow::Result;

/// Does `work` on each of `tasks`, up to `jobs` at once. Calls `hear` for each result.
///
/// After the first failure no more tasks are begun. The failure is returned when all running tasks
/// have ended.
pub(crate) fn work_off<T: Send, R: Send>(
    tasks: impl IntoIterator<Item = T>,
    jobs: usize,
    work: impl Fn(&T) -> Result<R> + Sync,
    mut hear: impl FnMut(T, R),
) -> Result<()> {
    let open = Mutex::new(tasks.into_iter().collect::<VecDeque<T>>());
    let left = || open.lock().unwrap_or_else(PoisonError::into_inner);
    let (report, reports) = mpsc::channel();
    std::thread::scope(|scope| {
        for _ in 0..jobs {
            let report = report.clone();
            let (left, work) = (&left, &work);
            scope.spawn(move || {
                loop {
                    let Some(task) = left().pop_front() else { break };
                    let done = work(&task);
                    if done.is_err() {
                        left().clear();
                    }
                    // The receiver is gone after a failure, so no more tasks are begun.
                    if report.send((task, done)).is_err() {
                        break;
                    }
                }
            });
        }
        drop(report);
        // The loop owns the receiver, so leaving it closes the channel, and the threads stop.
        for (task, done) in reports {
            hear(task, done?);
        }
        Ok(())
    })
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

    use super::*;

    #[test]
    fn every_task_is_done_once() {
        let mut heard = Vec::new();
        work_off(1..=20, 3, |number| Ok(number * 2), |task, done| heard.push((task, done)))
            .unwrap();
        heard.sort_unstable();
        assert_eq!(heard, (1..=20).map(|number| (number, number * 2)).collect::<Vec<_>>());
    }

    #[test]
    fn after_a_failure_nothing_is_heard_and_its_cause_is_returned() {
        let heard = AtomicUsize::new(0);
        let work = |number: &i32| if *number == 3 { anyhow::bail!("three") } else { Ok(()) };
        let done = work_off(1..=9, 1, work, |_, ()| {
            heard.fetch_add(1, Relaxed);
        });
        assert_eq!(done.unwrap_err().to_string(), "three");
        assert_eq!(heard.into_inner(), 2);
    }
}
