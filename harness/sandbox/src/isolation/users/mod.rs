//! The users of containers that run as under Docker.
//!
//! If schism is root or has subordinate ids, a run maps a range of ids, and users are real. Otherwise all processes
//! and files have one id on the machine, and changes of user are emulated.

pub(crate) mod accounts;
pub(crate) mod emulation;
pub(crate) mod id_maps;
mod injection;
pub(super) mod private_owners;
pub(crate) mod real;
pub(super) mod release;

pub(crate) use release::confine;
