//! A small, complete Dynamo-like key-value store: a plain server that does not know it is being
//! tested.
//!
//! # Commands
//!
//! Clients speak RESP. A key is `keyspace:name`; a key whose prefix names no keyspace belongs to
//! the default one. The [`Policy`] of the keyspace decides how conflicting writes end.
//!
//! - `GET key`, `MGET key…`: the value, or nil; of several siblings the greatest
//! - `SET key value`, `MSET …`: `+OK`
//! - `DEL key…`, `EXISTS key…`: the number of keys that existed
//! - `SET` with options, `EXPIRE`, `INCR` and their relatives: see [`operation`]
//! - `SCAN cursor [MATCH pattern] [COUNT n]`: the keys of the whole cluster
//! - `KV.GET key [R r]`: `[context, [value…]]`, with every sibling in ascending order; an empty
//!   list if the key has no record
//! - `KV.PUT key value [CONTEXT c] [R r] [W w]`: a context for the client's next write; it does not
//!   cover siblings that the client has not read
//! - `KV.DEL key [CONTEXT c] [R r] [W w]`: as `KV.PUT`
//! - `KV.RESTORE key value…`: writes the values if the key has none; 1 if it had none, else 0
//! - `KV.REPLICA key`: `[version, [value…]]`, this node's own copy with its values in ascending
//!   order; `-NOTREPLICA` if the node is no primary of the key
//! - `KV.INSPECT key`: the key's placement, this node's copy and its hints, as YAML
//! - `KV.ROOTS`: `[[name, root]…]`, the Merkle root of every replica set this node belongs to
//!   (`keyspace/n1,n2,n3`)
//! - `KV.REPAIR [node | ACCEPT-LOSS]`: compares this node's copies with those of `node`, or verifies
//!   its files and compares with every other replica. Each side takes over what it lacks; returns
//!   `{node: {differing, received, sent, sent_bytes, …}}`
//! - `TIME`: `[seconds, microseconds]` since 1970, by the clock that stamps this node's `lww`
//!   writes
//! - `PING ECHO HELLO AUTH SELECT INFO DBSIZE CONFIG COMMAND CLIENT RESET QUIT`: as in Redis
//! - `MULTI … EXEC`, `MULTI … DISCARD`: there are no transactions. `MULTI` returns `+OK`, each
//!   command after it an error without being executed, and `EXEC` returns `-EXECABORT`
//!
//! A connection that sends HTTP (`POST`, or a header `Host:`) is closed, so that a web page in a
//! browser cannot write to the store.
//!
//! `r` and `w` are a [`Level`]: a number from 1, or `ONE`, `QUORUM`, `ALL`, `LOCAL_ONE`,
//! `LOCAL_QUORUM`, `LOCAL_ALL`, `EACH_QUORUM`. A context is printable text, opaque to clients, and valid for the
//! key it was read from.
//!
//! # Errors
//!
//! The first word of an error says what may have happened:
//!
//! - `ERR`, `NOPROTO`, `NOAUTH`, `NOPERM`, `WRONGPASS`, `EXECABORT`: definite; the request was refused before it had
//!   any effect
//! - `TOOBIG`: definite; the pair exceeds the size limit, or the key already has the maximum number
//!   of siblings: read, merge, and write back with the context
//! - `OVERLOADED`: definite; the node did not start the request, because it would wait too long or
//!   too many are running
//! - `UNAVAILABLE`: definite; no quorum, and nothing was written on any node
//! - `CATCHINGUP`: appears only among the reasons of an `UNAVAILABLE`; that node started without
//!   data, became a replica of the key or lost it to corruption, and refuses reads of the key until
//!   it has compared its data with the other replicas
//! - `CORRUPT`: likewise; corruption has taken the key from that node, and too few replicas are intact
//! - `UNCERTAIN`: **indefinite**; the write was sent and too few replicas acknowledged it: it may
//!   have happened, or may still happen
//! - `NOTREPLICA`: definite; this node is no primary of the key
//! - `UNREPAIRED`: a comparison did not finish; the error names the node and the reason. Records
//!   exchanged before it stay
//!
//! # Modules
//!
//! | module | holds |
//! |---|---|
//! | [`net`] | addresses, and limits before authentication |
//! | [`storage`] | the log-structured storage engine |
//! | [`cluster`] | ring, members, topologies, and what a data directory knows of them |
//! | [`events`] | events and request traces for the harness |
//! | [`peer`] | messages between nodes, gossip |
//! | [`replication`] | versions, quorums, requests, hints, anti-entropy |
//! | [`client`] | RESP, commands, the server for clients |
//! | [`backup`] | backup, restore, import and salvage |
//! | [`migration`] | data directories of all formats, read as the current one |
//! | [`node`] | one node: start, request handlers, shutdown |
//!
//! # Metrics
//!
//! `INFO` and, if the setting `metrics` enables it, `GET /metrics` for Prometheus report the same
//! numbers, which are declared once (see [`metrics`]).

pub mod background;
pub mod backup;
pub mod client;
pub mod clock;
pub mod cluster;
pub mod config;
pub mod events;
mod glob;
mod incoming;
pub mod metrics;
pub mod migration;
pub mod net;
pub mod node;
pub mod operation;
pub mod peer;
#[cfg(test)]
mod random;
mod recent;
pub mod replication;
#[cfg(test)]
mod script;
pub mod storage;
mod turn;

pub use bug::Bug;
pub use client::command::Command;
pub use config::{Causality, Config, Keyspace, Level, Limits, Member, Policy, Sync};
#[doc(inline)]
pub use instrumentation::{bug, mark};
pub use node::machine::Machine;
pub use node::{EndError, Node, StartError};
#[doc(inline)]
pub use yaml;
