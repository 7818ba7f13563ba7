//! Fills the registry, in which suites look up targets and faults by name. Users of the library can add targets to it.

use std::sync::Arc;

use plan::fault::FaultKind;
use plan::registry::{self, BuiltIns, Registry};
use plan::targets::Target;
use run::nemesis::fault::{SCENARIO, kind};

inventory::submit!(BuiltIns(built_ins));

/// All built-in faults. Add new ones last: `schism explore` draws by index, so reordering changes what a seed tests.
static FAULTS: &[FaultKind] = &[
    kind::<faults::partition::Partition>(),
    kind::<faults::impair::Impair>(),
    kind::<faults::clock::Clock>(),
    kind::<faults::kill::Kill>(),
    kind::<faults::restart::RollingRestart>(),
    kind::<faults::pause::Pause>(),
    kind::<faults::crash_loop::CrashLoop>(),
    kind::<faults::slow_start::SlowStart>(),
    kind::<faults::out_of_files::OutOfFiles>(),
    kind::<faults::power_loss::PowerLoss>(),
    kind::<bundled::faults::crash_at::CrashAt>(),
    kind::<faults::disk::Disk>(),
    kind::<faults::corruption::Corruption>(),
    kind::<faults::wipe::Wipe>(),
    kind::<bundled::faults::swap_disks::SwapDisks>(),
    kind::<bundled::faults::reconfigure::Reconfigure>(),
    kind::<faults::lose_datacentre::LoseDatacentre>(),
    kind::<faults::join::Join>(),
    kind::<faults::leave::Leave>(),
    kind::<faults::remove::Remove>(),
    kind::<faults::replace::Replace>(),
    kind::<faults::reweigh::Reweigh>(),
    kind::<faults::rollback::Rollback>(),
    kind::<faults::command::Command>(),
    kind::<faults::file_corruption::FileCorruption>(),
    kind::<faults::client_partition::ClientPartition>(),
    kind::<faults::crash_point::CrashPoint>(),
    kind::<faults::hold::Hold>(),
    SCENARIO,
    kind::<faults::reset::Reset>(),
    kind::<faults::port_partition::PortPartition>(),
    kind::<bundled::faults::foreign_disk::ForeignDisk>(),
    kind::<bundled::faults::leftover_node::LeftoverNode>(),
];

fn built_ins() -> Registry {
    Registry {
        targets: vec![Arc::new(bundled::BundledStore)],
        ready_made: targets::YAML_TARGETS, // The built-in targets that are defined in YAML.
        build_target: targets::build,
        faults: FAULTS,
        bugs: bundled::bugs(), // The deliberate bugs that a suite can switch on in the bundled store.
        custom_faults: Vec::new(),
    }
}

/// Lets the suites of this process name `target` in `cluster.target`.
///
/// `target` may take the name of a built-in target with a Python or S3 client (such as `mysql` or `minio`), and then
/// replaces it. *Panics* if any other target has the same name, or if `target` declares no port.
///
/// ```
/// use std::sync::Arc;
///
/// use harness::api::{Launch, NodeContext, Plan, Protocol, Target, TargetInfo, register_target};
///
/// struct Valkey;
///
/// impl Target for Valkey {
///     fn describe(&self, _nodes: &[String]) -> TargetInfo {
///         TargetInfo::new("valkey", Arc::new(Protocol::Redis))
///     }
///
///     fn launch(&self, _: &Plan, node: &NodeContext) -> anyhow::Result<Launch> {
///         let (port, data) = (node.address.port().to_string(), node.data.display().to_string());
///         Ok(Launch::new(["valkey-server", "--protected-mode", "no", "--port", &port, "--dir", &data]))
///     }
/// }
///
/// register_target(Valkey);
/// let suite = "
///     suite: valkey
///     cluster: { nodes: 1, target: valkey }
///     workloads: [{ workload: { register: {} }, clients: 2 }]
///     phases: { warm-up: 1s, faults: 0s, recovery: 0s, quiesce: 5s }";
/// assert!(harness::api::Suite::parse("valkey.yaml", suite).is_ok());
/// ```
pub fn register_target(target: impl Target + 'static) {
    registry::add_target(Arc::new(target));
}
