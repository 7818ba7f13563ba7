//! Shows a node a wrong time, and asks the node from outside for its time.
//!
//! The node is asked repeatedly until the fault ends, because one reading can miss the effect: a
//! drift is small at first, a strobe may show the right time at that moment, and the node may be
//! killed or paused most of the time. The run does not wait for the answers. Of servers other than the
//! bundled store it is counted how often they were shown a wrong time.

use std::time::Duration;

use anyhow::Result;
use futures_util::future::BoxFuture;
use tokio::task::JoinHandle;
use tokio::time::timeout;

use super::{Evidence, FaultAction, Healed, Target};
use crate::cluster::skew::Reading;
use crate::plan::fault::WrongClock;

/// How long the last reading of a clock may delay the next step of the run.
const LAST_LOOK: Duration = Duration::from_millis(20);

const NOT_SHOWN: &str = "a clock fault did not reach the server: no process on the target's `port` \
    got a wrong time from the C library, which programs in Go bypass";

/// A wrong clock.
pub(super) struct Clock {
    wrong: WrongClock,
    /// A reading in progress.
    reading: Option<JoinHandle<Result<Reading>>>,
    /// How often the server had been shown a wrong time before. `None`: it is asked for its time.
    before: Option<u64>,
}

impl Clock {
    pub(super) fn new(wrong: WrongClock) -> Clock {
        Clock { wrong, reading: None, before: None }
    }

    /// Records the reading in progress, if it is finished within `patience`.
    async fn note(&mut self, patience: Duration, evidence: &mut Evidence) {
        let Some(reading) = &mut self.reading else { return };
        let Ok(seen) = timeout(patience, reading).await else { return };
        self.reading = None;
        // The node may be killed or paused. A later reading will succeed.
        let Ok(Ok(seen)) = seen else { return };
        let is_first = evidence.notes().is_empty();
        evidence.note(if is_first { "clock at first" } else { "clock at last" }, seen.to_string());
        let was_wrong = evidence.shows_effect();
        evidence.has_bitten(was_wrong || seen.is_wrong());
    }
}

impl FaultAction for Clock {
    fn inject<'a>(&'a mut self, to: Target<'a>) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            self.before = to.cluster.times_wrong(&self.wrong.node)?;
            to.cluster.skew(&self.wrong.node, Some(&self.wrong.skew))?;
            if self.before.is_some() {
                return Ok(());
            }
            self.reading = Some(to.cluster.read_clock(&self.wrong.node)?);
            Ok(())
        })
    }

    fn poll<'a>(&'a mut self, to: Target<'a>) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            self.note(Duration::ZERO, to.evidence).await;
            if self.reading.is_none() && self.before.is_none() {
                self.reading = Some(to.cluster.read_clock(&self.wrong.node)?);
            }
            Ok(())
        })
    }

    fn heal<'a>(&'a mut self, to: Target<'a>) -> BoxFuture<'a, Result<Healed>> {
        Box::pin(async move {
            self.note(LAST_LOOK, to.evidence).await;
            let now = to.cluster.times_wrong(&self.wrong.node)?;
            if let (Some(before), Some(now)) = (self.before, now) {
                to.evidence.has_bitten(now > before);
                to.evidence.note("wrong times shown", now.saturating_sub(before));
                if now == before {
                    to.evidence.note_unchecked(NOT_SHOWN);
                }
            }
            if to.evidence.notes().is_empty() {
                to.evidence.note("clock", "not read: the node never answered");
                to.evidence
                    .note_unchecked("a clock fault was not confirmed: its node never answered");
            }
            to.cluster.skew(&self.wrong.node, None)?;
            Ok(Healed::Over)
        })
    }
}
