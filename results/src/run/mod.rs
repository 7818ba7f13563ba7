//! The summary of a run, from which its reports are rendered.

pub(crate) mod command;
pub(crate) mod estimates;
pub(crate) mod exercised;
pub(crate) mod load;
pub(crate) mod measured;
pub(crate) mod not_checked;
pub(crate) mod phrases;
pub(crate) mod run_info;
pub(crate) mod series;
pub(crate) mod summary;
pub(crate) mod symptom;
pub(crate) mod under_faults;
