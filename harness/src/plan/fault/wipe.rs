//! Faults that delete the data of a node for good, one node at a time.
//!
//! With W = 2, an acknowledged write is on two replicas, so it survives the loss of any one disk.
//! It cannot survive the loss of the second disk before the first node has fetched its data back.
//! No store could keep it, so such a run would prove nothing. Therefore a wipe waits while another
//! one is unfinished, or while any node reports that it has yet to catch up (which may have other
//! reasons). It waits at most until its planned end. Then it is called off, and the history records
//! the reason.
//!
//! A node that does not answer, but whose data was not deleted (it is killed, paused or cut off),
//! does not delay a wipe: what it acknowledged is still on its disk.
//!
//! ```text
//! asked for ── free ──► killed, erased ── planned end ──► started ── caught up ──► ended
//!     └─ held back ── free in time ──┘
//!             └─ planned end ──► called off
//! ```

use rand::rngs::ChaCha8Rng;

use super::{Act, Family, Pace, ProcessSpec, Scene, Stroke};
use crate::plan::suite::{Mistake, Step, Suite};

/// Draws faults that cost a node its disk, as a suite asks for them.
pub(super) struct Wipes<'a>(pub &'a ProcessSpec, pub fn(String) -> Act);

impl Family for Wipes<'_> {
    fn pace(&self) -> Pace {
        self.0.pace()
    }

    /// Requires a second node, from which a wiped node can fetch its data.
    fn validate(&self, suite: &Suite, at: &[Step]) -> Result<(), Mistake> {
        if suite.cluster.nodes < 2 {
            let message = "one node alone has nobody to get back from what its disk held";
            return Err(Mistake::at(at, message));
        }
        self.0.validate_one(suite, at)
    }

    fn draw(&self, scene: &Scene<'_>, rng: &mut ChaCha8Rng) -> Vec<Stroke> {
        let victims = self.0.victims(scene, rng).into_iter();
        victims.map(|node| scene.whole(self.1(node))).collect()
    }
}
