//! The clients of the *bundled store*, schism's own database. Each datatype has a *mapping*, which translates a
//! workload's operations into RESP (Redis protocol) requests. A `Function` is a kind of operation, such as read or
//! write. The datatype `Siblings` is a multi-value register, whose reads return all concurrent versions.

mod mapping;
mod objects;
mod pipeline;
mod register;
mod set;
mod siblings;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::Arc;

use checker::Function::{self, Acquire, Add, Cas, Delete, Read, ReadReplica, Release, Write};
use workloads::{Connector, Datatype, Driver, Operations};

use self::mapping::RespConnector;

/// Declares which operations the bundled store supports, and creates the client for a workload's datatype.
pub struct StoreDriver;

impl Driver for StoreDriver {
    fn supports(&self, datatype: Datatype, function: &Function) -> bool {
        match datatype {
            Datatype::Register if is_pipeline_function(function) || *function == Cas => true,
            Datatype::Counter => matches!(function, Read | Add),
            Datatype::Lock => matches!(function, Acquire | Release) || function.name() == "renew",
            Datatype::Register | Datatype::Siblings => {
                matches!(function, Read | Write | Delete | ReadReplica)
            }
            Datatype::Set => matches!(function, Read | Add | ReadReplica),
            _ => false,
        }
    }

    fn connector(&self, operations: &Operations) -> Arc<dyn Connector> {
        let options = operations.options;
        match operations.datatype {
            Datatype::Set => {
                Arc::new(RespConnector(set::SetMapping { options, last_writes: BTreeMap::new() }))
            }
            Datatype::Siblings => Arc::new(RespConnector(siblings::MvRegisterMapping)),
            _ if operations.functions.iter().any(is_pipeline_function) => {
                Arc::new(RespConnector(pipeline::PipelineMapping { expiry: options.expiry }))
            }
            Datatype::Counter | Datatype::Lock => {
                Arc::new(RespConnector(objects::CounterAndLockMapping))
            }
            _ => Arc::new(RespConnector(register::RegisterMapping { options, deletes: 0 })),
        }
    }

    /// A *direct* client connects quickly and reads the latest data. For other clients, the harness connects before the
    /// run begins, and repeats its final reads while writes are missing.
    fn is_direct(&self) -> bool {
        true
    }
}

/// Whether `function` belongs to the `pipeline` workload, which sends commands without waiting for their replies.
fn is_pipeline_function(function: &Function) -> bool {
    matches!(function.name(), "pipeline" | "observe") // These are the workload's two kinds of operation.
}
