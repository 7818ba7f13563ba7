//! Tests the messages, exit codes and effects of individual commands.

mod backup;
mod builds;
mod check_gaps;
mod check_options;
mod cli;
mod compare;
mod execution;
mod histories;
mod known_failures;
mod limits;
mod nodes;
mod operations;
mod outputs;
mod printable;
mod profile;
mod redis;
mod retries;
mod scale;
mod security;
mod snapshots;
mod store;
mod text;
