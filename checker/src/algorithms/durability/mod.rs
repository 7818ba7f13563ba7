//! Rules for what must remain of acknowledged updates, and what did remain: computed on the ledger.
//!
//! Each module works on one key at a time, with compact ledger entries; full operations are built
//! only for a witness. A key is used in one of three ways, with one rule each:
//!
//! ```text
//! set        every later read shows an element that was added                elements, set
//! register   a value stays until a later write replaces it                   overwrites, register, superseded
//!            which writes count as later depends on the store                conflicts, winners
//! siblings   a value stays until an update that had read it replaces it      siblings
//! any        a value that is read was written, and by then                   origin
//!            a deleted or replaced value does not return                     removals
//!            a round of final reads shows what each replica holds            copies, agreement
//!            a miss is pending until it is due, and then a violation         deadline, excuses, equality
//! ```
//!
//! Values can be of any type. Two values are equal if the ledger gives them the same number. Only
//! nil means that there is no value, so writing a text is never a delete.

use crate::AnomalyKind;

mod agreement;
mod conflicts;
mod copies;
mod deadline;
mod elements;
mod equality;
mod excuses;
mod key;
mod origin;
mod overwrites;
mod register;
mod removals;
mod set;
mod siblings;
mod superseded;
mod usage;
mod winners;

pub(crate) use agreement::{Agreement, agree};
pub use conflicts::Conflicts;
pub(crate) use copies::Copies;
pub(crate) use deadline::{Decision, Observation, obligations};
pub(crate) use elements::{Element, Elements, Fate};
pub(crate) use equality::Equality;
pub(crate) use excuses::Excuses;
pub(crate) use key::{Act, Key, Role};
pub(crate) use origin::Origins;
pub(crate) use overwrites::Overwrites;
pub(crate) use register::{lost_write, missed_write};
pub(crate) use removals::{Removals, Return, takes_away};
pub(crate) use set::{Classes, Held};
pub(crate) use siblings::{Fates, RequiredWrites};
pub(crate) use superseded::decide_superseded;
pub(crate) use usage::Usage;

/// The anomaly of an acknowledged write that a replica lacks at the end.
pub(crate) const LOST_WRITE: AnomalyKind = AnomalyKind::LostAcknowledgedWrite;
