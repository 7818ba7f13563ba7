//! Collects the outcomes and latencies of some operations.

use checker::{Operation, OperationRef};

use crate::latency::quantiles::Quantiles;
use crate::run::summary::{Counts, FunctionSummary};

/// Outcomes and latencies of the operations added so far.
#[derive(Default)]
pub(crate) struct Measured {
    pub(crate) counts: Counts,
    latencies: Vec<u64>,
    service_times: Vec<u64>,
}

impl Measured {
    /// Adds an operation.
    pub(crate) fn add(&mut self, operation: OperationRef<'_>) {
        self.counts.add(operation.outcome());
        let Some(latency) = latency(operation) else { return };
        self.latencies.push(latency);
        if operation.waited() > 0 {
            self.service_times.push(latency - operation.waited());
        }
    }

    /// Returns the summary of all operations.
    pub(crate) fn summary(mut self) -> FunctionSummary {
        FunctionSummary {
            operations: self.counts,
            latency_us: Quantiles::of(&mut self.latencies),
            service_us: Quantiles::of(&mut self.service_times),
            shed: 0,
        }
    }
}

/// The times of an operation, in nanoseconds.
pub(crate) struct Timing {
    began: u64,
    waited: u64,
    /// When it ended `ok`.
    acknowledged: Option<u64>,
}

impl From<&Operation> for Timing {
    fn from(operation: &Operation) -> Timing {
        let acknowledged = operation.ended.filter(|_| operation.is_ok());
        Timing { began: operation.began, waited: operation.waited, acknowledged }
    }
}

impl From<OperationRef<'_>> for Timing {
    fn from(operation: OperationRef<'_>) -> Timing {
        let acknowledged = operation.ended().filter(|_| operation.is_ok());
        Timing { began: operation.began(), waited: operation.waited(), acknowledged }
    }
}

/// Returns the latency of an operation in nanoseconds, or `None` if it did not end `ok`. It counts from when the
/// operation was due, or from its invocation if it was due at no particular time.
pub(crate) fn latency(operation: impl Into<Timing>) -> Option<u64> {
    let Timing { began, waited, acknowledged } = operation.into();
    Some(acknowledged? - began + waited)
}

/// Returns when an operation was due, or its invocation if it was due at no particular time, in nanoseconds since the run
/// began.
pub(crate) fn due(operation: impl Into<Timing>) -> u64 {
    let Timing { began, waited, .. } = operation.into();
    began.saturating_sub(waited)
}
