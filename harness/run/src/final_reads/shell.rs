//! Carries out the actions of the [`Rule`], for a run, a crash state or a simulation.

use anyhow::Result;
use checker::notes::{FinalReadsBegin, Repaired, RunNote as _};
use checker::{Event, History};

use super::rule::{Action, Ending, Now, Request, Rule, Wait};

/// The nodes to read, and the history that records them.
pub trait Reader {
    fn history(&mut self) -> Result<History>;
    fn now(&mut self) -> Now;
    fn record(&mut self, note: Event) -> Result<()>;
    async fn wait(&mut self, wait: Wait) -> Result<()>;
    /// Whether the rounds of several workloads may be sent at once.
    fn reads_side_by_side(&self) -> bool {
        false
    }
    /// Partitions every node from all others, or heals that.
    fn isolate(&mut self, _is_active: bool) -> Result<()> {
        unreachable!("a single server is never isolated")
    }
    /// Runs the target's repair command on every node.
    async fn repair(&mut self) -> Result<()> {
        unreachable!("a single server is never repaired")
    }
    /// Sends and records the reads of these rounds.
    async fn read(&mut self, requests: &[Request]) -> Result<()>;
}

/// Reads until every obligation is met, violated or out of reach. *Requires* that no client works.
pub async fn execute(
    rule: &Rule<'_>,
    facts: &FinalReadsBegin,
    reader: &mut impl Reader,
) -> Result<Ending> {
    reader.record(facts.to_event(0))?;
    let mut history = reader.history()?;
    loop {
        let decided = reader.now();
        match rule.next(&history, decided) {
            Action::Wait(wait) => {
                reader.wait(wait).await?;
                continue;
            }
            Action::Read(requests) => {
                let at_once = if reader.reads_side_by_side() { requests.len() } else { 1 };
                for rounds in requests.chunks(at_once) {
                    for request in rounds {
                        let note = request.note(decided, reader.now());
                        reader.record(note)?;
                    }
                    reader.read(rounds).await?;
                }
            }
            Action::Isolate(note) => {
                reader.isolate(note.is_active)?;
                reader.record(note.to_event(0))?;
            }
            Action::Repair => {
                reader.repair().await?;
                reader.record(Repaired::default().to_event(0))?;
            }
            Action::Record(notes) => notes.into_iter().try_for_each(|it| reader.record(it))?,
            Action::Finish(notes, ending) => {
                notes.into_iter().try_for_each(|it| reader.record(it))?;
                return Ok(ending);
            }
        }
        history = reader.history()?;
    }
}
