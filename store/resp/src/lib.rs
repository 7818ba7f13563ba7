//! RESP2 and RESP3, the protocol between clients and nodes, and the connections that carry it.
//!
//! A request is a flat array of byte strings, so its parser is a loop without recursion. Replies
//! may nest; their parser has its own stack, limited by [`Limits::depth`]. Both parsers keep their
//! progress, so that bytes that arrive one by one are not parsed again.
//!
//! Data flow in a node: `bytes -RequestDecoder-> Arguments -command::parse-> Command … Reply
//! -encode-> bytes`, and in a client: `encode_request -> bytes … bytes -ReplyDecoder-> Reply`.
//! Source: Redis serialization protocol specification (RESP2, RESP3), and the behaviour of Redis 7
//! where that is unclear.
//! Departure: every length has a limit, and the CRLF after a bulk string is checked.

use std::borrow::Cow;

use bytes::Bytes;

mod address;
pub mod connection;
mod encode;
mod endpoint;
mod inline;
mod line;
mod reply;
mod request;
mod request_error;
mod resp_stream;
mod stream;
pub mod tls;

pub use address::Address;
pub use encode::encode_request;
pub use endpoint::{BlockingStream, ConnectOptions, Endpoint};
pub use reply::ReplyDecoder;
pub use request::{Arguments, RequestDecoder};
pub use request_error::RequestError;
pub use resp_stream::RespStream;
pub use stream::Stream;

/// A reply, independent of the protocol version in which it is written.
#[derive(Clone, Debug, PartialEq)]
pub enum Reply {
    /// `+OK` and similar.
    Simple(Cow<'static, str>),
    /// `-WORD message`: the first word says whether the error is definite.
    Error(String),
    /// `:1`.
    Integer(i64),
    /// `$3 abc`.
    Bulk(Bytes),
    /// No value: `$-1`, in RESP3 `_`.
    Nil,
    /// `*2 …`.
    Array(Vec<Reply>),
    /// Key-value pairs: a flat array in RESP2, `%1 …` in RESP3.
    Map(Vec<(Reply, Reply)>),
}

impl Reply {
    /// `+OK`.
    pub const OK: Reply = Reply::Simple(Cow::Borrowed("OK"));

    /// A bulk string with a copy of `bytes`.
    pub fn bulk(bytes: impl AsRef<[u8]>) -> Reply {
        Reply::Bulk(Bytes::copy_from_slice(bytes.as_ref()))
    }
}

/// The protocol version of a connection; initially RESP2.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Protocol {
    /// The version that every client supports.
    #[default]
    Resp2,
    /// Chosen by `HELLO 3`: adds nil and maps.
    Resp3,
}

/// Limits on the memory that a peer can make this process use.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// The maximum number of arguments in a request, or of elements in one aggregate of a reply.
    pub elements: usize,
    /// The maximum length of one bulk string in bytes.
    pub bulk_bytes: usize,
    /// The maximum length of a whole request or reply in bytes, including headers.
    pub total_bytes: usize,
    /// The maximum nesting depth of a reply.
    pub depth: usize,
}

impl Default for Limits {
    fn default() -> Limits {
        Limits { elements: 64 * 1024, bulk_bytes: 8 << 20, total_bytes: 64 << 20, depth: 16 }
    }
}

/// The bytes are not valid RESP, or exceed a limit; the rest of the stream cannot be parsed.
#[derive(Debug, thiserror::Error)]
pub enum ProtocolError {
    /// The error, with the message of Redis where there is one.
    #[error("Protocol error: {0}")]
    Malformed(String),
    /// The transport failed.
    #[error(transparent)]
    Io(#[from] std::io::Error),
}

impl ProtocolError {
    fn malformed(message: impl Into<String>) -> ProtocolError {
        ProtocolError::Malformed(message.into())
    }
}
