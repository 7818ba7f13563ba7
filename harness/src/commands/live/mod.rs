//! `schism up`, `ctl` and `exec`: a cluster that stays up while the user injects its faults.

mod attach;
mod client;
mod ctl;
mod exec;
mod sockets;
mod source;
mod steps;
mod up;

pub(crate) use self::ctl::{CtlArguments, ctl};
pub(crate) use self::exec::{ExecArguments, exec};
pub(crate) use self::up::{UpArguments, up};
