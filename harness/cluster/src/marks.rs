//! Collects *coverage marks*: named server events, such as an election, whose counts show what a run has exercised.
//!
//! The bundled store writes its marks to a file. Other targets define a mark as a log pattern or a Prometheus counter.
//! Logs are searched at the end. Counters are scraped throughout the run, because a restart resets them.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use anyhow::Result;
use itertools::Itertools as _;
use logs::Search;
use plan::suite::Suite;
use plan::targets::MarkSource;
use regex_lite::Regex;
use results::RunDirectory;
use results::marks::{Hits, Marks};
use sandbox::home::LOG_FILE;
use tokio::sync::watch;
use tokio::time::timeout;

use crate::Cluster;
use crate::http::get;
use crate::tasks::JoinSet;

/// The variable that names a node's marks file. Older builds of the store would reject a new command-line option.
pub const MARKS_PATH_VARIABLE: &str = "SCHISM_MARKS";
pub(super) const FILE: &str = "marks";
const SCRAPE_INTERVAL: Duration = Duration::from_secs(1);
const METRICS_BYTES_MAX: u64 = 16 << 20;

/// Returns the environment in which a node of the bundled store records marks in its directory `node_dir`.
pub fn environment(node_dir: &Path) -> BTreeMap<String, String> {
    BTreeMap::from([(MARKS_PATH_VARIABLE.to_owned(), node_dir.join(FILE).display().to_string())])
}

/// Scrapes the metrics of all nodes in the background.
pub struct MetricScrapers {
    tasks: JoinSet<Vec<Counter>>,
    /// Nothing is ever sent on it. Dropping it tells each task to scrape once more and end.
    running: watch::Sender<()>,
}

impl MetricScrapers {
    /// Starts a scraping task for each node, unless no mark is defined as a Prometheus counter.
    pub fn start(suite: &Suite, cluster: &Cluster) -> MetricScrapers {
        let sources = suite.cluster.target().info.coverage_marks.clone();
        let names = sources.values().filter_map(|source| match source {
            MarkSource::Metric(name) => Some(name),
            MarkSource::Log(_) => None,
        });
        let counters: Vec<Counter> = names.unique().map(|name| Counter::named(name)).collect();
        let (mut tasks, running) = (JoinSet::default(), watch::Sender::new(()));
        for (_, node) in cluster.tested_nodes().filter(|_| !counters.is_empty()) {
            if let Some(url) = &node.launch.metrics {
                tasks.spawn(scrape(url.clone(), counters.clone(), running.subscribe()));
            }
        }
        MetricScrapers { tasks, running }
    }

    /// Scrapes a last time, and returns the counters of all nodes.
    pub async fn finish(self) -> Vec<Counter> {
        drop(self.running);
        self.tasks.join_all().await.concat()
    }
}

async fn scrape(
    url: String,
    mut counters: Vec<Counter>,
    mut running: watch::Receiver<()>,
) -> Vec<Counter> {
    loop {
        let is_last = timeout(SCRAPE_INTERVAL, running.changed()).await.is_ok();
        // A failed scrape is skipped, because the node may be killed or paused.
        if let Ok(Ok(metrics)) = timeout(SCRAPE_INTERVAL, get(&url, METRICS_BYTES_MAX)).await {
            for counter in &mut counters {
                counter.observe(&metrics);
            }
        }
        if is_last {
            return counters;
        }
    }
}

/// A Prometheus counter of one node, summed across its restarts.
#[derive(Clone)]
pub struct Counter {
    name: String,
    last_scraped: u64,
    total: u64,
}

impl Counter {
    fn named(name: &str) -> Counter {
        Counter { name: name.to_owned(), last_scraped: 0, total: 0 }
    }

    /// Adds the counter's increase since the last scrape to the total. A lower value means that the node has restarted.
    fn observe(&mut self, metrics: &str) {
        let samples = metrics.lines().filter_map(|line| {
            let rest = line.strip_prefix(&self.name).filter(|rest| rest.starts_with([' ', '{']))?;
            rest.rsplit('}').next()?.split_whitespace().next()?.parse::<f64>().ok()
        });
        let Some(value) = samples.sum1::<f64>().map(|sum| sum.ceil() as u64) else { return };
        self.total += value.checked_sub(self.last_scraped).unwrap_or(value);
        self.last_scraped = value;
    }
}

/// Returns the hit count of every mark, including those that were never hit. *Requires* that the nodes have stopped.
pub fn collect(suite: &Suite, run: &RunDirectory, counters: &[Counter]) -> Result<Marks> {
    let target = suite.cluster.target();
    let node_dirs: Vec<_> = suite.node_names().iter().map(|node| run.node(node)).collect();
    let mut marks = Marks::new();
    let (mut log_marks, mut patterns) = (Vec::new(), Vec::new());
    for (name, source) in target.info.coverage_marks.clone() {
        let hits = match &source {
            MarkSource::Log(pattern) => {
                log_marks.push(name.clone());
                patterns.push(Regex::new(pattern)?);
                0
            }
            MarkSource::Metric(metric) => {
                counters.iter().filter(|c| c.name == *metric).map(|c| c.total).sum()
            }
        };
        marks.insert(name, Hits { about: source.to_string(), hits });
    }
    // Count matches, but keep 0 example lines. A node that never started has no log, and is skipped.
    for node_dir in &node_dirs {
        let Some(search) = Search::run(&node_dir.join(LOG_FILE), &patterns, 0)? else { continue };
        for (name, matches) in log_marks.iter().zip(search.matches) {
            marks.entry(name.clone()).and_modify(|mark| mark.hits += matches.count);
        }
    }
    let files = node_dirs.iter().map(|node_dir| node_dir.join(FILE));
    let text = files.filter_map(|file| std::fs::read_to_string(file).ok()).join("\n");
    marks.extend(target.inspector().map_or_default(|inspector| inspector.recorded_marks(&text)));
    Ok(marks)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_counter_adds_up_over_labels_and_restarts() {
        let mut counter = Counter::named("votes");
        counter.observe(
            "# HELP votes 9\nvotes{to=\"a} 5\"} 2 1700000\nvotes{to=\"b\"} 1e1\nvotes_lost 7",
        );
        assert_eq!(counter.total, 12);
        counter.observe("");
        counter.observe("votes 15");
        counter.observe("votes 4");
        assert_eq!(counter.total, 19);
    }
}
