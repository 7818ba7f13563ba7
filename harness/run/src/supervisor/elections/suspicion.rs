//! Measures an *unsettled* period, in which a connected majority has no leader or several, for `must-elect-within`.
//!
//! The cluster's *journal* holds each node's last known role, and decides when the period starts. But it may be stale,
//! so we also query the nodes. A *sighting* is a query that the whole majority answered, and that showed it unsettled.
//! Only the time between sightings counts against the deadline. If leaders A and B give way to C and D, the journal may
//! briefly show only one, because nodes answer at different times. So a further query must confirm a single leader.

use std::time::Duration;

use checker::notes::Period;
use cluster::Cluster;
use cluster::leadership::{ReportedRoles, query_roles_within};
use cluster::probe::NodeProbe;
use cluster::starvation::StallTimer;
use cluster::tasks::JoinSet;
use itertools::Itertools as _;
use tokio::time::{Instant, sleep};

const PAUSE_BETWEEN_QUERIES: Duration = Duration::from_millis(500);
/// A longer interval between two sightings counts as only this long, because a leader may have come and gone.
const INTERVAL_MAX: Duration = Duration::from_secs(2);

pub(super) struct UnsettledPeriod {
    pub(super) majority: Vec<String>,
    /// Whether having no leader counts as unsettled too.
    needs_leader: bool,
    /// The leaders at the last sighting.
    leaders: Option<Vec<String>>,
    /// The leaders at the last sighting that showed several.
    pub(super) concurrent_leaders: Vec<String>,
    /// Whether any two sightings showed different leaders.
    pub(super) have_leaders_changed: bool,
    state: State,
    pub(super) first_seen_at: Instant,
    pub(super) last_seen_at: Instant,
    /// The time that counts against the deadline: the intervals between sightings, minus stalls (see `stall_timer`).
    counted_duration: Duration,
    /// The maximum of `counted_duration`, which restarts from zero if CPU starvation disturbs an election.
    pub(super) longest_duration: Duration,
    /// How long the nodes have been polled while unsettled, whether or not they answered.
    polling_duration: Duration,
    last_polled_at: Instant,
    /// Measures *stall time*, in which nodes waited for a CPU or the harness did not run. `None` until the first poll.
    stall_timer: Option<StallTimer>,
    /// The total stall time at the last sighting. `None` if a node has failed to answer a query since.
    previous_stall_time: Option<Duration>,
    role_query: JoinSet<ReportedRoles>,
}

#[derive(Debug, PartialEq, Eq)]
enum State {
    Unsettled,
    /// The journal shows a single leader, and the nodes are asked again.
    Verifying,
    /// The nodes have answered again. The period ends if the journal still shows a single leader.
    Verified,
    /// Each of these nodes leads a different shard, so they do not conflict.
    SeparateShards(Vec<String>),
}

impl UnsettledPeriod {
    pub(super) fn new(majority: Vec<String>, needs_leader: bool) -> UnsettledPeriod {
        let now = Instant::now();
        UnsettledPeriod {
            majority,
            needs_leader,
            leaders: None,
            concurrent_leaders: Vec::new(),
            have_leaders_changed: false,
            state: State::Unsettled,
            first_seen_at: now,
            last_seen_at: now,
            counted_duration: Duration::ZERO,
            longest_duration: Duration::ZERO,
            polling_duration: Duration::ZERO,
            last_polled_at: now,
            stall_timer: None,
            previous_stall_time: None,
            role_query: JoinSet::default(),
        }
    }

    /// Whether the period goes on, given the journal's `leaders`. It ends if the majority changes, because that may
    /// rightly start another election.
    pub(super) fn continues_with(&self, majority: &[String], leaders: &[String]) -> bool {
        self.majority == majority
            && match &self.state {
                State::Unsettled | State::Verifying => true,
                State::Verified => !self.is_acceptable(leaders),
                State::SeparateShards(known) => known == leaders,
            }
    }

    /// Keeps querying the nodes for their roles, which also updates the journal. `leaders` come from the journal.
    pub(super) fn poll(&mut self, cluster: &Cluster, leaders: &[String]) {
        self.add_polling_time(Instant::now());
        let stall_timer = self.stall_timer.get_or_insert_with(|| StallTimer::start(cluster));
        if let Some(Ok(roles)) = self.role_query.try_join_next() {
            let stall_time = stall_timer.total(cluster);
            self.observe(&roles, Instant::now(), stall_time);
        } else {
            self.follow_journal(leaders);
        }
        if self.role_query.is_empty() && matches!(self.state, State::Unsettled | State::Verifying) {
            let pause =
                if self.state == State::Verifying { Duration::ZERO } else { PAUSE_BETWEEN_QUERIES };
            let mut probes = cluster.probes();
            probes.retain(|name, _| self.majority.contains(name));
            self.role_query.spawn(async move {
                sleep(pause).await;
                query_roles_within(probes, NodeProbe::request_timeout).await
            });
        }
    }

    pub(super) fn has_separate_shards(&self) -> bool {
        matches!(self.state, State::SeparateShards(_))
    }

    pub(super) fn is_last_seen_settled(&self) -> bool {
        self.state != State::Unsettled
    }

    /// Whether the election may have missed `deadline`. That is so if the sightings span more than `deadline`. It is
    /// also so if polling has found no single leader for about twice as long, which lets a slow query find the winner.
    pub(super) fn may_exceed(&self, deadline: Duration) -> bool {
        self.last_seen_at - self.first_seen_at > deadline
            || !self.has_separate_shards()
                && self.polling_duration > deadline + deadline.max(INTERVAL_MAX)
    }

    fn is_acceptable(&self, leaders: &[String]) -> bool {
        leaders.len() == 1 || leaders.is_empty() && !self.needs_leader
    }

    fn add_polling_time(&mut self, now: Instant) {
        if !self.is_last_seen_settled() {
            self.polling_duration += (now - self.last_polled_at).min(INTERVAL_MAX);
        }
        self.last_polled_at = now;
    }

    fn follow_journal(&mut self, leaders: &[String]) {
        match (&self.state, self.is_acceptable(leaders)) {
            (State::Unsettled, true) => {
                self.state = State::Verifying;
                // Cancel the pending query, because its answers may be older than the journal's.
                self.role_query = JoinSet::default();
            }
            (State::Verifying | State::Verified, false) => self.state = State::Unsettled,
            _ => {}
        }
    }

    fn observe(&mut self, roles: &ReportedRoles, now: Instant, stall_time: Duration) {
        if self.state == State::Verifying {
            self.state = State::Verified;
        }
        if roles.len() < self.majority.len() {
            self.previous_stall_time = None;
            return;
        }
        let leaders = roles.keys().filter(|node| roles[*node].leads).cloned().collect_vec();
        if self.is_acceptable(&leaders) {
            return;
        }
        if leaders.len() > 1 && leaders.iter().map(|node| &roles[node].group).all_unique() {
            self.state = State::SeparateShards(leaders);
        } else {
            self.record_sighting(leaders, now, stall_time);
        }
    }

    fn record_sighting(&mut self, leaders: Vec<String>, now: Instant, stall_time: Duration) {
        self.state = State::Unsettled;
        match &self.leaders {
            Some(before) => self.have_leaders_changed |= *before != leaders,
            None => self.first_seen_at = now,
        }
        if !leaders.is_empty() {
            self.concurrent_leaders.clone_from(&leaders);
        }
        self.leaders = Some(leaders);
        if let Some(before) = self.previous_stall_time.replace(stall_time) {
            self.add_interval(Period::new(
                now - self.last_seen_at,
                stall_time.saturating_sub(before),
            ));
        }
        self.last_seen_at = now;
    }

    /// Adds the `interval` between two sightings, minus its stall time, to `counted_duration`.
    fn add_interval(&mut self, interval: Period) {
        // CPU starvation can make a round of voting time out, so a leaderless period starts counting from zero.
        self.counted_duration =
            if interval.is_starved() && self.leaders.as_ref().is_some_and(Vec::is_empty) {
                Duration::ZERO
            } else {
                let total =
                    (self.counted_duration + interval.length).saturating_sub(interval.stall_time);
                total.min(self.counted_duration + INTERVAL_MAX)
            };
        self.longest_duration = self.longest_duration.max(self.counted_duration);
    }
}

#[cfg(test)]
mod tests {
    use workloads::Leadership;

    use super::*;

    fn nodes() -> Vec<String> {
        vec!["n1".to_owned(), "n2".to_owned()]
    }

    #[test]
    fn lost_time_and_missing_answers_do_not_count_against_the_deadline() {
        let mut period = UnsettledPeriod::new(nodes(), true);
        let start = Instant::now();
        for (now_ms, answers, lost_ms, confirmed_ms) in [
            (500, 2, 0, 0),
            (1000, 2, 0, 500),
            (1500, 2, 40, 960),
            (2000, 1, 40, 960),
            (2500, 2, 40, 960),
            (60_000, 2, 40, 2960),
            (60_500, 2, 240, 3260),
            (61_000, 2, 540, 0),
        ] {
            let roles = nodes().into_iter().take(answers).map(|it| (it, Leadership::default()));
            let stall_time = Duration::from_millis(lost_ms);
            period.observe(&roles.collect(), start + Duration::from_millis(now_ms), stall_time);
            assert_eq!(period.counted_duration.as_millis(), confirmed_ms, "at {now_ms} ms");
        }
    }

    /// Feeds the answers of three nodes every half second, each as the digits of the nodes that lead.
    /// Returns the period, and whether it has lasted.
    fn watch(answers: &[&str]) -> (UnsettledPeriod, bool) {
        let majority = ["1", "2", "3"].map(str::to_owned).to_vec();
        let mut period = UnsettledPeriod::new(majority.clone(), true);
        let start = period.first_seen_at;
        for (index, answer) in (0..).zip(answers) {
            let leaders = answer.chars().map(String::from).collect_vec();
            let standing = |it| Leadership { leads: leaders.contains(it), ..Leadership::default() };
            let roles = majority.iter().map(|it| (it.clone(), standing(it))).collect();
            period.observe(&roles, start + PAUSE_BETWEEN_QUERIES * index, Duration::ZERO);
            if !period.continues_with(&majority, &leaders) {
                return (period, false);
            }
            period.follow_journal(&leaders);
        }
        (period, true)
    }

    #[test]
    fn the_time_runs_until_exactly_one_node_leads() {
        for (answers, concurrent_leaders) in [
            (["12", "23", "13", "12", "23"], ["2", "3"]),
            (["", "12", "", "12", ""], ["1", "2"]),
            // The nodes answered on both sides of a change.
            (["12", "2", "23", "3", "13"], ["1", "3"]),
        ] {
            let (period, has_lasted) = watch(&answers);
            assert!(has_lasted && period.have_leaders_changed, "{answers:?}");
            assert_eq!(period.longest_duration, PAUSE_BETWEEN_QUERIES * 4, "{answers:?}");
            assert_eq!(period.concurrent_leaders, concurrent_leaders);
        }
    }

    #[test]
    fn a_single_leader_in_two_consecutive_answers_ends_the_period() {
        for answers in [["12", "12", "2", "2"], ["", "", "1", "3"]] {
            let (period, has_lasted) = watch(&answers);
            assert!(!has_lasted && !period.have_leaders_changed, "{answers:?}");
            assert_eq!(period.longest_duration, PAUSE_BETWEEN_QUERIES);
        }
    }

    #[test]
    fn a_check_that_hangs_does_not_show_a_timely_election() {
        let mut period = UnsettledPeriod::new(nodes(), true);
        let start = period.first_seen_at;
        for (seconds, may_exceed) in [(60, false), (62, false), (64, false), (66, true)] {
            period.add_polling_time(start + Duration::from_secs(seconds));
            assert_eq!(period.may_exceed(Duration::from_secs(3)), may_exceed, "{seconds} s");
        }
    }

    #[test]
    fn leaders_of_different_shards_are_no_rivals() {
        for (shards, are_separate) in [(["a", "b"], true), (["a", "a"], false)] {
            let leaders = shards.map(|it| Leadership {
                leads: true,
                group: it.into(),
                ..Leadership::default()
            });
            let roles = nodes().into_iter().zip(leaders).collect();
            let mut period = UnsettledPeriod::new(nodes(), true);
            period.observe(&roles, Instant::now(), Duration::ZERO);
            assert_eq!(period.has_separate_shards(), are_separate);
        }
    }
}
