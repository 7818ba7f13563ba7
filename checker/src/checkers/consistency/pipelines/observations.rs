//! Checks that other clients see a pipeline advance, and never go back.
//!
//! Each read is placed at the earliest command during which it can have happened, after all reads that precede
//! it. The keys of that command may have their old or new values, because `MSET` and `DEL` need not be atomic.

use std::collections::BTreeSet;

use super::{Map, anomaly};
use crate::AnomalyKind;
use crate::Operation;
use crate::finding::Anomaly;
use crate::histories::pipeline::{self, SEPARATOR};

pub(super) fn validate(key: &str, observation: &Operation) -> Result<(), String> {
    let is_read =
        |command: &str| command.strip_prefix("GET ").is_some_and(|key| !key.contains([' ', ';']));
    let has_only_reads = pipeline::commands(observation).is_some_and(|mut it| it.all(is_read));
    has_only_reads
        .then_some(())
        .ok_or_else(|| format!("an observation of {key} is not a list of GETs"))
}

/// How far a pipeline has certainly got.
#[derive(Clone, Default)]
struct Progress<'o> {
    /// The number of commands that have begun; one more than all once they have ended.
    begun: usize,
    /// The keys that were seen with their value after the last of those commands.
    updated: BTreeSet<&'o str>,
    /// The observations that show this.
    evidence: Vec<&'o Operation>,
}

impl<'o> Progress<'o> {
    /// Advances to the first state in which `key` has `value`. Returns `None` if there is none.
    fn read(&mut self, states: &[Map<'o>], key: &'o str, value: &str) -> Option<()> {
        if !self.updated.contains(key) && states[self.begun.saturating_sub(1)].get(key) == value {
            return Some(());
        }
        let ahead = states[self.begun..].iter().position(|state| state.get(key) == value)?;
        if ahead > 0 {
            self.begun += ahead;
            self.updated.clear();
        }
        self.updated.insert(key);
        Some(())
    }

    fn covers(&self, other: &Progress<'o>) -> bool {
        self.begun > other.begun
            || (self.begun == other.begun && self.updated.is_superset(&other.updated))
    }

    fn merge(&mut self, other: Progress<'o>) {
        if other.begun > self.begun {
            *self = other;
        } else if !self.covers(&other) {
            self.updated.extend(other.updated);
            self.evidence.extend(other.evidence);
        }
    }
}

/// Returns the first violation among `observations` and their replies, which are in order of invocation.
/// *Requires* a validated `pipeline` whose commands have all succeeded.
pub(super) fn check<'o>(
    pipeline: &'o Operation,
    observations: &[(&'o Operation, &str)],
) -> Option<Anomaly> {
    let commands: Vec<&str> = pipeline::commands(pipeline)?.collect();
    let (mut state, mut states) = (Map::default(), vec![Map::default()]);
    for command in &commands {
        state.apply(command);
        states.push(state.clone());
    }
    states.push(state);
    let (mut known, mut running) = (Progress::default(), Vec::<(&Operation, Progress<'_>)>::new());
    for &(observation, replies) in observations {
        for (_, progress) in running.extract_if(.., |(earlier, _)| earlier.precedes(observation)) {
            known.merge(progress);
        }
        if pipeline.precedes(observation) {
            known.merge(Progress { begun: commands.len() + 1, ..Progress::default() });
        }
        let possible = if observation.precedes(pipeline) { &states[..1] } else { &states[..] };
        let mut progress = known.clone();
        progress.evidence.push(observation);
        let reads = pipeline::commands(observation)?;
        for (read, reply) in reads.clone().zip(replies.splitn(reads.count(), SEPARATOR)) {
            if progress.read(possible, read.strip_prefix("GET ")?, reply).is_none() {
                return Some(violation(
                    pipeline,
                    &commands,
                    progress,
                    &format!("`{read}` returned {reply}"),
                ));
            }
        }
        running.push((observation, progress));
    }
    None
}

fn violation<'o>(
    pipeline: &'o Operation,
    commands: &[&str],
    progress: Progress<'o>,
    read: &str,
) -> Anomaly {
    let Progress { begun, mut evidence, .. } = progress;
    let because = match begun.checked_sub(1).map(|index| commands.get(index)) {
        None => format!("{read}, which the pipeline had not written there."),
        Some(None) => {
            format!("The pipeline was acknowledged. A later {read}, which is not what it left.")
        }
        Some(Some(command)) => format!(
            "A read has seen the effect of command {begun}, `{command}`. A later {read}, which that key does not \
             hold from then on."
        ),
    };
    evidence.push(pipeline);
    evidence.sort_by_key(|it| it.invoked);
    evidence.dedup_by_key(|it| it.invoked);
    anomaly(AnomalyKind::ReorderedPipeline, &evidence, because)
}
