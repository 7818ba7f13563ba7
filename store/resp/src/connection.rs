//! A RESP connection to one node that carries one request or pipeline at a time, with a timeout.
//!
//! With a single outstanding request, a reply always belongs to the request before it, *unless* an
//! earlier reply is still on its way. So after a missing reply the connection refuses all further
//! requests, and its owner must open another.
//!
//! Requests may be [queued ahead](Connection::queue_ahead) of the calls that wait for their replies. Each such call
//! is compared with the oldest queued request, so it cannot get the reply to another one.
//!
//! The harness must never be slower than the store it measures, so two costs are avoided. Buffers
//! live as long as the connection. And there is a single timer, because setting one for each
//! request would be expensive. The timer is reset only when it fires before the deadline of the
//! current request: about once per timeout, not once per request.

use std::io::ErrorKind;
use std::net::SocketAddr;
use std::pin::Pin;
use std::time::Duration;

use bytes::{Buf as _, BytesMut};
use tokio::time::{Instant, Sleep};

use crate::{Endpoint, Reply, RequestError, RespStream, encode_request};

/// A connection to one node.
pub struct Connection {
    stream: RespStream,
    timeout: Duration,
    /// A timer that fires at or before the deadline of any request; pinned once for the life of the
    /// connection.
    sleeper: Pin<Box<Sleep>>,
    broken: bool,
    /// The encoded requests that were queued ahead, and whose replies no call has waited for yet.
    ahead: BytesMut,
    /// The encoding of the current request, for the comparison with `ahead`.
    encoded: BytesMut,
}

impl Connection {
    /// Connects within `timeout`, which then also limits each request.
    pub async fn open(address: SocketAddr, timeout: Duration) -> std::io::Result<Connection> {
        Connection::open_to(&address.into(), timeout).await
    }

    /// [`Connection::open`] with the TLS settings and the password of `server`.
    pub async fn open_to(server: &Endpoint, timeout: Duration) -> std::io::Result<Connection> {
        let stream = tokio::time::timeout(timeout, RespStream::connect(server)).await??;
        Ok(Connection {
            stream,
            timeout,
            sleeper: Box::pin(tokio::time::sleep(timeout)),
            broken: false,
            ahead: BytesMut::new(),
            encoded: BytesMut::new(),
        })
    }

    /// Whether the connection can carry another request.
    pub fn is_usable(&self) -> bool {
        !self.broken
    }

    /// Refuses all further requests, because the last reply was impossible for its request.
    pub fn mark_unusable(&mut self) {
        self.broken = true;
    }

    /// Queues a request, which the next call sends. The following calls must repeat the queued requests in order, and
    /// then only wait for their replies, each with the full timeout. Any other request breaks the connection.
    pub fn queue_ahead(&mut self, arguments: &[impl AsRef<[u8]>]) {
        encode_request(arguments, &mut self.ahead);
        self.stream.queue(arguments);
    }

    /// Removes the oldest request that was queued ahead. *Returns* false if it is not this one.
    fn take_queued(&mut self, arguments: &[impl AsRef<[u8]>]) -> bool {
        self.encoded.clear();
        encode_request(arguments, &mut self.encoded);
        let is_next = self.ahead.starts_with(&self.encoded);
        if is_next {
            self.ahead.advance(self.encoded.len());
        }
        is_next
    }

    /// Sends a request and returns its reply. An error reply is returned as [`RequestError::Refused`].
    pub async fn request(&mut self, arguments: &[impl AsRef<[u8]>]) -> Result<Reply, RequestError> {
        let mut reply = Reply::Nil;
        self.exchange(&[arguments], |it| reply = it).await?;
        if let Reply::Error(text) = reply { Err(RequestError::Refused(text)) } else { Ok(reply) }
    }

    /// Sends several requests at once, and returns their replies, error replies included.
    pub async fn pipeline(&mut self, requests: &[Vec<String>]) -> Result<Vec<Reply>, RequestError> {
        let mut replies = Vec::new();
        self.exchange(requests, |it| replies.push(it)).await?;
        Ok(replies)
    }

    async fn exchange<A: AsRef<[u8]>>(
        &mut self,
        requests: &[impl AsRef<[A]>],
        mut receive: impl FnMut(Reply),
    ) -> Result<(), RequestError> {
        // If this future fails or is dropped, a late reply must not answer the next request.
        if std::mem::replace(&mut self.broken, true) {
            return Err(RequestError::Unsent(ErrorKind::NotConnected));
        }
        let was_queued = !self.ahead.is_empty();
        if !was_queued {
            for request in requests {
                self.stream.queue(request.as_ref());
            }
        } else if !requests.iter().all(|request| self.take_queued(request.as_ref())) {
            return Err(RequestError::Unsent(ErrorKind::InvalidInput));
        }
        let (deadline, queued) = (Instant::now() + self.timeout, self.stream.unsent_bytes());
        for _ in requests {
            let reply = self.reply_before(deadline).await.ok_or(RequestError::Timeout)?;
            receive(reply.map_err(|error| match error.kind() {
                ErrorKind::InvalidData => RequestError::Garbled(error.to_string()),
                kind if !was_queued && self.stream.unsent_bytes() == queued => {
                    RequestError::Unsent(kind)
                }
                kind => RequestError::Lost(kind),
            })?);
        }
        // A server may refuse a request before it has all of it.
        self.broken = self.stream.unsent_bytes() > self.ahead.len();
        Ok(())
    }

    async fn reply_before(&mut self, deadline: Instant) -> Option<std::io::Result<Reply>> {
        loop {
            tokio::select! {
                biased;
                reply = self.stream.reply() => return Some(reply),
                () = self.sleeper.as_mut() => {
                    if Instant::now() >= deadline {
                        return None;
                    }
                    self.sleeper.as_mut().reset(deadline);
                }
            }
        }
    }
}
