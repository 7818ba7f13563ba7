//! Unary and streaming gRPC calls on one HTTP/2 connection.
//!
//! ```text
//! HEADERS :path /service/method, content-type application/grpc, te trailers
//! DATA    0 (not compressed), length (4 bytes, big endian), message
//! HEADERS grpc-status 0
//! ```
//!
//! Source: "gRPC over HTTP2", `doc/PROTOCOL-HTTP2.md` of grpc/grpc.

use std::net::SocketAddr;

use bytes::{Buf as _, BufMut as _, Bytes, BytesMut};
use h2::client::SendRequest;
use h2::{RecvStream, client};
use http::{HeaderMap, Request};
use prost::Message;
use tokio::net::TcpStream;

const PREFIX_BYTES: usize = 5;
const STATUS: &str = "grpc-status";

/// Why a call has no reply.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum CallError {
    /// Nothing of the request was sent.
    #[error("not sent: {0}")]
    Unsent(String),
    /// The server replied with an error.
    #[error("status {code}: {message}")]
    Refused {
        /// The status of gRPC, such as 14 for "unavailable".
        code: u32,
        message: String,
    },
    /// The connection failed after the request was sent.
    #[error("connection lost: {0}")]
    Lost(String),
    /// The reply is not what the protocol allows.
    #[error("unexpected reply: {0}")]
    Garbled(String),
}

impl CallError {
    /// Whether the call lacked a token, or its token is no longer valid.
    pub(crate) fn needs_login(&self) -> bool {
        let causes = ["user name is empty", "invalid auth token", "revision of auth store is old"];
        matches!(self, CallError::Refused { message, .. } if causes.iter().any(|it| message.contains(it)))
    }
}

type Result<T> = std::result::Result<T, CallError>;

#[expect(clippy::needless_pass_by_value, reason = "the signature that `map_err` needs")]
fn unsent(error: impl ToString) -> CallError {
    CallError::Unsent(error.to_string())
}

#[expect(clippy::needless_pass_by_value, reason = "the signature that `map_err` needs")]
fn lost(error: impl ToString) -> CallError {
    CallError::Lost(error.to_string())
}

#[expect(clippy::needless_pass_by_value, reason = "the signature that `map_err` needs")]
fn garbled(error: impl ToString) -> CallError {
    CallError::Garbled(error.to_string())
}

#[derive(Clone)]
pub(super) struct Grpc {
    requests: SendRequest<Bytes>,
    address: SocketAddr,
    /// The token of a login, which each call carries.
    pub(super) token: Option<String>,
}

impl Grpc {
    pub(super) async fn connect(address: SocketAddr) -> Result<Grpc> {
        let stream = TcpStream::connect(address).await.map_err(unsent)?;
        stream.set_nodelay(true).map_err(unsent)?;
        let (requests, connection) = client::handshake(stream).await.map_err(unsent)?;
        // The task ends when `requests` is dropped. Its errors are also returned by the calls.
        tokio::spawn(async { drop(connection.await) });
        Ok(Grpc { requests, address, token: None })
    }

    pub(super) async fn call<A: Message + Default>(
        &mut self,
        method: &str,
        query: &impl Message,
    ) -> Result<A> {
        let bytes = self.exchange(method, framed(query)).await?;
        A::decode(unframed(bytes)?).map_err(garbled)
    }

    /// Calls a streaming method with `queries`. Dropping the stream cancels the call.
    pub(super) async fn open_stream(
        &mut self,
        method: &str,
        queries: &[impl Message],
    ) -> Result<Stream> {
        let (response, requests) =
            self.send(method, queries.iter().flat_map(framed).collect(), false).await?;
        Ok(Stream { _requests: requests, body: response.into_body(), buffer: BytesMut::new() })
    }

    async fn send(
        &mut self,
        method: &str,
        message: Bytes,
        is_last: bool,
    ) -> Result<(http::Response<RecvStream>, h2::SendStream<Bytes>)> {
        let mut request = Request::post(format!("http://{}{method}", self.address));
        if let Some(token) = &self.token {
            request = request.header("token", token);
        }
        let request = request
            .header("content-type", "application/grpc")
            .header("te", "trailers")
            .body(())
            .map_err(unsent)?;
        let mut requests = self.requests.clone().ready().await.map_err(unsent)?;
        let (response, mut stream) = requests.send_request(request, false).map_err(unsent)?;
        stream.send_data(message, is_last).map_err(lost)?;
        let response = response.await.map_err(lost)?;
        if response.status() != 200 {
            return Err(garbled(format!("HTTP status {}", response.status())));
        }
        Ok((response, stream))
    }

    async fn exchange(&mut self, method: &str, message: Bytes) -> Result<Bytes> {
        let (response, _requests) = self.send(method, message, true).await?;
        let (head, mut body) = response.into_parts();
        let message = collect(&mut body).await?;
        let trailers = body.trailers().await.map_err(lost)?;
        // A reply without a message has its trailers in place of the headers.
        succeeded(trailers.as_ref().unwrap_or(&head.headers))?;
        Ok(message)
    }
}

pub(super) struct Stream {
    _requests: h2::SendStream<Bytes>,
    body: RecvStream,
    buffer: BytesMut,
}

impl Stream {
    /// Waits for the next reply. The end of the stream is an error.
    pub(super) async fn next<A: Message + Default>(&mut self) -> Result<A> {
        loop {
            let length =
                self.buffer.get(1..PREFIX_BYTES).map(|mut it| PREFIX_BYTES + it.get_u32() as usize);
            if let Some(length) = length.filter(|it| *it <= self.buffer.len()) {
                return A::decode(unframed(self.buffer.split_to(length).freeze())?)
                    .map_err(garbled);
            }
            let data =
                self.body.data().await.ok_or_else(|| lost("the stream ended"))?.map_err(lost)?;
            self.body.flow_control().release_capacity(data.len()).map_err(lost)?;
            self.buffer.extend_from_slice(&data);
        }
    }
}

async fn collect(body: &mut RecvStream) -> Result<Bytes> {
    let mut whole = BytesMut::new();
    while let Some(data) = body.data().await {
        let data = data.map_err(lost)?;
        body.flow_control().release_capacity(data.len()).map_err(lost)?;
        whole.extend_from_slice(&data);
    }
    Ok(whole.freeze())
}

fn framed(message: &impl Message) -> Bytes {
    let length = message.encoded_len();
    let mut frame = BytesMut::with_capacity(PREFIX_BYTES + length);
    frame.put_u8(0);
    frame.put_u32(length as u32);
    message.encode(&mut frame).expect("writing to a buffer in memory cannot fail");
    frame.freeze()
}

/// Returns the single message in `frame`.
fn unframed(mut frame: Bytes) -> Result<Bytes> {
    if frame.len() < PREFIX_BYTES {
        return Err(garbled("no message"));
    }
    if frame.get_u8() != 0 {
        return Err(garbled("compressed, although that was not requested"));
    }
    let length = frame.get_u32() as usize;
    if frame.len() != length {
        return Err(garbled(format!(
            "a message of {} bytes declares a length of {length}",
            frame.len()
        )));
    }
    Ok(frame)
}

fn succeeded(trailers: &HeaderMap) -> Result<()> {
    let text = |name| trailers.get(name).and_then(|value| value.to_str().ok());
    let code = text(STATUS).and_then(|code| code.parse().ok());
    match code.ok_or_else(|| garbled("no status"))? {
        0 => Ok(()),
        code => {
            let message = text("grpc-message").unwrap_or_default().to_owned();
            Err(CallError::Refused { code, message })
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::messages::RangeRequest;
    use super::*;

    #[test]
    fn a_message_comes_out_of_its_frame_as_it_went_in() {
        let message = RangeRequest { key: Bytes::from_static(b"k"), ..RangeRequest::default() };
        let frame = framed(&message);
        assert_eq!(&frame[..], b"\0\0\0\0\x03\x0a\x01k");
        assert_eq!(RangeRequest::decode(unframed(frame).unwrap()).unwrap(), message);
    }

    #[test]
    fn a_frame_that_says_something_else_is_refused() {
        for wrong in [&b""[..], b"\0\0\0\0", b"\x01\0\0\0\0", b"\0\0\0\0\x02a", b"\0\0\0\0\0a"] {
            assert!(unframed(Bytes::from_static(wrong)).is_err(), "{wrong:?}");
        }
    }

    #[test]
    fn only_status_0_is_success() {
        let mut trailers = HeaderMap::new();
        assert!(succeeded(&trailers).is_err());
        trailers.insert(STATUS, "0".parse().unwrap());
        assert!(succeeded(&trailers).is_ok());
        trailers.insert(STATUS, "14".parse().unwrap());
        trailers.insert("grpc-message", "no leader".parse().unwrap());
        assert_eq!(succeeded(&trailers).unwrap_err().to_string(), "status 14: no leader");
    }
}
