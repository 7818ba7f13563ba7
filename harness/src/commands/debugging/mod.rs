//! The commands that reproduce, reduce and show a failure.

pub(crate) mod bisect;
pub(crate) mod bundle;
pub(crate) mod logs;
pub(crate) mod replay;
pub(crate) mod report;
pub(crate) mod serve;
pub(crate) mod shrink;
