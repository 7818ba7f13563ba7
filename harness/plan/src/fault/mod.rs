//! What all faults share in planning: their schedule, and the choice of nodes and links.
//!
//! ```text
//! FaultSpec (suite) -draw(seed)-> Act (plan) -> Nemesis (run)
//! ```
//!
//! An [`Act`] is plain data that is written to the plan. Each kind of fault implements [`Fault`], and
//! the registry knows it by its name.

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
pub use crate::{affects, fault_options};

/// The context in which a fault is drawn.
pub struct DrawContext<'a> {
    /// The suite that is being planned.
    pub suite: &'a Suite,
    /// Faults planned before.
    pub planned: &'a [PlannedFault],
    /// The window of time for which the fault is drawn.
    pub window: FaultPeriod,
    /// Whether the nodes depend on who leads, so that they may turn out to be any.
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
