//! One client process for all connections, if its reply to the first `init` has `"multiplex": true`.
//!
//! Every later request names its `connection`; that of the first `init` is 0. A `msg_id` is never
//! reused within a process, and each has its own channel, so a late reply cannot answer another request.
//!
//! The pipes are served by threads and not by tasks, because the connections of a benchmark belong to
//! several runtimes, which end at different times.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufRead, BufReader, Cursor, Read as _, Write as _};
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak, mpsc};
use std::time::Duration;

use serde_json::{Value as Json, json};
use tokio::process::Child;
use tokio::sync::oneshot;

use super::message::Reply;
use super::process::{ENDED, Process, within_grace};
use crate::process_group::ProcessGroup;

/// Added to the timeout, so that the history gets the program's own error if it sends one.
const MARGIN: Duration = Duration::from_millis(250);

/// Each client has a connector of its own, so connectors find their common process here.
static PROGRAMS: Mutex<Vec<Weak<Program>>> = Mutex::new(Vec::new());

/// A client command. Its shared process is killed with the last connector and connection.
pub(super) struct Program {
    pub(super) words: Vec<String>,
    /// Set by the first `init`, for which other connections wait.
    pub(super) mode: tokio::sync::Mutex<Mode>,
}

pub(super) enum Mode {
    Unknown,
    ProcessPerConnection,
    Shared(Arc<SharedProcess>),
}

impl Program {
    pub(super) fn of(words: &[String]) -> Arc<Program> {
        let mut programs = lock(&PROGRAMS);
        programs.retain(|it| it.strong_count() > 0);
        let known = programs.iter().filter_map(Weak::upgrade).find(|it| it.words == words);
        known.unwrap_or_else(|| {
            let program = Arc::new(Program { words: words.to_vec(), mode: Mode::Unknown.into() });
            programs.push(Arc::downgrade(&program));
            program
        })
    }
}

/// The requests without a reply by `msg_id`, or what the program has done wrong.
type Pending = Mutex<Result<BTreeMap<u64, oneshot::Sender<Reply>>, String>>;

pub(super) struct SharedProcess {
    _group: Option<ProcessGroup>,
    _child: Child,
    requests: mpsc::Sender<Json>,
    pending: Arc<Pending>,
    next_id: AtomicU64,
    next_connection: AtomicU64,
}

impl SharedProcess {
    /// Takes over a process that has answered its first `init`.
    pub(super) fn new(process: Process) -> io::Result<Arc<SharedProcess>> {
        let mut input = File::from(process.input.into_owned_fd()?);
        let output = process.output.into_inner();
        let unread = Cursor::new(output.buffer().to_vec());
        let output = BufReader::new(unread.chain(File::from(output.into_inner().into_owned_fd()?)));
        let (requests, queue) = mpsc::channel();
        let pending = Arc::new(Mutex::new(Ok(BTreeMap::new())));
        let waiting = Arc::clone(&pending);
        std::thread::Builder::new().spawn(move || {
            queue.iter().try_for_each(|it| input.write_all(format!("{it}\n").as_bytes()))
        })?;
        std::thread::Builder::new().spawn(move || {
            let error = deliver_replies(output, &waiting).err().unwrap_or_else(|| ENDED.to_owned());
            process.messages.drain();
            *lock(&waiting) = Err(error);
        })?;
        let (next_id, next_connection) = (1.into(), 0.into());
        Ok(Arc::new(SharedProcess {
            _group: process.group,
            _child: process.child,
            requests,
            pending,
            next_id,
            next_connection,
        }))
    }

    pub(super) fn connection(self: &Arc<Self>) -> SharedConnection {
        SharedConnection {
            process: Arc::clone(self),
            number: self.next_connection.fetch_add(1, Relaxed),
        }
    }
}

fn deliver_replies(output: impl BufRead, pending: &Pending) -> Result<(), String> {
    for line in output.lines() {
        let reply = Reply::parse(&line.map_err(|error| format!("cannot be read: {error}"))?)?;
        let id = reply.in_reply_to;
        let sender = lock(pending).as_mut().ok().and_then(|it| it.remove(&id));
        let sender = sender
            .ok_or_else(|| format!("replied to message {id}, which is not a pending request"))?;
        // This fails for a late reply.
        drop(sender.send(reply));
    }
    Ok(())
}

/// One connection of a shared process, which gets `close` when this is dropped.
pub(super) struct SharedConnection {
    process: Arc<SharedProcess>,
    number: u64,
}

impl SharedConnection {
    pub(super) async fn exchange(
        &self,
        name: &str,
        mut request: Json,
        timeout: Duration,
    ) -> Result<Reply, String> {
        let SharedProcess { requests, pending, next_id, .. } = &*self.process;
        let (id, (sender, receiver)) = (next_id.fetch_add(1, Relaxed), oneshot::channel());
        lock(pending).as_mut().map_err(|error| error.clone())?.insert(id, sender);
        (request["msg_id"], request["connection"]) = (id.into(), self.number.into());
        requests.send(request).map_err(|_| ENDED)?;
        // An `init` follows each timeout, so a program that hangs still fails the run.
        let reply = if name == "init" {
            within_grace(name, timeout, receiver).await?
        } else {
            tokio::time::timeout(timeout + MARGIN, receiver)
                .await
                .unwrap_or_else(|_| Ok(Reply::timeout()))
        };
        reply.map_err(|_| lock(pending).as_ref().err().cloned().unwrap_or_default())
    }
}

impl Drop for SharedConnection {
    fn drop(&mut self) {
        drop(self.process.requests.send(json!({"type": "close", "connection": self.number})));
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
