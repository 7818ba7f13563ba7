//! The send buffer of a connection: callers write frames into it, and the task that owns the socket
//! sends them together.
//!
//! A caller writes its frame into the shared buffer, under a lock held only for that, and wakes the
//! sending task if the buffer was empty, or if its frame is the first urgent one. So messages pass
//! through no queue, and all frames written before the task runs leave in one packet. If no caller
//! waits for the answers ([`Urgency::Soon`]), the task waits up to a millisecond for more frames,
//! because a packet costs both sides far more than a frame in it.

use std::mem;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use bytes::BytesMut;
use tokio::io::{AsyncWrite, AsyncWriteExt};
use tokio::sync::Notify;
use tokio::time::timeout;

/// A buffer that has grown larger is freed after sending.
const KEPT_BYTES: usize = 1 << 20;
/// How long frames that are not urgent wait for others; the runtime rounds this up to its next
/// tick.
const MOMENT: Duration = Duration::from_millis(1);
/// With this many bytes, the task does not wait for more.
const FULL_BYTES: usize = 64 << 10;

/// How urgent a frame is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Urgency {
    /// Sent at the end of this turn of the event loop, because a caller waits for the answer.
    Now,
    /// Sent within a millisecond, together with frames written until then.
    Soon,
}

/// The send buffer of one connection. `T` is state that callers keep under the same lock.
pub(super) struct Outbox<T> {
    // A blocking lock, held to write a frame or to take them all, never across an await.
    state: Mutex<State<T>>,
    filled: Notify,
}

/// The frames to be sent, and the callers' state.
pub(super) struct State<T> {
    pub(super) frames: BytesMut,
    /// Whether to send without waiting for more frames.
    is_urgent: bool,
    pub(super) beside: T,
}

impl<T> State<T> {
    /// Moves all frames to `leaving`, which must be empty. Returns the callers' state.
    pub(super) fn take_all(&mut self, leaving: &mut BytesMut) -> &mut T {
        mem::swap(&mut self.frames, leaving);
        &mut self.beside
    }
}

impl<T> Outbox<T> {
    pub(super) fn new(beside: T) -> Outbox<T> {
        let state = State { frames: BytesMut::new(), is_urgent: false, beside };
        Outbox { state: Mutex::new(state), filled: Notify::new() }
    }

    /// The state is valid after every statement, so a poisoned lock can be used.
    pub(super) fn lock(&self) -> MutexGuard<'_, State<T>> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Calls `put`, which writes frames or refuses to, and wakes the sending task if necessary.
    pub(super) fn put<R>(&self, haste: Urgency, put: impl FnOnce(&mut State<T>) -> R) -> R {
        let mut state = self.lock();
        let before = state.frames.len();
        let done = put(&mut state);
        let now = state.frames.len();
        if now == before {
            return done;
        }
        let was_urgent = state.is_urgent;
        state.is_urgent |= haste == Urgency::Now || now >= FULL_BYTES;
        let is_news = before == 0 || state.is_urgent != was_urgent;
        drop(state);
        if is_news {
            self.filled.notify_one();
        }
        done
    }

    /// Sends frames until the connection breaks. `take` moves the next ones to an empty buffer, and its
    /// result is dropped after they were sent.
    pub(super) async fn send<R>(
        &self,
        mut socket: impl AsyncWrite + Unpin,
        take: impl Fn(&mut State<T>, &mut BytesMut) -> R,
    ) -> std::io::Error {
        let mut leaving = BytesMut::new();
        loop {
            self.filled.notified().await;
            let (is_empty, is_urgent) = {
                let state = self.lock();
                (state.frames.is_empty(), state.is_urgent)
            };
            if is_empty {
                // A second wake-up, for frames that have been sent already.
                continue;
            }
            if !is_urgent {
                // The result does not matter: there is an urgent frame, or the time is over.
                let _ = timeout(MOMENT, self.filled.notified()).await;
            }
            // Polls the other sockets once, so that requests which have just arrived share this packet.
            tokio::task::yield_now().await;
            let with_them = {
                let state = &mut *self.lock();
                let with_them = take(state, &mut leaving);
                state.is_urgent = !state.frames.is_empty();
                if state.is_urgent {
                    self.filled.notify_one();
                }
                with_them
            };
            if let Err(error) = socket.write_all(&leaving).await {
                return error;
            }
            if let Err(error) = socket.flush().await {
                return error;
            }
            drop(with_them);
            leaving.clear();
            if leaving.capacity() > KEPT_BYTES {
                leaving = BytesMut::new();
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::AsyncReadExt;
    use tokio::time::{Instant, sleep};

    use super::*;

    #[tokio::test]
    async fn what_is_written_by_then_leaves_together_and_nothing_is_forgotten() {
        let outbox = Outbox::new(0);
        let (ours, mut theirs) = tokio::io::duplex(64);
        let write = |text: &[u8]| {
            outbox.put(Urgency::Now, |state| {
                state.frames.extend_from_slice(text);
                state.beside += 1;
            });
        };
        let talk = async {
            let mut come = [0; 6];
            for round in [&b"abcdef"[..], b"ghijkl"] {
                round.chunks(2).for_each(write);
                timeout(Duration::from_secs(10), theirs.read_exact(&mut come))
                    .await
                    .unwrap()
                    .unwrap();
                assert_eq!(come, round);
                assert_eq!(outbox.lock().beside, 0, "all three frames must be taken together");
            }
        };
        tokio::select! {
            error = outbox.send(ours, |state, leaving| assert_eq!(mem::take(state.take_all(leaving)), 3)) => panic!("{error}"),
            () = talk => {}
        }
    }

    /// Writes frames with the given pauses before them, texts and urgencies. Returns the packets,
    /// with the time in milliseconds at which each was sent.
    async fn packets(frames: &[(u64, &'static str, Urgency)]) -> Vec<(u128, String)> {
        let outbox = Outbox::new(());
        let (ours, mut theirs) = tokio::io::duplex(1 << 20);
        let start = Instant::now();
        let make = async {
            for &(after, frame, haste) in frames {
                sleep(Duration::from_millis(after)).await;
                outbox.put(haste, |state| state.frames.extend_from_slice(frame.as_bytes()));
            }
            sleep(Duration::from_secs(1)).await;
        };
        let mut packets = Vec::new();
        let receive = async {
            let mut come = [0; 100];
            while let Ok(bytes) = theirs.read(&mut come).await {
                let packet = String::from_utf8_lossy(&come[..bytes]).into_owned();
                packets.push((start.elapsed().as_millis(), packet));
            }
        };
        tokio::select! {
            error = outbox.send(ours, |state, leaving| *state.take_all(leaving)) => panic!("{error}"),
            () = receive => panic!("the connection stays open"),
            () = make => {}
        }
        packets
    }

    #[tokio::test(start_paused = true)]
    async fn who_is_in_no_haste_waits_for_others_a_moment_at_most() {
        use Urgency::{Now, Soon};
        let alone = packets(&[(0, "a", Soon), (100, "b", Soon), (0, "c", Soon)]).await;
        let [(first, a), (second, bc)] = &alone[..] else { panic!("{alone:?}") };
        assert_eq!((&a[..], &bc[..]), ("a", "bc"));
        assert!((1..5).contains(first) && (101..105).contains(second), "{alone:?}");
        let hurried =
            packets(&[(10, "a", Now), (10, "b", Soon), (0, "c", Now), (10, "d", Now)]).await;
        let expected = [(10, "a"), (20, "bc"), (30, "d")].map(|(at, it)| (at, it.to_owned()));
        assert_eq!(hurried, expected);
    }

    #[tokio::test]
    async fn a_broken_connection_ends_it() {
        let outbox = Outbox::new(());
        let (ours, theirs) = tokio::io::duplex(64);
        drop(theirs);
        outbox.put(Urgency::Now, |state| state.frames.extend_from_slice(b"a"));
        let ended = timeout(
            Duration::from_secs(10),
            outbox.send(ours, |state, leaving| *state.take_all(leaving)),
        )
        .await;
        assert_eq!(ended.map(|error| error.kind()), Ok(std::io::ErrorKind::BrokenPipe));
    }
}
