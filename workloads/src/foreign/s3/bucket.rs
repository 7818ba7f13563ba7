//! The S3 requests on the test bucket, over one HTTP/1.1 connection.
//!
//! Each request is sent at most once, unless the server refuses its signature and names another region. Redirects are
//! errors.

use std::io;
use std::net::SocketAddr;

use bytes::Bytes;
use http::header::{CONTENT_LENGTH, HOST, IF_MATCH, InvalidHeaderValue, TRANSFER_ENCODING};
use http::{HeaderValue, Method, Request, Response, request};
use http_body_util::{BodyExt as _, Limited};
use hyper::client::conn::http1::SendRequest;
use jiff::Timestamp;
use quick_xml::Reader;
use quick_xml::escape::unescape;
use quick_xml::events::Event;

use super::signature::{Credentials, encode};
use crate::Login;
use crate::client::BoxFuture;
use crate::http_connection::open;

const BUCKET: &str = "schism";

/// The default account, in the only format that Garage accepts.
const CREDENTIALS: Credentials<'static> = Credentials {
    access_key: "GK000000000000000000000000",
    secret_key: "0000000000000000000000000000000000000000000000000000000000000000",
    region: "us-east-1",
};

/// A page of a listing has at most 1,000 names of 1 KiB.
const BODY_BYTES_MAX: usize = 8 << 20;

#[derive(Debug, thiserror::Error)]
pub(super) enum Error {
    /// The server replied with an error. `code` is empty if the body is no S3 error.
    #[error("{status} {code}: {message}")]
    Refused { status: u16, code: String, message: String },
    /// There was no reply, or it made no sense.
    #[error("{0}")]
    Other(String),
}

impl Error {
    pub(super) fn code(&self) -> &str {
        match self {
            Error::Refused { code, .. } => code,
            Error::Other(_) => "",
        }
    }

    fn unsent(cause: &dyn std::fmt::Display) -> Error {
        Error::Other(format!("not sent: {cause}"))
    }

    fn lost(cause: &dyn std::fmt::Display) -> Error {
        Error::Other(format!("connection lost: {cause}"))
    }

    pub(super) fn unexpected(reply: &str) -> Error {
        Error::Other(format!("unexpected reply: {reply}"))
    }

    fn from_response(response: &Response<Bytes>) -> Error {
        let body = String::from_utf8_lossy(response.body());
        let message = text_of(&body, "Message").unwrap_or_else(|| body.to_string());
        Error::Refused {
            status: response.status().as_u16(),
            code: text_of(&body, "Code").unwrap_or_default(),
            message: format!("{message:.200}"),
        }
    }
}

pub(super) struct Entry {
    /// The last segment of its path.
    pub(super) name: String,
    pub(super) size: Option<usize>,
}

impl Entry {
    fn parse(xml: &str) -> Option<Entry> {
        let name = text_of(xml, "Key")?.rsplit('/').next()?.to_owned();
        let size = text_of(xml, "Size").and_then(|it| it.parse().ok());
        Some(Entry { name, size })
    }
}

pub(super) struct Bucket {
    /// The path of the bucket in requests.
    path: String,
    login: Login,
    region: String,
    server: SocketAddr,
    sender: SendRequest<String>,
    /// How many requests other than `GET` may have reached the server.
    pub(super) updates_sent: u64,
}

impl Bucket {
    pub(super) async fn connect(server: SocketAddr, login: &Login) -> io::Result<Bucket> {
        let path = format!("/{}", encode(login.database.as_deref().unwrap_or(BUCKET)));
        Ok(Bucket {
            path,
            login: login.clone(),
            region: CREDENTIALS.region.to_owned(),
            server,
            sender: open(server).await?,
            updates_sent: 0,
        })
    }

    /// Creates the bucket unless it exists, in which case the account needs no right to create one.
    pub(super) async fn create(&mut self) -> Result<(), Error> {
        let path = self.path.clone();
        match self.send(Request::get(format!("{path}?list-type=2")), String::new()).await {
            Err(error) if error.code() == "NoSuchBucket" => {
                self.send(Request::put(path), String::new()).await.map(drop)
            }
            result => result.map(drop),
        }
    }

    /// Returns `None` only for `NoSuchKey`. A missing bucket or a proxy also causes a 404.
    pub(super) async fn get(&mut self, key: &str) -> Result<Option<Response<Bytes>>, Error> {
        let object = match self.send(Request::get(self.path_of(key)), String::new()).await {
            Err(error) if error.code() == "NoSuchKey" => return Ok(None),
            result => result?,
        };
        // Otherwise a crash that cuts `12` short would look like the value 1.
        if ![CONTENT_LENGTH, TRANSFER_ENCODING].iter().any(|it| object.headers().contains_key(it)) {
            return Err(Error::unexpected("an object without a length"));
        }
        Ok(Some(object))
    }

    pub(super) async fn put(
        &mut self,
        key: &str,
        body: String,
        if_match: Option<&HeaderValue>,
    ) -> Result<(), Error> {
        let mut request = Request::put(self.path_of(key));
        if let Some(etag) = if_match {
            request = request.header(IF_MATCH, etag);
        }
        self.send(request, body).await.map(drop)
    }

    pub(super) async fn delete(&mut self, key: &str) -> Result<(), Error> {
        self.send(Request::delete(self.path_of(key)), String::new()).await.map(drop)
    }

    /// Returns the objects below `directory`, from all pages.
    pub(super) async fn list(&mut self, directory: &str) -> Result<Vec<Entry>, Error> {
        let prefix = encode(&format!("{directory}/"));
        let first_page = format!("{}?list-type=2&prefix={prefix}", self.path);
        let mut entries: Vec<Entry> = Vec::new();
        loop {
            let previous = entries.last().map(|it| it.name.clone());
            let uri = match &previous {
                Some(name) => format!("{first_page}&start-after={prefix}{}", encode(name)),
                None => first_page.clone(),
            };
            let response = self.send(Request::get(uri), String::new()).await?;
            let page = String::from_utf8_lossy(response.body());
            let listing = elements(&page, "ListBucketResult").concat();
            entries.extend(elements(&listing, "Contents").iter().filter_map(|it| Entry::parse(it)));
            match text_of(&listing, "IsTruncated").as_deref() {
                Some("false") => return Ok(entries),
                Some("true") if entries.last().map(|it| &it.name) > previous.as_ref() => {}
                _ => return Err(Error::unexpected("an incomplete listing")),
            }
        }
    }

    fn send(
        &mut self,
        request: request::Builder,
        body: String,
    ) -> BoxFuture<'_, Result<Response<Bytes>, Error>> {
        Box::pin(async move {
            let request = request.body(body).map_err(|it| Error::unsent(&it))?;
            let mut response = self.exchange(request.clone()).await?;
            if let Some(region) = expected_region(&response).filter(|it| *it != self.region) {
                self.region = region;
                response = self.exchange(request).await?;
            }
            match response.status().as_u16() {
                200 | 204 => Ok(response),
                _ => Err(Error::from_response(&response)),
            }
        })
    }

    async fn exchange(&mut self, mut request: Request<String>) -> Result<Response<Bytes>, Error> {
        self.sign(&mut request).map_err(|it| Error::unsent(&it))?;
        // A server may close the connection between any two requests.
        if self.sender.ready().await.is_err() {
            self.sender = open(self.server).await.map_err(|it| Error::unsent(&it))?;
        }
        self.updates_sent += u64::from(request.method() != Method::GET);
        let response = self.sender.send_request(request).await;
        let (head, body) = response.map_err(|it| Error::lost(&it))?.into_parts();
        let body = Limited::new(body, BODY_BYTES_MAX).collect().await;
        let body = body.map_err(|it| Error::lost(&it))?.to_bytes();
        Ok(Response::from_parts(head, body))
    }

    fn path_of(&self, key: &str) -> String {
        format!("{}/{}", self.path, encode(key).replace("%2F", "/"))
    }

    fn sign(&self, request: &mut Request<String>) -> Result<(), InvalidHeaderValue> {
        let length = request.body().len();
        request.headers_mut().insert(HOST, self.server.to_string().parse()?);
        let credentials = Credentials {
            access_key: self.login.user.as_deref().unwrap_or(CREDENTIALS.access_key),
            secret_key: self.login.password.as_deref().unwrap_or(CREDENTIALS.secret_key),
            region: &self.region,
        };
        credentials.sign(request, Timestamp::now())?;
        // S3 demands the length of an empty body too, which hyper would omit.
        if request.method() == Method::PUT {
            request.headers_mut().insert(CONTENT_LENGTH, length.into());
        }
        Ok(())
    }
}

/// Returns the region that a server names when it refuses the scope of a signature.
fn expected_region(response: &Response<Bytes>) -> Option<String> {
    if response.status().is_success() {
        return None;
    }
    let body = String::from_utf8_lossy(response.body());
    let is_refused = text_of(&body, "Code")? == "AuthorizationHeaderMalformed";
    let region = text_of(&body, "Region")?;
    (is_refused && !region.is_empty()).then_some(region)
}

/// Returns the content of each complete XML element `name`, up to the first syntax error.
fn elements(xml: &str, name: &str) -> Vec<String> {
    let mut reader = Reader::from_str(xml);
    let next = || loop {
        match reader.read_event().ok()? {
            Event::Start(tag) if tag.local_name().as_ref() == name => {
                return Some(reader.read_text(tag.name()).ok()?.into_inner().into_owned());
            }
            Event::Eof => return None,
            _ => {}
        }
    };
    std::iter::from_fn(next).collect()
}

/// Returns the text of the first XML element `name`, with its entities replaced.
fn text_of(xml: &str, name: &str) -> Option<String> {
    Some(unescape(elements(xml, name).first()?).ok()?.into_owned())
}
