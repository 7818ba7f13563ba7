//! The columns of a sweep. Ready-made ones have one fault each, after enough time without it to compare with.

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

/// The times before, during and after the fault. Three seeds give enough operations for a 99th percentile, and those
/// that were due during the fault have been sent or shed before clients stop.
const TIMES_MS: [u64; 3] = [1200, 2500, 300];
/// These times for other servers, which take longer to accept clients, and may have to elect a leader.
const TIMES_OF_TARGETS_MS: [u64; 3] = [6000, 6000, 4000];

/// A group of faults with their phases. The keys mean what they do in a suite.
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
    pub(super) ready_made: Option<Fault>,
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

/// The ready-made columns that the user asked for.
pub struct Faults {
    /// Empty: the usual ones, unless the table has columns of its own.
    pub kinds: Vec<Fault>,
    /// `None`: as long as the servers need to react.
    pub lasting: Option<Duration>,
}

impl Faults {
    /// Returns the requested columns, or else those of `defaults`, for these `targets`.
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

    /// Returns name and column for rows with these `targets`.
    fn column(
        self,
        lasting: Option<Duration>,
        targets: &[Arc<ResolvedTarget>],
    ) -> (String, Column) {
        let value = self.to_possible_value().expect("no fault is hidden");
        let are_lightweight = targets.iter().all(|it| it.info.is_lightweight);
        let [warm_up, usual, recovery] =
            if are_lightweight { TIMES_MS } else { TIMES_OF_TARGETS_MS };
        // A longer fault gets an equally long time without it to compare with.
        let warm_up = lasting.unwrap_or_default().as_millis().max(warm_up.into());
        let lasting = lasting.unwrap_or(Duration::from_millis(usual));
        let (about, ms) = (value.get_help().expect("each has a comment"), lasting.as_millis());
        // Most servers tolerate losing a follower, so a few seeds could miss every weakness.
        let targets_leader =
            matches!(self, Fault::Partition | Fault::Kill | Fault::Pause | Fault::Wipe)
                && targets.iter().all(|it| it.supports(Capability::Leader));
        let (nodes, leader_note) =
            if targets_leader { ("nodes: leader,", " It targets the leader.") } else { ("", "") };
        let fault =
            self.spec().map(|spec| format!("{{ {spec} {nodes} at: 0s, lasting: {ms}ms }} }}"));
        let text = format!(
            "{{ about: '{about}, for {lasting:?}.{leader_note}', faults: [{}], \
             phases: {{ warm-up: {warm_up}ms, faults: {ms}ms, recovery: {recovery}ms, quiesce: 30s }} }}",
            fault.unwrap_or_default()
        );
        let column = serde_yaml::from_str(&text).expect("a test parses every ready-made column");
        (value.get_name().to_owned(), Column { ready_made: Some(self), ..column })
    }

    /// Returns the entry of a suite's `faults`, up to its times.
    fn spec(self) -> Option<&'static str> {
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
