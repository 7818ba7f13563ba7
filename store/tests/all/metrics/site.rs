//! A node of a cluster of two whose other node is down, with its metrics endpoint.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::net::SocketAddr;
use std::path::Path;
use std::time::{Duration, Instant};

use bytes::BytesMut;
use resp::{Reply, ReplyDecoder, encode_request};
use store::replication::layout;
use store::storage::engine::{Batch, Engine};
use store::storage::lsm::{Lsm, Options};
use store::{Config, EndError, Node};
use tempfile::TempDir;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::sync::oneshot;
use tokio::task::JoinHandle;
use tokio_util::codec::Decoder;

use super::exposition::Exposition;
use crate::loopback::unique_loopback;

/// Much longer than any test needs.
const PATIENCE: Duration = Duration::from_secs(30);

pub(crate) struct Site {
    // Deleted when the site is dropped.
    directory: TempDir,
    config: Config,
    stop: oneshot::Sender<()>,
    ended: JoinHandle<Result<(), EndError>>,
}

impl Site {
    /// Keys of `l:` need one of two replicas for a write, those of `r:` both.
    pub(crate) async fn start() -> Site {
        let directory = tempfile::tempdir().unwrap();
        has_caught_up(&directory.path().join("n1"));
        let yaml = format!(
            "cluster: test
node: n1
data: {data}
members:
  - {{ node: n1, client: '{at}:7001', peer: '{at}:8001' }}
  - {{ node: n2, client: '{at}:7002', peer: '{at}:8002' }}
metrics: '{at}:9001'
default: {{ policy: lww, n: 1, r: 1, w: 1 }}
keyspaces:
  l: {{ policy: lww, n: 2, r: 1, w: 1 }}
  r: {{ policy: register, n: 2, r: 2, w: 2 }}
",
            data = directory.path().join("n1").display(),
            at = unique_loopback(),
        );
        Site::run(directory, serde_yaml::from_str(&yaml).unwrap()).await
    }

    async fn run(directory: TempDir, config: Config) -> Site {
        let node = Node::start(config.clone()).await.unwrap();
        let (stop, stopped) = oneshot::channel();
        let ended = tokio::spawn(node.run_until(async {
            stopped.await.ok();
        }));
        Site { directory, config, stop, ended }
    }

    /// Stops the node, and starts it again with the same data.
    pub(crate) async fn restart(self) -> Site {
        self.stop.send(()).unwrap();
        let ended = tokio::time::timeout(PATIENCE, self.ended).await;
        ended.expect("the node stops within 30 s").unwrap().unwrap();
        Site::run(self.directory, self.config).await
    }

    pub(crate) fn collectors(&self) -> SocketAddr {
        self.config.metrics.unwrap()
    }

    /// The reply of the node to a client's request.
    pub(crate) async fn ask(&self, request: &str) -> Reply {
        let words: Vec<&str> = request.split(' ').collect();
        let mut bytes = BytesMut::new();
        encode_request(&words, &mut bytes);
        self.say(&bytes).await
    }

    /// The reply of the node to these bytes of a client.
    pub(crate) async fn say(&self, bytes: &[u8]) -> Reply {
        let asked = async {
            let mut stream = TcpStream::connect(self.config.members[0].client).await.unwrap();
            stream.write_all(bytes).await.unwrap();
            let (mut bytes, mut decoder) = (BytesMut::new(), ReplyDecoder::default());
            loop {
                if let Some(reply) = decoder.decode(&mut bytes).unwrap() {
                    return reply;
                }
                assert!(
                    stream.read_buf(&mut bytes).await.unwrap() > 0,
                    "the node closed the connection"
                );
            }
        };
        tokio::time::timeout(PATIENCE, asked).await.expect("a reply within 30 s")
    }

    /// The fields of `INFO`.
    pub(crate) async fn info(&self) -> BTreeMap<String, String> {
        let Reply::Bulk(text) = self.ask("INFO").await else { panic!("INFO is no text") };
        let text = String::from_utf8(text.to_vec()).unwrap();
        let fields = text.lines().filter_map(|line| line.split_once(':'));
        fields.map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
    }

    /// The response to `GET /metrics`, as head and body.
    pub(crate) async fn collect(&self) -> (String, String) {
        let collected = async {
            let mut stream = TcpStream::connect(self.collectors()).await.unwrap();
            stream.write_all(b"GET /metrics HTTP/1.1\r\nHost: n1\r\n\r\n").await.unwrap();
            let mut text = String::new();
            stream.read_to_string(&mut text).await.unwrap();
            text
        };
        let text = tokio::time::timeout(PATIENCE, collected).await.expect("a reply within 30 s");
        let (head, body) = text.split_once("\r\n\r\n").expect("a head and a body");
        (head.to_owned(), body.to_owned())
    }

    pub(crate) async fn metrics(&self) -> Exposition {
        let (_, body) = self.collect().await;
        Exposition::parse(&body).unwrap_or_else(|error| panic!("{error}, in\n{body}"))
    }

    /// Collects metrics until they are as `wanted`.
    pub(crate) async fn until(
        &self,
        what: &str,
        wanted: impl Fn(&Exposition) -> bool,
    ) -> Exposition {
        eventually(what, async || {
            let metrics = self.metrics().await;
            if wanted(&metrics) { Ok(metrics) } else { Err(metrics) }
        })
        .await
    }
}

/// Repeats `attempt` until it succeeds; panics with its last error after a timeout.
pub(crate) async fn eventually<T, E: Debug>(
    what: &str,
    mut attempt: impl AsyncFnMut() -> Result<T, E>,
) -> T {
    let start = Instant::now();
    loop {
        match attempt().await {
            Ok(done) => return done,
            Err(seen) => assert!(start.elapsed() < PATIENCE, "waited for {what}, saw {seen:?}"),
        }
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
}

/// Creates a data directory of format 1 that is marked as complete, so that the node answers reads without the
/// other one.
fn has_caught_up(data: &Path) {
    let engine = Lsm::open(data, Options::default()).unwrap();
    let layout = layout::VERSION.to_be_bytes().to_vec();
    let entries = [(layout::LAYOUT, layout), ("whole", vec![1])];
    let entries = entries.map(|(name, value)| (layout::meta(name), Some(value.into())));
    engine.write(Batch { entries: entries.into() }, Box::new(|result| result.unwrap()));
    engine.close().unwrap();
}
