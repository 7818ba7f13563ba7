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
mod catalogue;
mod definition;
pub(crate) mod direction;
mod info;
mod kind;
mod leader;
pub(crate) mod links;
pub(crate) mod members;
mod pace;
mod schema;
pub(crate) mod selector;
mod spec;
mod victims;

use std::time::Duration;

pub(crate) use links::validate_impairment;
pub use links::{Impaired, Shape};
pub(crate) use members::Membership;
pub use pace::Pace;
pub(crate) use pace::{CommonOptions, Window, fault_options};
pub(crate) use sandbox::disk::{Breakpoint, CorruptionMode};
pub use sandbox::disk::{Decay, FileOperation, FilePattern, Point};
pub use victims::{AtOnce, ProcessSpec};

use crate::plan::schedule::PlannedFault;
use crate::plan::suite::Suite;
pub use act::Act;
pub use affected::Affected;
pub(crate) use affected::affects;
pub use catalogue::{Entry, Parameter, catalogue};
pub use definition::{Fault, PlanData};
pub use info::{ActInfo, Aim, FaultInfo, Offer, OptionsInfo, Selects, Tag};
pub use kind::FaultKind;
pub use spec::FaultSpec;

pub(crate) use leader::BoundSpec;

/// The context in which a fault is drawn.
pub(crate) struct Scene<'a> {
    pub(crate) suite: &'a Suite,
    /// Faults planned before.
    pub(crate) planned: &'a [PlannedFault],
    /// The window of time for which the fault is drawn.
    pub(crate) window: Window,
    /// Whether the nodes depend on who leads, so that they may turn out to be any.
    pub(crate) follows_leader: bool,
}

/// An act with its time within the window it was drawn for.
pub(crate) struct TimedAct<A = Act> {
    pub(crate) after: Duration,
    pub(crate) lasting: Duration,
    pub(crate) act: A,
}
