//! A pipeline for clients whose requests are futures.

use std::io;
use std::task::{Context, Poll};

use bytes::Bytes;
use futures_util::StreamExt as _;
use futures_util::future::LocalBoxFuture;
use futures_util::stream::FuturesUnordered;

use super::{Pipeline, Records, Request, Response};

pub(super) enum Call {
    Get { key: Bytes },
    Put { key: Bytes, value: Bytes },
    CompareAndSet { key: Bytes, value: Bytes },
    Scan { first: Bytes, end: Bytes, count: usize },
}

struct Calls<F> {
    call: F,
    is_closed: Box<dyn Fn() -> bool>,
    in_flight: FuturesUnordered<LocalBoxFuture<'static, io::Result<(usize, Response)>>>,
}

/// Returns the pipeline that carries out each request with `call`, whose errors are those of the connection.
pub(super) fn calls<R>(
    call: impl Fn(Call) -> R + 'static,
    is_closed: Box<dyn Fn() -> bool>,
) -> Box<dyn Pipeline>
where
    R: Future<Output = io::Result<Response>> + 'static,
{
    Box::new(Calls { call, is_closed, in_flight: FuturesUnordered::new() })
}

impl<F, R> Pipeline for Calls<F>
where
    F: Fn(Call) -> R,
    R: Future<Output = io::Result<Response>> + 'static,
{
    fn send(&mut self, ticket: usize, request: Request, records: &mut Records) {
        let response = (self.call)(match request {
            Request::Get(record) => Call::Get { key: records.owned_key(record) },
            Request::Put(record) => {
                Call::Put { key: records.owned_key(record), value: records.value() }
            }
            Request::CompareAndSet(record) => {
                Call::CompareAndSet { key: records.owned_key(record), value: records.value() }
            }
            Request::Scan { first, end } => Call::Scan {
                first: records.owned_key(first),
                end: records.owned_key(end),
                count: (end - first) as usize,
            },
        });
        self.in_flight.push(Box::pin(async move { Ok((ticket, response.await?)) }));
    }

    fn is_closed(&mut self, _: &mut Context<'_>) -> bool {
        (self.is_closed)()
    }

    fn poll_response(&mut self, context: &mut Context<'_>) -> Poll<io::Result<(usize, Response)>> {
        self.in_flight.poll_next_unpin(context).map(|it| it.expect("a request has no response yet"))
    }
}
