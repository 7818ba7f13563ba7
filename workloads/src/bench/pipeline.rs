//! A connection that carries many requests at once.

use std::io;
use std::task::{Context, Poll};

use super::Records;

/// A request, with the numbers of its records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Request {
    /// Reads a record.
    Get(u64),
    /// Writes a new value to a record, whether or not it exists.
    Put(u64),
    /// Reads consecutive records.
    Scan {
        /// The first record.
        first: u64,
        /// The record after the last.
        end: u64,
    },
    /// Reads a record, and writes a new value if it still has that one. A mismatch is an answer too.
    CompareAndSet(u64),
}

/// How a request ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Response {
    /// It succeeded.
    Done,
    /// A read succeeded, but lacked a record.
    Missing,
    /// A compare-and-set found another value.
    Mismatch,
    /// It failed with this message.
    Failed(String),
}

/// A connection to one server. It is polled, so that one task can drive many of them without a queue in between.
pub trait Pipeline {
    /// Queues a request, which the next poll sends. Its response will have the same `ticket`.
    fn send(&mut self, ticket: usize, request: Request, records: &mut Records);

    /// Returns the next response with its ticket. After an error the connection is unusable.
    ///
    /// *Requires* a request without a response.
    fn poll_response(&mut self, context: &mut Context<'_>) -> Poll<io::Result<(usize, Response)>>;

    /// Whether the server is known to have closed the connection. *Requires* that no request is in flight.
    fn is_closed(&mut self, _context: &mut Context<'_>) -> bool {
        false
    }
}

impl Response {
    pub(super) fn found(is_complete: bool) -> Response {
        if is_complete { Response::Done } else { Response::Missing }
    }
}
