//! Tests of URLs, and of requests to servers with fixed responses.

use std::sync::Arc;

use tokio::io::AsyncWriteExt;
use tokio::net::TcpListener;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::ServerConfig;
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};

use super::*;

fn expired_certificate() -> TlsAcceptor {
    let directory = concat!(env!("CARGO_MANIFEST_DIR"), "/../../store/testdata/tls");
    let certificate = CertificateDer::from_pem_file(format!("{directory}/a-expired.pem")).unwrap();
    let key = PrivateKeyDer::from_pem_file(format!("{directory}/key.pem")).unwrap();
    let config = ServerConfig::builder_with_provider(tls::provider())
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_no_client_auth();
    TlsAcceptor::from(Arc::new(config.with_single_cert(vec![certificate], key).unwrap()))
}

/// Asks a server that sends `response` at once, and then waits for the client to close.
async fn get_from(scheme: &str, response: &str, bytes_max: u64) -> Result<String, String> {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("{scheme}://{}/health", listener.local_addr().unwrap());
    let server = async {
        let mut stream: Box<dyn Stream> = Box::new(listener.accept().await.unwrap().0);
        if scheme == "https" {
            stream = Box::new(expired_certificate().accept(stream).await.unwrap());
        }
        stream.write_all(response.as_bytes()).await.unwrap();
        let _ = stream.read_to_end(&mut Vec::new()).await;
    };
    let ((), body) = tokio::join!(server, get(&url, bytes_max));
    body.map_err(|error| error.root_cause().to_string())
}

#[tokio::test]
async fn only_status_200_is_ready() {
    assert_eq!(get_from("http", "HTTP/1.0 200 OK\n\n", 0).await.unwrap(), "");
    let refusal = get_from("http", "HTTP/1.1 503 Service Unavailable\r\n\r\n", 0).await;
    assert_eq!(refusal.unwrap_err(), "HTTP/1.1 503 Service Unavailable");
    assert!(get_from("http", "error 200 occurred\r\n\r\n", 0).await.is_err());
}

#[tokio::test]
async fn a_chunked_body_is_decoded_up_to_the_limit_with_and_without_tls() {
    let response =
        "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n4\r\nup 1\r\n1\r\n2\r\n0\r\n\r\n";
    for scheme in ["http", "https"] {
        assert_eq!(get_from(scheme, response, 100).await.unwrap(), "up 12");
        assert_eq!(get_from(scheme, response, 2).await.unwrap(), "up");
    }
}

#[test]
fn a_url_gives_the_host_the_port_and_the_path() {
    for (url, expected) in [
        ("http://n1", "n1 80 /"),
        ("HTTPS://n1/ready#top", "n1 443 /ready"),
        ("http://[::1]:8123?query=SELECT 1\n", "::1 8123 /?query=SELECT%201"),
        ("http://user:1@n1/a%20b", "n1 80 /a%20b"),
    ] {
        let Endpoint { host, port, request, .. } = Endpoint::parse(url).unwrap();
        assert_eq!(format!("{host} {port} {}", request.uri()), expected);
    }
    for url in ["n1:80/health", "/health", "ftp://n1/", "http://n1:99999/", "http://", ""] {
        assert!(Endpoint::parse(url).is_err(), "{url}");
    }
}

#[test]
fn a_login_in_the_url_becomes_basic_authentication() {
    let request = Endpoint::parse("http://a:b%40@n1:9200/").unwrap().request;
    assert_eq!(request.headers()[AUTHORIZATION], "Basic YTpiQA==");
    assert_eq!(request.headers()[HOST], "n1:9200");
}

#[tokio::test]
async fn a_status_line_alone_answers_a_health_check() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/", listener.local_addr().unwrap());
    for (response, is_ready) in
        [("HTTP/1.1 200 OK\n", true), ("HTTP/1.1 503 No\n", false), ("", false)]
    {
        let server = async {
            let (mut stream, _) = listener.accept().await.unwrap();
            stream.write_all(response.as_bytes()).await.unwrap();
            stream.shutdown().await.unwrap();
            let _ = stream.read_to_end(&mut Vec::new()).await;
        };
        let ((), body) = tokio::join!(server, get(&url, 0));
        assert_eq!(body.is_ok(), is_ready, "{response}");
    }
}
