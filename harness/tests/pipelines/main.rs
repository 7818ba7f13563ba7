//! Tests schism as pipelines use it: batches, shards, reports for GitHub, the action and the example pipelines.

#![expect(clippy::unwrap_used, reason = "a panic is how a test fails")]

mod action;
mod batches;
mod github;
mod lint;
mod merges;
mod runner;
mod stops;
mod workspace;
