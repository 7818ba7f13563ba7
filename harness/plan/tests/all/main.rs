//! The tests that parse suites or plans. They need the registry that the crate `harness` fills, which the unit tests
//! cannot link: it would bring a second copy of this crate.

#![expect(clippy::unwrap_used, reason = "a panic is how a test fails")]

mod configuration;
mod configuration_over_time;
mod fault_catalogue;
mod fault_direction;
mod fault_leader;
mod fault_members;
mod fault_schema;
mod migration;
mod plans;
mod schedule;
mod schema;
mod script;
mod suite;
mod suite_datacentres;
mod suite_hosts;
mod suite_local_reads;
mod suite_store_options;
mod suite_target_file;
mod suite_variables;
mod timeline;
mod validate;

use harness as _;
