//! Faults that make the disk of a running node fail, full or slow.
//!
//! An engine that was refused a write or an fsync rightly accepts no more writes, because the state
//! of the file is unknown. So when the fault ends, the harness kills the node as by a power loss,
//! and starts it on what was really synced. A node that ended by itself during the fault is started
//! as well. Source: Rebello et al., "Can Applications Recover from fsync Failures?", ATC 2020.

use std::time::Duration;

use jiff::fmt::serde::unsigned_duration::friendly::compact::required as duration;
use rand::rngs::ChaCha8Rng;
use serde::{Deserialize, Serialize};

use super::leader::nodes;
use super::pace::timed;
use super::{Act, AtOnce, Family, Pace, ProcessSpec, Scene, Stroke};
use crate::plan::suite::{Mistake, Step, Suite};

timed! {
    /// Parameters of disk faults.
    pub struct DiskSpec {
        /// Affected nodes, or `leader`. Empty: any.
        #[serde(default, deserialize_with = "nodes", skip_serializing_if = "Vec::is_empty")]
        pub nodes: Vec<String>,
        /// What is wrong with the disk.
        pub trouble: Trouble,
        /// Whether the node loses its power at the end, while the disk is still faulty.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        pub power_loss: bool,
    }
}

/// A fault of a disk that otherwise keeps working.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Trouble {
    /// This share of writes fails with `EIO`, from 0 to 1.
    FailingWrites(f64),
    /// This share of fsyncs fails with `EIO`, from 0 to 1.
    FailingSyncs(f64),
    /// Writes fail with `ENOSPC`.
    Full,
    /// Each fsync takes this much longer.
    SlowSyncs(#[serde(with = "duration")] Duration),
}

impl Trouble {
    /// Returns why the parameter is invalid.
    fn nonsense(self) -> Option<&'static str> {
        match self {
            Trouble::FailingWrites(share) | Trouble::FailingSyncs(share) => {
                (!(share > 0.0 && share <= 1.0)).then_some("is a share, above 0 and up to 1")
            }
            Trouble::SlowSyncs(longer) => longer.is_zero().then_some("must be longer than nothing"),
            Trouble::Full => None,
        }
    }
}

impl std::fmt::Display for Trouble {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Trouble::FailingWrites(share) => write!(f, "{}% of writes fail", share * 100.0),
            Trouble::FailingSyncs(share) => write!(f, "{}% of syncs fail", share * 100.0),
            Trouble::Full => f.write_str("disk full"),
            Trouble::SlowSyncs(longer) => write!(f, "syncs take {longer:?} longer"),
        }
    }
}

/// A node with a faulty disk.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct BadDisk {
    /// Name of the node.
    pub node: String,
    /// What is wrong with its disk.
    pub trouble: Trouble,
    /// Whether the node loses its power at the end, while the disk is still faulty.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub power_loss: bool,
}

impl std::fmt::Display for BadDisk {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let end = if self.power_loss { ", until a power loss" } else { "" };
        write!(f, "{}: {}{end}", self.node, self.trouble)
    }
}

/// Draws disk faults as a suite asks for them.
pub(super) struct Disks<'a>(pub &'a DiskSpec);

impl Disks<'_> {
    /// Returns the parameters that this fault shares with other faults of processes.
    fn process(&self) -> ProcessSpec {
        ProcessSpec::at(self.0.pace(), self.0.nodes.clone(), AtOnce::One)
    }
}

impl Family for Disks<'_> {
    fn pace(&self) -> Pace {
        self.process().pace()
    }

    fn validate(&self, suite: &Suite, at: &[Step]) -> Result<(), Mistake> {
        let trouble = [at, &["trouble".into()]].concat();
        if let Some(why) = self.0.trouble.nonsense() {
            return Err(Mistake::at(&trouble, why));
        }
        if let Trouble::SlowSyncs(longer) = self.0.trouble
            && longer > self.0.lasting
        {
            return Err(Mistake::at(&trouble, "an fsync would take longer than the fault lasts"));
        }
        self.process().validate_one(suite, at)
    }

    fn draw(&self, scene: &Scene<'_>, rng: &mut ChaCha8Rng) -> Vec<Stroke> {
        let DiskSpec { trouble, power_loss, .. } = *self.0;
        let victims = self.process().victims(scene, rng).into_iter();
        victims.map(|node| scene.whole(Act::Disk(BadDisk { node, trouble, power_loss }))).collect()
    }
}
