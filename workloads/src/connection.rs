//! A RESP connection to one node that carries one request or pipeline at a time, with a timeout.
//!
//! With a single outstanding request, a reply always belongs to the request before it, *unless* an
//! earlier reply is still on its way. So after a missing reply the connection refuses all further
//! requests, and its owner must open another.
//!
//! The harness must never be slower than the store it measures, so two costs are avoided. Buffers
//! live as long as the connection. And there is a single timer, because setting one for each
//! request would be expensive. The timer is reset only when it fires before the deadline of the
//! current request: about once per timeout, not once per request.

use std::io::ErrorKind;
use std::net::SocketAddr;
use std::pin::Pin;
use std::time::Duration;

use bytes::BytesMut;
use store::client::resp::{Reply, ReplyDecoder, encode_request};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::{Instant, Sleep};
use tokio_util::codec::Decoder;

use crate::trouble::Trouble;

/// A connection to one node.
pub struct Connection {
    stream: TcpStream,
    decoder: ReplyDecoder,
    request: BytesMut,
    reply: BytesMut,
    timeout: Duration,
    /// A timer that fires at or before the deadline of any request; pinned once for the life of the
    /// connection.
    sleeper: Pin<Box<Sleep>>,
    broken: bool,
}

impl Connection {
    /// Connects within `timeout`, which then also limits each request.
    pub async fn open(address: SocketAddr, timeout: Duration) -> std::io::Result<Connection> {
        let stream = tokio::time::timeout(timeout, TcpStream::connect(address)).await??;
        stream.set_nodelay(true)?;
        Ok(Connection {
            stream,
            decoder: ReplyDecoder::default(),
            request: BytesMut::with_capacity(512),
            reply: BytesMut::with_capacity(4096),
            timeout,
            sleeper: Box::pin(tokio::time::sleep(timeout)),
            broken: false,
        })
    }

    /// Whether the connection can carry another request.
    pub fn is_usable(&self) -> bool {
        !self.broken
    }

    /// Refuses all further requests, because the last reply was impossible for its request.
    pub fn give_up(&mut self) {
        self.broken = true;
    }

    /// Sends a request and returns its reply. An error reply is returned as [`Trouble::Refused`].
    pub async fn request(&mut self, arguments: &[impl AsRef<[u8]>]) -> Result<Reply, Trouble> {
        if self.broken {
            return Err(Trouble::Unsent(ErrorKind::NotConnected));
        }
        self.request.clear();
        encode_request(arguments, &mut self.request);
        // If this future is dropped before the reply arrives, that reply must not answer the next
        // request.
        self.broken = true;
        let reply = self.exchange().await;
        self.broken = reply.as_ref().is_err_and(|trouble| !trouble.can_continue());
        reply
    }

    /// Sends several requests at once, and returns their replies, error replies included.
    pub async fn pipeline(&mut self, requests: &[Vec<String>]) -> Result<Vec<Reply>, Trouble> {
        if std::mem::replace(&mut self.broken, true) {
            return Err(Trouble::Unsent(ErrorKind::NotConnected));
        }
        let Connection { stream, decoder, request, reply, timeout, .. } = self;
        request.clear();
        for arguments in requests {
            encode_request(arguments, request);
        }
        let exchange = async {
            send(stream, request, &mut false).await?;
            let mut replies = Vec::new();
            for _ in requests {
                replies.push(next_reply(stream, decoder, reply).await?);
            }
            ensure_empty(reply).map(|()| replies)
        };
        let replies =
            tokio::time::timeout(*timeout, exchange).await.unwrap_or(Err(Trouble::Timeout));
        self.broken = replies.is_err();
        replies
    }

    async fn exchange(&mut self) -> Result<Reply, Trouble> {
        let deadline = Instant::now() + self.timeout;
        let Connection { stream, decoder, request, reply, sleeper, .. } = self;
        let mut sent = false;
        let mut answer = std::pin::pin!(async {
            send(stream, request, &mut sent).await?;
            let answer = next_reply(stream, decoder, reply).await?;
            ensure_empty(reply)?;
            match answer {
                Reply::Error(text) => Err(Trouble::Refused(text)),
                answer => Ok(answer),
            }
        });
        loop {
            tokio::select! {
                biased;
                answer = &mut answer => return answer,
                () = sleeper.as_mut() => {
                    if Instant::now() >= deadline {
                        // Bytes that the socket buffer has accepted may still be delivered.
                        return Err(Trouble::Timeout);
                    }
                    sleeper.as_mut().reset(deadline);
                }
            }
        }
    }
}

/// Sends the whole request. Sets `sent` as soon as the connection has accepted one byte.
async fn send(
    stream: &mut TcpStream,
    request: &mut BytesMut,
    sent: &mut bool,
) -> Result<(), Trouble> {
    while !request.is_empty() {
        match stream.write_buf(request).await {
            Ok(taken) if taken > 0 => *sent = true,
            Ok(_) => return Err(unless_sent(*sent, ErrorKind::WriteZero)),
            Err(error) => return Err(unless_sent(*sent, error.kind())),
        }
    }
    Ok(())
}

fn unless_sent(sent: bool, kind: ErrorKind) -> Trouble {
    if sent { Trouble::Lost(kind) } else { Trouble::Unsent(kind) }
}

/// Returns an error if bytes follow the last reply, because they belong to no request.
fn ensure_empty(buffer: &BytesMut) -> Result<(), Trouble> {
    match buffer.len() {
        0 => Ok(()),
        bytes => Err(Trouble::Garbled(format!("{bytes} bytes after it"))),
    }
}

/// Reads until the next reply is complete.
async fn next_reply(
    stream: &mut TcpStream,
    decoder: &mut ReplyDecoder,
    buffer: &mut BytesMut,
) -> Result<Reply, Trouble> {
    loop {
        match decoder.decode(buffer) {
            Ok(Some(reply)) => return Ok(reply),
            Ok(None) => {}
            Err(error) => return Err(Trouble::Garbled(error.to_string())),
        }
        match stream.read_buf(buffer).await {
            Ok(0) => return Err(Trouble::Lost(ErrorKind::UnexpectedEof)),
            Ok(_) => {}
            Err(error) => return Err(Trouble::Lost(error.kind())),
        }
    }
}
