//! A pipeline to Redis or the bundled store: `GET`, `SET`, and `MGET` for scans, because their keys have no order.

use std::collections::VecDeque;
use std::io;
use std::task::{Context, Poll, ready};

use bytes::Bytes;
use store::client::Endpoint;
use store::client::resp::Reply;

use super::{Pipeline, Records, Request, Response};
use crate::RespStream;

pub(super) struct RespPipeline {
    stream: RespStream,
    /// Replies have the order of their requests.
    tickets: VecDeque<usize>,
}

impl RespPipeline {
    pub(super) async fn open(server: &Endpoint) -> io::Result<RespPipeline> {
        Ok(RespPipeline { stream: RespStream::connect_to(server).await?, tickets: VecDeque::new() })
    }
}

impl Pipeline for RespPipeline {
    fn send(&mut self, ticket: usize, request: Request, records: &mut Records) {
        self.tickets.push_back(ticket);
        match request {
            Request::Get(record) => {
                self.stream.queue(&[b"GET", records.key(record)]);
            }
            Request::Put(record) => {
                let value = records.value();
                self.stream.queue(&[b"SET", records.key(record), &value]);
            }
            Request::Scan { first, end } => {
                let mut words = vec![Bytes::from_static(b"MGET")];
                words.extend((first..end).map(|record| records.owned_key(record)));
                self.stream.queue(&words);
            }
        }
    }

    fn poll_response(&mut self, context: &mut Context<'_>) -> Poll<io::Result<(usize, Response)>> {
        let reply = ready!(self.stream.poll_reply(context))?;
        let ticket = self.tickets.pop_front().expect("a request has no response yet");
        Poll::Ready(Ok((ticket, response(reply))))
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
