//! Threads for long work that no client waits for, such as reading many records for a new replica.
//!
//! These threads have a low priority and also yield every quarter of a millisecond, because Linux may otherwise
//! let a request wait up to 4 ms for them.

use std::cell::Cell;
use std::io;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use tokio::sync::oneshot;

use crate::shield::catch_panic;

/// The number of threads: one can use a processor while the other waits for the disk.
const THREADS: usize = 2;
/// Added to the niceness of the threads. While requests need all processors, a thread gets about a twentieth of
/// one, because it also [gives way](give_way).
const NICENESS: i32 = 5;
/// How long a thread works before it gives way.
const TURN: Duration = Duration::from_micros(250);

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

/// Every so many calls of [`give_way`] look at the clock, which may take longer than the work between two calls.
const LOOK: u32 = 16;

thread_local! {
    /// How long this thread may work at once, and since when it does; `None` if it never gives way.
    static TURNS: Cell<Option<(Duration, Instant)>> = const { Cell::new(None) };
    /// The number of calls of [`give_way`].
    static CALLS: Cell<u32> = const { Cell::new(0) };
}

/// From now on, [`give_way`] ends the turn of this thread after about this time.
pub fn take_turns(turn: Duration) {
    TURNS.set(Some((turn, Instant::now())));
}

/// Runs a job on this thread, which [gives way](give_way) meanwhile.
pub fn in_turns<T>(job: impl FnOnce() -> T) -> T {
    let before = TURNS.replace(Some((TURN, Instant::now())));
    let result = job();
    TURNS.set(before);
    result
}

/// Lets other threads have the processor if this one [takes turns](take_turns), and its turn is over. Long jobs
/// call this often.
///
/// A low priority is not enough: after a thread has worked, Linux may make it wait for the next tick of the clock,
/// up to 4 ms, although the thread in its way has a lower priority.
pub fn give_way() {
    let Some((turn, since)) = TURNS.get() else { return };
    CALLS.set(CALLS.get().wrapping_add(1));
    if CALLS.get().is_multiple_of(LOOK) && since.elapsed() > turn {
        thread::yield_now();
        take_turns(turn);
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

    #[test]
    fn a_turn_ends_when_its_time_is_over_and_the_next_begins() {
        let since_after_calls = || {
            (0..LOOK).for_each(|_| give_way());
            TURNS.get().map(|(_, since)| since)
        };
        assert_eq!(since_after_calls(), None, "this thread takes no turns");
        take_turns(Duration::from_hours(1));
        let first = since_after_calls();
        assert_eq!(since_after_calls(), first);
        take_turns(Duration::from_millis(1));
        let second = since_after_calls();
        thread::sleep(Duration::from_millis(2));
        assert!(since_after_calls() > second);
    }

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
