//! Sends `GET` requests to one node, each on a new connection, so that a refused connection is a failed request.
//!
//! Redirects within the application are followed. No request goes to any other address than the node's.

use std::error::Error;
use std::net::SocketAddr;
use std::time::Duration;

use checker::Value;
use http::header::{ACCEPT, HOST, LOCATION, USER_AGENT};
use http::{HeaderValue, Request, Response, StatusCode, Uri};
use http_body_util::BodyExt as _;
use iri_string::types::{UriAbsoluteStr, UriReferenceStr};
use percent_encoding::percent_encode_byte;

use super::{HttpOptions, path_of, statuses};
use crate::client::Connecting;
use crate::{BoxFuture, Client, Completion, Connector, Invocation, http_connection};

const REDIRECTS_MAX: usize = 5;
/// The rest of a longer body is not read.
const BODY_BYTES_MAX: usize = 4 << 20;

type Result<T> = std::result::Result<T, Box<dyn Error + Send + Sync>>;

pub(super) struct HttpConnector(pub(super) HttpOptions);

struct HttpClient {
    options: HttpOptions,
    address: SocketAddr,
    timeout: Duration,
}

impl Connector for HttpConnector {
    fn connect(&self, address: SocketAddr, timeout: Duration) -> Connecting<'_> {
        let client = HttpClient { options: self.0.clone(), address, timeout };
        Box::pin(async move { Ok(Box::new(client) as Box<dyn Client>) })
    }
}

impl Client for HttpClient {
    fn invoke<'a>(&'a mut self, invocation: &'a Invocation) -> BoxFuture<'a, Completion> {
        Box::pin(async move {
            let path = path_of(&invocation.key, &self.options.keyspace).unwrap_or("/");
            match tokio::time::timeout(self.timeout, self.fetch(path.to_owned())).await {
                Ok(Ok(statuses)) => Completion::Ok(statuses, None),
                Ok(Err(error)) => Completion::Fail(error.to_string()),
                Err(_) => Completion::Fail("no reply in time".to_owned()),
            }
        })
    }

    fn is_usable(&self) -> bool {
        true
    }
}

impl HttpClient {
    async fn fetch(&self, mut path: String) -> Result<Value> {
        let mut codes = Vec::new();
        loop {
            let response = self.get(&path).await?;
            let status = response.status();
            if status.is_server_error() || status == StatusCode::TOO_MANY_REQUESTS {
                return Err(status.to_string().into());
            }
            codes.push(status.as_u16());
            if status.is_redirection()
                && codes.len() <= REDIRECTS_MAX
                && let Some(location) = response.headers().get(LOCATION)
                && let Some(next) = self.local_path(&path, location)
            {
                path = next;
                continue;
            }
            if let Some(text) = &self.options.contains
                && !String::from_utf8_lossy(response.body()).contains(text.as_str())
            {
                return Err(format!("{status}, without the text of `contains`").into());
            }
            return Ok(statuses::encode(&codes));
        }
    }

    async fn get(&self, path: &str) -> Result<Response<Vec<u8>>> {
        let request = Request::get(path)
            .header(HOST, self.options.host.as_str())
            .header(ACCEPT, "*/*")
            .header(USER_AGENT, "schism")
            .body(String::new())?;
        let mut sender = http_connection::open(self.address).await?;
        let (head, mut body) = sender.send_request(request).await?.into_parts();
        let mut bytes = Vec::new();
        while bytes.len() < BODY_BYTES_MAX
            && let Some(frame) = body.frame().await
        {
            bytes.extend_from_slice(&frame?.into_data().unwrap_or_default());
        }
        Ok(Response::from_parts(head, bytes))
    }

    /// Returns the path to which `location` leads from `path`, unless it names HTTPS or another site. The port does
    /// not count, because applications name the one that Docker would publish.
    fn local_path(&self, path: &str, location: &HeaderValue) -> Option<String> {
        let base = format!("http://localhost{}", escape(path.as_ref()));
        let reference = escape(location.as_ref());
        let url = UriReferenceStr::new(&reference)
            .ok()?
            .resolve_against(UriAbsoluteStr::new(&base).ok()?);
        let url: Uri = url.to_string().parse().ok()?;
        let (host, address) = (url.host()?, self.address.ip().to_string());
        let own = [self.options.host.split(':').next()?, "localhost", "127.0.0.1", &address];
        let is_local = own.iter().any(|it| it.eq_ignore_ascii_case(host));
        let next = url.path_and_query()?.to_string();
        (is_local && url.scheme_str() == Some("http")).then_some(next)
    }
}

/// Removes the fragment of a reference, and escapes what RFC 3986 forbids but applications send, as in `?tags[]=a`.
fn escape(reference: &[u8]) -> String {
    let reference = reference.split(|byte| *byte == b'#').next().unwrap_or_default();
    let escaped = reference.iter().enumerate().map(|(at, &byte)| match reference[at..] {
        [b'%', high, low, ..] if high.is_ascii_hexdigit() && low.is_ascii_hexdigit() => '%'.into(),
        _ if byte.is_ascii_graphic() && !br#""%<>[\]^`{|}"#.contains(&byte) => {
            char::from(byte).into()
        }
        _ => percent_encode_byte(byte).to_owned(),
    });
    escaped.collect()
}
