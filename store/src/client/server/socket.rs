//! A client's socket with its buffers, which are charged to its [`Account`] and shrink after use.
//!
//! Many clients send a whole pipeline before they read a reply. If the node stopped reading while
//! it cannot write, both would wait forever. So after a write has stalled, requests are read into a
//! backlog. They are not executed yet, because replies can be far larger than requests.

use std::collections::VecDeque;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use bytes::BytesMut;
use resp::{Arguments, Protocol, ProtocolError, Reply, RequestDecoder, Stream};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::sleep;
use tokio_util::codec::Decoder;

use super::Limits;
use super::account::Account;
use super::budget::OverBudget;
use crate::incoming::{ROOM_BYTES, make_room};

/// Replies are sent when they reach this size, so that a long pipeline does not accumulate them.
const FLUSH_BYTES: usize = 64 << 10;
/// A larger output buffer is freed once it is sent.
const IDLE_OUTPUT_BYTES: usize = 12 << 10;
/// A larger input buffer is replaced as soon as it is mostly unused, a smaller one when it is empty.
const BUSY_INPUT_BYTES: usize = 256 << 10;
/// How long a write stalls before requests are read ahead. Until then the client gets backpressure.
const READ_AHEAD_DELAY: Duration = Duration::from_millis(100);
/// How long a write may stall while the backlog is full.
const DEADLOCK_TIMEOUT: Duration = Duration::from_secs(5);

/// Why a connection ends early.
#[derive(Debug, thiserror::Error)]
pub(super) enum SocketError {
    #[error(transparent)]
    Io(#[from] io::Error),
    #[error("it needed the most memory when `limits.client-bytes` was used up")]
    OverBudget(#[from] OverBudget),
    #[error("it reads no replies, and its pipeline exceeds half of `limits.client-bytes`")]
    Deadlock,
}

/// A client's socket with its buffers.
pub(super) struct Socket {
    stream: Stream,
    decoder: RequestDecoder,
    incoming: BytesMut,
    /// The size of the allocation behind `incoming`, whose capacity omits the decoded requests.
    incoming_bytes: usize,
    /// Input that follows `incoming`, in chunks of [`ROOM_BYTES`].
    backlog: VecDeque<BytesMut>,
    backlog_bytes_max: usize,
    outgoing: BytesMut,
    /// Whether replies were dropped or are sent in part.
    is_out_of_step: bool,
    /// Memory of the connection's session, which is charged together with the buffers.
    pub(super) session_bytes: usize,
    account: Arc<Account>,
}

impl Socket {
    pub(super) fn new(stream: Stream, limits: &Limits, account: Arc<Account>) -> Socket {
        Socket {
            stream,
            decoder: RequestDecoder::new(limits.request),
            incoming: BytesMut::new(),
            incoming_bytes: 0,
            backlog: VecDeque::new(),
            backlog_bytes_max: limits.memory_bytes / 2,
            outgoing: BytesMut::new(),
            is_out_of_step: false,
            session_bytes: 0,
            account,
        }
    }

    /// Replaces the limits. *Requires* that no request is partly decoded.
    pub(super) fn set_limits(&mut self, limits: &Limits) {
        self.decoder = RequestDecoder::new(limits.request);
        self.backlog_bytes_max = limits.memory_bytes / 2;
    }

    /// The number of bytes that were read and not yet decoded to a request.
    pub(super) fn undecoded_bytes(&self) -> usize {
        self.incoming.len()
    }

    /// Waits for data; returns false if the client has disconnected or `stop` is ready.
    pub(super) async fn read(&mut self, stop: Pin<&mut impl Future>) -> Result<bool, SocketError> {
        self.shrink_input();
        if let Some(chunk) = self.backlog.pop_front() {
            self.incoming.extend_from_slice(&chunk);
            self.charge(0).await?;
            tokio::task::yield_now().await;
            return Ok(true);
        }
        make_room(&mut self.incoming);
        self.charge(0).await?;
        tokio::select! {
            biased;
            count = self.stream.read_buf(&mut self.incoming) => Ok(count? > 0),
            _ = stop => Ok(false),
            error = self.account.evicted() => Err(error.into()),
        }
    }

    fn shrink_input(&mut self) {
        let (used, allocated) = (self.incoming.len(), self.incoming_bytes);
        let kept = if used == 0 { ROOM_BYTES } else { BUSY_INPUT_BYTES.max(4 * used) };
        if allocated > kept {
            (self.incoming, self.incoming_bytes) = (BytesMut::from(&self.incoming[..]), 0);
        }
        if self.backlog.is_empty() {
            self.backlog = VecDeque::new();
        }
    }

    /// The next request, if it has arrived completely.
    pub(super) fn decode(&mut self) -> Result<Option<Arguments>, ProtocolError> {
        self.decoder.decode(&mut self.incoming)
    }

    /// Charges the buffers, and `extra_bytes` that are about to be allocated.
    pub(super) async fn charge(&mut self, extra_bytes: usize) -> Result<(), OverBudget> {
        self.incoming_bytes = self.incoming_bytes.max(self.incoming.capacity());
        let input = self.incoming_bytes + self.decoder.heap_bytes() + self.backlog_bytes();
        self.account.hold(input + self.outgoing.capacity() + self.session_bytes + extra_bytes).await
    }

    fn backlog_bytes(&self) -> usize {
        self.backlog.len() * ROOM_BYTES
    }

    /// Appends replies to the output buffer.
    pub(super) async fn push(
        &mut self,
        replies: &[Reply],
        protocol: Protocol,
    ) -> Result<(), OverBudget> {
        let bytes = replies.iter().map(Reply::encoded_bytes_max).sum();
        if self.outgoing.capacity() - self.outgoing.len() < bytes {
            self.charge(bytes).await.inspect_err(|_| self.is_out_of_step = true)?;
            self.outgoing.reserve(bytes);
        }
        for reply in replies {
            reply.encode(protocol, &mut self.outgoing);
        }
        Ok(())
    }

    pub(super) fn has_replies(&self) -> bool {
        !self.outgoing.is_empty()
    }

    pub(super) fn needs_flush(&self) -> bool {
        self.outgoing.len() >= FLUSH_BYTES
    }

    /// Sends all replies, or drops them if the client has closed: the requests that have arrived from it
    /// are still executed, and the connection ends with the last of them.
    pub(super) async fn flush(&mut self) -> Result<(), SocketError> {
        self.is_out_of_step = true;
        let mut sent = 0;
        while sent < self.outgoing.len() || self.stream.needs_flush() {
            match self.stream.try_write(&self.outgoing[sent..]) {
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                    Box::pin(self.read_ahead_until_writable()).await?;
                }
                Err(error) if is_closed_by_client(&error) => break,
                count => sent += count?,
            }
        }
        self.is_out_of_step = false;
        self.outgoing.clear();
        if self.outgoing.capacity() > IDLE_OUTPUT_BYTES {
            self.outgoing = BytesMut::new();
        }
        // `try_write` never yields, so one long pipeline could keep the thread.
        tokio::task::consume_budget().await;
        Ok(())
    }

    async fn read_ahead_until_writable(&mut self) -> Result<(), SocketError> {
        let (mut is_stalled, mut is_open) = (false, true);
        loop {
            self.charge(0).await?;
            let is_full = self.backlog_bytes() >= self.backlog_bytes_max;
            tokio::select! {
                biased;
                error = self.account.evicted() => return Err(error.into()),
                ready = self.stream.tcp().writable() => return Ok(ready?),
                () = sleep(READ_AHEAD_DELAY), if !is_stalled => is_stalled = true,
                () = sleep(DEADLOCK_TIMEOUT), if is_full => return Err(SocketError::Deadlock),
                ready = self.stream.tcp().readable(), if is_stalled && is_open && !is_full => {
                    ready?;
                    is_open = self.read_ahead()?;
                    tokio::task::consume_budget().await;
                }
            }
        }
    }

    /// Reads into the backlog; returns false at the end of the input.
    fn read_ahead(&mut self) -> io::Result<bool> {
        let unfilled = self.backlog.pop_back_if(|chunk| chunk.len() < ROOM_BYTES);
        let mut chunk = unfilled.unwrap_or_else(|| BytesMut::with_capacity(ROOM_BYTES));
        let count = self.stream.try_read_buf(&mut chunk);
        self.backlog.push_back(chunk);
        match count {
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => Ok(true),
            Err(error) if is_closed_by_client(&error) => Ok(false),
            count => Ok(count? > 0),
        }
    }

    pub(super) async fn shutdown(&mut self) -> io::Result<()> {
        self.stream.shutdown().await
    }

    /// Closes without waiting. The client gets `error` only if it would take it for the reply to a
    /// request that was not executed.
    pub(super) fn abort(mut self, error: String) {
        if !self.is_out_of_step {
            Reply::Error(error).encode(Protocol::Resp2, &mut self.outgoing);
            let _ = self.stream.try_write(&self.outgoing);
        }
    }
}

fn is_closed_by_client(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::BrokenPipe | io::ErrorKind::ConnectionReset)
}
