//! The RESP client that runs and benchmarks share: queued requests, and their replies in order.

use std::io::{self, ErrorKind};
use std::pin::pin;
use std::task::{Context, Poll, ready};

use bytes::BytesMut;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio_util::codec::Decoder as _;

use crate::{Endpoint, Reply, ReplyDecoder, Stream, encode_request};

/// Room for each read from the socket.
const READ_BYTES: usize = 16 << 10;

/// A pipelined RESP connection without timeouts. After an error it is unusable.
pub struct RespStream {
    stream: Stream,
    unsent: BytesMut,
    received: BytesMut,
    decoder: ReplyDecoder,
    unanswered: usize,
}

impl RespStream {
    /// Connects to `server`, with its TLS settings and password.
    pub async fn connect(server: &Endpoint) -> io::Result<RespStream> {
        let stream = server.connect().await?;
        let (unsent, received, decoder, unanswered) = Default::default();
        Ok(RespStream { stream, unsent, received, decoder, unanswered })
    }

    /// Queues a request. It is sent while a reply is awaited.
    pub fn queue(&mut self, arguments: &[impl AsRef<[u8]>]) {
        encode_request(arguments, &mut self.unsent);
        self.unanswered += 1;
    }

    /// Returns the next reply. A protocol violation is [`ErrorKind::InvalidData`].
    ///
    /// *Requires* a request without a reply.
    pub async fn reply(&mut self) -> io::Result<Reply> {
        std::future::poll_fn(|context| self.poll_reply(context)).await
    }

    /// Sends queued requests and polls for the next reply, as [`RespStream::reply`] does.
    #[inline]
    pub fn poll_reply(&mut self, context: &mut Context<'_>) -> Poll<io::Result<Reply>> {
        let invalid = |why: String| io::Error::new(ErrorKind::InvalidData, why);
        loop {
            let decoded = self.decoder.decode(&mut self.received);
            if let Some(reply) = decoded.map_err(|error| invalid(error.to_string()))? {
                self.unanswered -= 1;
                if self.unanswered == 0 && !self.received.is_empty() {
                    return Poll::Ready(Err(invalid("more replies than requests".into())));
                }
                return Poll::Ready(Ok(reply));
            }
            // Reading goes on while the socket takes no more, because the server may wait for that.
            let _ = pin!(self.stream.write_all_buf(&mut self.unsent)).poll(context)?;
            let _ = pin!(self.stream.flush()).poll(context)?;
            self.received.reserve(READ_BYTES);
            if ready!(pin!(self.stream.read_buf(&mut self.received)).poll(context))? == 0 {
                let closed = "the server closed the connection";
                return Poll::Ready(Err(io::Error::new(ErrorKind::UnexpectedEof, closed)));
            }
        }
    }

    /// Whether the server has closed the connection, or has sent something unasked, as some do before that.
    pub fn is_closed(&mut self, context: &mut Context<'_>) -> bool {
        self.received.reserve(READ_BYTES);
        pin!(self.stream.read_buf(&mut self.received)).poll(context).is_ready()
    }

    /// Returns how many queued bytes the socket has not accepted yet.
    pub(crate) fn unsent_bytes(&self) -> usize {
        self.unsent.len()
    }
}
