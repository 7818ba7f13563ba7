//! The list of all faults. It drives parsing, the schema, `schism faults` and `schism explore`.

use std::sync::{Mutex, PoisonError};

use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::de::VariantAccess;

#[allow(clippy::wildcard_imports, reason = "the list of faults names nearly all of them")]
use self::data::*;
use super::custom::{self, Custom};
use super::definition::{Fault, Manual, Offer, Selects};
use crate::plan::configuration::Reconfiguration;
use crate::plan::fault::{Impaired, ProcessSpec, Tag};
use crate::plan::grudge::Grudge;
use crate::plan::targets::Capability;

/// The types in suites and plans that `plan::fault` exports.
pub(crate) mod data {
    pub use super::{Act, FaultSpec};
    pub use crate::faults::catalogue::{Entry, Parameter, catalogue};
    pub use crate::faults::client_partition::{ClientPartitionAct, ClientPartitionSpec};
    pub use crate::faults::clock::{ClockSpec, WrongClock};
    pub use crate::faults::command::{CommandAct, CommandSpec};
    pub use crate::faults::corruption::{CorruptionAct, CorruptionSpec};
    pub use crate::faults::crash_at::{Crash, CrashSpec};
    pub(crate) use crate::faults::crash_point::CrashKind;
    pub use crate::faults::crash_point::{CrashPointAct, CrashPointSpec};
    pub use crate::faults::disk::{BadDisk, DiskError, DiskSpec};
    pub use crate::faults::file_corruption::{FileCorruptionAct, FileCorruptionSpec};
    pub use crate::faults::hold::{HoldAct, HoldSpec};
    pub use crate::faults::impair::{ImpairSpec, Preset};
    pub use crate::faults::lose_datacentre::{DatacentreSpec, LostDatacentre};
    pub use crate::faults::membership::MemberSpec;
    pub use crate::faults::partition::PartitionSpec;
    pub use crate::faults::port_partition::{PortPartitionAct, PortPartitionSpec};
    pub use crate::faults::reconfigure::ReconfigureSpec;
    pub use crate::faults::replace::Replacement;
    pub use crate::faults::reset::{ResetAct, ResetSpec};
    pub use crate::faults::restart::{Restart, RestartSpec};
    pub use crate::faults::reweigh::{ReweighSpec, Reweighing};
    pub use crate::faults::scenario::ScenarioSpec;
    pub use crate::faults::swap_disks::SwapSpec;
    pub use crate::plan::fault::direction::Direction;
    pub use crate::plan::scenario::ScenarioAct;
}

/// Declares an enum with a variant for each built-in fault, and one for all custom faults.
macro_rules! fault_enum {
    ($(#[$doc:meta])* $name:ident, $custom:ty, $($variant:ident($data:ty) = $fault:ty,)*) => {
        $(#[$doc])*
        #[derive(Clone, Debug, PartialEq)]
        pub enum $name {
            $(
                /// A built-in fault, which [`catalogue`] describes.
                $variant($data),
            )*
            /// A fault that was added with [`register`](crate::faults::register).
            Custom($custom),
        }

        impl $name {
            /// Returns the name used in suites, histories and reports.
            pub fn kind(&self) -> &'static str {
                match self {
                    $($name::$variant(_) => <$fault>::MANUAL.kind,)*
                    $name::Custom(custom) => custom.name,
                }
            }

            /// Parses the keys of the registered fault `name`.
            pub(super) fn parse<'de, A: VariantAccess<'de>>(
                name: &'static str,
                keys: A,
            ) -> Result<$name, A::Error> {
                $(if name == <$fault>::MANUAL.kind {
                    return keys.newtype_variant().map($name::$variant);
                })*
                let mut custom: $custom = keys.newtype_variant()?;
                custom.name = name;
                Ok($name::Custom(custom))
            }
        }
    };
}

macro_rules! faults {
    ($($variant:ident($options:ty => $act:ty) = $module:ident::$fault:ident,)*) => {
        fault_enum! {
            /// An entry of a suite's faults: its kind, options and schedule.
            FaultSpec, custom::CustomSpec, $($variant($options) = super::$module::$fault,)*
        }
        fault_enum! {
            /// What a planned fault does to the cluster.
            Act, custom::CustomAct, $($variant($act) = super::$module::$fault,)*
        }

        pub(super) static BUILT_IN: &[Registered] = &[$(Registered::of::<super::$module::$fault>()),*];

        /// Evaluates `$body` with the content of a variant of `Self`, and with `F` as its [`Fault`].
        macro_rules! dispatch {
            ($value:expr, |$content:ident| $body:expr) => {{
                #[allow(dead_code, reason = "some bodies do not use `F`")]
                match $value {
                    $(Self::$variant($content) => { type F = super::$module::$fault; $body })*
                    Self::Custom($content) => { type F = super::custom::Custom; $body }
                }
            }};
        }
        pub(super) use dispatch;
    };
}

// Variant(options => act) = implementation. The seeds of explorations depend on this order.
faults! {
    Partition(PartitionSpec => Grudge) = partition::Partition,
    Impair(ImpairSpec => Impaired) = impair::Impair,
    Clock(ClockSpec => WrongClock) = clock::Clock,
    Kill(ProcessSpec => Vec<String>) = kill::Kill,
    Restart(RestartSpec => Restart) = restart::RollingRestart,
    Pause(ProcessSpec => Vec<String>) = pause::Pause,
    CrashLoop(ProcessSpec => String) = crash_loop::CrashLoop,
    SlowStart(ProcessSpec => String) = slow_start::SlowStart,
    OutOfFiles(ProcessSpec => String) = out_of_files::OutOfFiles,
    PowerLoss(ProcessSpec => Vec<String>) = power_loss::PowerLoss,
    CrashAt(CrashSpec => Crash) = crash_at::CrashAt,
    Disk(DiskSpec => BadDisk) = disk::Disk,
    Corruption(CorruptionSpec => CorruptionAct) = corruption::Corruption,
    Wipe(ProcessSpec => String) = wipe::Wipe,
    SwapDisks(SwapSpec => Vec<String>) = swap_disks::SwapDisks,
    Reconfigure(ReconfigureSpec => Reconfiguration) = reconfigure::Reconfigure,
    LoseDatacentre(DatacentreSpec => LostDatacentre) = lose_datacentre::LoseDatacentre,
    Join(MemberSpec => Vec<String>) = join::Join,
    Leave(MemberSpec => Vec<String>) = leave::Leave,
    Remove(MemberSpec => Vec<String>) = remove::Remove,
    Replace(MemberSpec => Replacement) = replace::Replace,
    Reweigh(ReweighSpec => Reweighing) = reweigh::Reweigh,
    Rollback(ProcessSpec => String) = rollback::Rollback,
    Command(CommandSpec => CommandAct) = command::Command,
    FileCorruption(FileCorruptionSpec => FileCorruptionAct) = file_corruption::FileCorruption,
    ClientPartition(ClientPartitionSpec => ClientPartitionAct) = client_partition::ClientPartition,
    CrashPoint(CrashPointSpec => CrashPointAct) = crash_point::CrashPoint,
    Hold(HoldSpec => HoldAct) = hold::Hold,
    Scenario(ScenarioSpec => ScenarioAct) = scenario::Scenario,
    Reset(ResetSpec => ResetAct) = reset::Reset,
    PortPartition(PortPartitionSpec => PortPartitionAct) = port_partition::PortPartition,
    ForeignDisk(ProcessSpec => String) = foreign_disk::ForeignDisk,
    LeftoverNode(ProcessSpec => String) = leftover_node::LeftoverNode,
}

static CUSTOM: Mutex<Vec<&'static Registered>> = Mutex::new(Vec::new());

/// A kind of fault that suites can name.
pub(crate) struct Registered {
    pub(crate) name: &'static str,
    pub(crate) requires: &'static [Capability],
    pub(crate) manual: Manual,
    pub(super) selects: Selects,
    pub(super) nodes_help: &'static str,
    pub(crate) tags: &'static [Tag],
    pub(crate) offers: &'static [Offer],
    pub(super) schema: fn(&mut SchemaGenerator) -> Schema,
    pub(super) custom: Option<Custom>,
}

impl Registered {
    /// Whether it affects only one of its `nodes`, unless it has `at-once`.
    pub(crate) fn chooses_one_node(&self) -> bool {
        !matches!(self.selects, Selects::Together(_))
    }

    pub(crate) fn has_option(&self, key: &str) -> bool {
        let schema = (self.schema)(&mut SchemaGenerator::default());
        schema.get("properties").is_some_and(|it| it.get(key).is_some())
    }

    pub(super) const fn of<F: Fault>() -> Registered {
        Registered {
            name: F::MANUAL.kind,
            requires: F::REQUIRES,
            manual: F::MANUAL,
            selects: F::SELECTS,
            nodes_help: F::NODES,
            tags: F::TAGS,
            offers: F::OFFERS,
            schema: F::Options::json_schema,
            custom: None,
        }
    }
}

/// Returns the built-in faults, then the custom ones.
pub(crate) fn all() -> impl Iterator<Item = &'static Registered> {
    BUILT_IN.iter().chain(CUSTOM.lock().unwrap_or_else(PoisonError::into_inner).clone())
}

pub(crate) fn named(name: &str) -> Option<&'static Registered> {
    all().find(|fault| fault.name == name)
}

/// Adds `fault` unless its name is taken. Returns the fault that has the name.
pub(super) fn get_or_insert(fault: Registered) -> &'static Registered {
    let mut custom = CUSTOM.lock().unwrap_or_else(PoisonError::into_inner);
    let known = BUILT_IN.iter().chain(custom.iter().copied()).find(|it| it.name == fault.name);
    known.unwrap_or_else(|| {
        let fault = &*Box::leak(Box::new(fault));
        custom.push(fault);
        fault
    })
}
