//! A client of etcd, by gRPC on one HTTP/2 connection.
//!
//! It is implemented here, because the crate `etcd-client` has about seventy dependencies, and
//! queues between tasks that would take processor time from etcd, which shares the machine with its
//! clients.

mod client;
mod grpc;
mod lock;
mod messages;
mod watch;

pub(crate) use client::EtcdClient;
pub use client::Reads;
pub(crate) use grpc::CallError;
pub(crate) use messages::Found;
