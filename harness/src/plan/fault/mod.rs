//! What all faults share in planning: their schedule, and the choice of nodes and links.
//!
//! ```text
//! FaultSpec (suite) -draw(seed)-> Act (plan) -> run::fault::FaultAction
//! ```
//!
//! An [`Act`] is plain data that is written to the plan. Each kind of fault is a module of `faults`.

pub(crate) mod leader;
pub(crate) mod links;
pub(crate) mod members;
mod pace;
mod victims;

use std::time::Duration;

pub(crate) use links::validate_impairment;
pub use links::{Impaired, Shape};
pub(crate) use members::Membership;
pub use pace::Pace;
pub(crate) use pace::{Window, timed};
pub(crate) use sandbox::disk::{Breakpoint, CorruptionMode};
pub use sandbox::disk::{Decay, FileOperation, FilePattern, Point};
pub use victims::{AtOnce, ProcessSpec};

pub(crate) use crate::faults::registry::Tag;
pub use crate::faults::registry::data::*;
use crate::plan::schedule::PlannedFault;
use crate::plan::suite::Suite;

/// The context in which a fault is drawn.
pub(crate) struct Scene<'a> {
    pub(crate) suite: &'a Suite,
    /// Faults planned before.
    pub(crate) planned: &'a [PlannedFault],
    /// The window of time for which the fault is drawn.
    pub(crate) window: Window,
}

/// An act with its time within the window it was drawn for.
pub(crate) struct TimedAct {
    pub(crate) after: Duration,
    pub(crate) lasting: Duration,
    pub(crate) act: Act,
}
