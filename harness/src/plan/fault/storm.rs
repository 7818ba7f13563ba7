//! Faults that kill a node repeatedly, each time before it has finished its start.
//!
//! During a start a node does much disk work that is not finished: the log is half replayed, or a
//! manifest was just written. A supervisor that restarts a process which does not answer kills it
//! at exactly that time.

use std::time::Duration;

use rand::rngs::ChaCha8Rng;

use super::victims::One;
use super::{Act, Family, Pace, ProcessSpec, Scene, Stroke};
use crate::plan::suite::{Mistake, Step, Suite};

/// The shortest mean duration. A storm kills about twenty times a second, and may last only half of
/// its mean.
const STORM_MIN: Duration = Duration::from_millis(200);

/// Draws storms as a suite asks for them.
pub(super) struct Storms<'a>(pub &'a ProcessSpec);

impl Family for Storms<'_> {
    fn pace(&self) -> Pace {
        self.0.pace()
    }

    fn validate(&self, suite: &Suite, at: &[Step]) -> Result<(), Mistake> {
        if self.0.lasting < STORM_MIN {
            let at = [at, &["lasting".into()]].concat();
            let message = format!("is too short to kill twice: at least {STORM_MIN:?}");
            return Err(Mistake::at(&at, message));
        }
        self.0.validate_one(suite, at)
    }

    fn draw(&self, scene: &Scene<'_>, rng: &mut ChaCha8Rng) -> Vec<Stroke> {
        One(self.0, Act::Storm).draw(scene, rng)
    }
}
