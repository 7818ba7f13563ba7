//! Tests schism as pipelines use it: batches, shards, reports for GitHub, the action and the example pipelines.

mod action;
mod batches;
mod commands;
mod explorations;
mod github;
mod install;
mod lint;
mod merges;
mod package;
mod results;
mod retries;
mod runner;
mod stops;
