//! Waits for the signals that end a run early.

use tokio::signal::unix::{SignalKind, signal};

/// The error with which a run ends on a signal. Its text is "interrupted" for SIGINT, and "terminated" for SIGTERM.
#[derive(Clone, Copy, Debug, thiserror::Error)]
#[error("{0}")]
pub struct Interrupted(pub(crate) &'static str);

/// Waits for SIGINT or SIGTERM, and returns an [`Interrupted`].
pub async fn interrupted() -> anyhow::Error {
    let (Ok(mut interrupt), Ok(mut terminate)) =
        (signal(SignalKind::interrupt()), signal(SignalKind::terminate()))
    else {
        return anyhow::anyhow!("failed to listen for signals");
    };
    tokio::select! {
        _ = interrupt.recv() => Interrupted("interrupted").into(),
        _ = terminate.recv() => Interrupted("terminated").into(),
    }
}
