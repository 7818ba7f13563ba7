//! A timerfd-based timer that is usually less than 0.1 ms late. Tokio's own timers round to whole milliseconds, and an
//! open-loop client, which measures latency from an operation's scheduled time, would count that error as latency.

use std::future::poll_fn;
use std::io;
use std::os::fd::OwnedFd;
use std::task::{Context, Poll, ready};

use rustix::time::{
    Itimerspec, TimerfdClockId, TimerfdFlags, TimerfdTimerFlags, Timespec, timerfd_create,
    timerfd_settime,
};
use tokio::io::unix::AsyncFd;
use tokio::time::Instant;

/// A Linux timerfd, registered with Tokio's reactor.
pub struct PreciseTimer {
    timer: AsyncFd<OwnedFd>,
    /// The deadline for which the timerfd is armed, so that polling again costs no system call.
    armed_deadline: Option<Instant>,
}

impl PreciseTimer {
    /// Creates a timer. Fails if the process has too many open files.
    ///
    /// *Panics* outside a Tokio runtime.
    pub fn new() -> io::Result<PreciseTimer> {
        let flags = TimerfdFlags::NONBLOCK | TimerfdFlags::CLOEXEC;
        let timer = timerfd_create(TimerfdClockId::Monotonic, flags)?;
        // SAFETY: an `OwnedFd` always returns the same file descriptor, and closes it only when it is dropped.
        #[expect(unsafe_code, reason = "Tokio asks for this promise")]
        let timer = unsafe { AsyncFd::register(timer) }?;
        Ok(PreciseTimer { timer, armed_deadline: None })
    }

    /// Waits until `deadline`. Returns at once if it has passed. This method is cancel-safe.
    pub(crate) async fn wait_until(&mut self, deadline: Instant) -> io::Result<()> {
        poll_fn(|context| self.poll_until(context, deadline)).await
    }

    /// Polls the timer, which is ready once `deadline` has passed.
    pub fn poll_until(
        &mut self,
        context: &mut Context<'_>,
        deadline: Instant,
    ) -> Poll<io::Result<()>> {
        loop {
            let remaining = deadline.saturating_duration_since(Instant::now());
            if remaining.is_zero() {
                return Poll::Ready(Ok(()));
            }
            if self.armed_deadline.replace(deadline) != Some(deadline) {
                let it_value = Timespec::try_from(remaining).map_err(io::Error::other)?;
                let once = Itimerspec { it_interval: Timespec::default(), it_value };
                timerfd_settime(self.timer.get_ref(), TimerfdTimerFlags::empty(), &once)?;
            }
            let mut ready = ready!(self.timer.poll_read_ready(context))?;
            // Reading clears the expiry. It may be left over from a cancelled wait, so the loop checks the time again.
            let read_expiry = |timer: &AsyncFd<OwnedFd>| {
                rustix::io::read(timer.get_ref(), &mut [0; 8]).map_err(io::Error::from)
            };
            if let Ok(read) = ready.try_io(read_expiry) {
                read?;
                self.armed_deadline = None;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[tokio::test]
    async fn it_never_ends_early_also_after_a_cancelled_wait() {
        let mut timer = PreciseTimer::new().unwrap();
        let soon = Instant::now() + Duration::from_millis(2);
        tokio::select! {
            biased;
            () = tokio::task::yield_now() => {}
            _ = timer.wait_until(soon) => assert!(Instant::now() >= soon),
        }
        while Instant::now() < soon {
            std::hint::spin_loop();
        }
        let later = Instant::now() + Duration::from_millis(20);
        timer.wait_until(later).await.unwrap();
        assert!(Instant::now() >= later);
        timer.wait_until(soon).await.unwrap();
    }
}
