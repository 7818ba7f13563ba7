//! Refuses suites that cannot run with the options of a command, before anything is started.

use cluster::network_mode::NetworkMode;
use plan::references::require_secrets;
use plan::suite::Suite;
use store_cli::{Failure, bail_usage};
use vm::Tools;

/// Fails if a secret that `suite` refers to is unset, if it enables a deliberate ("planted") bug of the bundled store
/// that this build does not contain, or if an option for local nodes is used with remote hosts.
pub(crate) fn check(suite: &Suite, network_mode: NetworkMode) -> Result<(), Failure> {
    require_secrets(suite).map_err(Failure::usage)?;
    store_cli::require_planted_bugs(suite.bug.is_some())?;
    if suite.pcap && !suite.cluster.hosts.is_empty() {
        bail_usage!("--pcap needs nodes on this machine, but {} has `cluster.hosts`", suite.suite);
    }
    if network_mode == NetworkMode::Auto || suite.cluster.hosts.is_empty() {
        return Ok(());
    }
    let suite = &suite.suite;
    bail_usage!("--network-mode is for nodes on this machine, but {suite} has `cluster.hosts`")
}

/// Fails if `--record` cannot run `suite` in QEMU: it has remote hosts or invalid settings, or a tool is missing.
pub(crate) fn check_recordable(suite: &Suite) -> Result<(), Failure> {
    if !suite.cluster.hosts.is_empty() {
        let name = &suite.suite;
        bail_usage!("--record needs all nodes on this machine, but {name} has `cluster.hosts`");
    }
    suite.record.clone().unwrap_or_default().validate().map_err(Failure::usage)?;
    Tools::find().map(drop).map_err(Failure::harness)
}
