//! The replies to `INFO`, with sections as in Redis, and to `CONFIG GET`.
//!
//! Text fields (names, lists of nodes) are defined here; all numbers come from
//! [metrics](crate::metrics).

use std::fmt::Write as _;
use std::sync::Arc;

use super::figures::Figures;
use super::maps::Maps;
use crate::client::server;
use crate::cluster::membership::Health;
use crate::cluster::ring::NodeId;
use crate::config::{Config, Sync};
use crate::metrics::{Metric, Section};

/// The data for `INFO` and `CONFIG GET`.
pub(super) struct Info {
    node: String,
    cluster: String,
    sync: Sync,
    settings: Vec<(&'static str, String)>,
    figures: Arc<Figures>,
    maps: Arc<Maps>,
}

/// Names and values, one pair for each line.
type Fields = Vec<(&'static str, String)>;

impl Info {
    pub(super) fn new(config: &Config, figures: Arc<Figures>, maps: Arc<Maps>) -> Info {
        let metrics = config.metrics.map_or_else(String::new, |address| address.to_string());
        let settings = vec![
            ("appendfsync", appendfsync(config.sync).into()),
            ("appendonly", "yes".to_owned()),
            ("cluster-name", config.cluster.clone()),
            ("databases", "1".to_owned()),
            ("deadline-ms", config.limits.deadline_ms.to_string()),
            ("dir", config.data.display().to_string()),
            ("maxclients", server::Limits::fitting_file_limit().connections.to_string()),
            ("maxmemory", "0".to_owned()),
            ("metrics", metrics),
            ("pair-bytes", config.limits.pair_bytes.to_string()),
            ("save", String::new()),
        ];
        Info {
            node: config.node.clone(),
            cluster: config.cluster.clone(),
            sync: config.sync,
            settings,
            figures,
            maps,
        }
    }

    /// The text of one section, whose name may be in upper or lower case, or of all.
    pub(super) fn text(&self, section: Option<&str>) -> String {
        let wanted = section.unwrap_or("all").to_ascii_lowercase();
        let all = matches!(wanted.as_str(), "all" | "default" | "everything");
        let members = self.figures.members();
        let metrics = self.figures.metrics(&members);
        let mut text = String::new();
        for section in Section::ALL {
            let title = section.to_string();
            if !all && !title.eq_ignore_ascii_case(&wanted) {
                continue;
            }
            let gap = if text.is_empty() { "" } else { "\r\n" };
            write!(text, "{gap}# {title}\r\n").expect("writing to a String cannot fail");
            let words = self.words(section, &members);
            let words = words.iter().map(|(name, value)| (*name, value.as_str()));
            for (name, value) in words.chain(numbers(section, &metrics)) {
                write!(text, "{name}:{value}\r\n").expect("writing to a String cannot fail");
            }
        }
        text
    }

    /// The settings whose names match one of `patterns`, in ascending order.
    pub(super) fn settings(&self, patterns: &[String]) -> Vec<(String, String)> {
        let is_asked = |name: &str| {
            patterns
                .iter()
                .any(|p| crate::glob::matches(p.to_ascii_lowercase().as_bytes(), name.as_bytes()))
        };
        let asked = self.settings.iter().filter(|(name, _)| is_asked(name));
        asked.map(|(name, value)| ((*name).to_owned(), value.clone())).collect()
    }

    /// The text fields of `section`, which come before its numbers.
    fn words(&self, section: Section, members: &[(NodeId, Health)]) -> Fields {
        match section {
            Section::Server => vec![
                // Libraries choose their commands by this.
                ("redis_version", "7.0.0".to_owned()),
                ("schism_version", env!("CARGO_PKG_VERSION").to_owned()),
                ("node", self.node.clone()),
                ("cluster", self.cluster.clone()),
                ("cluster_id", self.maps.origin().id),
                ("sync", self.sync.to_string()),
                ("process_id", std::process::id().to_string()),
            ],
            Section::Clients => {
                vec![("maxclients", server::Limits::fitting_file_limit().connections.to_string())]
            }
            Section::Replication => vec![
                ("role", "master".to_owned()),
                ("nodes_down_list", those(members, Health::Down)),
                ("nodes_suspected_list", those(members, Health::Suspected)),
                ("nodes_suspected_by", self.suspicions()),
                ("cluster_epoch", self.maps.state().0.to_string()),
                ("cluster_change", self.maps.state().1),
                (
                    "largest_n",
                    self.maps.keyspaces().iter().fold(1, |n, (_, it)| it.n.max(n)).to_string(),
                ),
            ],
            _ => Vec::new(),
        }
    }
}

impl Info {
    /// Lists which member another suspects to be down, and for how many seconds: `n3:n1:4.2,n3:n2:4.1`.
    fn suspicions(&self) -> String {
        let all = self.maps.members().into_iter().flat_map(|known| {
            let node = known.member.node;
            known.suspicions.into_iter().map(move |suspicion| {
                let seconds = suspicion.for_ms as f64 / 1000.0;
                format!("{node}:{}:{seconds:.1}", suspicion.by)
            })
        });
        all.collect::<Vec<_>>().join(",")
    }
}

/// The names of the members with this health.
fn those(members: &[(NodeId, Health)], health: Health) -> String {
    let those = members.iter().filter(|(_, it)| *it == health).map(|(node, _)| node.as_str());
    those.collect::<Vec<_>>().join(",")
}

/// The fields of `metrics` that belong to `section`, in their order.
fn numbers(section: Section, metrics: &[Metric]) -> impl Iterator<Item = (&str, &str)> {
    let fields = metrics.iter().flat_map(|metric| &metric.fields);
    let fields = fields.filter(move |field| field.section == section);
    fields.map(|field| (field.name.as_str(), field.text.as_str()))
}

/// The nearest equivalent among the values of Redis.
fn appendfsync(sync: Sync) -> &'static str {
    match sync {
        Sync::Always => "always",
        Sync::Every(_) => "everysec",
        Sync::Never => "no",
    }
}
