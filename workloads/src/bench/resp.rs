//! A pipeline to Redis or the bundled store: `GET`, `SET`, and `MGET` for scans, because their keys have no order.

use std::collections::VecDeque;
use std::io;
use std::net::SocketAddr;
use std::pin::pin;
use std::task::{Context, Poll, ready};

use bytes::{Bytes, BytesMut};
use store::client::resp::{Reply, ReplyDecoder, encode_request};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio_util::codec::Decoder as _;

use super::{Pipeline, Records, Request, Response};

/// Room for each read from the socket.
const READ_BYTES: usize = 16 << 10;

pub(super) struct RespPipeline {
    stream: TcpStream,
    unsent: BytesMut,
    received: BytesMut,
    decoder: ReplyDecoder,
    /// Replies have the order of their requests.
    tickets: VecDeque<usize>,
}

impl RespPipeline {
    pub(super) async fn open(server: SocketAddr) -> io::Result<RespPipeline> {
        let stream = TcpStream::connect(server).await?;
        stream.set_nodelay(true)?;
        let (unsent, received, decoder, tickets) = Default::default();
        Ok(RespPipeline { stream, unsent, received, decoder, tickets })
    }
}

impl Pipeline for RespPipeline {
    fn send(&mut self, ticket: usize, request: Request, records: &mut Records) {
        self.tickets.push_back(ticket);
        match request {
            Request::Get(record) => {
                encode_request(&[b"GET", records.key(record)], &mut self.unsent);
            }
            Request::Put(record) => {
                let value = records.value();
                encode_request(&[b"SET", records.key(record), &value], &mut self.unsent);
            }
            Request::Scan { first, end } => {
                let mut words = vec![Bytes::from_static(b"MGET")];
                words.extend((first..end).map(|record| records.owned_key(record)));
                encode_request(&words, &mut self.unsent);
            }
        }
    }

    fn poll_response(&mut self, context: &mut Context<'_>) -> Poll<io::Result<(usize, Response)>> {
        loop {
            if let Some(reply) =
                self.decoder.decode(&mut self.received).map_err(io::Error::other)?
            {
                let ticket = self.tickets.pop_front().expect("a request has no response yet");
                if self.tickets.is_empty() && !self.received.is_empty() {
                    return Poll::Ready(Err(io::Error::other("more replies than requests")));
                }
                return Poll::Ready(Ok((ticket, response(reply))));
            }
            // Reading goes on while the socket takes no more, because the server may wait for that.
            let _ = pin!(self.stream.write_all_buf(&mut self.unsent)).poll(context)?;
            self.received.reserve(READ_BYTES);
            if ready!(pin!(self.stream.read_buf(&mut self.received)).poll(context))? == 0 {
                return Poll::Ready(Err(io::Error::other("the server closed the connection")));
            }
        }
    }
}

fn response(reply: Reply) -> Response {
    match reply {
        Reply::Error(message) => Response::Failed(message),
        Reply::Nil => Response::Missing,
        Reply::Array(values) => values
            .into_iter()
            .map(response)
            .find(|it| *it != Response::Done)
            .unwrap_or(Response::Done),
        _ => Response::Done,
    }
}
