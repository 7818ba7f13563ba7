//! Sends HTTP `GET` requests to nodes, for health checks and metrics. Nothing here times out, so callers set a timeout.

#[cfg(test)]
mod tests;
mod tls;

use anyhow::{Context, Result, bail, ensure};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use bytes::Bytes;
use http_body_util::{BodyExt, Empty};
use hyper::body::Incoming;
use hyper::client::conn::http1;
use hyper::header::{AUTHORIZATION, CONNECTION, HOST};
use hyper::{Request, Response, StatusCode, Uri};
use hyper_util::rt::TokioIo;
use percent_encoding::{AsciiSet, CONTROLS, percent_decode_str, utf8_percent_encode};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite};
use tokio::net::TcpStream;

/// Characters that users write in a path or a query, but that must be percent-encoded in a request.
const ESCAPED: &AsciiSet = &CONTROLS.add(b' ').add(b'"').add(b'<').add(b'>').add(b'`');
const PIPE_BYTES: usize = 64 << 10;

trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}
impl<T: AsyncRead + AsyncWrite + Send + Unpin> Stream for T {}

/// A parsed `http://` or `https://` URL: where to connect, and the request to send.
pub struct Endpoint {
    host: String,
    port: u16,
    uses_tls: bool,
    request: Request<Empty<Bytes>>,
}

/// Returns the first `bytes_max` bytes of the body at `url`, or an error unless the status is 200.
pub async fn get(url: &str, bytes_max: u64) -> Result<String> {
    let body = Endpoint::parse(url)?.get(bytes_max as usize).await;
    Ok(String::from_utf8_lossy(&body.with_context(|| url.to_owned())?).into_owned())
}

impl Endpoint {
    /// Parses `url`. Its user and password, if any, are sent as basic authentication.
    pub fn parse(url: &str) -> Result<Endpoint> {
        let invalid = || format!("`{url}` is not an http:// or https:// URL");
        let escaped = utf8_percent_encode(url.trim(), ESCAPED).to_string();
        let uri: Uri = escaped.parse().with_context(invalid)?;
        let uses_tls = match uri.scheme_str() {
            Some("http") => false,
            Some("https") => true,
            _ => bail!(invalid()),
        };
        let authority = uri.authority().with_context(invalid)?;
        let (login, address) =
            authority.as_str().rsplit_once('@').unwrap_or(("", authority.as_str()));
        let port = match address[authority.host().len()..].strip_prefix(':') {
            Some(port) => port.parse().with_context(|| format!("`{url}` has an invalid port"))?,
            None if uses_tls => 443,
            None => 80,
        };
        let query = uri.query().map_or_default(|query| format!("?{query}"));
        let mut request = Request::get(format!("{}{query}", uri.path()))
            .header(HOST, address)
            .header(CONNECTION, "close");
        if !login.is_empty() {
            let login = BASE64_STANDARD.encode(percent_decode_str(login).collect::<Vec<u8>>());
            request = request.header(AUTHORIZATION, format!("Basic {login}"));
        }
        Ok(Endpoint {
            host: authority.host().trim_matches(['[', ']']).to_owned(),
            port,
            uses_tls,
            request: request.body(Empty::new()).with_context(invalid)?,
        })
    }

    async fn get(self, bytes_max: usize) -> Result<Vec<u8>> {
        let (reader, writer) = tokio::io::split(self.connect().await.context("failed to connect")?);
        // A server written in shell may omit the blank line after its headers. Append one, unless a body is to be read.
        let end_of_headers = if bytes_max == 0 { "\r\n\r\n" } else { "" };
        let mut stream = tokio::io::join(reader.chain(end_of_headers.as_bytes()), writer);
        // hyper rejects a response that arrives before its request is sent, as one from `nc -l` does. So hyper talks to
        // an in-memory pipe, which `relay` connects to the socket. `biased` polls hyper first, so it sends first.
        let (client_end, mut relay_end) = tokio::io::duplex(PIPE_BYTES);
        let relay = async move { tokio::io::copy_bidirectional(&mut relay_end, &mut stream).await };
        let (mut sender, connection) = http1::Builder::new()
            .title_case_headers(true)
            .ignore_invalid_headers_in_responses(true)
            .handshake(TokioIo::new(client_end))
            .await?;
        let response = sender.send_request(self.request);
        let transfer = async {
            // An error of the connection or the relay also fails the response, so it can be ignored here.
            let _ = tokio::join!(biased; connection, relay);
            std::future::pending().await
        };
        tokio::select! {
            body = async { read_body(response.await?, bytes_max).await } => body,
            never = transfer => never,
        }
    }

    async fn connect(&self) -> Result<Box<dyn Stream>> {
        let stream = TcpStream::connect((self.host.as_str(), self.port)).await?;
        if self.uses_tls {
            return Ok(Box::new(tls::connect(&self.host, stream).await?));
        }
        Ok(Box::new(stream))
    }
}

async fn read_body(mut response: Response<Incoming>, bytes_max: usize) -> Result<Vec<u8>> {
    ensure!(response.status() == StatusCode::OK, "{:?} {}", response.version(), response.status());
    let mut body = Vec::new();
    while body.len() < bytes_max
        && let Some(frame) = response.frame().await
    {
        body.extend_from_slice(&frame?.into_data().unwrap_or_default());
    }
    body.truncate(bytes_max);
    Ok(body)
}
