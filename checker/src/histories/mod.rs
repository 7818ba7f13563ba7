//! Histories in memory: events, operations, their compact table, and their descriptions.

pub mod canonical;
mod client_reads;
pub(crate) mod etcd;
pub mod event;
pub mod fault;
pub mod history;
pub(crate) mod input_report;
pub(crate) mod key_types;
pub mod keyspace;
pub mod ledger;
pub(crate) mod mixed_types;
pub mod notes;
pub(crate) mod number;
pub(crate) mod numbering;
pub(crate) mod objects;
pub mod operation;
pub(crate) mod pairing;
pub(crate) mod pipeline;
pub(crate) mod prose;
pub(crate) mod results;
pub(crate) mod rounds;
pub(crate) mod synonyms;
