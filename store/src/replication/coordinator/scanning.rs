//! Executes one step of a [`Scan`].

use std::sync::Arc;
use std::time::Instant;

use bytes::Bytes;
use futures_util::StreamExt;
use futures_util::future::join_all;
use futures_util::stream::FuturesUnordered;

use super::{Coordinator, PLACES};
use crate::cluster::placement::{Home, Placement};
use crate::cluster::ring::{NodeId, Token};
use crate::cluster::topology::DEFAULT_KEYSPACE;
use crate::glob;
use crate::peer::CallError;
use crate::peer::message::{Answer, Ask, ScanPage, ScanRequest, TellHoldings};
use crate::replication::request::{Failure, Shortfall};
use crate::replication::scan::Scan;

/// The limit of `COUNT`.
const COUNT_MAX: u64 = 1000;
/// The number of keys that are read at once.
const READ_WINDOW: usize = 64;

impl Coordinator {
    /// Returns the next cursor, which is 0 at the end, and the matching keys before it.
    pub(crate) async fn scan(
        self: &Arc<Self>,
        cursor: u16,
        pattern: Bytes,
        count: u64,
    ) -> Result<(u16, Vec<Bytes>), Failure> {
        if let Some(why) = self.placement.read_refusal() {
            return Err(Failure::Relayed(why.to_owned()));
        }
        let _admission = self.admit().ok_or(Failure::Overloaded(PLACES))?;
        let (placement, deadline) = (self.placement.now(), self.deadline());
        let keyspaces = matching_keyspaces(&placement, &pattern);
        if keyspaces.iter().any(|home| placement.may_have_weak_writes(home)) {
            self.require_no_hinted_copies(deadline).await?;
        }
        let request = ScanRequest {
            keyspaces: keyspaces.iter().map(|home| home.keyspace.to_string()).collect(),
            first_bucket: cursor.into(),
            count: count.min(COUNT_MAX) as u32,
            now_ms: self.replica.now_ms(),
            pattern,
        };
        let mut scan = Scan { placement: &placement, request: &request, pages: Vec::new() };
        self.collect_pages(&mut scan, deadline).await?;
        let mut keys = Vec::new();
        for window in scan.keys().chunks(READ_WINDOW) {
            let reads = window.iter().map(|(key, exists)| self.confirm(&scan, key, *exists));
            for key in join_all(reads).await {
                keys.extend(key?);
            }
        }
        Ok((scan.last_bucket().0.wrapping_add(1), keys))
    }

    /// Returns `key` if it has a value.
    async fn confirm(
        self: &Arc<Self>,
        scan: &Scan<'_>,
        key: &Bytes,
        mut exists: Option<bool>,
    ) -> Result<Option<Bytes>, Failure> {
        if exists.is_none() {
            let level = scan.placement.overlapping_read(scan.placement.home(key));
            exists = self.read(key.clone(), Some(level)).await?.map(|it| it.has_value());
        }
        Ok((exists == Some(true)).then(|| Bytes::copy_from_slice(key)))
    }

    async fn collect_pages(&self, scan: &mut Scan<'_>, deadline: Instant) -> Result<(), Failure> {
        let members = self.peers.nodes().into_iter().chain([self.me().clone()]);
        let mut calls: FuturesUnordered<_> =
            members.map(|node| self.fetch_page(node, scan.request, deadline)).collect();
        let mut errors = Vec::new();
        while let Some(quorum) = scan.missing_quorum() {
            match calls.next().await {
                Some((node, Ok(page))) => scan.pages.push((node, page)),
                Some((node, Err(error))) => errors.push((node, error)),
                None => return Err(Failure::Unavailable(Shortfall::new(&quorum, &errors))),
            }
        }
        Ok(())
    }

    async fn fetch_page(
        &self,
        node: NodeId,
        request: &ScanRequest,
        deadline: Instant,
    ) -> (NodeId, Result<ScanPage, CallError>) {
        let answer = if node == *self.me() {
            Ok(self.replica.answer_scan(request))
        } else {
            self.peers.call(&node, Ask::Scan(request.clone()), deadline).await
        };
        let page = answer.and_then(|answer| match answer {
            Answer::Scan(page) => Ok(page),
            Answer::Refused(refused) => Err(CallError::Refused(refused.error)),
            _ => Err(CallError::Confused),
        });
        (node, page)
    }

    /// Fails if a write of a sloppy quorum may exist only in hints, which scans do not read.
    async fn require_no_hinted_copies(&self, deadline: Instant) -> Result<(), Failure> {
        let nodes = self.peers.nodes();
        let ask = |node| self.peers.call(node, Ask::Holdings(TellHoldings::default()), deadline);
        let answers = join_all(nodes.iter().map(ask)).await;
        let has_none =
            |answer| matches!(answer, Ok(Answer::Holdings(it)) if it.hint_age_ms.is_none());
        if self.hints.oldest_copy().is_none() && answers.into_iter().all(has_none) {
            return Ok(());
        }
        let why = "a scan of a sloppy or changing keyspace needs all members up and no hints";
        Err(Failure::Unavailable(Shortfall::new(&why, &[])))
    }
}

/// A home of each keyspace that can have keys which match `pattern`.
fn matching_keyspaces<'a>(placement: &'a Placement, pattern: &[u8]) -> Vec<&'a Arc<Home>> {
    let prefix = glob::literal_prefix(pattern);
    if prefix.contains(&b':') {
        return vec![placement.home(prefix)];
    }
    let can_match = |name: &str| name == DEFAULT_KEYSPACE || name.as_bytes().starts_with(prefix);
    placement.homes_at(Token(0)).filter(|home| can_match(&home.keyspace)).collect()
}
