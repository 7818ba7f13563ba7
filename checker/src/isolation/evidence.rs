//! Collects what all keys reveal: dependencies, anomalies, and writes in an unknown order.
//!
//! ```text
//! writer of a version -wr-> its readers -rw-> writer of a later version
//!         └───────────────────ww──────────────────────┘
//! ```
//!
//! Source: Adya, "Weak Consistency", 1999, §3.1.4 (the direct serialization graph).

use rayon::prelude::*;

use super::graph::{Edge, Fan, Graph, Link};
use super::misread::Misread;
use super::table::{Table, Txn};
use super::versions::{Succession, Versions};
use crate::finding::DependencyKind;
use crate::level::ClientOrder;

/// How many keys one thread takes at a time.
const KEYS_AT_A_TIME: usize = 256;

/// A write whose place among the other writes of its key is unknown.
#[derive(Clone, Debug)]
pub(super) struct UnorderedWrite {
    pub(super) writer: Txn,
    pub(super) readers: Vec<Txn>,
}

/// What the keys of a table reveal.
pub(super) struct Evidence {
    pub(super) graph: Graph,
    /// Anomalies, each with the index of its key.
    pub(super) misreads: Vec<(usize, Misread)>,
    /// For each key with several writes in an unknown order, these writes.
    pub(super) unordered: Vec<Vec<UnorderedWrite>>,
    /// Keys that cannot be called valid, by index, with the reason.
    pub(super) doubts: Vec<(usize, String)>,
}

/// What some keys reveal.
#[derive(Default)]
struct Part {
    links: Vec<Link>,
    fans: Vec<Fan>,
    misreads: Vec<(usize, Misread)>,
    unordered: Vec<Vec<UnorderedWrite>>,
    doubts: Vec<(usize, String)>,
}

impl Evidence {
    pub(super) fn of(table: &Table<'_>) -> Evidence {
        let chunks = table.keys.par_chunks(KEYS_AT_A_TIME).enumerate();
        let parts = chunks.map(|(chunk, keys)| {
            let mut part = Part::default();
            for (index, key) in (chunk * KEYS_AT_A_TIME..).zip(keys) {
                part.add(index, Versions::of(table, key));
            }
            part
        });
        let (mut all, mut links) = (Part::default(), Vec::new());
        for part in parts.collect::<Vec<Part>>() {
            links.push(part.links);
            all.fans.extend(part.fans);
            all.misreads.extend(part.misreads);
            all.unordered.extend(part.unordered);
            all.doubts.extend(part.doubts);
        }
        let Part { fans, misreads, unordered, doubts, .. } = all;
        Evidence { graph: Graph::of(table, links, &fans), misreads, unordered, doubts }
    }
}

impl Part {
    fn add(&mut self, key: usize, versions: Versions) {
        for version in &versions.all {
            if let Some(writer) = version.writer {
                for reader in &version.readers {
                    self.link(writer, *reader, DependencyKind::WriteRead, ClientOrder::Any);
                }
            }
        }
        let are_alike = |a: &Succession, b: &Succession| {
            a.earlier == b.earlier && a.basis.order() == b.basis.order()
        };
        for successions in versions.successions.chunk_by(are_alike) {
            self.add_successions(&versions, successions);
        }
        if versions.unordered.len() > 1 {
            self.unordered.push(rivals(&versions));
        }
        self.misreads.extend(versions.misreads.into_iter().map(|misread| (key, misread)));
        self.doubts.extend(versions.doubt.map(|doubt| (key, doubt)));
    }

    /// Adds the edges of `successions`, which share their earlier version and the order they need.
    fn add_successions(&mut self, versions: &Versions, successions: &[Succession]) {
        let (earlier, order) =
            (&versions.all[successions[0].earlier], successions[0].basis.order());
        let readers = &earlier.readers;
        let is_wide = readers.len() * successions.len() > 2 * (readers.len() + successions.len());
        let (mut writers, mut updaters) = (Vec::new(), 0);
        for succession in successions {
            let later = versions.all[succession.later].writer.expect("it is not the initial one");
            if let Some(writer) = earlier.writer.filter(|_| succession.basis.orders_writers()) {
                self.link(writer, later, DependencyKind::WriteWrite, order);
            }
            // Through a fan, a reader that is also a later writer would depend on itself.
            if is_wide && readers.binary_search(&later).is_err() {
                writers.push(later);
                continue;
            }
            // Two such readers are a lost update. More of them would add many edges and no verdict.
            updaters += usize::from(is_wide);
            for reader in readers.iter().take_while(|_| updaters <= 2) {
                self.link(*reader, later, DependencyKind::ReadWrite, order);
            }
        }
        if !writers.is_empty() {
            self.fans.push(Fan { readers: readers.to_vec(), writers, order });
        }
    }

    fn link(&mut self, from: Txn, to: Txn, kind: DependencyKind, order: ClientOrder) {
        if from != to {
            self.links.push(Link { to, edge: Edge { from, kind, order } });
        }
    }
}

fn rivals(versions: &Versions) -> Vec<UnorderedWrite> {
    let rival = |index: &usize| {
        let version = &versions.all[*index];
        let writer = version.writer.expect("the initial version comes first");
        UnorderedWrite { writer, readers: version.readers.to_vec() }
    };
    versions.unordered.iter().map(rival).collect()
}
