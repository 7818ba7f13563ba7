//! Threads for long work that no client waits for, such as reading many records for a new replica.
//!
//! These threads have a low priority and also yield every quarter of a millisecond, because Linux may otherwise
//! let a request wait up to 4 ms for them.

use std::io;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread;

use engine::shield::catch_panic;
use engine::time_slice::TURN;
pub use engine::time_slice::{give_way, in_turns, take_turns};
use tokio::sync::oneshot;

/// The number of threads: one can use a processor while the other waits for the disk.
const THREADS: usize = 2;
/// Added to the niceness of the threads. While requests need all processors, a thread gets about a twentieth of
/// one, because it also [gives way](give_way).
const NICENESS: i32 = 5;

type Job = Box<dyn FnOnce() + Send>;

/// Runs jobs on threads of its own, which have a low priority.
#[derive(Debug)]
pub struct Background(Sender<Job>);

/// A job panicked.
#[derive(Debug, thiserror::Error)]
#[error("background work panicked")]
pub struct Panicked;

impl Background {
    /// Starts the threads, which end when this is dropped.
    ///
    /// # Errors
    ///
    /// If the system cannot start a thread.
    pub fn start() -> io::Result<Background> {
        let (jobs, ready) = channel();
        let ready = Arc::new(Mutex::new(ready));
        for _ in 0..THREADS {
            let ready = ready.clone();
            thread::Builder::new().name("background".to_owned()).spawn(move || work(&ready))?;
        }
        Ok(Background(jobs))
    }

    /// Runs `job`, and returns its result. If the caller stops waiting before the job begins, it is left out.
    ///
    /// # Errors
    ///
    /// If it panics.
    pub async fn run<T: Send + 'static>(
        &self,
        job: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, Panicked> {
        let (tell, told) = oneshot::channel();
        let job = Box::new(move || {
            if !tell.is_closed() {
                drop(tell.send(job()));
            }
        });
        self.0.send(job).map_err(|_| Panicked)?;
        told.await.map_err(|_| Panicked)
    }
}

fn work(ready: &Mutex<Receiver<Job>>) {
    lower_priority();
    take_turns(TURN);
    loop {
        // The lock is free again before the job begins.
        let job = ready.lock().unwrap_or_else(PoisonError::into_inner).recv();
        let Ok(job) = job else { return };
        catch_panic(job);
    }
}

/// Lowers the priority of this thread only, as Linux sets it for each thread.
fn lower_priority() {
    let lowered = rustix::process::getpriority_process(None)
        .and_then(|now| rustix::process::setpriority_process(None, now + NICENESS));
    if let Err(error) = lowered {
        tracing::debug!("failed to lower the priority of background work: {error}");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn jobs_run_with_a_low_priority() {
        let background = Background::start().unwrap();
        let priority = || rustix::process::getpriority_process(None).unwrap();
        assert_eq!(background.run(priority).await.unwrap(), (priority() + NICENESS).min(19));
        background.run(|| panic!("a job that panics")).await.unwrap_err();
        for _ in 0..=THREADS {
            assert_eq!(background.run(|| 7).await.unwrap(), 7, "the threads go on");
        }
    }
}
