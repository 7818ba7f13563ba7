//! Which cluster a data directory belongs to.
//!
//! Names and addresses cannot tell, because two clusters may have equal files. So a cluster has a random
//! ID, and two nodes exchange records only while their stored origins match.
//!
//! ```text
//! blank ------------ meets a member that has an ID, or all members report none ------------> ID
//!   `-- meets a member that has an ancestor, and no ID yet --> ancestor ------ the same ------^
//! ```
//!
//! Only the first member by name draws an ID, and only after every member has reported that it has none.
//! A majority would not do: two empty nodes would lock out the third, which has the data.
//!
//! This module is pure. `node::gate` and `node::maps::origin` are its shells.

pub(crate) mod contacts;
pub(crate) mod credentials;
#[cfg(test)]
mod tests;

pub use credentials::Credentials;

use std::ops::Not;

use serde::{Deserialize, Serialize};

use crate::cluster::roster::Checkpoint;

/// The ancestor of a directory that has records, and knows neither its own number nor those of others.
pub(crate) const UNKNOWN_ANCESTOR: u64 = 0;

/// The cluster that a data directory belongs to. The default is that of an empty directory.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, prost::Message)]
#[serde(default)]
#[non_exhaustive]
pub struct Origin {
    /// The ID of the cluster; empty until it has one.
    #[prost(string, tag = "1")]
    #[serde(skip_serializing_if = "String::is_empty")]
    pub(crate) id: String,
    /// The number of empty directories that founded the cluster, if that is known.
    #[prost(uint32, optional, tag = "2")]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) founders: Option<u32>,
    /// Whether the founders may have been members of a larger cluster, with new disks and outdated files.
    #[prost(bool, tag = "3")]
    #[serde(rename = "may-rejoin", skip_serializing_if = "Not::not")]
    pub(crate) may_rejoin: bool,
    /// The ID that such founders had before they rejoined, by which the rest of them follow.
    #[prost(string, tag = "4")]
    #[serde(rename = "former-id", skip_serializing_if = "String::is_empty")]
    pub(crate) former_id: String,
    /// The random number of one of its directories, if the cluster had records when its origin was first stored.
    #[prost(fixed64, optional, tag = "5")]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) ancestor: Option<u64>,
    /// The copy that its records may come from, if no established member has checked that.
    #[prost(message, optional, tag = "6")]
    #[serde(rename = "restored-from", skip_serializing_if = "Option::is_none")]
    pub(crate) restored_from: Option<RestoredCopy>,
}

/// A copy that was admitted by all members that it knew. Another one may still find it too old.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, prost::Message)]
pub(crate) struct RestoredCopy {
    #[prost(string, tag = "1")]
    pub(crate) node: String,
    /// The number of the start in which it was admitted.
    #[prost(uint64, tag = "2")]
    pub(crate) boot: u64,
    #[prost(message, required, tag = "3")]
    pub(crate) checkpoint: Checkpoint,
}

impl Origin {
    pub(crate) fn has_id(&self) -> bool {
        !self.id.is_empty()
    }

    /// Whether the directory began empty, and has only met others that did.
    pub(crate) fn is_blank(&self) -> bool {
        !self.has_id() && self.ancestor.is_none()
    }

    /// The origin of a cluster whose `members` all lack an ID. It `is_new` if the operator has said so.
    pub(crate) fn founded(&self, random: u64, members: usize, is_new: bool) -> Origin {
        assert!(!self.has_id(), "the cluster has the ID {} already", self.id);
        Origin {
            id: format!("{random:016x}"),
            founders: self.is_blank().then_some(members as u32),
            may_rejoin: self.is_blank() && !is_new,
            ..self.clone()
        }
    }

    /// The origin of this directory after it has become part of `cluster`.
    pub(crate) fn adopting(&self, cluster: &Origin) -> Origin {
        Origin { former_id: self.id.clone(), ..cluster.clone() }
    }

    /// Names the cluster in a message.
    pub(crate) fn describe(&self) -> String {
        if self.has_id() {
            format!("cluster ID {}", self.id)
        } else {
            "no cluster ID yet".to_owned()
        }
    }
}
