//! Test doubles for the client tests: fake nodes without sockets, a simple generator, and a temporary history.

use std::collections::VecDeque;
use std::io::{BufReader, ErrorKind};
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, OnceLock};
use std::time::{Duration, Instant};

use checker::{Event, Function, History, Kind, Process, Value};
use tokio::sync::Semaphore;
use workloads::client::BoxFuture;
use workloads::{Client, Completion, Connector, Generator, Invocation};

use crate::clients::slot::NodeEndpoint;
use crate::history::clock::RunClock;
use crate::history::recorder::Recorder;

/// How long a test waits for something that must happen.
pub(crate) const PATIENCE: Duration = Duration::from_secs(20);

/// Given a node's port and an operation, returns the completion and whether the connection stays usable.
pub(crate) type Script = dyn Fn(u16, &Invocation) -> (Completion, bool) + Send + Sync;

/// Fake nodes, identified by port. Connections to a port in `dead` are refused.
pub(crate) struct Fake {
    script: Box<Script>,
    dead: Mutex<Vec<u16>>,
    pub(crate) connects: AtomicUsize,
    /// One permit for each operation. A test that withholds permits keeps operations in flight.
    pub(crate) permits: Semaphore,
    /// How long each operation takes, if set. Clients with a shorter timeout give up.
    pub(crate) latency: OnceLock<Duration>,
    /// How long each connection attempt takes.
    pub(crate) connect_time: OnceLock<Duration>,
    /// How many operations were sent, and the most at once. The replies to a batch come together, after all its work.
    pub(crate) sent: AtomicUsize,
    pub(crate) largest_batch: AtomicUsize,
}

impl Fake {
    /// Creates nodes that answer at once.
    pub(crate) fn new(
        script: impl Fn(u16, &Invocation) -> (Completion, bool) + Send + Sync + 'static,
    ) -> Arc<Fake> {
        Fake::with_permits(Semaphore::MAX_PERMITS, script)
    }

    /// Creates nodes that answer `permits` operations, and then hang.
    pub(crate) fn with_permits(
        permits: usize,
        script: impl Fn(u16, &Invocation) -> (Completion, bool) + Send + Sync + 'static,
    ) -> Arc<Fake> {
        Arc::new(Fake {
            script: Box::new(script),
            dead: Mutex::new(Vec::new()),
            connects: AtomicUsize::new(0),
            permits: Semaphore::new(permits),
            latency: OnceLock::new(),
            connect_time: OnceLock::new(),
            sent: AtomicUsize::new(0),
            largest_batch: AtomicUsize::new(0),
        })
    }

    /// Sets the ports that refuse connections.
    pub(crate) fn set_dead(&self, ports: &[u16]) {
        *self.dead.lock().unwrap() = ports.to_vec();
    }
}

/// A connector to the fake nodes.
pub(crate) struct ToFake(pub(crate) Arc<Fake>);

struct FakeClient {
    fake: Arc<Fake>,
    port: u16,
    timeout: Duration,
    usable: bool,
    queued: VecDeque<Invocation>,
    unsent: usize,
}

impl Connector for ToFake {
    fn connect(
        &self,
        address: SocketAddr,
        timeout: Duration,
    ) -> BoxFuture<'_, std::io::Result<Box<dyn Client>>> {
        Box::pin(async move {
            self.0.connects.fetch_add(1, Ordering::Relaxed);
            if let Some(&time) = self.0.connect_time.get() {
                tokio::time::sleep(time).await;
            }
            if self.0.dead.lock().unwrap().contains(&address.port()) {
                return Err(ErrorKind::ConnectionRefused.into());
            }
            let client = FakeClient {
                fake: self.0.clone(),
                port: address.port(),
                timeout,
                usable: true,
                queued: VecDeque::new(),
                unsent: 0,
            };
            Ok(Box::new(client) as Box<dyn Client>)
        })
    }
}

impl Client for FakeClient {
    fn invoke<'a>(&'a mut self, invocation: &'a Invocation) -> BoxFuture<'a, Completion> {
        Box::pin(async move {
            assert!(self.usable, "a lost connection must not be used again");
            let queued = self.queued.pop_front();
            assert!(queued.as_ref().is_none_or(|it| it == invocation), "{queued:?} comes first");
            let sent = if queued.is_some() { std::mem::take(&mut self.unsent) } else { 1 };
            self.fake.sent.fetch_add(sent, Ordering::Relaxed);
            self.fake.largest_batch.fetch_max(sent, Ordering::Relaxed);
            self.fake.permits.acquire().await.unwrap().forget();
            if let Some(&latency) = self.fake.latency.get()
                && tokio::time::timeout(self.timeout, tokio::time::sleep(latency * sent as u32))
                    .await
                    .is_err()
            {
                self.usable = false;
                return Completion::Fail("no reply in time".into());
            }
            let (completion, usable) = (self.fake.script)(self.port, invocation);
            self.usable = usable;
            completion
        })
    }

    fn queue_read(&mut self, read: &Invocation) -> bool {
        self.queued.push_back(read.clone());
        self.unsent += 1;
        true
    }

    fn is_usable(&self) -> bool {
        self.usable
    }
}

/// A generator that writes 1, 2, 3, … up to `last`, and keeps the events it is shown.
pub(crate) struct Counting {
    pub(crate) next: i64,
    pub(crate) last: i64,
    pub(crate) seen: Arc<Mutex<Vec<Event>>>,
}

impl Generator for Counting {
    fn next(&mut self, _worker: u32) -> Option<Invocation> {
        let value = self.next;
        self.next += 1;
        let key = "register:0".to_owned();
        (value <= self.last).then_some(Invocation {
            f: Function::Write,
            key,
            value: Value::Int(value),
        })
    }

    fn observe(&mut self, event: &Event) {
        self.seen.lock().unwrap().push(event.clone());
    }
}

/// Returns the fake node with this port. Nothing listens there.
pub(crate) fn node(port: u16) -> NodeEndpoint {
    (format!("n{port}"), SocketAddr::from(([127, 0, 0, 1], port)))
}

/// A recorder that writes to a temporary directory, and can read its history back.
pub(crate) struct Tape {
    _dir: tempfile::TempDir,
    path: PathBuf,
    pub(crate) recorder: Recorder,
}

impl Tape {
    pub(crate) fn new() -> Tape {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("history.jsonl");
        let recorder = Recorder::create(&path, RunClock::start()).unwrap();
        Tape { _dir: dir, path, recorder }
    }

    /// Finishes the history and returns all events.
    pub(crate) fn events(&self) -> Vec<Event> {
        self.recorder.finish().unwrap();
        let file = std::fs::File::open(&self.path).unwrap();
        History::parse(BufReader::new(file)).unwrap().events().to_vec()
    }

    /// Returns all events as text: `process kind value node`.
    pub(crate) fn lines(&self) -> Vec<String> {
        lines(&self.events())
    }
}

/// Formats events as text: `process kind value node`.
pub(crate) fn lines(events: &[Event]) -> Vec<String> {
    events.iter().map(line).collect()
}

fn line(event: &Event) -> String {
    let Process::Client(process) = event.process else { return "nemesis".into() };
    let kind = match event.kind {
        Kind::Invoke => "invoke",
        Kind::Ok => "ok",
        Kind::Fail => "fail",
        Kind::Info => "info",
    };
    let value = match &event.value {
        Value::Int(value) => value.to_string(),
        other => format!("{other:?}"),
    };
    format!("{process} {kind} {value} {}", event.node.as_deref().unwrap_or("-"))
}

/// Waits until `holds` accepts the value of `seen`. Panics with the last value after [`PATIENCE`].
pub(crate) async fn until<T: std::fmt::Debug>(seen: impl Fn() -> T, holds: impl Fn(&T) -> bool) {
    let start = Instant::now();
    loop {
        let now = seen();
        if holds(&now) {
            return;
        }
        assert!(
            start.elapsed() < PATIENCE,
            "the condition did not hold within {PATIENCE:?}; last value: {now:?}"
        );
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
}
