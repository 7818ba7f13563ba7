//! The side towards clients: the commands, and the server that reads and answers them.

pub mod command;
pub mod server;
