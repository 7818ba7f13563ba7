//! Static metadata of a *target* (a database under test): its clients, ports, node groups and capabilities.

use std::collections::BTreeMap;
use std::sync::Arc;

use anyhow::Result;
use sandbox::network::fabric::Interface;
use workloads::{Driver, OptionalVariations, Protocol};

use super::{Capability, DEFAULT_PORT, IsolatedRead, MarkSource, NodeContext, NodeGroup, Quorums};

/// What [`Target::describe`](super::Target::describe) returns. Start from [`TargetInfo::new`], and set fields.
#[derive(Clone)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct TargetInfo {
    /// The name in suites and reports.
    pub name: String,
    /// Creates the clients through which workloads send their operations to the target.
    pub driver: Arc<dyn Driver>,
    /// The wire protocol, if `driver` uses one of schism's built-in clients. Benchmarks work only with those.
    pub protocol: Option<Protocol>,
    /// What the clients need besides an address.
    pub client_environment: Option<Arc<dyn ClientEnvironment>>,
    /// The ports on which a node listens, the client port first.
    pub ports: Vec<u16>,
    /// The client port in an interactive session (`schism up`), if the database's usual tools expect another one.
    pub interactive_port: Option<u16>,
    /// The named groups of nodes (*roles*), in start order. If this is empty, all nodes form one unnamed group.
    pub groups: Vec<NodeGroup>,
    /// The features that faults and workloads may require. The default is only `ReplicaReads`: every node serves reads.
    pub capabilities: Vec<Capability>,
    /// Admin commands by name, for the fault `command`. Each must be safe on any node at any time. Their
    /// words are templates, with variables such as `{{ip}}` and `{{port}}`.
    pub actions: BTreeMap<String, Vec<String>>,
    /// Coverage marks by name: the log patterns or metrics which show that the server ran a code path of interest.
    pub coverage_marks: BTreeMap<String, MarkSource>,
    /// Whether a suite's key `program` can select another build of the server, as `bisect` and `compare` need. It
    /// replaces the first word of the command, unless [`Launch::program`](super::Launch::program) is set.
    pub can_replace_program: bool,
    /// Whether an upgrade builds a new command line with `Target::launch`. If not, only the executable is replaced.
    pub relaunches_on_upgrade: bool,
    /// Whether clock and disk faults must be injected without the server's help, as is usual. If false, the server
    /// must accept `--clock` and `--disk-faults`, and reach its peers at [`Peer::link_address`](super::Peer).
    pub needs_sandbox: bool,
    /// Whether its nodes start and detect failures within a second, and need little CPU for an operation. Sweeps
    /// and explorations then use shorter times and higher rates.
    pub is_lightweight: bool,
    /// The [store options](crate::suite::StoreOptions) that the target applies, by their keys, such as `keyspaces`.
    /// A suite that sets any other is rejected.
    pub store_options: Vec<String>,
    /// Whether it recovers from an append that lost a sector in its middle. This is the default of `append-holes`.
    pub tolerates_append_holes: bool,
    /// Whether a node refuses updates after a full disk until it is restarted. The fault `disk` then restarts it.
    pub needs_restart_after_full_disk: bool,
    /// The further ways in which `schism explore` may vary its workloads.
    pub variations: OptionalVariations,
    /// Whether the server is a subcommand of `schism`. To test another build, that build's `schism` must do the run.
    pub is_schism_subcommand: bool,
    /// Whether a node exits with code 254 or 255 if it rejects its data directory, such as that of another node.
    pub rejects_foreign_data_dir: bool,
    /// Whether nodes never report fetching data that they missed: [`Status::catching_up`](super::Status) is always 0.
    pub is_always_caught_up: bool,
    /// The number of replicas of each key, if the suite declares it.
    pub declared_replicas: Option<usize>,
    /// Some servers show a node's own copy of a key only while the node is partitioned off. This request then reads it.
    pub isolated_reads: Option<IsolatedRead>,
    /// How the sizes of read and write quorums are set, and what they guarantee.
    pub quorums: Quorums,
    /// The network interfaces of the nodes. `None`: they get consecutive addresses.
    pub interfaces: Option<Vec<Interface>>,
    /// Limitations that every report on this target lists as "not checked".
    pub unchecked_limitations: Vec<String>,
    /// If set, a run waits until a node sends the Antithesis SDK's event `setup_complete`. If none does, the error
    /// includes this text, which tells users how to turn the wait off.
    pub await_setup_hint: Option<&'static str>,
    /// Advice for the error about a node that exits at start-up: how to declare it a *job*, which is meant to exit.
    pub job_hint: &'static str,
}

impl TargetInfo {
    /// Returns the defaults for a target whose nodes are all alike, and serve clients on port 7000.
    pub fn new(name: &str, driver: Arc<dyn Driver>) -> TargetInfo {
        TargetInfo {
            name: name.to_owned(),
            driver,
            protocol: None,
            client_environment: None,
            ports: vec![DEFAULT_PORT],
            interactive_port: None,
            groups: Vec::new(),
            capabilities: vec![Capability::ReplicaReads],
            actions: BTreeMap::new(),
            coverage_marks: BTreeMap::new(),
            can_replace_program: true,
            relaunches_on_upgrade: false,
            needs_sandbox: true,
            is_lightweight: false,
            store_options: Vec::new(),
            tolerates_append_holes: false,
            needs_restart_after_full_disk: false,
            variations: OptionalVariations::default(),
            is_schism_subcommand: false,
            rejects_foreign_data_dir: false,
            is_always_caught_up: false,
            declared_replicas: None,
            isolated_reads: None,
            quorums: Quorums::default(),
            interfaces: None,
            unchecked_limitations: Vec::new(),
            await_setup_hint: None,
            job_hint: "",
        }
    }
}

/// What a target's clients need on the machine of the harness: packages, files and connection strings.
pub trait ClientEnvironment: Send + Sync {
    /// Returns connection strings for the database's own client libraries, by environment variable. The commands of
    /// `schism up` and `schism exec` get them. `node.nodes` lists the cluster's nodes, with known leaders first.
    fn connection_strings(&self, node: &NodeContext) -> Result<BTreeMap<String, String>>;

    /// Returns a replacement for [`TargetInfo::driver`] if clients need a node's files. `_node` is the first node.
    fn driver(&self, _node: &NodeContext) -> Option<Arc<dyn Driver>> {
        None
    }

    /// Returns an error if this machine lacks something that a run needs.
    fn check_prerequisites(&self) -> Result<()> {
        Ok(())
    }
}
