//! Limits the number and the age of a port's unauthenticated connections.
//!
//! If a full lobby refused new connections, idle ones could lock everybody out. Instead it evicts the
//! oldest connection of the IP address that has the most, so a flood mostly displaces itself.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::io;
use std::net::IpAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures_util::future::BoxFuture;
use tokio::time::{Instant, timeout_at};
use tokio_util::sync::CancellationToken;

/// The connections of one port that have yet to authenticate.
pub(crate) struct Lobby {
    capacity: usize,
    timeout: Duration,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    last_id: u64,
    /// No inner map is empty.
    by_source: BTreeMap<IpAddr, BTreeMap<u64, CancellationToken>>,
}

impl State {
    fn remove(&mut self, source: IpAddr, id: u64) -> Option<CancellationToken> {
        let connections = self.by_source.get_mut(&source)?;
        let removed = connections.remove(&id);
        if connections.is_empty() {
            self.by_source.remove(&source);
        }
        removed
    }

    fn evict(&mut self) -> Option<()> {
        let sources = self.by_source.iter();
        let (_, oldest, source) =
            sources.map(|(source, it)| (Reverse(it.len()), it.keys().next(), *source)).min()?;
        self.remove(source, *oldest?).map(|evicted| evicted.cancel())
    }
}

impl Lobby {
    pub(crate) fn new(capacity: usize, timeout: Duration) -> Arc<Lobby> {
        Arc::new(Lobby { capacity, timeout, state: Mutex::default() })
    }

    /// Adds a connection from `source`, and evicts another if the lobby is full.
    pub(crate) fn enter(self: &Arc<Self>, source: IpAddr) -> Ticket {
        let mut state = self.lock();
        if state.by_source.values().map(BTreeMap::len).sum::<usize>() >= self.capacity {
            state.evict();
        }
        state.last_id += 1;
        let (id, evicted) = (state.last_id, CancellationToken::new());
        state.by_source.entry(source).or_default().insert(id, evicted.clone());
        Ticket { lobby: self.clone(), source, id, evicted, deadline: Instant::now() + self.timeout }
    }

    /// Evicts a connection; returns false if there is none.
    pub(crate) fn evict(&self) -> bool {
        self.lock().evict().is_some()
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A connection's place in the [`Lobby`], which it leaves when this is dropped.
pub(crate) struct Ticket {
    lobby: Arc<Lobby>,
    source: IpAddr,
    id: u64,
    evicted: CancellationToken,
    deadline: Instant,
}

impl Ticket {
    /// Runs a step of the authentication. Fails if the connection times out or is evicted first.
    pub(crate) async fn limit<T>(&self, step: BoxFuture<'_, T>) -> io::Result<T> {
        let result = timeout_at(self.deadline, self.evicted.run_until_cancelled(step)).await?;
        result.ok_or_else(|| io::Error::other("too many unauthenticated connections"))
    }
}

impl Drop for Ticket {
    fn drop(&mut self) {
        self.lobby.lock().remove(self.source, self.id);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flood_evicts_its_own_oldest_connections() {
        let lobby = Lobby::new(3, Duration::ZERO);
        let tickets = [1, 2, 2, 2, 3].map(|host| lobby.enter([10, 0, 0, host].into()));
        assert_eq!(tickets.map(|it| it.evicted.is_cancelled()), [false, true, true, false, false]);
        assert!(lobby.lock().by_source.is_empty());
    }
}
