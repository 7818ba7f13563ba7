//! Counts the answers and refusals of a quorum.
//!
//! While a key moves to other nodes, its replicas before and after the change are two groups, and
//! each needs enough answers of its own. So may the replicas in each data centre.

use std::fmt;
use std::sync::Arc;

use smallvec::SmallVec;

use super::quota::{Quota, needed, quotas};
use crate::cluster::owners::Owners;
use crate::cluster::ring::NodeId;
use crate::config::Level;

/// The state of a quorum.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Progress {
    /// Too few replicas have answered, but enough still can.
    Pending,
    /// Enough replicas have answered.
    Met,
    /// Too many replicas have refused. Only a late answer after a timeout can still complete the
    /// quorum.
    Unreachable,
}

/// Some of the replicas of a key; up to three are stored inline.
pub type Replicas = SmallVec<NodeId, 3>;

/// What was received from a replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Heard {
    Nothing,
    Answer,
    Refusal,
}

/// The answers and refusals of the replicas, and the answers needed.
///
/// Prints as `needs 2 of 3, 1 acknowledged: n2; refused: n1, n3`; the caller supplies the verb.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Tally {
    replicas: Owners,
    level: Level,
    /// `None`: all replicas are one group.
    quotas: Option<Box<[Quota]>>,
    /// One entry for each replica, at its index in the list.
    heard: SmallVec<Heard, 8>,
}

impl Tally {
    /// A tally of `replicas` without answers, of which as many as `level` says must answer.
    pub(super) fn new(replicas: impl IntoIterator<Item = NodeId>, level: Level) -> Tally {
        let mut distinct: Vec<NodeId> = Vec::new();
        for replica in replicas {
            if !distinct.contains(&replica) {
                distinct.push(replica);
            }
        }
        Tally::of(Arc::<[NodeId]>::from(distinct).into(), level)
    }

    /// A tally over shared lists of `replicas`. *Requires* that no node appears twice.
    pub(super) fn of(replicas: Owners, level: Level) -> Tally {
        let all = replicas.all();
        assert!(
            (1..all.len()).all(|at| !all[..at].contains(&all[at])),
            "a node appears twice in {all:?}"
        );
        let heard = std::iter::repeat_n(Heard::Nothing, all.len()).collect();
        Tally { quotas: quotas(&replicas, level), replicas, level, heard }
    }

    /// The index of a replica in the list.
    pub(super) fn place(&self, node: &NodeId) -> Option<usize> {
        self.replicas().iter().position(|replica| replica == node)
    }

    /// Counts an answer. Returns whether it is the replica's first.
    ///
    /// An answer after a refusal counts, because the refusal may have been a timeout.
    pub(crate) fn answer(&mut self, from: &NodeId) -> bool {
        let Some(place) = self.place(from) else { return false };
        std::mem::replace(&mut self.heard[place], Heard::Answer) != Heard::Answer
    }

    /// Counts an error or a timeout, unless the replica has answered.
    pub(super) fn refuse(&mut self, from: &NodeId) {
        if let Some(place) = self.place(from).filter(|&it| self.heard[it] == Heard::Nothing) {
            self.heard[place] = Heard::Refusal;
        }
    }

    /// The state of the quorum.
    pub fn progress(&self) -> Progress {
        let Some(quotas) = &self.quotas else {
            let needed = needed(self.level, self.replicas().len());
            return progress_of(needed, self.heard.iter().copied());
        };
        let mut all = Progress::Met;
        for quota in quotas {
            match self.progress_of(quota) {
                Progress::Met => {}
                Progress::Unreachable => return Progress::Unreachable,
                Progress::Pending => all = Progress::Pending,
            }
        }
        all
    }

    fn progress_of(&self, quota: &Quota) -> Progress {
        progress_of(quota.needed, quota.places.iter().map(|at| self.heard[usize::from(*at)]))
    }

    /// Whether an answer of `node` counts: at a local level, only those of one data centre do.
    pub fn counts(&self, node: &NodeId) -> bool {
        let quotas = self.quotas.as_deref();
        self.place(node).is_some_and(|at| quotas.is_none_or(|it| it.iter().any(|it| it.has(at))))
    }

    /// Whether an answer of `node` brings the quorum closer.
    pub(crate) fn wants(&self, node: &NodeId) -> bool {
        let is_open = |quota: &Quota| self.progress_of(quota) != Progress::Met;
        self.place(node).is_some_and(|at| match &self.quotas {
            None => self.progress() != Progress::Met,
            Some(quotas) => quotas.iter().any(|quota| quota.has(at) && is_open(quota)),
        })
    }

    fn heard_of(&self, node: &NodeId) -> Heard {
        self.place(node).map_or(Heard::Nothing, |place| self.heard[place])
    }

    /// The answers needed.
    pub fn level(&self) -> Level {
        self.level
    }

    /// The number of replicas that have answered.
    pub fn answered(&self) -> usize {
        self.count(Heard::Answer)
    }

    /// Whether `node` has answered.
    pub fn has_answered(&self, node: &NodeId) -> bool {
        self.heard_of(node) == Heard::Answer
    }

    /// The replicas, in the order of the preference list.
    pub fn replicas(&self) -> &[NodeId] {
        self.replicas.all()
    }

    /// Replicas that have not answered, including those that refused.
    pub fn missing(&self) -> Replicas {
        self.those(|heard| heard != Heard::Answer)
    }

    /// Replicas that have neither answered nor refused.
    pub fn silent(&self) -> Replicas {
        self.those(|heard| heard == Heard::Nothing)
    }

    fn count(&self, what: Heard) -> usize {
        self.heard.iter().filter(|heard| **heard == what).count()
    }

    fn those(&self, holds: impl Fn(Heard) -> bool) -> Replicas {
        let replicas = self.replicas().iter().zip(&self.heard);
        replicas.filter(|(_, heard)| holds(**heard)).map(|(node, _)| node.clone()).collect()
    }

    /// Prints `needs 2 of 3, 1 <done>: n2; refused: n1; silent: n3`, without empty lists.
    pub(super) fn describe(&self, f: &mut fmt::Formatter<'_>, done: &str) -> fmt::Result {
        f.write_str("needs ")?;
        let Some(quotas) = &self.quotas else {
            let all = self.replicas().len();
            write!(f, "{} of {all}", needed(self.level, all))?;
            return self.describe_answers(f, done);
        };
        for (i, quota) in quotas.iter().enumerate() {
            f.write_str(if i == 0 { "" } else { " and " })?;
            quota.describe(f, self.replicas())?;
        }
        self.describe_answers(f, done)
    }

    /// Lists only replicas whose answers count.
    fn describe_answers(&self, f: &mut fmt::Formatter<'_>, done: &str) -> fmt::Result {
        let [answered, refused, silent] =
            [Heard::Answer, Heard::Refusal, Heard::Nothing].map(|state| {
                let mut those = self.those(|heard| heard == state);
                those.retain(|node| self.counts(node));
                those
            });
        write!(f, ", {} {done}", answered.len())?;
        list(f, ": ", &answered)?;
        list(f, "; refused: ", &refused)?;
        list(f, "; silent: ", &silent)
    }
}

/// The state of a group of replicas of which `needed` must answer.
fn progress_of(needed: usize, heard: impl Iterator<Item = Heard>) -> Progress {
    let (mut answers, mut refusals, mut all) = (0, 0, 0);
    for it in heard {
        all += 1;
        answers += usize::from(it == Heard::Answer);
        refusals += usize::from(it == Heard::Refusal);
    }
    if answers >= needed {
        Progress::Met
    } else if all - refusals < needed {
        Progress::Unreachable
    } else {
        Progress::Pending
    }
}

fn list(f: &mut fmt::Formatter<'_>, title: &str, nodes: &[NodeId]) -> fmt::Result {
    for (i, node) in nodes.iter().enumerate() {
        write!(f, "{}{node}", if i == 0 { title } else { ", " })?;
    }
    Ok(())
}
