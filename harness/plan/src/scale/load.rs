//! Computes a cluster's load (request rate, latency, disk use) for the autoscaler, from two polls of its members.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::Serialize;

use super::report::{Histogram, LoadReport};

/// The result of polling all members once.
#[derive(Clone, Debug, Default)]
pub struct LoadSurvey {
    /// Each member's report by name, or the reason why it is missing.
    pub members: BTreeMap<String, Result<LoadReport, String>>,
    /// A description of the membership change in progress, if there is one.
    pub change: Option<String>,
}

/// The load of a cluster whose members are all healthy.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct ClusterLoad {
    pub(crate) members: usize,
    /// The request rate, summed over all members.
    pub(crate) operations_per_second: f64,
    /// The latency that 99 % of the requests did not exceed. `None` without requests.
    #[serde(rename = "p99_ms", serialize_with = "as_millis")]
    pub(crate) p99: Option<Duration>,
    /// The data size of the member that stores the most.
    pub(crate) fullest_bytes: u64,
    /// The largest replication factor of all keyspaces. Fewer members cannot hold the data.
    pub(crate) largest_n: usize,
    /// How many of the nodes that the autoscaler manages are not members, and so could join.
    #[serde(skip)]
    pub(crate) joinable: usize,
    /// How many of the nodes that the autoscaler manages are members, and so could be removed.
    #[serde(skip)]
    pub(crate) removable: usize,
}

#[expect(clippy::ref_option, reason = "serde passes references")]
fn as_millis<S: serde::Serializer>(time: &Option<Duration>, to: S) -> Result<S::Ok, S::Error> {
    time.map(|time| (time.as_secs_f64() * 1e5).round() / 1e2).serialize(to)
}

/// Why no scaling decision is possible now.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub enum ScalingObstacle {
    /// A membership change is not complete.
    Changing(String),
    /// The load is unknown: members are down or do not answer, or have been polled only once.
    Unknown(String),
}

/// The result of one poll, as the autoscaler sees it.
#[derive(Clone, Debug, PartialEq)]
pub struct Observation {
    /// The time of the poll, as an offset from an arbitrary fixed moment.
    pub(crate) at: Duration,
    /// The load, or why it is unknown.
    pub load: Result<ClusterLoad, ScalingObstacle>,
}

/// Computes rates by subtracting the members' cumulative counters at the previous poll from the current ones.
#[derive(Debug)]
pub struct LoadMeter {
    managed_nodes: BTreeSet<String>,
    /// The time of the previous poll, and each member's cumulative latency histogram at that time.
    last_poll: Option<(Duration, BTreeMap<String, Histogram>)>,
}

impl LoadMeter {
    /// Returns a meter for a cluster to which `nodes` may be added, and from which they may be removed.
    pub fn new(nodes: impl IntoIterator<Item = String>) -> LoadMeter {
        LoadMeter { managed_nodes: nodes.into_iter().collect(), last_poll: None }
    }

    /// Records the poll `survey`, taken at the time `at`, and returns the load since the previous poll.
    pub fn observe(&mut self, at: Duration, survey: &LoadSurvey) -> Observation {
        let answered = survey.members.iter().filter_map(|(node, report)| {
            Some((node.clone(), report.as_ref().ok()?.latencies.clone()))
        });
        let previous = self.last_poll.replace((at, answered.collect()));
        let load = find_obstacle(survey).map_or_else(|| self.load_since(at, survey, previous), Err);
        Observation { at, load }
    }

    fn load_since(
        &self,
        at: Duration,
        survey: &LoadSurvey,
        previous: Option<(Duration, BTreeMap<String, Histogram>)>,
    ) -> Result<ClusterLoad, ScalingObstacle> {
        let unknown = |why: String| Err(ScalingObstacle::Unknown(why));
        let Some((previous_time, before)) = previous.filter(|(time, _)| *time < at) else {
            return unknown("the first poll of the cluster gives no rates yet".to_owned());
        };
        let (mut latencies, mut fullest_bytes, mut largest_n) = (Histogram::default(), 0, 0);
        for (node, report) in &survey.members {
            let Ok(report) = report else { continue };
            let Some(delta) = before.get(node).and_then(|old| report.latencies.since(old)) else {
                return unknown(format!("{node} has just started, and shows no rates yet"));
            };
            latencies.add(&delta);
            fullest_bytes = report.disk_bytes.max(fullest_bytes);
            largest_n = report.largest_n.max(largest_n);
        }
        let is_member = |node: &&String| survey.members.contains_key(*node);
        let removable = self.managed_nodes.iter().filter(is_member).count();
        Ok(ClusterLoad {
            members: survey.members.len(),
            operations_per_second: latencies.count() as f64
                / at.saturating_sub(previous_time).as_secs_f64(),
            p99: latencies.quantile(0.99),
            fullest_bytes,
            largest_n,
            joinable: self.managed_nodes.len() - removable,
            removable,
        })
    }
}

fn find_obstacle(survey: &LoadSurvey) -> Option<ScalingObstacle> {
    if let Some(change) = &survey.change {
        return Some(ScalingObstacle::Changing(change.clone()));
    }
    if survey.members.is_empty() {
        return Some(ScalingObstacle::Unknown("no member answers".to_owned()));
    }
    let unknown = survey.members.iter().find_map(|(node, report)| match report {
        Err(why) => Some(format!("{node} does not report: {why}")),
        Ok(report) if report.down.is_empty() => None,
        Ok(report) => Some(format!("{} is down", report.down.join(", "))),
    });
    unknown.map(ScalingObstacle::Unknown).or_else(|| {
        let is_rebalancing = |report: &LoadReport| report.is_rebalancing;
        let (node, _) =
            survey.members.iter().find(|(_, report)| report.as_ref().is_ok_and(is_rebalancing))?;
        Some(ScalingObstacle::Changing(format!("{node} has yet to move its keys")))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the report of a member that has answered `requests` so far, all within 1 ms.
    fn report(requests: u64) -> LoadReport {
        let info = format!(
            "latency_histogram_usec:500=0,1000={requests},inf={requests}\r\nengine_table_bytes:7\r\n\
             engine_memtable_bytes:3\r\ncatching_up:0\r\nmisplaced_records:0\r\nnodes_down_list:\r\nlargest_n:3"
        );
        LoadReport::parse(&info).expect("a report")
    }

    fn survey(members: &[(&str, Result<LoadReport, String>)]) -> LoadSurvey {
        let members = members.iter().map(|(node, report)| ((*node).to_owned(), report.clone()));
        LoadSurvey { members: members.collect(), change: None }
    }

    fn obstacle_text(observation: Observation) -> String {
        observation.load.map_or_else(|why| why.to_string(), |load| format!("{load:?}"))
    }

    #[test]
    fn rates_are_those_since_the_last_look() {
        let mut meter = LoadMeter::new(["n2", "n3"].map(str::to_owned));
        let seconds = Duration::from_secs;
        let at = |one, other| survey(&[("n1", Ok(report(one))), ("n2", Ok(report(other)))]);
        assert!(obstacle_text(meter.observe(seconds(1), &at(100, 900))).contains("first poll"));
        let load = meter.observe(seconds(3), &at(300, 1000)).load.expect("a load");
        assert_eq!((load.members, load.operations_per_second, load.fullest_bytes), (2, 150.0, 10));
        assert_eq!((load.joinable, load.removable, load.largest_n), (1, 1, 3));
        assert_eq!(load.p99, Some(Duration::from_micros(995)));
        assert!(
            obstacle_text(meter.observe(seconds(4), &at(300, 5))).contains("n2 has just started")
        );
        let idle = meter.observe(seconds(5), &at(300, 5)).load.expect("a load");
        assert_eq!((idle.operations_per_second, idle.p99), (0.0, None));
    }

    #[test]
    fn a_cluster_that_is_not_whole_has_no_load() {
        let mut meter = LoadMeter::new([]);
        let whole = || ("n1", Ok(report(1)));
        meter.observe(Duration::ZERO, &survey(&[whole()]));
        let mut next =
            |survey: &LoadSurvey, at| meter.observe(Duration::from_secs(at), survey).load;
        let silent = survey(&[whole(), ("n2", Err("timed out".to_owned()))]);
        let why = "n2 does not report: timed out".to_owned();
        assert_eq!(next(&silent, 1), Err(ScalingObstacle::Unknown(why)));
        let down = LoadReport { down: vec!["n2".to_owned()], ..report(1) };
        let why = "n2 is down".to_owned();
        assert_eq!(next(&survey(&[("n1", Ok(down))]), 2), Err(ScalingObstacle::Unknown(why)));
        let moving = LoadReport { is_rebalancing: true, ..report(1) };
        let why = "n1 has yet to move its keys".to_owned();
        assert_eq!(next(&survey(&[("n1", Ok(moving))]), 3), Err(ScalingObstacle::Changing(why)));
        let change = Some("n4 joins".to_owned());
        let changing = LoadSurvey { change, ..survey(&[whole()]) };
        assert_eq!(next(&changing, 4), Err(ScalingObstacle::Changing("n4 joins".to_owned())));
        assert!(next(&survey(&[]), 5).is_err());
        assert!(next(&survey(&[whole()]), 6).is_err(), "n1 was not watched before");
        assert!(next(&survey(&[whole()]), 7).is_ok());
    }
}
