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
mod convergence;
mod freshness;
mod page;
mod routing;
mod setup;
mod tables;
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
use self::availability::Availability;
use self::cart::Cart;
use self::convergence::Convergence;
use self::freshness::Cost;
pub use self::setup::{Datacentre, Experiment, Keyspace, Setup, TargetFacts};
use super::{Cell, PropertyVerdict, Samples, Share, Sweep};
use crate::directory::{RunDirectory, write_report};
use crate::report::files::{RenderError, json, load_history};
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
    /// Where the machine or the clients may have caused a figure.
    warnings: Vec<String>,
    /// The questions that this target or this cluster cannot answer.
    left_out: Vec<LeftOut>,
    recommendations: Vec<Recommendation>,
    availability: Vec<Availability>,
    costs: Vec<Cost>,
    convergence: Vec<Convergence>,
    carts: Vec<Cart>,
    /// The keyspaces of registers that lost acknowledged writes.
    losses: Vec<Loss>,
}

#[derive(Debug, Serialize)]
struct LeftOut {
    question: &'static str,
    reason: &'static str,
}

#[derive(Debug, Serialize)]
struct Loss {
    keyspace: Keyspace,
    fault: String,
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
        let order =
            |it: &Runs<'_>| setup.keyspaces.iter().position(|own| own.name() == it.cell.keyspace);
        let runs = runs.sorted_by_cached_key(order).collect_vec();
        let probes =
            runs.iter().filter(|it| it.keyspace.experiment == Experiment::Freshness).collect_vec();
        let faults = runs.iter().filter(|it| it.keyspace.experiment == Experiment::Availability);
        let faults = faults.collect_vec();
        // A loss counts even in a cell whose other properties are unknown.
        let is_register = |it: &&Keyspace| it.experiment == Experiment::Availability;
        let registers = setup.keyspaces.iter().filter(is_register).flat_map(|&keyspace| {
            let name = keyspace.name();
            sweep.cells.iter().filter(move |it| it.keyspace == name).map(move |it| (keyspace, it))
        });
        let losses = registers
            .filter(|it| is_violated(it.1, "lost-writes"))
            .map(|(keyspace, cell)| Loss { keyspace, fault: cell.fault.clone() });
        let mut tradeoffs = Tradeoffs {
            format: FORMAT,
            setup: setup.clone(),
            gaps: gaps(sweep),
            fell_behind: probes.iter().any(|it| it.cell.fell_behind),
            warnings: sweep.warnings(),
            left_out: Vec::new(),
            recommendations: Vec::new(),
            availability: faults.iter().map(|it| Availability::of(it, setup)).collect(),
            losses: losses.collect(),
            costs: freshness::measure(setup, &probes),
            convergence: convergence::measure(&faults, setup.settle),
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
        let facts = self.setup.facts;
        if facts.detects_faults_quickly
            && !suffice(self.availability.iter().flat_map(Availability::shares).collect())
        {
            self.setup.detection_ms = None;
            self.availability.iter_mut().for_each(|it| it.detection = None);
        }
        self.left_out = self.unanswered_questions();
        let topics = [
            (
                "availability",
                suffice(self.availability.iter().flat_map(Availability::shares).collect()),
            ),
            ("freshness", suffice(self.costs.iter().flat_map(Cost::shares).collect())),
            ("latency", self.costs.iter().all(|it| it.total_us().is_some())),
            (
                "carts",
                !facts.has_policies || suffice(self.carts.iter().flat_map(Cart::shares).collect()),
            ),
        ];
        let sparse =
            topics.iter().filter(|(_, suffices)| !suffices).map(|(topic, _)| topic).join(", ");
        // Cells that are left out for another reason leave too few samples, too.
        if !sparse.is_empty() && self.gaps.is_empty() {
            self.gaps.push(format!("Too few samples of {sparse}: raise --seeds or --lasting."));
        }
        if self.convergence.iter().any(|it| it.times_ms.len() < it.runs) {
            self.gaps.push("The replicas did not converge in every run.".to_owned());
        }
        if let Some(it) = self.availability.iter().find(|it| it.has_answers_without_quorum()) {
            self.gaps.push(format!(
                "{} was answered where no quorum was reachable (fault: {}). Either the quorums are not \
                 strict, or R and W do not reach the servers.",
                it.keyspace.quorum_label(),
                it.fault
            ));
        }
        if let Some(it) = self.availability.iter().find(|it| it.has_refusals_despite_quorum()) {
            self.gaps.push(format!(
                "{} was mostly refused where its quorum was reachable (fault: {}). Either the servers \
                 had not noticed the fault, or R and W do not reach them.",
                it.keyspace.quorum_label(),
                it.fault
            ));
        }
        if self.gaps.is_empty() {
            self.recommendations = self.advise();
        }
    }

    fn unanswered_questions(&self) -> Vec<LeftOut> {
        let facts = self.setup.facts;
        let questions = [
            (
                self.setup.detection_ms.is_none(),
                "Before and after failure detection",
                if facts.detects_faults_quickly {
                    "the faults are too short"
                } else {
                    "the target does not set `quorums.failure-detection`"
                },
            ),
            (
                self.setup.nodes != self.setup.n && !facts.has_known_placement,
                "Availability by quorum theory",
                "with more nodes than replicas it depends on the placement",
            ),
            (!self.setup.datacentres.is_empty(), "The WARS model", "it covers one data centre"),
            (
                !facts.reports_convergence
                    && self.convergence.is_empty()
                    && !self.availability.is_empty(),
                "The time to converge",
                "the target shows a node's own copy only while that node is isolated, or not at all",
            ),
            (
                !facts.has_policies,
                "Shopping carts",
                "they compare two conflict policies of the bundled store",
            ),
        ];
        let left_out = questions.into_iter().filter(|it| it.0);
        left_out.map(|(_, question, reason)| LeftOut { question, reason }).collect()
    }
}

fn suffice(shares: Vec<Share>) -> bool {
    !shares.is_empty() && shares.into_iter().all(Share::has_enough_samples)
}

fn is_violated(cell: &Cell, checker: &str) -> bool {
    cell.properties.iter().any(|it| it.name == checker && it.verdict == Verdict::Invalid)
}

fn is_unknown(cell: &Cell) -> bool {
    cell.properties.iter().any(|it| it.verdict == Verdict::Unknown)
}

/// Describes the runs that are missing, and the cells that support no conclusion.
fn gaps(sweep: &Sweep) -> Vec<String> {
    let mut gaps = Vec::new();
    if sweep.missing_runs > 0 {
        gaps.push(format!("{} did not finish.", counted(sweep.missing_runs as u64, "run")));
    }
    let mut problems: BTreeMap<&str, Vec<&Cell>> = BTreeMap::new();
    for cell in &sweep.cells {
        let problem = if cell.properties.iter().any(PropertyVerdict::contradicts_theory) {
            "A guaranteed property was violated"
        } else if is_violated(cell, "convergence") {
            "The replicas had not converged after `phases.quiesce`"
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
        gaps.push(format!("{problem} in {count}, first in {keyspace} (fault: {fault})."));
    }
    gaps
}
