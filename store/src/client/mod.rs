//! The side towards clients: the RESP protocol, the commands, and the server that reads and answers them.

pub mod command;
mod endpoint;
pub mod resp;
pub mod server;

pub(crate) use endpoint::BlockingStream;
pub use endpoint::{ConnectOptions, Endpoint};
