//! A cluster within the test process: nodes by number, each with its own directory, and connections
//! that can be cut.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::net::SocketAddr;
use std::path::Path;
use std::time::{Duration, Instant};

use bytes::BytesMut;
use resp::{Reply, ReplyDecoder, encode_request};
use store::cluster::keyspaces::Keyspaces;
use store::node::machine::Machine;
use store::peer::frame::{Hello, ask_to_join, greet};
use store::peer::message::{Answer, Ask, Introduction};
use store::peer::{CallError, Link, Timing};
use store::{Config, EndError, Node, StartError};
use tempfile::TempDir;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::sync::oneshot;
use tokio::task::JoinHandle;
use tokio_util::codec::Decoder;

use super::wire::Wire;
use crate::loopback::unique_loopback;

/// Much longer than any test needs.
const PATIENCE: Duration = Duration::from_secs(30);

/// All policies, with three replicas and majority quorums.
pub(crate) const MAJORITIES: &str = "keyspaces: { r: { policy: register, n: 3, r: 2, w: 2 }, \
     s: { policy: siblings, n: 3, r: 2, w: 2 }, l: { policy: lww, n: 3, r: 2, w: 2 } }";

pub(crate) struct Fleet {
    directory: TempDir,
    configs: BTreeMap<usize, Config>,
    running: BTreeMap<usize, Running>,
    wires: BTreeMap<(usize, usize), Wire>,
}

struct Running {
    stop: oneshot::Sender<()>,
    ended: JoinHandle<Result<(), EndError>>,
}

impl Fleet {
    /// Starts `count` nodes with these lines in their configuration. Returns when all are connected
    /// with each other and answer.
    pub(crate) async fn start(count: usize, lines: &str) -> Fleet {
        let mut fleet = Fleet::prepare(count, lines).await;
        for node in 1..=count {
            fleet.begin(node).await;
        }
        for node in 1..=count {
            fleet.until_info(node, "nodes_connected", &(count - 1).to_string()).await;
            fleet.until_info(node, "catching_up", "0").await;
        }
        fleet
    }

    /// Prepares `count` nodes without starting them.
    pub(crate) async fn prepare(count: usize, lines: &str) -> Fleet {
        let directory = data_directory();
        let address = unique_loopback();
        let at = |port: usize| SocketAddr::from((address, u16::try_from(port).unwrap()));
        let (mut wires, mut configs) = (BTreeMap::new(), BTreeMap::new());
        for node in 1..=count {
            let data = directory.path().join(format!("n{node}"));
            let mut members = Vec::new();
            for other in 1..=count {
                let (client, mut peer) = (at(7000 + other), at(8000 + other));
                if other != node {
                    let wire = Wire::to(peer).await;
                    peer = wire.address;
                    wires.insert((node, other), wire);
                }
                members.push(format!("{{node: n{other}, client: '{client}', peer: '{peer}'}}"));
            }
            let yaml = format!(
                "cluster: test
node: n{node}
data: {}
members: [{}]
{lines}
",
                data.display(),
                members.join(", ")
            );
            let mut config: Config = serde_yaml::from_str(&yaml).unwrap();
            config.default.get_or_insert_default();
            configs.insert(node, config);
        }
        Fleet { directory, configs, running: BTreeMap::new(), wires }
    }

    pub(crate) fn config(&self, node: usize) -> &Config {
        &self.configs[&node]
    }

    /// Changes the configuration of all nodes. *Requires* that none is running.
    pub(crate) fn reconfigure(&mut self, change: impl Fn(&mut Config)) {
        assert!(self.running.is_empty());
        self.configs.values_mut().for_each(change);
    }

    /// Changes the configuration of a node that is not running.
    pub(crate) fn reconfigure_one(&mut self, node: usize, change: impl FnOnce(&mut Config)) {
        assert!(!self.running.contains_key(&node));
        change(self.configs.get_mut(&node).unwrap());
    }

    /// Stops all nodes, changes their configuration, and starts those in `nodes`.
    pub(crate) async fn restart(&mut self, nodes: &[usize], change: impl Fn(&mut Config)) {
        let running: Vec<usize> = self.running.keys().copied().collect();
        for node in running {
            self.stop(node).await;
        }
        self.reconfigure(change);
        for &node in nodes {
            self.begin(node).await;
        }
    }

    /// Waits until these nodes have caught up, and hold no misplaced records or hints.
    pub(crate) async fn until_settled(&self, nodes: &[usize]) {
        for &node in nodes {
            for field in ["catching_up", "misplaced_records", "hints_pending"] {
                self.until_info(node, field, "0").await;
            }
        }
    }

    /// Waits until these nodes know of no change of members under way, and have settled.
    pub(crate) async fn until_complete(&self, nodes: &[usize]) {
        for &node in nodes {
            self.until_info(node, "cluster_change", "none").await;
        }
        self.until_settled(nodes).await;
    }

    /// Copies the data directory `from` to a node that has never run.
    pub(crate) fn fill(&self, node: usize, from: &Path) {
        let to = self.directory.path().join(format!("n{node}"));
        std::fs::create_dir(&to).unwrap();
        for file in std::fs::read_dir(from).unwrap() {
            let file = file.unwrap();
            std::fs::copy(file.path(), to.join(file.file_name())).unwrap();
        }
    }

    /// The contents of the files with this extension in the data directory of a node.
    pub(crate) fn files(&self, node: usize, extension: &str) -> Vec<Vec<u8>> {
        let files = std::fs::read_dir(self.directory.path().join(format!("n{node}"))).unwrap();
        let paths = files.map(|file| file.unwrap().path());
        let named = paths.filter(|path| path.extension().is_some_and(|it| it == extension));
        named.map(|path| std::fs::read(path).unwrap()).collect()
    }

    /// Swaps the data directories of two nodes. *Requires* that neither is running.
    pub(crate) fn swap_disks(&self, one: usize, other: usize) {
        let at = |name: &str| self.directory.path().join(name);
        let (one, other) = (at(&format!("n{one}")), at(&format!("n{other}")));
        for (from, to) in [(&one, &at("aside")), (&other, &one), (&at("aside"), &other)] {
            std::fs::rename(from, to).unwrap();
        }
    }

    /// The error with which a node refuses to start.
    pub(crate) async fn refusal(&self, node: usize) -> String {
        let started = Node::start(self.configs[&node].clone()).await;
        started.err().expect("the node must refuse to start").to_string()
    }

    /// The error with which a node stops by itself.
    pub(crate) async fn end(&mut self, node: usize) -> String {
        let Running { ended, stop } = self.running.remove(&node).expect("the node is running");
        let ended =
            tokio::time::timeout(PATIENCE, ended).await.expect("the node stops within 30 s");
        drop(stop);
        ended.unwrap().expect_err("the node must stop with an error").to_string()
    }

    /// Waits until a node has left, and has ended without an error.
    pub(crate) async fn until_it_has_left(&mut self, node: usize) {
        let Running { ended, stop } = self.running.remove(&node).expect("the node is running");
        let ended = tokio::time::timeout(PATIENCE, ended).await.expect("the node ends within 30 s");
        drop(stop);
        ended.unwrap().unwrap();
    }

    /// Starts a node that is not running.
    pub(crate) async fn begin(&mut self, node: usize) {
        self.begin_on(Machine::default(), node).await;
    }

    /// Starts a node with another clock or file system.
    pub(crate) async fn begin_on(&mut self, machine: Machine, node: usize) {
        let started = Node::start_on(machine, self.configs[&node].clone()).await;
        let started = started.unwrap_or_else(|error: StartError| panic!("n{node}: {error}"));
        let (stop, stopped) = oneshot::channel();
        let ended = tokio::spawn(started.run_until(async {
            stopped.await.ok();
        }));
        self.running.insert(node, Running { stop, ended });
    }

    /// Stops a node cleanly, and waits until its data is closed.
    pub(crate) async fn stop(&mut self, node: usize) {
        self.try_stop(node).await.unwrap();
    }

    /// Stops a node, and returns how it ended.
    pub(crate) async fn try_stop(&mut self, node: usize) -> Result<(), EndError> {
        let Running { stop, ended } = self.running.remove(&node).expect("the node is running");
        stop.send(()).unwrap();
        let ended =
            tokio::time::timeout(PATIENCE, ended).await.expect("the node stops within 30 s");
        ended.unwrap()
    }

    /// Deletes the data directory of a stopped node.
    pub(crate) fn wipe(&self, node: usize) {
        assert!(!self.running.contains_key(&node));
        std::fs::remove_dir_all(self.directory.path().join(format!("n{node}"))).unwrap();
    }

    /// Cuts or restores all connections between one node and the others.
    pub(crate) fn cut_off(&self, node: usize, cut: bool) {
        for ((from, to), wire) in &self.wires {
            if *from == node || *to == node {
                wire.set_cut(cut);
            }
        }
    }

    /// Cuts or restores only the connections that `from` opens to `to`.
    pub(crate) fn cut_dialler(&self, from: usize, to: usize, cut: bool) {
        self.wires[&(from, to)].set_cut(cut);
    }

    /// The primaries of `key`, then the other nodes, as told by `KV.REPLICA`.
    pub(crate) async fn primaries(&self, key: &str) -> (Vec<usize>, Vec<usize>) {
        let mut split = (Vec::new(), Vec::new());
        for &node in self.configs.keys() {
            match self.ask(node, &["KV.REPLICA", key]).await {
                Reply::Error(_) => split.1.push(node),
                _ => split.0.push(node),
            }
        }
        split
    }

    /// The answer of `node` to a request of another member, `from`.
    pub(crate) async fn ask_as_peer(
        &self,
        from: usize,
        node: usize,
        ask: Ask,
    ) -> Result<Answer, CallError> {
        let config = &self.configs[&node];
        let member = config.members.iter().find(|member| member.node == config.node).unwrap();
        let hello = Hello::new(&config.cluster, &format!("n{from}"), &config.node);
        let connect = async || {
            // The node's own credentials show the same cluster. They change when that gets its ID.
            let introduction = Some(self.introduction(node));
            let query = Hello { joins: Some(String::new()), introduction, ..hello.clone() };
            let state = ask_to_join(TcpStream::connect(member.peer).await?, &query).await?;
            let state: serde_yaml::Value = serde_yaml::from_str(&state).unwrap();
            let mut introduction = self.introduction(node);
            introduction.credentials =
                serde_yaml::from_value(state["credentials"].clone()).unwrap();
            let hello = Hello { introduction: Some(introduction), ..hello.clone() };
            greet(TcpStream::connect(member.peer).await?, &hello).await.map(|_| hello)
        };
        let hello = eventually("a handshake", connect).await;
        let link = Link::dial(hello, member.peer, Timing::default());
        eventually("a connection", async || if link.is_connected() { Ok(()) } else { Err(()) })
            .await;
        link.call(ask, Instant::now() + PATIENCE).await
    }

    /// The introduction of a running process that has the keyspaces of `node`.
    pub(crate) fn introduction(&self, node: usize) -> Introduction {
        let mut introduction = Introduction::default();
        introduction.boot = 1;
        introduction.keyspaces = Keyspaces::of(&self.configs[&node]).digest();
        introduction
    }

    /// Asks `member` to let `node` join, as the start of `node` does. Returns the map with it.
    pub(crate) async fn ask_to_join(&self, node: usize, member: usize) -> String {
        let [joining, asked] = [node, member].map(|number| {
            let config = &self.configs[&number];
            config.members.iter().find(|member| member.node == config.node).unwrap()
        });
        let hello = Hello {
            joins: Some(serde_yaml::to_string(joining).unwrap()),
            introduction: Some(self.introduction(node)),
            replaces: self.configs[&node].replaces.clone(),
            ..Hello::new(&self.configs[&node].cluster, &joining.node, &asked.node)
        };
        let asked = async || {
            let stream = TcpStream::connect(asked.peer).await.unwrap();
            ask_to_join(stream, &hello).await
        };
        eventually("a map", asked).await
    }

    /// The reply of `node` to a request.
    pub(crate) async fn ask(&self, node: usize, request: &[&str]) -> Reply {
        ask(self.client(node), request).await
    }

    /// The replies of `node` to requests that are sent together.
    pub(crate) async fn ask_together(&self, node: usize, requests: &[Vec<&str>]) -> Vec<Reply> {
        ask_together(self.client(node), requests).await
    }

    pub(crate) fn client(&self, node: usize) -> SocketAddr {
        let config = &self.configs[&node];
        config.members.iter().find(|member| member.node == config.node).unwrap().client
    }

    /// Repeats a request until the reply is `wanted`.
    pub(crate) async fn until(
        &self,
        node: usize,
        request: &[&str],
        wanted: impl Fn(&Reply) -> bool,
    ) {
        eventually(&format!("n{node} {request:?}"), async || {
            let reply = self.ask(node, request).await;
            if wanted(&reply) { Ok(()) } else { Err(reply) }
        })
        .await;
    }

    /// Repeats `INFO` until this field has this value.
    pub(crate) async fn until_info(&self, node: usize, field: &str, value: &str) {
        eventually(&format!("{field}:{value} at n{node}"), async || {
            let info = self.info(node).await;
            if info.get(field).is_some_and(|it| it == value) { Ok(()) } else { Err(info) }
        })
        .await;
    }

    /// A number in `INFO`.
    pub(crate) async fn count(&self, node: usize, field: &str) -> u64 {
        let info = self.info(node).await;
        info.get(field).unwrap_or_else(|| panic!("no {field} in {info:?}")).parse().unwrap()
    }

    /// Waits until all these nodes report the same roots for the trees they share.
    pub(crate) async fn until_equal(&self, nodes: &[usize]) {
        eventually("equal roots", async || {
            let mut roots: BTreeMap<String, Vec<String>> = BTreeMap::new();
            for &node in nodes {
                for tree in array(self.ask(node, &["KV.ROOTS"]).await) {
                    let [name, root] = array(tree).try_into().unwrap();
                    roots.entry(text(name)).or_default().push(text(root));
                }
            }
            let differs = |roots: &Vec<String>| roots.iter().any(|root| *root != roots[0]);
            roots.retain(|_, roots| differs(roots));
            if roots.is_empty() { Ok(()) } else { Err(roots) }
        })
        .await;
    }

    async fn info(&self, node: usize) -> BTreeMap<String, String> {
        let info = text(self.ask(node, &["INFO"]).await);
        let pairs = info.lines().filter_map(|line| line.split_once(':'));
        pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
    }
}

/// Returns a directory in memory, if there is room. All nodes of a test share one thread, so a single
/// slow fsync would make each of them consider the others silent.
fn data_directory() -> TempDir {
    const MEMORY: &str = "/dev/shm";
    const ROOM_BYTES: u64 = 1 << 30;
    let has_room =
        rustix::fs::statvfs(MEMORY).is_ok_and(|it| it.f_bavail * it.f_frsize >= ROOM_BYTES);
    let in_memory = has_room.then(|| tempfile::tempdir_in(MEMORY).ok()).flatten();
    in_memory.unwrap_or_else(|| tempfile::tempdir().unwrap())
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

/// Sends one request on a new connection.
pub(crate) async fn ask(address: SocketAddr, request: &[&str]) -> Reply {
    let replies = ask_together(address, &[request.to_vec()]).await;
    replies.into_iter().next().expect("one request has one reply")
}

/// Sends several requests together on a new connection.
async fn ask_together(address: SocketAddr, requests: &[Vec<&str>]) -> Vec<Reply> {
    let asked = async {
        let mut stream = TcpStream::connect(address).await.unwrap();
        let (mut bytes, mut decoder) = (BytesMut::new(), ReplyDecoder::default());
        for request in requests {
            encode_request(request, &mut bytes);
        }
        stream.write_all(&bytes).await.unwrap();
        bytes.clear();
        let mut replies = Vec::new();
        while replies.len() < requests.len() {
            match decoder.decode(&mut bytes).unwrap() {
                Some(reply) => replies.push(reply),
                None => assert!(
                    stream.read_buf(&mut bytes).await.unwrap() > 0,
                    "connection closed during {requests:?}, after {replies:?}"
                ),
            }
        }
        replies
    };
    tokio::time::timeout(PATIENCE, asked).await.expect("all replies within 30 s")
}

pub(crate) fn bulk(text: &str) -> Reply {
    Reply::bulk(text)
}

pub(crate) fn array(reply: Reply) -> Vec<Reply> {
    match reply {
        Reply::Array(elements) => elements,
        other => panic!("{other:?} is no array"),
    }
}

pub(crate) fn text(reply: Reply) -> String {
    match reply {
        Reply::Bulk(bytes) => String::from_utf8(bytes.to_vec()).unwrap(),
        other => panic!("{other:?} is no text"),
    }
}

/// The context and the values of a `KV.GET` reply, or the version and the values of a `KV.REPLICA`
/// reply.
pub(crate) fn version_and_values(reply: Reply) -> (String, Vec<String>) {
    let [version, values] = array(reply).try_into().expect("the reply has two elements");
    (text(version), array(values).into_iter().map(text).collect())
}

#[track_caller]
pub(crate) fn assert_error(reply: &Reply, word: &str) {
    match reply {
        Reply::Error(error) => assert!(error.starts_with(word), "{error:?} is not {word}"),
        other => panic!("{other:?} is not {word}"),
    }
}
