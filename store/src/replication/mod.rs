//! How the replicas of a key agree: versions, quorums, requests, hints, anti-entropy and tombstones.
//!
//! The decisions are pure values: [`quorum`], [`request`], [`consensus`], [`shortcut`], [`version`], [`merkle`]. The [`coordinator`] carries requests
//! out for clients, a [`replica`] holds this node's copies.

pub mod anti_entropy;
pub mod catch_up;
pub mod consensus;
pub mod coordinator;
pub mod handoff;
pub mod hint;
pub mod inspection;
pub(crate) mod keyspace_scan;
pub mod layout;
pub mod merkle;
pub mod quorum;
pub mod range_repair;
pub mod replica;
pub mod request;
pub(crate) mod scan;
pub mod settle;
#[doc(hidden)]
pub mod shedding;
pub mod shortcut;
pub mod version;
