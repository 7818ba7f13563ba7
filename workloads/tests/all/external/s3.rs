//! Tests which requests the S3 client sends, and what it concludes from the replies.

use std::net::SocketAddr;
use std::sync::mpsc::{self, Receiver};

use checker::Function::{self, Add, Cas, Delete, Read, ReadReplica, Write};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use workloads::Protocol;

use super::{connect, invoke};

/// Answers one request per connection, and hangs up on those beyond its script.
struct Server {
    address: SocketAddr,
    requests: Receiver<String>,
}

impl Server {
    async fn start(script: Vec<String>) -> Server {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let (sender, requests) = mpsc::channel();
        tokio::spawn(async move {
            let mut replies = script.into_iter();
            while let Ok((mut stream, _)) = listener.accept().await {
                let _ = sender.send(read_request(&mut stream).await);
                let _ = stream.write_all(replies.next().unwrap_or_default().as_bytes()).await;
            }
        });
        Server { address, requests }
    }

    async fn invoke(&self, workload: &str, f: Function) -> String {
        invoke(&mut *connect(Protocol::S3, workload, self.address).await, f).await
    }

    fn requests(&self) -> Vec<String> {
        self.requests.try_iter().collect()
    }
}

/// Returns the method, URI, `If-Match`, the region unless it is the default, and the body.
async fn read_request(stream: &mut TcpStream) -> String {
    let mut reader = BufReader::new(stream);
    let mut head = String::new();
    while reader.read_line(&mut head).await.unwrap() > 2 {}
    let header = |name: &str| head.lines().find_map(|line| line.strip_prefix(name));
    let mut body = vec![0; header("content-length: ").map_or(0, |it| it.parse().unwrap())];
    reader.read_exact(&mut body).await.unwrap();
    let mut words: Vec<&str> = head.split(' ').take(2).chain(header("if-match: ")).collect();
    let region = header("authorization: ").and_then(|it| it.split('/').nth(2));
    words.extend(region.filter(|it| *it != "us-east-1"));
    words.push(std::str::from_utf8(&body).unwrap());
    words.join(" ").trim_end().to_owned()
}

fn reply(status: u16, body: &str) -> String {
    let headers = format!("connection: close\r\netag: \"e\"\r\ncontent-length: {}", body.len());
    format!("HTTP/1.1 {status} X\r\n{headers}\r\n\r\n{body}")
}

fn error(status: u16, code: &str) -> String {
    reply(status, &format!("<Error><Code>{code}</Code><Message>why</Message></Error>"))
}

fn page(element: u32, is_truncated: bool) -> String {
    format!(
        "<ListBucketResult><KeyCount>1</KeyCount><IsTruncated>{is_truncated}</IsTruncated>\
         <Contents><Key>k:1/{element}</Key></Contents></ListBucketResult>"
    )
}

#[tokio::test]
async fn each_request_is_sent_once_and_only_definite_errors_fail_an_update() {
    let hang_up = String::new;
    let seven = || reply(200, "7");
    for (f, script, expected) in [
        (Read, vec![seven()], "ok 7"),
        (Read, vec![error(404, "NoSuchKey")], "ok nil"),
        (Read, vec![error(404, "NoSuchBucket")], "fail 404 NoSuchBucket: why"),
        (Read, vec![reply(404, "no route")], "fail 404"),
        (Read, vec![reply(200, "78").replace("78", "7")], "fail connection lost"),
        (Read, vec!["HTTP/1.1 200 OK\r\n\r\n7".to_owned()], "fail unexpected reply"),
        (ReadReplica, vec![], "fail error 10:"),
        (Write, vec![reply(200, "")], "ok 7"),
        (Write, vec![error(403, "SignatureDoesNotMatch")], "fail 403"),
        (Write, vec![error(503, "SlowDown")], "info 503"),
        (Write, vec![error(404, "NoSuchBucket")], "info 404"),
        (Write, vec![error(307, "TemporaryRedirect")], "info 307"),
        (Write, vec![hang_up()], "info connection lost"),
        (Delete, vec![reply(204, "")], "ok nil"),
        (Delete, vec![hang_up()], "info connection lost"),
        (Cas, vec![reply(200, "6")], "ok false"),
        (Cas, vec![error(404, "NoSuchKey")], "ok false"),
        (Cas, vec![error(404, "NoSuchBucket")], "fail 404"),
        (Cas, vec![hang_up()], "fail connection lost"),
        (Cas, vec![seven().replace("etag", "other")], "fail unexpected reply"),
        (Cas, vec![seven(), error(412, "PreconditionFailed")], "fail 412"),
        (Cas, vec![seven(), error(500, "InternalError")], "info 500"),
        (Cas, vec![seven(), hang_up()], "info connection lost"),
    ] {
        let server = Server::start(script.clone()).await;
        let outcome = server.invoke("register", f).await;
        assert!(outcome.starts_with(expected), "{script:?}: {outcome}");
        assert_eq!(server.requests().len(), script.len(), "{script:?}");
    }
}

#[tokio::test]
async fn a_swap_is_conditional_on_the_etag_that_it_has_read() {
    let server = Server::start(vec![reply(200, "7"), reply(200, "")]).await;
    assert_eq!(server.invoke("cas-register", Cas).await, "ok {7 8}");
    assert_eq!(server.requests(), ["GET /schism/k%3A1", "PUT /schism/k%3A1 \"e\" 8"]);
}

#[tokio::test]
async fn a_set_is_read_from_all_pages_of_its_listing() {
    let script = vec![reply(200, ""), reply(200, &page(10, true)), reply(200, &page(7, false))];
    let server = Server::start(script).await;
    assert_eq!(server.invoke("set", Add).await, "ok 7");
    assert_eq!(server.invoke("set", Read).await, "ok {7 10}");
    let expected = [
        "PUT /schism/k%3A1/7 7",
        "GET /schism?list-type=2&prefix=k%3A1%2F",
        "GET /schism?list-type=2&prefix=k%3A1%2F&start-after=k%3A1%2F10",
    ];
    assert_eq!(server.requests(), expected);
}

#[tokio::test]
async fn an_object_that_lost_its_content_is_no_element() {
    let sized = |page: &str, size: u32| {
        reply(200, &page.replace("</Key>", &format!("</Key><Size>{size}</Size>")))
    };
    let server = Server::start(vec![sized(&page(10, true), 0), sized(&page(11, false), 2)]).await;
    assert_eq!(server.invoke("set", Read).await, "ok {11}");
}

#[tokio::test]
async fn an_incomplete_listing_is_no_smaller_set() {
    let cut_short = page(2, false).replace("</ListBucketResult>", "");
    for second in [cut_short, page(1, true), String::new()] {
        let server = Server::start(vec![reply(200, &page(1, true)), reply(200, &second)]).await;
        let outcome = server.invoke("set", Read).await;
        assert_eq!(outcome, "fail unexpected reply: an incomplete listing", "{second}");
    }
}

#[tokio::test]
async fn cas_needs_a_server_that_refuses_a_wrong_etag_and_accepts_the_right_one() {
    for (wrong, right, expected) in [
        (412, 200, "Ok(None)"),
        (200, 200, "ignores If-Match"),
        (501, 501, "Not Implemented"),
        (412, 412, "current ETag"),
        (503, 200, "Err("),
        (412, 503, "Err("),
    ] {
        let server = Server::start([200, 200, wrong, right].map(|it| reply(it, "")).into()).await;
        let result = format!(
            "{:?}",
            Protocol::S3.with_login(workloads::Login::default()).probe_cas(server.address).await
        );
        assert!(result.contains(expected), "{wrong}, {right}: {result}");
    }
}

#[tokio::test]
async fn a_request_is_signed_again_for_the_region_that_its_refusal_names() {
    let refusal =
        "<Error><Code>AuthorizationHeaderMalformed</Code><Region>eu-west-1</Region></Error>";
    let server =
        Server::start(vec![reply(400, refusal), reply(200, ""), reply(400, refusal)]).await;
    let mut client = connect(Protocol::S3, "register", server.address).await;
    assert_eq!(invoke(&mut *client, Write).await, "ok 7");
    assert!(invoke(&mut *client, Write).await.starts_with("fail 400"));
    let signed_again = "PUT /schism/k%3A1 eu-west-1 7";
    assert_eq!(server.requests(), ["PUT /schism/k%3A1 7", signed_again, signed_again]);
}

#[tokio::test]
async fn a_redirection_is_a_failure_of_the_client() {
    for (status, is_broken) in [(307, true), (503, false)] {
        let server = Server::start(vec![error(status, "Elsewhere")]).await;
        let mut client = connect(Protocol::S3, "register", server.address).await;
        invoke(&mut *client, Read).await;
        assert_eq!(client.fatal_error().is_some(), is_broken, "{status}");
    }
}
