//! Pauses nodes (SIGSTOP), and continues them (SIGCONT).
//!
//! The evidence is the state of every thread, as the kernel reports it.

use std::collections::BTreeMap;

use anyhow::Result;
use futures_util::future::BoxFuture;

use super::evidence::NOT_RUNNING;
use super::{FaultAction, Healed, Target};
use crate::cluster::process::StateEvidence;

pub(super) struct Pause(pub(super) Vec<String>);

impl FaultAction for Pause {
    fn inject<'a>(&'a mut self, to: Target<'a>) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let mut states = BTreeMap::new();
            for node in &self.0 {
                states.insert(node.clone(), told(to.cluster.pause(node).await?));
            }
            let is_stopped = |states: &String| states.chars().all(|state| state == 'T');
            to.evidence.has_bitten(states.values().any(is_stopped));
            to.evidence.note_each("threads while paused", &states);
            Ok(())
        })
    }

    /// Pauses the nodes now, if another fault still held them when this one began.
    fn poll<'a>(&'a mut self, to: Target<'a>) -> BoxFuture<'a, Result<()>> {
        Box::pin(
            async move { if to.evidence.shows_effect() { Ok(()) } else { self.inject(to).await } },
        )
    }

    fn heal<'a>(&'a mut self, to: Target<'a>) -> BoxFuture<'a, Result<Healed>> {
        Box::pin(async move {
            let mut states = BTreeMap::new();
            for node in &self.0 {
                states.insert(node.clone(), told(to.cluster.resume(node).await?));
            }
            to.evidence.note_each("threads when resumed", &states);
            Ok(Healed::Over)
        })
    }
}

fn told(seen: Option<StateEvidence>) -> String {
    seen.map_or_else(|| NOT_RUNNING.to_owned(), |seen| seen.states)
}
