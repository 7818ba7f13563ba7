//! The network mode of a run: how nodes are isolated, by network namespaces or by relays on loopback.
//!
//! Relays are TCP proxies, which model a network less accurately ([`sandbox::network::relays`] lists the differences).
//! So namespaces are the default wherever they work. A throwaway child process tests that first, because a process that
//! fails halfway through entering namespaces can no longer fall back to relays. Suites and plans work in both modes.

use std::collections::BTreeMap;

use anyhow::{Result, anyhow};
use clap::ValueEnum;
use plan::suite::Host;
use sandbox::network::ON_RELAYS;
use sandbox::{doctor, isolation};

use crate::hosts;

/// How nodes are isolated.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub enum NetworkMode {
    /// Namespaces where they work, otherwise relays
    #[default]
    Auto,
    /// A network namespace for each node; partitions drop packets
    Namespaces,
    /// Nodes on loopback, with a relay for each pair; partitions hold data back
    Relays,
}

/// The network mode that a run has entered.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EnteredNetwork {
    /// Name of the network mode in reports.
    pub network_mode: String,
    /// Why `Auto` fell back to relays, if it did.
    pub fallback_reason: Option<String>,
}

impl EnteredNetwork {
    /// Prepares a run on remote `hosts`, and locks them against other runs from this machine. Calls `on_wait` for each
    /// host that another run has locked. The harness enters no namespace, because it must reach the hosts over the real
    /// network. *Requires* a single-threaded process.
    pub fn on_hosts(
        hosts: &BTreeMap<String, Host>,
        on_wait: impl Fn(&Host),
    ) -> Result<EnteredNetwork> {
        hosts::turn::lock_hosts(hosts, on_wait)?;
        isolation::stay_outside()?;
        Ok(EnteredNetwork { network_mode: "hosts".to_owned(), fallback_reason: None })
    }
}

impl NetworkMode {
    /// Enters the network mode. Entering namespaces forks, and this returns only in the child, which continues as the
    /// harness. *Requires* a single-threaded process. After an error the process must exit, see [`isolation::enter`].
    pub fn enter(self) -> Result<EnteredNetwork> {
        let fallback_reason = match self {
            NetworkMode::Auto => doctor::namespace_obstacle()?,
            NetworkMode::Namespaces | NetworkMode::Relays => None,
        };
        if fallback_reason.is_some() || self == NetworkMode::Relays {
            isolation::stay_outside()?;
            return Ok(EnteredNetwork { network_mode: ON_RELAYS.to_owned(), fallback_reason });
        }
        let entered = isolation::enter()
            .map_err(|error| anyhow!("{error}\n  `schism doctor` tests each requirement"))?;
        Ok(EnteredNetwork { network_mode: entered.network_mode, fallback_reason })
    }

    /// Returns the text to append to a command line that repeats the run in this mode. It is empty for the default.
    pub fn as_argument(self) -> &'static str {
        match self {
            NetworkMode::Auto => "",
            NetworkMode::Namespaces => " --network-mode namespaces",
            NetworkMode::Relays => " --network-mode relays",
        }
    }
}
