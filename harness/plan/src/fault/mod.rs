//! The code that all faults share for planning, which happens before a run starts.
//!
//! ```text
//! FaultSpec (suite) -draw(seed)-> Act (plan) -> Nemesis (run)
//! ```
//!
//! A suite (a test definition) asks for a kind of fault, such as `kill`. To *draw* the fault is to choose its times,
//! nodes and links at random. The results are [`Act`]s: concrete injections, such as "kill n2", which the plan stores.
//! At run time a `Nemesis` (Jepsen's term for a fault injector) carries out each act. Each kind implements [`Fault`].

mod act;
mod affected;
pub mod catalogue;
mod definition;
pub mod direction;
mod info;
mod kind;
pub mod leader;
pub mod links;
pub mod members;
pub mod schema;
pub mod selector;
mod spec;
mod timing;
mod victims;

use std::time::Duration;

pub use act::Act;
pub use affected::Affected;
pub use catalogue::{CatalogueEntry, FaultParameter, catalogue};
pub use definition::{Fault, PlanData};
pub use info::{
    ActInfo, ExplorePreset, FaultInfo, FaultTag, NodeSelection, OptionsInfo, Targeting,
};
pub use kind::FaultKind;
pub use leader::ResolvedSpec;
pub use links::{ImpairAct, Shape, validate_impairment};
pub use members::MembershipSnapshot;
pub use sandbox::disk::{Breakpoint, CorruptionMode, Decay, FileOperation, FilePattern, Point};
pub use spec::FaultSpec;
pub use timing::{FaultOptions, FaultPeriod, FaultTiming};
pub use victims::{AtOnce, CommonOptions};

use crate::schedule::PlannedFault;
use crate::suite::Suite;
pub use crate::{fault_options, impl_affected};

/// What a fault needs to know to draw its acts for one window of time.
pub struct DrawContext<'a> {
    /// The suite that is being planned.
    pub suite: &'a Suite,
    /// The planned faults that may overlap the window. Some reserve their nodes, which this fault must then avoid.
    pub overlapping: &'a [PlannedFault],
    /// All planned faults that change the cluster's configuration, at any time.
    pub reconfigurations: &'a [PlannedFault],
    /// The period that the fault's timing options have selected. The acts are placed within it.
    pub window: FaultPeriod,
    /// Whether the fault selects nodes relative to the leader. The leader is not known yet, so any node may be hit.
    pub follows_leader: bool,
}

/// An act, with its start and duration within [`DrawContext::window`].
pub struct TimedAct<A = Act> {
    /// The offset from the start of the window.
    pub after: Duration,
    /// How long the act stays active.
    pub lasting: Duration,
    /// The injection.
    pub act: A,
}
