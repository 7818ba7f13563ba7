//! The planning code that all faults share: their timing, and the random choice ("drawing") of nodes and links.
//!
//! ```text
//! FaultSpec (suite) -draw(seed)-> Act (plan) -> Nemesis (run)
//! ```
//!
//! An [`Act`] is one concrete injection, such as "kill n2", as stored in the plan. Each kind of fault implements
//! [`Fault`], and is looked up by name in the registry.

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
pub use links::{Impaired, Shape, validate_impairment};
pub use members::MembershipSnapshot;
pub use sandbox::disk::{Breakpoint, CorruptionMode, Decay, FileOperation, FilePattern, Point};
pub use spec::FaultSpec;
pub use timing::{FaultOptions, FaultPeriod, FaultTiming};
pub use victims::{AtOnce, CommonOptions};

use crate::schedule::PlannedFault;
use crate::suite::Suite;
pub use crate::{fault_options, impl_affected};

/// The context in which a fault is drawn.
pub struct DrawContext<'a> {
    /// The suite that is being planned.
    pub suite: &'a Suite,
    /// The faults that are already planned, whose reserved nodes this one must avoid.
    pub planned: &'a [PlannedFault],
    /// The window of time for which the fault is drawn.
    pub window: FaultPeriod,
    /// Whether the fault's nodes depend on which node is the leader, so that it may hit any node at run time.
    pub follows_leader: bool,
}

/// An act with its time within the window it was drawn for.
pub struct TimedAct<A = Act> {
    /// The offset from the start of the window.
    pub after: Duration,
    /// How long the act stays active.
    pub lasting: Duration,
    /// The injection.
    pub act: A,
}
