//! Checks that each node group (role) has one leader whenever a majority of its nodes can reach each other.
//!
//! If that majority seems to have no leader or several, an [`UnsettledPeriod`] begins, and the nodes are polled until
//! exactly one leads. A period longer than the suite's `must-elect-within` (the *deadline*) is a violation. A suite
//! without a deadline may test a system that has several leaders by design. There, several leaders are recorded only as
//! a *gap*: a reason why the verdict is Unknown.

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
use self::suspicion::UnsettledPeriod;
use crate::history::recorder::Recorder;
use crate::millis;
use crate::nemesis::FaultScheduler;

/// A run waits for an election for at most this multiple of the deadline. While this machine is too busy to run the
/// nodes (a *stall*), the deadline's clock stops, so the deadline may expire later in real time.
const DEADLINE_MULTIPLE_MAX: u32 = 4;

pub(crate) struct ElectionWatch {
    recorder: Recorder,
    deadline: Option<Duration>,
    /// How long concurrent leaders are tolerated if the suite sets no `deadline`.
    multiple_leaders_timeout: Duration,
    /// The groups in which a leader was ever seen. Other groups may need none, or their `leader` check may be broken.
    groups_with_leader: BTreeSet<String>,
    unsettled_periods: BTreeMap<String, UnsettledPeriod>,
    has_missed_deadline: bool,
}

impl ElectionWatch {
    pub(crate) fn new(suite: &Suite, recorder: Recorder) -> ElectionWatch {
        ElectionWatch {
            recorder,
            deadline: suite.election_deadline(),
            multiple_leaders_timeout: suite.recovery_timeout(),
            groups_with_leader: BTreeSet::new(),
            unsettled_periods: BTreeMap::new(),
            has_missed_deadline: false,
        }
    }

    /// Begins, advances and ends the unsettled period of each group, without waiting for any node.
    pub(crate) fn poll(&mut self, cluster: &mut Cluster, scheduler: &FaultScheduler) -> Result<()> {
        if !cluster.watches_leaders() {
            return Ok(()); // This run does not ask the nodes who leads.
        }
        let groups = cluster.tested_groups.clone();
        for group in &*groups {
            let majority = connected_majority(group, cluster, scheduler).unwrap_or_default();
            let mut leaders: Vec<_> = cluster.last_known_leaders().cloned().collect();
            if leaders.iter().any(|node| group.contains(node)) {
                self.groups_with_leader.insert(group.name.clone());
            }
            leaders.retain(|node| majority.contains(node));
            let needs_leader = self.deadline.is_some()
                && !majority.is_empty()
                && self.groups_with_leader.contains(&group.name);
            match self.unsettled_periods.remove(&group.name) {
                Some(mut period) if period.continues_with(&majority, &leaders) => {
                    period.poll(cluster, &leaders);
                    self.has_missed_deadline |= self.is_overdue(&period);
                    self.unsettled_periods.insert(group.name.clone(), period);
                    continue; // The period lasts until a query confirms one leader, or the majority changes.
                }
                Some(period) => self.record(&period)?,
                None => {}
            }
            if leaders.len() > 1 || leaders.is_empty() && needs_leader {
                let period = UnsettledPeriod::new(majority, needs_leader);
                self.unsettled_periods.insert(group.name.clone(), period);
            }
        }
        Ok(())
    }

    /// Whether a connected majority has yet to settle on one leader. A group may consist of several shards, and leaders
    /// that each report a different shard do not conflict.
    pub(crate) fn is_pending(&self) -> bool {
        self.unsettled_periods.values().any(|period| !period.has_separate_shards())
    }

    /// Whether the end of the run, which is already delayed by `waited`, must keep waiting for a single leader.
    pub(crate) fn should_await_leader(&self, waited: Duration) -> bool {
        // Give concurrent leaders time to step down. The timeout is doubled because its clock stops during stalls.
        let awaits_step_down = self.deadline.is_none()
            && !self.has_missed_deadline
            && waited < self.multiple_leaders_timeout * 2;
        self.is_pending() && (awaits_step_down || self.has_time_left(waited))
    }

    /// Whether a step of the run that is already delayed by `waited` may keep waiting for an election.
    pub(crate) fn has_time_left(&self, waited: Duration) -> bool {
        !self.has_missed_deadline
            && !self.groups_with_leader.is_empty()
            && self.deadline.is_some_and(|deadline| waited < deadline * DEADLINE_MULTIPLE_MAX)
    }

    /// Records the periods that are still open, and the reason if `must-elect-within` could not be checked.
    pub(crate) fn finish(&mut self, suite: &Suite) -> Result<()> {
        let is_undecided = !self.has_missed_deadline
            && self.unsettled_periods.values().any(|period| !period.is_last_seen_settled());
        self.record_ongoing_unsettled_periods()?;
        match self.deadline {
            None if suite.must_elect_within.is_none() => Ok(()),
            // The key is set but cannot apply. Validation rejects that, but `explore` and `shrink` can produce it.
            // Unlike a gap, an "unchecked" entry appears in the report without changing the verdict.
            None => self.recorder.record_unchecked(
                "elections: `must-elect-within` needs a `leader` check, several nodes and no \
                 `client-partition`",
            ),
            Some(_) if self.groups_with_leader.is_empty() => self.recorder.record_gap(
                Reason::LeaderNotObserved
                    .because("no node ever passed the target's `leader` check"),
            ),
            Some(_) if is_undecided => self.recorder.record_gap(Reason::LeaderNotObserved.because(
                "the run ended without a single leader, but the nodes or their `leader` check \
                 were too slow to decide `must-elect-within`",
            )),
            Some(_) => Ok(()),
        }
    }

    pub(crate) fn record_ongoing_unsettled_periods(&mut self) -> Result<()> {
        std::mem::take(&mut self.unsettled_periods).values().try_for_each(|it| self.record(it))
    }

    fn is_overdue(&self, period: &UnsettledPeriod) -> bool {
        period.longest_duration > self.deadline.unwrap_or(self.multiple_leaders_timeout)
    }

    fn record(&self, period: &UnsettledPeriod) -> Result<()> {
        let duration = period.last_seen_at - period.first_seen_at;
        if !self.is_overdue(period) {
            if self.deadline.is_some_and(|deadline| period.may_exceed(deadline)) {
                self.recorder.record_gap(Reason::LeaderNotObserved.because(
                    "an election may have missed `must-elect-within`, but the machine was too \
                     busy or the `leader` check did not answer",
                ))?;
            }
            return Ok(());
        }
        if self.deadline.is_none() {
            return self.recorder.record_gap(Reason::SeveralLeaders.because(format!(
                "{} each claimed to lead for {duration:.0?} while they were connected",
                period.concurrent_leaders.join(" and ")
            )));
        }
        let mut note = ElectionTimeout::default();
        note.majority.clone_from(&period.majority);
        note.leaders.clone_from(&period.concurrent_leaders);
        note.have_leaders_changed = period.have_leaders_changed;
        note.since_ms = millis(period.first_seen_at - self.recorder.clock().started_at());
        note.duration_ms = millis(duration);
        self.recorder.record_note(&note)
    }
}
