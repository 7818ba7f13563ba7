//! Executes commands with an expiry or a condition, and `SCAN`.

use bytes::Bytes;
use resp::Reply;

use super::{ClientHandler, all_or_uncertain, text, timed};
use crate::client::command::{KeyCommand, ReplyFormat};
use crate::metrics::Request;
use crate::operation::{Condition, Operation};
use crate::replication::coordinator::Change;
use crate::replication::request::Failure;

/// Matching takes time in proportion to the lengths of pattern and key, on every member.
const PATTERN_BYTES_MAX: usize = 512;

impl ClientHandler {
    pub(super) async fn apply(&self, command: KeyCommand) -> Result<Reply, Failure> {
        let KeyCommand { key, operation, format } = command;
        let request = match operation {
            Operation::Read => Request::Read,
            Operation::Delete(_) => Request::Delete,
            _ => Request::Write,
        };
        let latency = self.requests.latency(request, &key);
        let applied = self.coordinator.apply(key, operation, format == ReplyFormat::OldValue);
        let reply = format.reply(timed(latency, applied).await?, self.coordinator.replica.now_ms());
        reply.map_err(|why| Failure::Refused(why.to_owned()))
    }

    pub(super) async fn scan(
        &self,
        cursor: u16,
        pattern: Option<Bytes>,
        count: u64,
    ) -> Result<Reply, Failure> {
        let (cursor, keys) = match pattern {
            Some(pattern) if pattern.len() > PATTERN_BYTES_MAX => {
                return Err(Failure::Refused(format!(
                    "a pattern has at most {PATTERN_BYTES_MAX} bytes"
                )));
            }
            Some(pattern) => self.coordinator.scan(cursor, pattern, count).await?,
            None => (0, Vec::new()),
        };
        let keys = Reply::Array(keys.into_iter().map(Reply::Bulk).collect());
        Ok(Reply::Array(vec![text(cursor.to_string()), keys]))
    }

    /// Writes `values` to a key that has none, atomically if the keyspace allows that.
    pub(super) async fn restore(
        &self,
        key: Bytes,
        values: Vec<Bytes>,
        expires_ms: Option<u64>,
    ) -> Result<Reply, Failure> {
        if let Some(value) = values.last()
            && self.coordinator.is_atomic(&self.coordinator.placement.home(&key))
        {
            let operation = Operation::Set(value.clone(), expires_ms.into(), Condition::Absent);
            return self.apply(KeyCommand { key, operation, format: ReplyFormat::Count }).await;
        }
        if self.read(key.clone(), None).await?.is_some_and(|record| record.greatest().is_some()) {
            return Ok(Reply::Integer(0));
        }
        let mut results = Vec::new();
        for value in values {
            let change = Change { value: Some(value), expires_ms, ..Change::default() };
            results.push(self.write(key.clone(), change).await);
        }
        all_or_uncertain(results).map(|_| Reply::Integer(1))
    }
}
