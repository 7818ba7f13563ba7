//! Deprecated names that keep programs written against earlier commits compiling.
//!
//! `cargo ci semver` checks that none is missing. `ci/semver-exceptions.txt` lists the changes that
//! an alias cannot undo.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use crate::driver::{Unsupported, select};
use crate::{BoxFuture, Client, Connector, Speaks, Trouble, Workload};

/// Former items of [`crate::elements`], which re-exports them.
pub(crate) mod in_elements {
    #[doc(hidden)]
    #[deprecated = "use `UNREADABLE`"]
    pub const ALIEN: i64 = crate::elements::UNREADABLE;
}

impl Trouble {
    #[doc(hidden)]
    #[deprecated = "use `can_continue`"]
    pub fn leaves_in_step(&self) -> bool {
        self.can_continue()
    }
}

/// Implements [`Workload::connector`], which can report an error only when a client connects.
pub(crate) fn bundled_connector(workload: &(impl Workload + ?Sized)) -> Arc<dyn Connector> {
    select(workload, &Speaks::Schism, &[], false).unwrap_or_else(|it| Arc::new(Refusing(it)))
}

/// Implements [`Workload::connector_to`]. Workloads of earlier releases name no operations.
pub(crate) fn connector_to(
    workload: &(impl Workload + ?Sized),
    server: &Speaks,
    nodes: &[SocketAddr],
) -> Option<Arc<dyn Connector>> {
    match select(workload, server, nodes, workload.reads_from_replicas()) {
        Ok(connector) => Some(connector),
        Err(error) if !error.missing.is_empty() => None,
        Err(_) if *server == Speaks::Schism => Some(workload.connector()),
        Err(error) => server.key_connector(error.datatype),
    }
}

struct Refusing(Unsupported);

impl Connector for Refusing {
    fn connect(&self, _: SocketAddr, _: Duration) -> BoxFuture<'_, io::Result<Box<dyn Client>>> {
        Box::pin(async { Err(io::Error::other(self.0.clone())) })
    }
}
