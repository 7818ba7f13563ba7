//! Tests schism as pipelines use it: batches, shards, reports for GitHub, the action and the example pipelines.

mod action;
mod batches;
mod commands;
mod github;
mod install;
mod lint;
mod merges;
mod package;
mod results;
mod runner;
mod stops;
