//! The HTTP/1 server of `schism serve`. It answers from a [`Site`], the web pages and files of saved runs.
//!
//! Listening on 127.0.0.1 does not keep out other web sites: a site can resolve its own domain to 127.0.0.1, and make a
//! browser read from this server (DNS rebinding). Such a request has that domain as its `Host`, and is refused.

use std::convert::Infallible;
use std::fs::File;
use std::io::{self, Read as _};
use std::sync::Arc;
use std::time::Duration;

use cluster::tasks::{spawn, spawn_blocking};
use futures_util::stream;
use http_body_util::combinators::UnsyncBoxBody;
use http_body_util::{BodyExt as _, Full, StreamBody};
use hyper::body::{Bytes, Frame, Incoming};
use hyper::header::{self, HeaderValue};
use hyper::http::uri::Authority;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Method, Request, Response, StatusCode};
use hyper_util::rt::{TokioIo, TokioTimer};
use tokio::net::TcpListener;

use super::pages::{HTML_MEDIA_TYPE, Site};
use super::reply::{HttpError, HttpReply};

/// The accepted `Host` names. The port is not checked, because an SSH tunnel can change it.
const LOCAL_HOSTS: [&str; 3] = ["127.0.0.1", "localhost", "[::1]"];

/// Forbids scripts and external resources, because served files may come from a server under test or another machine.
const CONTENT_SECURITY_POLICY: &str =
    "default-src 'none'; style-src 'unsafe-inline'; form-action 'self'; frame-ancestors 'self'";

const CHUNK_BYTES: u64 = 256 << 10;

/// The backoff after a failed `accept`, which avoids a busy loop when file descriptors run out.
const ACCEPT_PAUSE: Duration = Duration::from_secs(1);

type Body = UnsyncBoxBody<Bytes, io::Error>;

/// Answers requests until the task is dropped.
pub(super) async fn serve(listener: TcpListener, site: Site, on_error: fn(&str)) {
    let site = Arc::new(site);
    loop {
        match listener.accept().await {
            Ok((stream, _)) => {
                let site = site.clone();
                let service = service_fn(move |request| handle_request(site.clone(), request));
                // With a timer, hyper closes connections on which no request arrives.
                let mut builder = http1::Builder::new();
                let builder = builder.timer(TokioTimer::new());
                spawn(builder.serve_connection(TokioIo::new(stream), service));
            }
            Err(error) => {
                on_error(&format!("failed to accept a connection: {error}"));
                tokio::time::sleep(ACCEPT_PAUSE).await;
            }
        }
    }
}

async fn handle_request(
    site: Arc<Site>,
    request: Request<Incoming>,
) -> Result<Response<Body>, Infallible> {
    let uri = request.uri().clone();
    let reply = async {
        check_request(&request)?;
        let reply = spawn_blocking(move || site.get(uri.path(), uri.query().unwrap_or_default()));
        reply.await.map_err(|error| HttpError::failure(format!("answer: {error}")))?
    };
    Ok(match reply.await {
        Ok(HttpReply::Page(page)) => response(StatusCode::OK, HTML_MEDIA_TYPE, full_body(page)),
        Ok(HttpReply::File(file, media_type)) => {
            response(StatusCode::OK, media_type, streamed_body(file))
        }
        Ok(HttpReply::Redirect(url)) => {
            let mut response =
                response(StatusCode::SEE_OTHER, HTML_MEDIA_TYPE, full_body(String::new()));
            let url = HeaderValue::try_from(url).expect("the URL is percent-encoded");
            response.headers_mut().insert(header::LOCATION, url);
            response
        }
        Err(HttpError { status, message }) => {
            let page =
                results::browse::error_page(status.canonical_reason().unwrap_or("Error"), &message);
            response(status, HTML_MEDIA_TYPE, full_body(page.unwrap_or_default()))
        }
    })
}

fn check_request(request: &Request<Incoming>) -> Result<(), HttpError> {
    let host = request.headers().get(header::HOST);
    let host = host.and_then(|host| Authority::try_from(host.as_bytes()).ok());
    let host = host.as_ref().map_or("", Authority::host);
    if !LOCAL_HOSTS.iter().any(|local| host.eq_ignore_ascii_case(local)) {
        let message = "This server answers only as 127.0.0.1 or localhost.".to_owned();
        return Err(HttpError { status: StatusCode::FORBIDDEN, message });
    }
    if ![Method::GET, Method::HEAD].contains(request.method()) {
        let message = "Runs can only be read.".to_owned();
        return Err(HttpError { status: StatusCode::METHOD_NOT_ALLOWED, message });
    }
    Ok(())
}

fn response(status: StatusCode, media_type: &'static str, body: Body) -> Response<Body> {
    let response = Response::builder()
        .status(status)
        .header(header::CONTENT_TYPE, media_type)
        .header(header::CONTENT_SECURITY_POLICY, CONTENT_SECURITY_POLICY)
        .header(header::X_CONTENT_TYPE_OPTIONS, "nosniff")
        .header(header::CACHE_CONTROL, "no-cache")
        .header(header::ALLOW, "GET, HEAD");
    response.body(body).expect("all headers are constants")
}

fn full_body(text: String) -> Body {
    Full::from(text).map_err(|never| match never {}).boxed_unsync()
}

fn streamed_body(file: File) -> Body {
    let read_blocking = |file: File| {
        let mut chunk = Vec::new();
        (&file).take(CHUNK_BYTES).read_to_end(&mut chunk)?;
        Ok((!chunk.is_empty()).then(|| (Frame::data(Bytes::from(chunk)), file)))
    };
    let read = move |file| async move { spawn_blocking(move || read_blocking(file)).await? };
    StreamBody::new(stream::try_unfold(file, read)).boxed_unsync()
}
