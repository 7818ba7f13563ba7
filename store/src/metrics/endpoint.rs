//! The HTTP endpoint for Prometheus and health checks: `GET /metrics`, `/health` and `/ready`.
//!
//! The endpoint must cost the node little. So a connection has one request and one deadline, from
//! its first byte to the last byte of the reply; a client that sends or reads nothing is
//! disconnected after that. Headers are limited in bytes, and a request's body is never read. The
//! number of concurrent connections is small. A further one evicts an older one, so that idle
//! connections cannot make a health check fail.
//!
//! There is no `keep-alive`, because Prometheus connects only every few seconds, and idle
//! connections would need another limit.

use std::convert::Infallible;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use http_body_util::Full;
use hyper::body::Incoming;
use hyper::header::{ALLOW, CONTENT_TYPE, HeaderValue};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Method, Request, Response, StatusCode};
use hyper_util::rt::TokioIo;
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

use crate::net::{Lobby, Ticket};

/// The path of the metrics.
const PATH: &str = "/metrics";
/// The pause after `accept` has failed, as it does when file descriptors run out.
const ACCEPT_PAUSE: Duration = Duration::from_millis(20);

/// Limits on connections and requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Bounds {
    /// The number of concurrent connections.
    pub connections: usize,
    /// The size of request line and headers, in bytes; at least 8192.
    pub head_bytes: usize,
    /// The time for a whole connection.
    pub deadline: Duration,
}

impl Default for Bounds {
    fn default() -> Bounds {
        Bounds { connections: 8, head_bytes: 8 << 10, deadline: Duration::from_secs(10) }
    }
}

/// Returns why the node should get no clients, if there is a reason.
pub(crate) type Readiness = Arc<dyn Fn() -> Result<(), String> + Send + Sync>;

/// Answers `GET /metrics` with the current result of `text`, until `shutdown`.
pub async fn serve(
    listener: TcpListener,
    text: impl Fn() -> String + Send + Sync + 'static,
    bounds: Bounds,
    shutdown: CancellationToken,
) {
    serve_with(listener, text, Arc::new(|| Ok(())), bounds, shutdown).await;
}

/// [`serve`] with a check for `GET /ready`.
pub(crate) async fn serve_with(
    listener: TcpListener,
    text: impl Fn() -> String + Send + Sync + 'static,
    readiness: Readiness,
    bounds: Bounds,
    shutdown: CancellationToken,
) {
    let (text, lobby) = (Arc::new(text), Lobby::new(bounds.connections, bounds.deadline));
    let mut connections = JoinSet::new();
    loop {
        tokio::select! {
            () = shutdown.cancelled() => break,
            Some(_) = connections.join_next() => {}
            (stream, source) = accept(&listener) => {
                let ticket = lobby.enter(source.ip());
                let (text, readiness) = (text.clone(), readiness.clone());
                connections.spawn(async move {
                    serve_connection(stream, ticket, &*text, &readiness, bounds).await;
                });
            }
        }
    }
    // Waits for the connections, because they hold the data that `text` refers to.
    connections.shutdown().await;
}

async fn accept(listener: &TcpListener) -> (TcpStream, SocketAddr) {
    loop {
        match listener.accept().await {
            Ok(accepted) => return accepted,
            Err(error) => {
                tracing::warn!(%error, "failed to accept a metrics connection");
                tokio::time::sleep(ACCEPT_PAUSE).await;
            }
        }
    }
}

/// Serves one request within the deadline.
async fn serve_connection(
    stream: TcpStream,
    ticket: Ticket,
    text: &(impl Fn() -> String + Sync),
    readiness: &Readiness,
    bounds: Bounds,
) {
    let service = service_fn(async |request: Request<Incoming>| {
        Ok::<_, Infallible>(answer(request.method(), request.uri().path(), text, readiness))
    });
    let connection = http1::Builder::new()
        .keep_alive(false)
        .max_buf_size(bounds.head_bytes)
        .serve_connection(TokioIo::new(stream), service);
    match ticket.limit(Box::pin(connection)).await {
        Ok(Ok(())) => {}
        Ok(Err(error)) => tracing::debug!(%error, "a metrics connection failed"),
        Err(error) => tracing::debug!(%error, "closed a metrics connection"),
    }
}

/// The response to a request.
fn answer(
    method: &Method,
    path: &str,
    text: impl Fn() -> String,
    readiness: &Readiness,
) -> Response<Full<Bytes>> {
    let plain = HeaderValue::from_static("text/plain; charset=utf-8");
    if ![PATH, "/health", "/ready"].contains(&path) {
        let body = format!("not found; metrics are at {PATH}\n");
        return response(StatusCode::NOT_FOUND, plain, body);
    }
    if method != Method::GET {
        let body = "method not allowed; use GET\n".to_owned();
        let mut refusal = response(StatusCode::METHOD_NOT_ALLOWED, plain, body);
        refusal.headers_mut().insert(ALLOW, HeaderValue::from_static("GET"));
        return refusal;
    }
    if path == "/ready"
        && let Err(why) = readiness()
    {
        return response(StatusCode::SERVICE_UNAVAILABLE, plain, why + "\n");
    }
    if path != PATH {
        return response(StatusCode::OK, plain, "ok\n".to_owned());
    }
    response(StatusCode::OK, HeaderValue::from_static(super::CONTENT_TYPE), text())
}

fn response(status: StatusCode, kind: HeaderValue, body: String) -> Response<Full<Bytes>> {
    let mut response = Response::new(Full::new(body.into()));
    *response.status_mut() = status;
    response.headers_mut().insert(CONTENT_TYPE, kind);
    response
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::task::JoinHandle;

    use super::*;

    /// Much longer than any test needs.
    const TIMEOUT: Duration = Duration::from_secs(20);

    struct Door {
        address: SocketAddr,
        stop: CancellationToken,
        task: JoinHandle<()>,
    }

    impl Door {
        async fn open(bounds: Bounds) -> Door {
            let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
            let (address, stop) = (listener.local_addr().unwrap(), CancellationToken::new());
            let text = || "a_total 1\n# EOF\n".to_owned();
            let task = tokio::spawn(serve(listener, text, bounds, stop.clone()));
            Door { address, stop, task }
        }

        async fn connect(&self) -> TcpStream {
            TcpStream::connect(self.address).await.unwrap()
        }

        /// Sends `request`, and returns everything received until the connection is closed.
        async fn ask(&self, request: &str) -> String {
            let mut stream = self.connect().await;
            stream.write_all(request.as_bytes()).await.unwrap();
            read_to_close(&mut stream).await
        }
    }

    /// Everything received until the other side closes the connection, with or without an error.
    async fn read_to_close(stream: &mut TcpStream) -> String {
        let mut bytes = Vec::new();
        let read = tokio::time::timeout(TIMEOUT, stream.read_to_end(&mut bytes)).await;
        let _ended = read.expect("the other side hangs up within 20 s");
        String::from_utf8(bytes).unwrap()
    }

    fn impatient() -> Bounds {
        Bounds { deadline: Duration::from_millis(100), ..Bounds::default() }
    }

    const GET: &str = "GET /metrics HTTP/1.1\r\nHost: n1\r\n\r\n";

    #[tokio::test]
    async fn metrics_come_with_their_type_and_the_connection_ends() {
        let door = Door::open(Bounds::default()).await;
        let reply = door.ask(GET).await;
        assert!(reply.starts_with("HTTP/1.1 200 OK\r\n"), "{reply}");
        let kind = "content-type: application/openmetrics-text; version=1.0.0; charset=utf-8\r\n";
        assert!(reply.contains(kind), "{reply}");
        assert!(reply.ends_with("\r\n\r\na_total 1\n# EOF\n"), "{reply}");
    }

    #[tokio::test]
    async fn nothing_else_is_here_and_nothing_can_be_changed() {
        let door = Door::open(Bounds::default()).await;
        for path in ["/", "/metrics/", "/metricsx", "/../metrics"] {
            let reply = door.ask(&GET.replace("/metrics", path)).await;
            assert!(reply.starts_with("HTTP/1.1 404 Not Found\r\n"), "{path} {reply}");
            assert!(reply.ends_with("metrics are at /metrics\n"), "{reply}");
        }
        for method in ["POST", "DELETE", "OPTIONS", "HEAD"] {
            let reply = door.ask(&GET.replace("GET", method)).await;
            assert!(reply.starts_with("HTTP/1.1 405 Method Not Allowed\r\n"), "{method} {reply}");
            assert!(reply.contains("allow: GET\r\n"), "{reply}");
        }
        assert!(door.ask("GET /metrics?x=1 HTTP/1.0\r\n\r\n").await.contains("200 OK"));
    }

    #[tokio::test]
    async fn who_says_nothing_or_no_end_is_dropped() {
        let door = Door::open(impatient()).await;
        for start in ["", "GET", "GET /metrics HTTP/1.1\r\nHost: n1\r\n"] {
            assert_eq!(door.ask(start).await, "", "after {start:?}");
        }
    }

    #[tokio::test]
    async fn who_is_no_http_client_is_told_so() {
        let door = Door::open(Bounds::default()).await;
        let reply = door.ask("*1\r\n$4\r\nPING\r\n\r\n").await;
        assert!(reply.starts_with("HTTP/1.1 400 Bad Request\r\n"), "{reply}");
    }

    #[tokio::test]
    async fn a_huge_header_is_refused_before_it_has_ended() {
        // With a distant deadline, only the size of the header can end the connection.
        let far = Bounds { deadline: 10 * TIMEOUT, ..Bounds::default() };
        let door = Door::open(far).await;
        let mut stream = door.connect().await;
        let head = format!("GET /metrics HTTP/1.1\r\nX: {}", "x".repeat(far.head_bytes));
        stream.write_all(head.as_bytes()).await.unwrap();
        let reply = read_to_close(&mut stream).await;
        assert!(reply.starts_with("HTTP/1.1 431 "), "{reply}");
    }

    #[tokio::test]
    async fn who_does_not_read_is_dropped_and_holds_up_nobody() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        // More than the buffers of both sockets hold.
        let text = || "x".repeat(64 << 20);
        tokio::spawn(serve(listener, text, impatient(), CancellationToken::new()));
        let mut stream = TcpStream::connect(address).await.unwrap();
        stream.write_all(GET.as_bytes()).await.unwrap();
        let mut first = [0; 12];
        stream.read_exact(&mut first).await.unwrap();
        assert_eq!(&first, b"HTTP/1.1 200");
        // The second connection is closed by its own, later deadline, so that of the first has
        // passed too.
        let mut second = TcpStream::connect(address).await.unwrap();
        assert_eq!(read_to_close(&mut second).await, "");
        let rest = read_to_close(&mut stream).await;
        assert!(rest.len() < 64 << 20, "the whole reply was sent although the client did not read");
    }

    #[tokio::test]
    async fn a_health_check_evicts_the_oldest_idle_connection() {
        let bounds = Bounds { connections: 2, deadline: 10 * TIMEOUT, ..Bounds::default() };
        let door = Door::open(bounds).await;
        let (mut oldest, mut newer) = (door.connect().await, door.connect().await);
        assert!(door.ask(&GET.replace(PATH, "/health")).await.contains("200 OK"));
        assert_eq!(read_to_close(&mut oldest).await, "");
        newer.write_all(GET.as_bytes()).await.unwrap();
        assert!(read_to_close(&mut newer).await.contains("200 OK"));
    }

    #[tokio::test]
    async fn shutdown_ends_what_is_open() {
        let door = Door::open(Bounds { deadline: 10 * TIMEOUT, ..Bounds::default() }).await;
        let mut silent = door.connect().await;
        // This request is answered after the silent connection was accepted, so that one is served
        // too.
        assert!(door.ask(GET).await.contains("200 OK"));
        door.stop.cancel();
        tokio::time::timeout(TIMEOUT, door.task).await.expect("the end").unwrap();
        assert_eq!(read_to_close(&mut silent).await, "");
        assert!(TcpStream::connect(door.address).await.is_err(), "the port must be closed");
    }
}
