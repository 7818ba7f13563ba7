//! Takes a node out of service when its engine has failed.
//!
//! Such a node gets no more writes, so its reads would grow stale. It closes its peer port and stops
//! gossiping, so that the others treat it as crashed, and it refuses clients. The process stays: it
//! reports the failure in `INFO` and its metrics, and no supervisor restarts it on a page cache that
//! a failed fsync has made unreliable.

use std::sync::Arc;

use tokio_util::sync::CancellationToken;

use crate::storage::lsm::Lsm;

/// Cancels `serving` when the engine fails.
pub(super) async fn watch(engine: Arc<Lsm>, serving: CancellationToken) {
    if let Some(reason) = serving.run_until_cancelled(engine.tree().failure().wait()).await {
        tracing::error!("{}", explain(reason));
        serving.cancel();
    }
}

/// The error for clients, if the engine has failed.
pub(super) fn outage(engine: &Lsm) -> Option<String> {
    engine.tree().failure().get().map(|reason| format!("UNAVAILABLE {}", explain(reason)))
}

fn explain(reason: &str) -> String {
    format!("this node's storage engine has failed ({reason}): fix the disk and restart the node")
}
