//! What all faults share in planning: their schedule, and the choice of nodes and links.
//!
//! ```text
//! FaultSpec (suite) -draw(seed)-> Act (plan) -> run::fault::FaultAction
//! ```
//!
//! An [`Act`] is plain data that is written to the plan. Each kind of fault is a module of `faults`.

pub(crate) mod direction;
mod interface;
mod leader;
pub(crate) mod links;
pub(crate) mod members;
mod pace;
pub(crate) mod selector;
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

pub use crate::faults::registry::data::*;
use crate::plan::schedule::PlannedFault;
use crate::plan::suite::Suite;
pub(crate) use interface::{AnyFault, FaultAct, FaultOptions, Tag};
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
pub(crate) struct TimedAct {
    pub(crate) after: Duration,
    pub(crate) lasting: Duration,
    pub(crate) act: Act,
}
