//! The I/O loop of the *final reads*, which read all data back at the end of a run. The pure [`FinalReadRule`] chooses
//! each action, and a [`FinalReader`] executes it. A *round* is one batch of a workload's reads, sent to each node.
//! A *note* is a history event that the harness writes itself. `to_event(0)` leaves its time for the reader to fill in.

use std::sync::Arc;

use anyhow::Result;
use checker::notes::{FinalReadsBegin, Repaired, RunNote as _};
use checker::{Event, History};

use super::rule::{
    CurrentTime, FinalReadAction, FinalReadRule, FinalReadSummary, RoundRequest, WaitRequest,
};

/// Gives access to the nodes to read, and to the history that records the reads.
#[expect(async_fn_in_trait, reason = "no caller needs a bound on the futures")]
pub trait FinalReader {
    /// Returns the history so far.
    fn history(&mut self) -> Result<Arc<History>>;
    /// Returns the time on the history's clock.
    fn now(&mut self) -> CurrentTime;
    /// Appends `note` to the history, with the current time.
    fn record(&mut self, note: Event) -> Result<()>;
    /// Sleeps until `wait.until`.
    async fn wait(&mut self, wait: WaitRequest) -> Result<()>;
    /// Whether the rounds of several workloads may be sent at once.
    fn reads_concurrently(&self) -> bool {
        false
    }
    /// Starts (`is_active`) or heals a partition between all nodes, in which each can only answer from its own copy.
    fn isolate(&mut self, _is_active: bool) -> Result<()> {
        unreachable!("a single server is never isolated")
    }
    /// Runs the target's repair command on every node.
    async fn repair(&mut self) -> Result<()> {
        unreachable!("a single server is never repaired")
    }
    /// Sends and records the reads of these rounds.
    async fn read(&mut self, requests: &[RoundRequest]) -> Result<()>;
}

/// Reads until the expected data has appeared or its deadlines have passed. *Requires* that all clients have stopped.
pub async fn execute(
    rule: &FinalReadRule<'_>,
    cluster_state: &FinalReadsBegin,
    reader: &mut impl FinalReader,
) -> Result<FinalReadSummary> {
    reader.record(cluster_state.to_event(0))?;
    let mut history = reader.history()?;
    loop {
        let decided_at = reader.now();
        match rule.next_action(&history, decided_at) {
            FinalReadAction::Wait(wait) => {
                reader.wait(wait).await?;
                continue;
            }
            FinalReadAction::Read(requests) => {
                // A history that is still in use would have to be copied before it grows.
                drop(history);
                let batch_size = if reader.reads_concurrently() { requests.len() } else { 1 };
                for rounds in requests.chunks(batch_size) {
                    for request in rounds {
                        let note = request.start_event(decided_at, reader.now());
                        reader.record(note)?;
                    }
                    reader.read(rounds).await?;
                }
            }
            FinalReadAction::Isolate(note) => {
                reader.isolate(note.is_active)?;
                reader.record(note.to_event(0))?;
            }
            FinalReadAction::Repair => {
                reader.repair().await?;
                reader.record(Repaired::default().to_event(0))?;
            }
            FinalReadAction::Record(notes) => {
                notes.into_iter().try_for_each(|note| reader.record(note))?;
            }
            FinalReadAction::Finish(notes, summary) => {
                notes.into_iter().try_for_each(|note| reader.record(note))?;
                return Ok(summary);
            }
        }
        history = reader.history()?;
    }
}
