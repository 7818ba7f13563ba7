//! One step of `SCAN`: merges the key listings of the members into a page.
//!
//! The cursor is a [`Bucket`], and a page has whole buckets of all keyspaces. Buckets depend only on
//! the key, so a cursor is valid on every node and across restarts and membership changes.
//!
//! Each arc of a page needs enough replicas to overlap every write quorum. A key on which they
//! disagree is left to an ordinary read.

use std::collections::BTreeMap;

use bytes::Bytes;

use crate::cluster::placement::{Home, Placement};
use crate::cluster::ring::{NodeId, Token};
use crate::cluster::topology::Fence;
use crate::peer::message::{ScanGap, ScanPage, ScanRequest, ScannedKey};
use crate::replication::merkle::Bucket;
use crate::replication::quorum::{Progress, ReadQuorum};

/// The listings that have arrived for one request.
pub(crate) struct Scan<'a> {
    pub(crate) placement: &'a Placement,
    pub(crate) request: &'a ScanRequest,
    pub(crate) pages: Vec<(NodeId, ScanPage)>,
}

impl Scan<'_> {
    /// The last bucket that all listings include.
    pub(crate) fn last_bucket(&self) -> Bucket {
        Bucket(self.pages.iter().map(|(_, it)| it.last_bucket as u16).min().unwrap_or(u16::MAX))
    }

    /// Describes a quorum that is not met yet, if there is one.
    pub(crate) fn missing_quorum(&self) -> Option<String> {
        let first = Bucket(self.request.first_bucket as u16);
        for (first, last) in self.placement.arcs(first.start(), self.last_bucket().end()) {
            let homes = self.placement.homes_at(last);
            for home in
                homes.filter(|it| self.request.keyspaces.iter().any(|name| **name == *it.keyspace))
            {
                let mut quorum =
                    ReadQuorum::of(home.primaries.clone(), self.placement.overlapping_read(home));
                for node in self.replicas(home, first, last) {
                    quorum.add(node, None);
                }
                if quorum.progress() != Progress::Met {
                    let reasons = self.pages.iter().filter_map(|(node, page)| {
                        let gap = page.gap(home, first, last).filter(|it| !it.error.is_empty())?;
                        Some(format!("; {node}: {}", gap.error))
                    });
                    let reasons: String = reasons.collect();
                    return Some(format!(
                        "scan of keyspace `{}`: {quorum}{reasons}",
                        home.keyspace
                    ));
                }
            }
        }
        None
    }

    /// Each listed key, and whether it exists; `None` if a read must decide.
    pub(crate) fn keys(&self) -> Vec<(Bytes, Option<bool>)> {
        let mut listed: BTreeMap<&Bytes, Vec<(&NodeId, &ScannedKey)>> = BTreeMap::new();
        let last = self.last_bucket();
        for (node, page) in &self.pages {
            for entry in page.keys.iter().filter(|it| Bucket::of(&it.key) <= last) {
                listed.entry(&entry.key).or_default().push((node, entry));
            }
        }
        let is_purged = |key| matches!(self.placement.fence(key), Some((_, Fence::Purging)));
        let keys = listed.into_iter().filter(|(key, _)| !is_purged(*key));
        let decided = keys.map(|(key, copies)| {
            let (location, (_, first)) = (self.placement.locate(key), copies[0]);
            let mut replicas = self.replicas(location.home, location.token, location.token);
            let agree = replicas.all(|node| copies.contains(&(node, first)));
            (key.clone(), first.exists.filter(|_| agree))
        });
        decided.collect()
    }

    /// The primaries whose listings count for all tokens from `first` to `last`.
    fn replicas(&self, home: &Home, first: Token, last: Token) -> impl Iterator<Item = &NodeId> {
        let pages = self.pages.iter().filter(|(node, _)| home.primaries.contains(node));
        pages.filter(move |(_, page)| page.gap(home, first, last).is_none()).map(|(node, _)| node)
    }
}

impl ScanPage {
    /// The first gap in the keyspace of `home` that has a token from `first` to `last`.
    fn gap(&self, home: &Home, first: Token, last: Token) -> Option<&ScanGap> {
        let overlaps = |gap: &&ScanGap| gap.first <= last.0 && first.0 <= gap.last;
        self.gaps.iter().filter(overlaps).find(|gap| *gap.keyspace == *home.keyspace)
    }
}
