//! The columns of a sweep, a grid of runs with one configuration per row and one set of faults per column. A column
//! comes from the user's YAML table, or is a *preset* that `--fault` names: one fault, after a fault-free baseline.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Result, ensure};
use clap::ValueEnum;
use indexmap::IndexMap;
use plan::fault::FaultSpec;
use plan::suite::Phases;
use plan::targets::{Capability, ResolvedTarget};
use serde::{Deserialize, Serialize};
use serde_yaml::with::singleton_map_recursive;

/// The durations of warm-up, fault and recovery for *lightweight* targets, which start quickly. Three seeds then give
/// enough samples for a 99th percentile, and the requests queued during the fault drain before the clients stop.
const LIGHTWEIGHT_PHASES_MS: [u64; 3] = [1200, 2500, 300];
/// Phase durations for external servers, which take longer to accept clients, and may have to elect a leader.
const EXTERNAL_PHASES_MS: [u64; 3] = [6000, 6000, 4000];

/// One column: faults and the phases of their run. `swarm` makes each seed inject a random subset of the faults.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Column {
    #[serde(default)]
    pub(super) about: String,
    pub(super) phases: Phases,
    #[serde(default)]
    pub(super) swarm: bool,
    #[serde(default, with = "singleton_map_recursive")]
    pub(super) faults: Vec<FaultSpec>,
    #[serde(skip)]
    pub(super) preset: Option<Fault>,
}

/// A predefined fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Fault {
    /// No fault
    None,
    /// The network is partitioned into a majority and a minority
    Partition,
    /// Packets from and to one node are delayed by 20 ms
    #[value(alias = "impair")]
    Delay,
    /// One node is killed
    Kill,
    /// One node is paused
    Pause,
    /// All nodes lose power
    PowerLoss,
    /// The clock of one node is 2 s behind
    Clock,
    /// One node loses its disk, and is down
    Wipe,
}

/// The presets that the user selected with `--fault`, and their duration from `--lasting`.
pub struct FaultSelection {
    /// The presets to run. If empty, the defaults are run, unless the table file has its own columns.
    pub kinds: Vec<Fault>,
    /// The duration of each fault. `None` chooses one that lets the servers react.
    pub lasting: Option<Duration>,
}

impl FaultSelection {
    /// Returns a column for each requested preset, or else for each of `defaults`, with durations that suit `targets`.
    pub(super) fn columns(
        &self,
        defaults: &[Fault],
        targets: &[Arc<ResolvedTarget>],
    ) -> Result<IndexMap<String, Column>> {
        ensure!(self.lasting.is_none_or(|it| it.as_millis() > 0), "--lasting must be at least 1ms");
        let kinds = if self.kinds.is_empty() { defaults } else { &self.kinds };
        Ok(kinds.iter().map(|fault| fault.column(self.lasting, targets)).collect())
    }
}

impl Fault {
    pub(super) const DEFAULTS: [Fault; 4] =
        [Fault::Partition, Fault::Delay, Fault::Kill, Fault::Pause];

    fn column(
        self,
        lasting: Option<Duration>,
        targets: &[Arc<ResolvedTarget>],
    ) -> (String, Column) {
        let clap_value = self.to_possible_value().expect("no fault is hidden");
        let are_lightweight = targets.iter().all(|target| target.info.is_lightweight);
        let [warm_up_min_ms, default_ms, recovery] =
            if are_lightweight { LIGHTWEIGHT_PHASES_MS } else { EXTERNAL_PHASES_MS };
        // The fault-free baseline is at least as long as the fault.
        let warm_up = lasting.unwrap_or_default().as_millis().max(warm_up_min_ms.into());
        let lasting = lasting.unwrap_or(Duration::from_millis(default_ms));
        let (about, ms) = (clap_value.get_help().expect("each has a comment"), lasting.as_millis());
        // Target the leader: with random nodes, a few seeds might hit only followers, whose loss most servers tolerate.
        let targets_leader =
            matches!(self, Fault::Partition | Fault::Kill | Fault::Pause | Fault::Wipe)
                && !targets.is_empty()
                && targets.iter().all(|target| target.supports(Capability::Leader));
        let (nodes, leader_note) =
            if targets_leader { ("nodes: leader,", " It targets the leader.") } else { ("", "") };
        let fault = self
            .yaml_prefix()
            .map(|spec| format!("{{ {spec} {nodes} at: 0s, lasting: {ms}ms }} }}"));
        let text = format!(
            "{{ about: '{about}, for {lasting:?}.{leader_note}', faults: [{}], \
             phases: {{ warm-up: {warm_up}ms, faults: {ms}ms, recovery: {recovery}ms, quiesce: 30s }} }}",
            fault.unwrap_or_default()
        );
        let column = serde_yaml::from_str(&text).expect("a test parses every ready-made column");
        (clap_value.get_name().to_owned(), Column { preset: Some(self), ..column })
    }

    /// Returns the beginning of the fault's YAML in a suite. The caller appends the times and closing braces.
    fn yaml_prefix(self) -> Option<&'static str> {
        Some(match self {
            Fault::None => return None,
            Fault::Partition => "partition: { shapes: [halves],",
            Fault::Delay => "impair: { links: [isolate], how: { delay: 20ms },",
            Fault::Kill => "kill: {",
            Fault::Pause => "pause: {",
            Fault::PowerLoss => "power-loss: { at-once: all,",
            Fault::Clock => "clock: { skews: [{ offset: { by: -2s } }],",
            Fault::Wipe => "wipe: {",
        })
    }
}
