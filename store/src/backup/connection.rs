//! A blocking connection to the client port of a node, which reconnects after an error.

use std::io::{self, Read, Write};
use std::time::{Duration, Instant};

use bytes::{Bytes, BytesMut};
use prost::Message;
use resp::{BlockingStream, Endpoint, Limits, Reply, ReplyDecoder, encode_request};
use tokio_util::codec::Decoder;

use super::protocol::{Operation, PAGE_BYTES, Request};
use super::{BackupError, Result};

/// Timeout for connecting, for each read or write, and for all retries of one step.
pub(super) const TIMEOUT: Duration = Duration::from_secs(20);
pub(super) const RETRY_INTERVAL: Duration = Duration::from_millis(100);
const READ_BYTES: usize = 64 << 10;

pub(super) struct Connection {
    endpoint: Endpoint,
    stream: Option<Box<dyn BlockingStream>>,
    received: BytesMut,
}

impl Connection {
    /// Connects at the first request.
    pub(super) fn to(endpoint: &Endpoint) -> Connection {
        Connection { endpoint: endpoint.clone(), stream: None, received: BytesMut::new() }
    }

    pub(super) fn endpoint(&self) -> &Endpoint {
        &self.endpoint
    }

    pub(super) fn call<M: Message + Default>(&mut self, operation: Operation) -> Result<M> {
        self.send(operation)?;
        self.receive()
    }

    pub(super) fn send(&mut self, operation: Operation) -> Result<()> {
        let request = Request { operation: Some(operation) }.encode_to_vec();
        let mut arguments = vec![&b"KV.BACKUP"[..]];
        arguments.extend(request.chunks(2 * PAGE_BYTES));
        self.write(&[arguments]).map_err(|error| self.fail(error))
    }

    pub(super) fn receive<M: Message + Default>(&mut self) -> Result<M> {
        match self.reply()? {
            Reply::Bulk(bytes) => M::decode(bytes).map_err(|error| self.fail(error)),
            _ => Err(self.fail("unexpected reply")),
        }
    }

    /// Sends ordinary commands, which may run concurrently. Fails if any of them does.
    pub(super) fn pipeline(&mut self, requests: &[Vec<Bytes>]) -> Result<Vec<Reply>> {
        // Only an optimization, so its reply is ignored.
        let sent = self.write(&[vec!["CLIENT", "PIPELINE", "UNORDERED"]]);
        let sent = sent.and_then(|()| self.write(requests)).and_then(|()| self.read());
        sent.map_err(|error| self.fail(error))?;
        requests.iter().map(|_| self.reply()).collect()
    }

    fn reply(&mut self) -> Result<Reply> {
        match self.read() {
            Ok(Reply::Error(error)) if error.starts_with("ERR unknown command") => {
                Err(self.fail("this server does not support backups: upgrade it"))
            }
            Ok(Reply::Error(error)) => Err(self.fail(error.trim_start_matches("ERR "))),
            Ok(reply) => Ok(reply),
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                Err(self.fail(format!("no reply within {TIMEOUT:?}")))
            }
            Err(error) => Err(self.fail(error)),
        }
    }

    /// Disconnects, so that a late reply cannot pass for that of the next request.
    fn fail(&mut self, problem: impl std::fmt::Display) -> BackupError {
        *self = Connection::to(&self.endpoint);
        BackupError::Cluster(format!("{}: {problem}", self.endpoint))
    }

    fn write(&mut self, requests: &[Vec<impl AsRef<[u8]>>]) -> io::Result<()> {
        let mut bytes = BytesMut::new();
        for request in requests {
            encode_request(request, &mut bytes);
        }
        let stream =
            self.stream.take().map_or_else(|| self.endpoint.connect_blocking(TIMEOUT), Ok)?;
        let stream = self.stream.insert(stream);
        stream.write_all(&bytes)?;
        stream.flush()
    }

    fn read(&mut self) -> io::Result<Reply> {
        let stream = self.stream.as_mut().ok_or(io::ErrorKind::NotConnected)?;
        let limits = Limits::default();
        let mut decoder = ReplyDecoder::new(Limits { bulk_bytes: limits.total_bytes, ..limits });
        loop {
            if let Some(reply) = decoder.decode(&mut self.received).map_err(io::Error::other)? {
                return Ok(reply);
            }
            let filled = self.received.len();
            self.received.resize(filled + READ_BYTES, 0);
            let count = match stream.read(&mut self.received[filled..]) {
                Ok(0) => return Err(io::Error::other("the connection was closed")),
                Err(error) if error.kind() == io::ErrorKind::Interrupted => 0,
                count => count?,
            };
            self.received.truncate(filled + count);
        }
    }
}

/// Repeats an idempotent step until it succeeds or the timeout has passed.
pub(super) fn retry<T>(mut step: impl FnMut() -> Result<T>) -> Result<T> {
    let start = Instant::now();
    loop {
        match step() {
            Err(_) if start.elapsed() < TIMEOUT => std::thread::sleep(RETRY_INTERVAL),
            result => return result,
        }
    }
}
