//! The results of `schism sweep dynamo`: the trade-offs of quorum sizes, quorum types and conflict policies.
//!
//! ```text
//! Setup + Sweep + histories -measure-> Tradeoffs -advise-> recommendations -render-> page, text, dynamo.json
//! ```
//!
//! *Invariant*: nothing is recommended if a run is missing, a figure has too few samples, or a property is
//! unknown or contradicts theory.

mod advice;
mod availability;
mod cart;
mod freshness;
mod page;
mod routing;
mod setup;
mod share;
#[cfg(test)]
mod tests;
mod text;
mod wars;

use std::collections::BTreeMap;
use std::path::Path;

use checker::{History, Verdict};
use itertools::Itertools as _;
use serde::Serialize;

use self::advice::Recommendation;
use self::availability::{Availability, Convergence};
use self::cart::Cart;
use self::freshness::Cost;
pub use self::setup::{Experiment, Keyspace, Setup};
use self::share::Share;
use super::{Cell, Promise, Samples, Sweep};
use crate::report::render::{RenderError, json, load_history};
use crate::run::directory::{RunDirectory, write_report};
use crate::text::display_name::sweep_fault;
use crate::text::quantity::counted;

/// The version of `dynamo.json` that this release writes.
const FORMAT: u32 = 1;

/// The content of `dynamo.json`.
#[derive(Debug, Default, Serialize)]
pub struct Tradeoffs {
    format: u32,
    setup: Setup,
    /// Why nothing is recommended.
    gaps: Vec<String>,
    /// Whether the machine was too busy to send the freshness probes on time.
    fell_behind: bool,
    recommendations: Vec<Recommendation>,
    availability: Vec<Availability>,
    costs: Vec<Cost>,
    convergence: Vec<Convergence>,
    carts: Vec<Cart>,
}

/// The runs of one keyspace under one fault.
struct Runs<'a> {
    keyspace: Keyspace,
    cell: &'a Cell,
    samples: &'a Samples,
    histories: Vec<&'a History>,
}

impl Tradeoffs {
    /// Evaluates the `sweep` in `directory`, which has `samples` for each cell.
    pub fn measure(
        setup: &Setup,
        sweep: &Sweep,
        samples: &[Samples],
        directory: &Path,
    ) -> Result<Tradeoffs, RenderError> {
        let mut histories = BTreeMap::new();
        for run in sweep.cells.iter().flat_map(|cell| &cell.runs).unique() {
            histories
                .insert(run, load_history(&RunDirectory::open(&directory.join(run))?.history())?);
        }
        let conclusive = sweep.cells.iter().zip(samples).filter(|(cell, _)| !is_unknown(cell));
        let runs = conclusive.filter_map(|(cell, samples)| {
            let keyspace = *setup.keyspaces.iter().find(|it| it.name() == cell.keyspace)?;
            let histories = cell.runs.iter().map(|run| &histories[run]).collect();
            Some(Runs { keyspace, cell, samples, histories })
        });
        let runs = runs.collect_vec();
        let probes =
            runs.iter().filter(|it| it.keyspace.experiment == Experiment::Freshness).collect_vec();
        let faults = runs.iter().filter(|it| it.keyspace.experiment == Experiment::Availability);
        let clusters = faults.clone().unique_by(|&it| &it.cell.runs);
        let mut tradeoffs = Tradeoffs {
            format: FORMAT,
            setup: setup.clone(),
            gaps: gaps(sweep),
            fell_behind: probes.iter().any(|it| it.cell.fell_behind),
            recommendations: Vec::new(),
            availability: faults.map(Availability::of).collect(),
            costs: freshness::measure(setup, &probes),
            convergence: clusters.map(|it| Convergence::of(it, setup.settle)).collect(),
            carts: runs.iter().filter(|it| it.keyspace.is_cart()).map(Cart::of).collect(),
        };
        tradeoffs.conclude();
        Ok(tradeoffs)
    }

    /// Returns why nothing can be recommended, in sentences. Empty if the measurements are complete.
    pub fn gaps(&self) -> &[String] {
        &self.gaps
    }

    /// Writes all reports to `directory`. The usual page of the `sweep` becomes `cells.html`.
    pub fn write(
        &self,
        sweep: &Sweep,
        samples: &[Samples],
        directory: &Path,
    ) -> Result<(), RenderError> {
        let files = [
            (Sweep::FILE, json(sweep)),
            ("sweep.csv", super::spreadsheet::csv(sweep)),
            ("cells.html", super::html::html(sweep, "", samples)?.into_bytes()),
            ("dynamo.json", json(self)),
            ("report.md", self.markdown().into_bytes()),
            ("report.html", page::html(self, sweep)?.into_bytes()),
        ];
        for (name, content) in files {
            write_report(&directory.join(name), &content)?;
        }
        Ok(())
    }

    /// Adds the gaps in the figures, and recommends configurations if there are none.
    fn conclude(&mut self) {
        let topics = [
            (
                "availability",
                suffice(self.availability.iter().flat_map(Availability::shares).collect()),
            ),
            ("freshness", suffice(self.costs.iter().flat_map(Cost::shares).collect())),
            ("latency", self.costs.iter().all(|it| it.total_us().is_some())),
            ("carts", suffice(self.carts.iter().flat_map(Cart::shares).collect())),
        ];
        let sparse =
            topics.iter().filter(|(_, suffices)| !suffices).map(|(topic, _)| topic).join(", ");
        if !sparse.is_empty() {
            self.gaps.push(format!("Too few samples of {sparse}: raise --seeds or --lasting."));
        }
        if self.convergence.iter().any(|it| it.times_ms.len() < it.runs) {
            self.gaps.push("The replicas did not converge in every run.".to_owned());
        }
        if self.gaps.is_empty() {
            self.recommendations = self.advise();
        }
    }
}

fn suffice(shares: Vec<Share>) -> bool {
    !shares.is_empty() && shares.into_iter().all(Share::has_enough_samples)
}

fn is_unknown(cell: &Cell) -> bool {
    cell.promises.iter().any(|it| it.verdict == Verdict::Unknown)
}

/// Describes the runs that are missing, and the cells that support no conclusion.
fn gaps(sweep: &Sweep) -> Vec<String> {
    let mut gaps = Vec::new();
    if sweep.missing_runs > 0 {
        gaps.push(format!("{} did not finish.", counted(sweep.missing_runs as u64, "run")));
    }
    let mut problems: BTreeMap<&str, Vec<&Cell>> = BTreeMap::new();
    for cell in &sweep.cells {
        let problem = if cell.promises.iter().any(Promise::contradicts_theory) {
            "A guaranteed property was violated"
        } else if cell.failing_baseline().is_some() {
            "Operations failed even without a fault (lower --rate)"
        } else if is_unknown(cell) {
            "A property is unknown"
        } else {
            continue;
        };
        problems.entry(problem).or_default().push(cell);
    }
    for (problem, cells) in problems {
        let count = counted(cells.len() as u64, "cell");
        let Cell { keyspace, fault, .. } = cells[0];
        gaps.push(format!(
            "{problem} in {count}, first in {keyspace} (fault: {}).",
            sweep_fault(fault)
        ));
    }
    gaps
}
