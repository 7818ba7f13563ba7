//! Cooperative time slices: threads with long jobs yield the CPU, so that requests need not wait for them.

use std::cell::Cell;
use std::thread;
use std::time::{Duration, Instant};

/// How long a thread works before it gives way.
pub const TURN: Duration = Duration::from_micros(250);
/// Every so many calls of [`give_way`] look at the clock, which may take longer than the work between two calls.
const CALLS_PER_CLOCK_READ: u32 = 16;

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
#[inline]
pub fn give_way() {
    let Some((turn, since)) = TURNS.get() else { return };
    CALLS.set(CALLS.get().wrapping_add(1));
    if CALLS.get().is_multiple_of(CALLS_PER_CLOCK_READ) && since.elapsed() > turn {
        thread::yield_now();
        take_turns(turn);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_turn_ends_when_its_time_is_over_and_the_next_begins() {
        let since_after_calls = || {
            (0..CALLS_PER_CLOCK_READ).for_each(|_| give_way());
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
}
