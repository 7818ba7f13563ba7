//! Tests the messages, exit codes and effects of individual commands.

mod cli;
mod compare;
mod histories;
mod profile;
mod redis;
mod scale;
mod store;
