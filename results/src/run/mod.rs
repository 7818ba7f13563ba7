//! The files of a run, and the summary that its reports are rendered from.

pub(crate) mod command;
pub(crate) mod directory;
pub(crate) mod exercised;
pub(crate) mod load;
pub(crate) mod measured;
pub(crate) mod not_checked;
pub(crate) mod run_info;
pub(crate) mod series;
pub(crate) mod summary;
pub(crate) mod under_faults;
pub(crate) mod windows;
