//! A period in which a connected majority seems to have no leader, or several.
//!
//! It lasts until exactly one node leads, however the claims change meanwhile. Nodes answer at different
//! times, so a change from one pair to another can look like a single leader. That ends the period only
//! if it is still so after the nodes were asked again.

use std::time::Duration;

use checker::notes::Period;
use cluster::Cluster;
use cluster::leadership::{ReportedRoles, ask_within};
use cluster::probe::Probe;
use cluster::starvation::LostTime;
use cluster::tasks::JoinSet;
use itertools::Itertools as _;
use tokio::time::{Instant, sleep};

const QUERY_PAUSE: Duration = Duration::from_millis(500);
/// A longer gap between two answers counts as this much, because a leader may have come and gone.
const GAP_MAX: Duration = Duration::from_secs(2);

pub(super) struct Suspicion {
    pub(super) majority: Vec<String>,
    /// Whether having no leader is suspicious too.
    needs_leader: bool,
    /// The leaders at the last confirmation.
    leaders: Option<Vec<String>>,
    /// The leaders at the last confirmation that had several.
    pub(super) rivals: Vec<String>,
    pub(super) have_leaders_changed: bool,
    state: State,
    /// The times of the first and the last confirmation.
    pub(super) since: Instant,
    pub(super) confirmed_at: Instant,
    /// The time between consecutive confirmations, without the time that the machine took.
    confirmed_for: Duration,
    /// The maximum of `confirmed_for`.
    pub(super) longest: Duration,
    /// For how long the nodes have been asked, whether or not they answered.
    asked_for: Duration,
    polled_at: Instant,
    /// `None` until the first poll.
    lost: Option<LostTime>,
    /// The lost time at the last query. `None`: that query confirmed nothing.
    lost_before: Option<Duration>,
    query: JoinSet<ReportedRoles>,
}

#[derive(Debug, PartialEq, Eq)]
enum State {
    Unsettled,
    /// The journal shows a single leader, and the nodes are asked again.
    Verifying,
    /// They have answered. The period ends if the journal still shows a single leader.
    Verified,
    /// Each of these leaders has other data, so they are no rivals.
    SeparateShards(Vec<String>),
}

impl Suspicion {
    pub(super) fn new(majority: Vec<String>, needs_leader: bool) -> Suspicion {
        let now = Instant::now();
        Suspicion {
            majority,
            needs_leader,
            leaders: None,
            rivals: Vec::new(),
            have_leaders_changed: false,
            state: State::Unsettled,
            since: now,
            confirmed_at: now,
            confirmed_for: Duration::ZERO,
            longest: Duration::ZERO,
            asked_for: Duration::ZERO,
            polled_at: now,
            lost: None,
            lost_before: None,
            query: JoinSet::default(),
        }
    }

    /// Whether the period goes on, given the journal's `leaders`. A node that joins or leaves the
    /// majority may rightly start another election.
    pub(super) fn continues_with(&self, majority: &[String], leaders: &[String]) -> bool {
        self.majority == majority
            && match &self.state {
                State::Unsettled | State::Verifying => true,
                State::Verified => !self.is_acceptable(leaders),
                State::SeparateShards(known) => known == leaders,
            }
    }

    /// Keeps asking the nodes. Their answers also reach the journal, which has these `leaders`.
    pub(super) fn poll(&mut self, cluster: &Cluster, leaders: &[String]) {
        self.advance_to(Instant::now());
        let lost = self.lost.get_or_insert_with(|| LostTime::start(cluster));
        if let Some(Ok(roles)) = self.query.try_join_next() {
            let lost = lost.total(cluster);
            self.observe(&roles, Instant::now(), lost);
        } else {
            self.follow_journal(leaders);
        }
        if self.query.is_empty() && matches!(self.state, State::Unsettled | State::Verifying) {
            let pause = if self.state == State::Verifying { Duration::ZERO } else { QUERY_PAUSE };
            let mut probes = cluster.probes();
            probes.retain(|name, _| self.majority.contains(name));
            self.query.spawn(async move {
                sleep(pause).await;
                ask_within(probes, Probe::request_timeout).await
            });
        }
    }

    pub(super) fn has_separate_shards(&self) -> bool {
        matches!(self.state, State::SeparateShards(_))
    }

    pub(super) fn seems_settled(&self) -> bool {
        self.state != State::Unsettled
    }

    /// Whether the election may have missed `deadline`. A slow check gets time to report its end.
    pub(super) fn may_exceed(&self, deadline: Duration) -> bool {
        self.confirmed_at - self.since > deadline
            || !self.has_separate_shards() && self.asked_for > deadline + deadline.max(GAP_MAX)
    }

    fn is_acceptable(&self, leaders: &[String]) -> bool {
        leaders.len() == 1 || leaders.is_empty() && !self.needs_leader
    }

    fn advance_to(&mut self, now: Instant) {
        if !self.seems_settled() {
            self.asked_for += (now - self.polled_at).min(GAP_MAX);
        }
        self.polled_at = now;
    }

    fn follow_journal(&mut self, leaders: &[String]) {
        match (&self.state, self.is_acceptable(leaders)) {
            (State::Unsettled, true) => {
                self.state = State::Verifying;
                // The answers to an earlier query verify nothing.
                self.query = JoinSet::default();
            }
            (State::Verifying | State::Verified, false) => self.state = State::Unsettled,
            _ => {}
        }
    }

    fn observe(&mut self, roles: &ReportedRoles, now: Instant, lost: Duration) {
        if self.state == State::Verifying {
            self.state = State::Verified;
        }
        if roles.len() < self.majority.len() {
            self.lost_before = None;
            return;
        }
        let leaders = roles.keys().filter(|it| roles[*it].leads).cloned().collect_vec();
        if self.is_acceptable(&leaders) {
            return;
        }
        if leaders.len() > 1 && leaders.iter().map(|it| &roles[it].group).all_unique() {
            self.state = State::SeparateShards(leaders);
        } else {
            self.confirm(leaders, now, lost);
        }
    }

    fn confirm(&mut self, leaders: Vec<String>, now: Instant, lost: Duration) {
        self.state = State::Unsettled;
        match &self.leaders {
            Some(before) => self.have_leaders_changed |= *before != leaders,
            None => self.since = now,
        }
        if !leaders.is_empty() {
            self.rivals.clone_from(&leaders);
        }
        self.leaders = Some(leaders);
        if let Some(before) = self.lost_before.replace(lost) {
            self.count(Period::new(now - self.confirmed_at, lost.saturating_sub(before)));
        }
        self.confirmed_at = now;
    }

    /// Counts the `gap` between two confirmations against the deadline.
    fn count(&mut self, gap: Period) {
        // Starvation can spoil a round of votes, after which the election begins again.
        self.confirmed_for = if gap.is_starved() && self.leaders.as_ref().is_some_and(Vec::is_empty)
        {
            Duration::ZERO
        } else {
            let total = (self.confirmed_for + gap.length).saturating_sub(gap.lost);
            total.min(self.confirmed_for + GAP_MAX)
        };
        self.longest = self.longest.max(self.confirmed_for);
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
        let mut suspicion = Suspicion::new(nodes(), true);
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
            let lost = Duration::from_millis(lost_ms);
            suspicion.observe(&roles.collect(), start + Duration::from_millis(now_ms), lost);
            assert_eq!(suspicion.confirmed_for.as_millis(), confirmed_ms, "at {now_ms} ms");
        }
    }

    /// Feeds the answers of three nodes every half second, each as the digits of the nodes that lead.
    /// Returns the suspicion, and whether it has lasted.
    fn watch(answers: &[&str]) -> (Suspicion, bool) {
        let majority = ["1", "2", "3"].map(str::to_owned).to_vec();
        let mut suspicion = Suspicion::new(majority.clone(), true);
        let start = suspicion.since;
        for (index, answer) in (0..).zip(answers) {
            let leaders = answer.chars().map(String::from).collect_vec();
            let standing = |it| Leadership { leads: leaders.contains(it), ..Leadership::default() };
            let roles = majority.iter().map(|it| (it.clone(), standing(it))).collect();
            suspicion.observe(&roles, start + QUERY_PAUSE * index, Duration::ZERO);
            if !suspicion.continues_with(&majority, &leaders) {
                return (suspicion, false);
            }
            suspicion.follow_journal(&leaders);
        }
        (suspicion, true)
    }

    #[test]
    fn the_time_runs_until_exactly_one_node_leads() {
        for (answers, rivals) in [
            (["12", "23", "13", "12", "23"], ["2", "3"]),
            (["", "12", "", "12", ""], ["1", "2"]),
            // The nodes answered on both sides of a change.
            (["12", "2", "23", "3", "13"], ["1", "3"]),
        ] {
            let (suspicion, has_lasted) = watch(&answers);
            assert!(has_lasted && suspicion.have_leaders_changed, "{answers:?}");
            assert_eq!(suspicion.longest, QUERY_PAUSE * 4, "{answers:?}");
            assert_eq!(suspicion.rivals, rivals);
        }
    }

    #[test]
    fn a_single_leader_in_two_consecutive_answers_ends_the_period() {
        for answers in [["12", "12", "2", "2"], ["", "", "1", "3"]] {
            let (suspicion, has_lasted) = watch(&answers);
            assert!(!has_lasted && !suspicion.have_leaders_changed, "{answers:?}");
            assert_eq!(suspicion.longest, QUERY_PAUSE);
        }
    }

    #[test]
    fn a_check_that_hangs_does_not_show_a_timely_election() {
        let mut suspicion = Suspicion::new(nodes(), true);
        let start = suspicion.since;
        for (seconds, may_exceed) in [(60, false), (62, false), (64, false), (66, true)] {
            suspicion.advance_to(start + Duration::from_secs(seconds));
            assert_eq!(suspicion.may_exceed(Duration::from_secs(3)), may_exceed, "{seconds} s");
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
            let mut suspicion = Suspicion::new(nodes(), true);
            suspicion.observe(&roles, Instant::now(), Duration::ZERO);
            assert_eq!(suspicion.has_separate_shards(), are_separate);
        }
    }
}
