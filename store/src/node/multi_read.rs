//! `MGET` and `EXISTS`: reads of any number of keys, within the memory budget of clients.

use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use bytes::Bytes;
use futures_util::{StreamExt, stream};
use resp::Reply;

use super::front::ClientHandler;
use crate::client::command::Keys;
use crate::client::server::Reservation;
use crate::replication::request::Failure;

impl ClientHandler {
    /// Returns `reply(value)` for each key with a value, and nil for the others.
    pub(super) async fn read_all(
        &self,
        keys: Keys,
        reply: fn(Bytes) -> Reply,
    ) -> Result<Vec<Reply>, Failure> {
        let mut result = Ok(Vec::with_capacity(keys.len()));
        let mut memory = Reservation::for_this_connection();
        // After a failure no read begins, and those in progress finish their repairs.
        let has_failed = AtomicBool::new(false);
        let keys = stream::iter(keys).take_while(|_| std::future::ready(!has_failed.load(Relaxed)));
        let mut reads = keys.map(|key| self.read(key, None)).buffered(self.limits.window);
        while let Some(record) = reads.next().await {
            let Ok(replies) = &mut result else { continue };
            let next = async {
                let next = record?.and_then(|record| record.greatest()).map_or(Reply::Nil, reply);
                // Twice, because the reply and its encoding exist at the same time.
                let granted = memory.grow(2 * next.encoded_bytes_max()).await;
                granted.map(|()| next).map_err(|error| Failure::Relayed(error.to_string()))
            };
            match next.await {
                Ok(next) => replies.push(next),
                Err(failure) => result = Err(failure),
            }
            has_failed.store(result.is_err(), Relaxed);
        }
        result
    }
}
