//! Watches whether each group's connected majority has exactly one leader.
//!
//! The journal's roles may be old, so they only raise a suspicion. The nodes are then asked until
//! exactly one leads. One that outlasts `must-elect-within` is a violation. Without that key, several
//! leaders make the run unknown, because some systems have them by design.

mod majority;
mod suspicion;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use anyhow::Result;
use checker::Reason;
use checker::notes::ElectionTimeout;
use cluster::Cluster;
use plan::suite::Suite;

use self::majority::connected_majority;
use self::suspicion::Suspicion;
use crate::history::recorder::Recorder;
use crate::millis;
use crate::nemesis::FaultScheduler;

/// A run waits for so many deadlines at most, which leaves room for the time that the machine takes.
const DEADLINES_MAX: u32 = 4;

/// The elections of a run.
pub(crate) struct ElectionWatch {
    recorder: Recorder,
    deadline: Option<Duration>,
    /// For how long several leaders are tolerated without a deadline.
    multiple_leaders_max: Duration,
    /// The groups that have had a leader. Others may need none, or have a broken check.
    led_groups: BTreeSet<String>,
    /// The open suspicions, by the name of the group.
    suspicions: BTreeMap<String, Suspicion>,
    has_missed_deadline: bool,
}

impl ElectionWatch {
    pub(crate) fn new(suite: &Suite, recorder: Recorder) -> ElectionWatch {
        ElectionWatch {
            recorder,
            deadline: suite.election_deadline(),
            multiple_leaders_max: suite.recovery_timeout(),
            led_groups: BTreeSet::new(),
            suspicions: BTreeMap::new(),
            has_missed_deadline: false,
        }
    }

    /// Does the periodic work, without waiting for any node.
    pub(crate) fn poll(&mut self, cluster: &mut Cluster, scheduler: &FaultScheduler) -> Result<()> {
        if !cluster.watches_leaders() {
            return Ok(());
        }
        let groups = cluster.groups.clone();
        for group in &*groups {
            let majority = connected_majority(group, cluster, scheduler).unwrap_or_default();
            let mut leaders: Vec<_> = cluster.last_known_leaders().cloned().collect();
            if leaders.iter().any(|it| group.contains(it)) {
                self.led_groups.insert(group.name.clone());
            }
            leaders.retain(|it| majority.contains(it));
            let needs_leader = self.deadline.is_some()
                && !majority.is_empty()
                && self.led_groups.contains(&group.name);
            match self.suspicions.remove(&group.name) {
                Some(mut suspicion) if suspicion.continues_with(&majority, &leaders) => {
                    suspicion.poll(cluster, &leaders);
                    self.has_missed_deadline |= self.is_overdue(&suspicion);
                    self.suspicions.insert(group.name.clone(), suspicion);
                    continue;
                }
                Some(suspicion) => self.record(&suspicion)?,
                None => {}
            }
            if leaders.len() > 1 || leaders.is_empty() && needs_leader {
                let suspicion = Suspicion::new(majority, needs_leader);
                self.suspicions.insert(group.name.clone(), suspicion);
            }
        }
        Ok(())
    }

    /// Whether a connected majority has yet to settle on one leader.
    pub(crate) fn is_pending(&self) -> bool {
        self.suspicions.values().any(|it| !it.has_separate_shards())
    }

    /// Whether the end of a run, which has been due for `waited`, must wait for a majority to settle on one leader.
    pub(crate) fn is_settling(&self, waited: Duration) -> bool {
        // Time that the machine has lost does not count against rivals.
        let awaits_demotion = self.deadline.is_none()
            && !self.has_missed_deadline
            && waited < self.multiple_leaders_max * 2;
        self.is_pending() && (awaits_demotion || self.may_wait(waited))
    }

    /// Whether a step that has been due for `waited` may still wait for an election.
    pub(crate) fn may_wait(&self, waited: Duration) -> bool {
        !self.has_missed_deadline
            && !self.led_groups.is_empty()
            && self.deadline.is_some_and(|it| waited < it * DEADLINES_MAX)
    }

    /// Records the remaining suspicions, and why the suite's deadline was not checked.
    pub(crate) fn finish(&mut self, suite: &Suite) -> Result<()> {
        let is_undecided =
            !self.has_missed_deadline && self.suspicions.values().any(|it| !it.seems_settled());
        self.record_remaining()?;
        match self.deadline {
            None if suite.must_elect_within.is_none() => Ok(()),
            // A suite like this is refused, but an exploration or shrinking can derive such a plan.
            None => self.recorder.not_checked(
                "elections: `must-elect-within` needs a `leader` check, several nodes and no \
                 `client-partition`",
            ),
            Some(_) if self.led_groups.is_empty() => self.recorder.gap(
                Reason::LeaderNotObserved
                    .because("no node ever passed the target's `leader` check"),
            ),
            Some(_) if is_undecided => self.recorder.gap(Reason::LeaderNotObserved.because(
                "the run ended without a single leader, but the nodes or their `leader` check \
                 were too slow to decide `must-elect-within`",
            )),
            Some(_) => Ok(()),
        }
    }

    pub(crate) fn record_remaining(&mut self) -> Result<()> {
        std::mem::take(&mut self.suspicions).values().try_for_each(|it| self.record(it))
    }

    fn is_overdue(&self, suspicion: &Suspicion) -> bool {
        suspicion.longest > self.deadline.unwrap_or(self.multiple_leaders_max)
    }

    fn record(&self, suspicion: &Suspicion) -> Result<()> {
        let duration = suspicion.confirmed_at - suspicion.since;
        if !self.is_overdue(suspicion) {
            if self.deadline.is_some_and(|it| suspicion.may_exceed(it)) {
                self.recorder.gap(Reason::LeaderNotObserved.because(
                    "an election may have missed `must-elect-within`, but the machine was too \
                     busy or the `leader` check did not answer",
                ))?;
            }
            return Ok(());
        }
        if self.deadline.is_none() {
            return self.recorder.gap(Reason::SeveralLeaders.because(format!(
                "{} each claimed to lead for {duration:.0?} while they were connected",
                suspicion.rivals.join(" and ")
            )));
        }
        let mut note = ElectionTimeout::default();
        note.majority.clone_from(&suspicion.majority);
        note.leaders.clone_from(&suspicion.rivals);
        note.have_leaders_changed = suspicion.have_leaders_changed;
        note.since_ms = millis(suspicion.since - self.recorder.clock().beginning());
        note.duration_ms = millis(duration);
        self.recorder.note(&note)
    }
}
