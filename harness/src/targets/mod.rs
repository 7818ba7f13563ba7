//! The databases under test. Each implements [`Target`]: the bundled store, a server that YAML
//! describes, a Compose file, and whatever a program passes to [`register`].

pub mod bundled;
mod compose;
pub(crate) mod registry;
pub(crate) mod templates;
pub(crate) mod yaml;

pub use registry::register;

pub use crate::plan::suite::ValidationError;
pub use crate::plan::targets::interface::{ReplicaState, Status, Target};
pub use crate::plan::targets::{
    Capability, Launch, MarkSource, MayExit, NodeContext, NodeGroup, NodeKind, Peer, RestartPolicy,
    StartCondition, membership,
};
