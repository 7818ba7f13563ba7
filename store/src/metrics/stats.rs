//! Counters of a node's work, each declared once with its help text.
//!
//! Each line of the macro call below defines a field to increment, a metric for Prometheus, and a
//! field of `INFO`; its doc comment is the help text of the metric. So every counter is visible in
//! both.

use std::sync::atomic::{AtomicU64, Ordering};

use crate::metrics::{Metric, Section, Unit};

/// A counter that only grows.
#[derive(Debug, Default)]
pub struct Counter(AtomicU64);

impl Counter {
    /// Adds one.
    pub fn add(&self) {
        self.add_all(1);
    }

    /// Adds `count`.
    pub fn add_all(&self, count: u64) {
        // Relaxed ordering suffices: the count is exact, and no other data depends on it.
        self.0.fetch_add(count, Ordering::Relaxed);
    }

    /// The current value.
    pub fn get(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }
}

macro_rules! counts {
    ($($(#[doc = $help:literal])+ $field:ident: $metric:literal, $section:ident $info:literal $(, $unit:ident)?;)*) => {
        /// Counters of a node's work.
        #[derive(Debug, Default)]
        pub struct Stats {
            $($(#[doc = $help])+ pub $field: Counter,)*
        }

        impl Stats {
            /// All counters, in the order in which `INFO` shows them.
            pub fn metrics(&self) -> Vec<Metric> {
                vec![$(
                    Metric::counter($metric, concat!($($help),+).trim_ascii_start())
                        $(.unit(Unit::$unit))?
                        .reads(self.$field.get())
                        .shown(Section::$section, $info),
                )*]
            }
        }
    };
}

counts! {
    /// Client commands that reached the node, without those that concern only the connection, like
    /// PING.
    commands: "schism_commands", Stats "total_commands_processed";
    /// Keys read with a quorum; an MGET of three keys counts three.
    reads: "schism_quorum_reads", Stats "quorum_reads";
    /// Keys written with a quorum, deletes included.
    writes: "schism_quorum_writes", Stats "quorum_writes";
    /// Sibling updates forwarded to a primary, because this node is no primary of the key.
    forwards: "schism_forwards", Stats "forwards";
    /// Replicas updated because a read found an older record there.
    read_repairs: "schism_read_repairs", Stats "read_repairs";
    /// Register reads that wrote the value back before they replied, so that no later read misses
    /// it.
    write_backs: "schism_write_backs", Stats "write_backs";
    /// Calls to a stand-in, because a primary was down, silent or refused.
    stand_ins: "schism_stand_ins", Stats "stand_ins";
    /// Calls to spared replicas, because another was slow or failed (hedged reads).
    hedges: "schism_hedges", Stats "hedges";
    /// Reads and writes that ended without their quorum.
    quorum_failures: "schism_quorum_failures", Stats "quorum_failures";
    /// Commands refused with OVERLOADED, because they would have waited too long for a link or a disk.
    requests_shed: "schism_requests_shed", Stats "requests_shed";
    /// Proposals that had to wait, because another node was proposing on the same key.
    consensus_conflicts: "schism_consensus_conflicts", Stats "consensus_conflicts";
    /// Hints taken for nodes that did not acknowledge a write.
    hints_taken: "schism_hints_taken", Stats "hints_taken";
    /// Hints that their owners have acknowledged.
    hints_replayed: "schism_hints_replayed", Stats "hints_replayed";
    /// Hints dropped because they did not fit or were too old; anti-entropy repairs the replicas
    /// later.
    hints_dropped: "schism_hints_dropped", Replication "hints_dropped";
    /// Times that corruption has taken hints which a sloppy quorum may have counted as copies of a write.
    hint_losses: "schism_hint_losses", Replication "hint_losses";
    /// Times that this node has fetched all keys that corruption had taken.
    corruption_repairs: "schism_corruption_repairs", Stats "corruption_repairs";
    /// Tombstones that this node has forgotten, after every replica had them and nothing needed
    /// them.
    tombstones_reaped: "schism_tombstones_reaped", Stats "tombstones_reaped";
    /// Attempts in which no tombstone could be forgotten, because a member was down or held hints.
    reaping_failures: "schism_reaping_failures", Stats "reaping_failures";
    /// Finished exchanges of Merkle trees with another node.
    exchanges: "schism_merkle_exchanges", Stats "exchanges";
    /// Records copied by exchanges in either direction, which hints and read repair had missed.
    exchanged_records: "schism_merkle_exchanged_records", Stats "exchanged_records";
    /// Records that a replica lacked, and got through an exchange or a bulk copy that this node began.
    merkle_repairs: "schism_merkle_repairs", Stats "merkle_repairs";
    /// Bytes sent in exchanges of Merkle trees and their records, whichever node began them.
    exchange_sent_bytes: "schism_merkle_exchange_sent", Stats "exchange_sent_bytes", Bytes;
    /// Bytes received in exchanges of Merkle trees and their records, whichever node began them.
    exchange_received_bytes: "schism_merkle_exchange_received", Stats "exchange_received_bytes", Bytes;
}
