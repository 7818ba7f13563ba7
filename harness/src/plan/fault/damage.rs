//! Faults that damage files of a node: a flipped bit or a missing end, found at the next start.
//!
//! Data that was durable is lost on one node, without any error. The node is started on the damaged
//! files and may react as it likes, except that it must not return values that were never written.
//! At the end its disk is replaced, and the node fetches its data from the other replicas. As with
//! a wipe, no second disk may be lost before that is done.
//!
//! A truncated log cannot be told from one whose last write was torn: the node continues without
//! writes it had acknowledged, and a quorum may miss them. So truncation must be asked for
//! explicitly.

use rand::rngs::ChaCha8Rng;
use serde::{Deserialize, Serialize};

use super::leader::nodes;
use super::pace::timed;
use super::wipe::Wipes;
use super::{Act, AtOnce, Family, Pace, ProcessSpec, Scene, Stroke};
use crate::plan::suite::{Mistake, Step, Suite};

/// How a file is damaged.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Decay {
    /// One bit is flipped.
    #[default]
    BitFlip,
    /// The end of the file is missing.
    Truncation,
}

timed! {
    /// Parameters of damaged disks.
    pub struct DamageSpec {
        /// Affected nodes. Empty: any.
        #[serde(default, skip_serializing_if = "Vec::is_empty", deserialize_with = "nodes")]
        pub nodes: Vec<String>,
        /// Damages only files whose names begin with this. Empty: any.
        #[serde(default, skip_serializing_if = "String::is_empty")]
        pub files: String,
        /// How the file is damaged.
        #[serde(default, skip_serializing_if = "is_usual")]
        pub decay: Decay,
    }
}

/// A node with a damaged disk.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Rot {
    /// Name of the node.
    pub node: String,
    /// Damages only files whose names begin with this. Empty: any.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub files: String,
    /// How the file is damaged.
    #[serde(default, skip_serializing_if = "is_usual")]
    pub decay: Decay,
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde hands over a reference")]
fn is_usual(decay: &Decay) -> bool {
    *decay == Decay::default()
}

/// Draws damaged disks as a suite asks for them.
pub(super) struct Damages<'a>(pub &'a DamageSpec);

impl Damages<'_> {
    /// Returns the parameters that this fault shares with other faults of processes.
    fn process(&self) -> ProcessSpec {
        ProcessSpec::at(self.0.pace(), self.0.nodes.clone(), AtOnce::One)
    }
}

impl Family for Damages<'_> {
    fn pace(&self) -> Pace {
        self.process().pace()
    }

    /// Applies the rules of a wipe, because the damaged disk is replaced at the end.
    fn validate(&self, suite: &Suite, at: &[Step]) -> Result<(), Mistake> {
        Wipes(&self.process(), Act::Wipe).validate(suite, at)
    }

    fn draw(&self, scene: &Scene<'_>, rng: &mut ChaCha8Rng) -> Vec<Stroke> {
        let victims = self.process().victims(scene, rng).into_iter();
        let rot =
            |node| Act::Damage(Rot { node, files: self.0.files.clone(), decay: self.0.decay });
        victims.map(|node| scene.whole(rot(node))).collect()
    }
}
