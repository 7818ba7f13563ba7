//! Request traces: which nodes had responded when a coordinator replied to its client.
//!
//! A reader finds an operation's trace by key and time, so a missing trace could make it pick another's. Traces are
//! therefore not sampled: every successful read and write is recorded before its reply, until the file is full.

use std::io;
use std::path::Path;
use std::sync::{Mutex, OnceLock, PoisonError};

use smallvec::SmallVec;

use super::format::{Line, RequestKind, Response, hex};
use super::mapped_file::MappedFile;
use super::monotonic_ns;
use crate::cluster::placement::Home;
use crate::cluster::ring::{NodeId, Token};

const FILE_BYTES_MAX: usize = 32 << 20;

/// Holds `None` once the file is full.
static TRACES: OnceLock<Mutex<Option<TraceLog>>> = OnceLock::new();

struct TraceLog {
    file: MappedFile,
    line: Line,
    /// The end of the line `until`.
    until: usize,
}

/// Appends a trace of each request to the file `path` from now on. The file must not be truncated meanwhile.
pub fn record_traces_to(path: &Path) -> io::Result<()> {
    let mut file = MappedFile::open(path, FILE_BYTES_MAX)?;
    let mut line = Line::default();
    let now = monotonic_ns();
    file.append(line.header(now))?;
    let never = hex::<16>(i64::MAX as u64);
    let until = file.append(line.begin(now).field(b"until").field(&never).end())?;
    let log = Mutex::new(Some(TraceLog { file, line, until }));
    TRACES.set(log).map_err(|_| io::Error::other("traces are recorded already"))
}

/// The responses to one request, encoded as in the file.
pub(crate) struct Trace {
    kind: RequestKind,
    responses: SmallVec<u8, 16>,
}

impl Trace {
    /// Returns `None` unless traces are recorded.
    pub(crate) fn begin(kind: RequestKind) -> Option<Trace> {
        TRACES.get().map(|_| Trace { kind, responses: SmallVec::new() })
    }

    /// Records a request of one round, in which `replicas` answered the read or acknowledged the write.
    pub(crate) fn record<'a>(
        kind: RequestKind,
        key: &[u8],
        home: &Home,
        replicas: impl IntoIterator<Item = &'a NodeId>,
    ) {
        let Some(mut trace) = Trace::begin(kind) else { return };
        let response = match kind {
            RequestKind::Read => Response::Answered,
            RequestKind::Write => Response::Acknowledged,
        };
        for node in replicas {
            trace.add(response, node, None);
        }
        trace.finish(key, home);
    }

    /// Adds a response. The read phase of a write is left out, because the fast path does not keep it.
    pub(crate) fn add(&mut self, response: Response, node: &NodeId, fallback_for: Option<&NodeId>) {
        if matches!((self.kind, response), (RequestKind::Write, Response::Answered)) {
            return;
        }
        self.push(&[response as u8, b':']);
        self.push(node.as_bytes());
        if let Some(owner) = fallback_for {
            self.push(b">");
            self.push(owner.as_bytes());
        }
        self.push(b",");
    }

    /// For so few bytes, this is faster than `extend_from_slice`, which calls `memmove` and `memcpy`.
    fn push(&mut self, bytes: &[u8]) {
        for &byte in bytes {
            self.responses.push(byte);
        }
    }

    /// Writes the trace. *Requires* that the client has no reply yet.
    pub(crate) fn finish(self, key: &[u8], home: &Home) {
        let Some(log) = TRACES.get() else { return };
        let mut log = log.lock().unwrap_or_else(PoisonError::into_inner);
        let Some(TraceLog { file, line, until }) = &mut *log else { return };
        let now = monotonic_ns();
        let kind: &[u8] = match self.kind {
            RequestKind::Read => b"read",
            RequestKind::Write => b"write",
        };
        line.begin(now).field(kind).field(&hex::<4>(Token::of(key).0 >> 48));
        line.nodes(home.owners.all()).nodes(&home.stand_ins).field(&self.responses).key(key);
        if file.append(line.end()).is_err() {
            file.update(*until, &hex::<16>(now));
            *log = None;
        }
    }
}
