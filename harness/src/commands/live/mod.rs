//! Interactive use: `schism up` starts a cluster, `ctl` injects faults into it, and `exec` runs commands beside it.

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
