//! A pipeline to Redis or the bundled store: `GET`, `SET`, and `MGET` for scans, because their keys have no order.

use std::collections::VecDeque;
use std::io;
use std::task::{Context, Poll, ready};

use bytes::Bytes;
use resp::{Endpoint, Reply};

use super::{Pipeline, Records, Request, Response};
use crate::RespStream;

pub(super) struct RespPipeline {
    stream: RespStream,
    /// Replies have the order of their requests.
    tickets: VecDeque<(usize, Expected)>,
    waits: bool,
    /// Whether each write carries the context of a read, so that it replaces the siblings which that read returned.
    has_contexts: bool,
    /// The error of the write whose `WAIT` is answered next.
    write_error: Option<String>,
}

enum Expected {
    Response,
    /// So many values.
    Records(usize),
    /// The value that a compare-and-set replaces.
    OldValue {
        key: Bytes,
        new: Bytes,
    },
    /// A context and the siblings of a key.
    Siblings,
    /// The context that a write will carry.
    Context {
        key: Bytes,
        new: Bytes,
    },
    /// The result of a conditional write, or of a `WAIT`.
    Confirmation,
    /// The result of a write that is followed by `WAIT`.
    Unconfirmed,
}

impl RespPipeline {
    pub(super) async fn open(server: &Endpoint) -> io::Result<RespPipeline> {
        Ok(RespPipeline {
            stream: RespStream::connect(server).await?,
            tickets: VecDeque::new(),
            waits: false,
            has_contexts: false,
            write_error: None,
        })
    }

    pub(super) fn waiting(self) -> RespPipeline {
        RespPipeline { waits: true, ..self }
    }

    pub(super) fn with_contexts(self) -> RespPipeline {
        RespPipeline { has_contexts: true, ..self }
    }

    fn queue(&mut self, ticket: usize, words: &[&[u8]], expected: Expected) {
        self.stream.queue(words);
        self.tickets.push_back((ticket, expected));
    }

    fn queue_write(&mut self, ticket: usize, words: &[&[u8]], expected: Expected) {
        if !self.waits {
            return self.queue(ticket, words, expected);
        }
        self.queue(ticket, words, Expected::Unconfirmed);
        self.queue(ticket, &[b"WAIT", b"1", b"0"], Expected::Confirmation);
    }
}

impl Pipeline for RespPipeline {
    fn send(&mut self, ticket: usize, request: Request, records: &mut Records) {
        match request {
            Request::Get(record) if self.has_contexts => {
                self.queue(ticket, &[b"KV.GET", records.key(record)], Expected::Siblings);
            }
            Request::Put(record) if self.has_contexts => {
                let expected =
                    Expected::Context { key: records.owned_key(record), new: records.value() };
                self.queue(ticket, &[b"KV.GET", records.key(record)], expected);
            }
            Request::Get(record) => {
                self.queue(ticket, &[b"GET", records.key(record)], Expected::Response);
            }
            Request::CompareAndSet(record) => {
                let expected =
                    Expected::OldValue { key: records.owned_key(record), new: records.value() };
                self.queue(ticket, &[b"GET", records.key(record)], expected);
            }
            Request::Put(record) => {
                let value = records.value();
                self.queue_write(
                    ticket,
                    &[b"SET", records.key(record), &value],
                    Expected::Response,
                );
            }
            Request::Scan { first, end } => {
                let mut words = vec![Bytes::from_static(b"MGET")];
                words.extend((first..end).map(|record| records.owned_key(record)));
                self.stream.queue(&words);
                self.tickets.push_back((ticket, Expected::Records(words.len() - 1)));
            }
        }
    }

    fn is_closed(&mut self, context: &mut Context<'_>) -> bool {
        self.stream.is_closed(context)
    }

    fn poll_response(&mut self, context: &mut Context<'_>) -> Poll<io::Result<(usize, Response)>> {
        loop {
            let reply = ready!(self.stream.poll_reply(context))?;
            let (ticket, expected) =
                self.tickets.pop_front().expect("a request has no response yet");
            let ended = match (expected, reply) {
                (Expected::OldValue { key, new }, Reply::Bulk(old)) => {
                    let request: [&[u8]; 5] = [b"SET", &key, &new, b"IFEQ", &old];
                    self.queue_write(ticket, &request, Expected::Confirmation);
                    continue;
                }
                (Expected::Siblings | Expected::Context { .. }, Reply::Error(error)) => {
                    Response::Failed(error)
                }
                (Expected::Siblings, reply) => {
                    let (_, siblings) = split_versions(&reply)?;
                    Response::found(!siblings.is_empty())
                }
                (Expected::Context { key, new }, reply) => {
                    let (seen, _) = split_versions(&reply)?;
                    let request: [&[u8]; 5] = [b"KV.PUT", &key, &new, b"CONTEXT", seen];
                    self.queue(ticket, &request, Expected::Response);
                    continue;
                }
                (Expected::Unconfirmed, reply) => {
                    if let Reply::Error(error) = reply {
                        self.write_error = Some(error);
                    }
                    continue;
                }
                (Expected::Confirmation, Reply::Nil) => Response::Mismatch,
                (Expected::Records(count), Reply::Array(values)) if values.len() < count => {
                    Response::Missing
                }
                (_, reply) => response(self.write_error.take().map_or(reply, Reply::Error)),
            };
            return Poll::Ready(Ok((ticket, ended)));
        }
    }
}

fn split_versions(reply: &Reply) -> io::Result<(&[u8], &[Reply])> {
    if let Reply::Array(parts) = reply
        && let [Reply::Bulk(context), Reply::Array(siblings)] = &parts[..]
    {
        return Ok((&context[..], &siblings[..]));
    }
    Err(io::Error::new(io::ErrorKind::InvalidData, "the reply to KV.GET has no context"))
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
