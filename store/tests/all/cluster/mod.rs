//! Tests of whole clusters in one process, on loopback: what clients see while nodes stop and
//! return.

mod absence;
mod alone;
mod applications;
mod backup;
mod changes;
mod client_memory;
mod convergence;
mod conversion;
mod corruption;
mod datacentres;
mod deployment;
mod failed_engine;
mod fleet;
mod formats;
mod mistakes;
mod partition;
mod quorums;
mod redis_clients;
mod repair;
mod security;
mod siblings;
mod tombstones;
mod topology;
mod wire;
