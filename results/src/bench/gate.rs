//! The result of several rounds of a benchmark, compared with a baseline, and its reports.
//!
//! The harness decides each verdict; this module renders them.

use std::path::{Path, PathBuf};

use askama::Template;
use checker::{Ruling, Verdict};
use itertools::Itertools as _;
use serde::{Deserialize, Serialize};

use super::{Check, check};
use crate::chart::spectrum;
use crate::directory::write_report;
use crate::latency::percentile_distribution::parse_percentile_distribution;
use crate::latency::percentiles::Latencies;
use crate::report::files::{RenderError, json};
use crate::report::markdown::fenced;
use crate::run::run_info::RunInfo;
use crate::text::markdown::escape;
use crate::text::plain::Style;
use crate::text::quantity::{microseconds, rate};
use crate::text::table::Table;

/// The content of `gate.json`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(remote = "Self")]
#[non_exhaustive]
pub struct Gate {
    /// Version of the format: [`Gate::FORMAT`].
    pub format: u32,
    /// Suite, first seed and settings.
    pub run: RunInfo,
    /// Whether a check failed, and what the checks do not show.
    #[serde(flatten, serialize_with = "check::with_verdict")]
    pub ruling: Ruling,
    /// The number of rounds.
    pub rounds: usize,
    /// The stored result or the build with which they were compared.
    pub baseline: Option<String>,
    /// Those of a new round, and one for each metric that was decided.
    pub checks: Vec<Check>,
    /// The named metrics of each step.
    pub metrics: Vec<GateMetric>,
}

/// One figure of all rounds.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct GateMetric {
    /// The step and the figure, such as `1000/s p99`.
    pub name: String,
    /// Whether its values are microseconds, or else operations a second.
    pub is_latency: bool,
    /// The value of each round of the baseline.
    pub baseline: Vec<f64>,
    /// The value of each new round.
    pub candidate: Vec<f64>,
    /// By how many percent it may be worse.
    pub tolerance_percent: f64,
    /// Candidate : baseline, as the low end of its confidence interval, its estimate and the high end.
    pub ratio: Option<[f64; 3]>,
    /// Whether the change is within the tolerance. `None` if that is not known, or without a baseline.
    #[serde(rename = "within")]
    pub is_within: Option<bool>,
    /// If the interval includes the tolerance: about how many rounds would decide, unless these are over 1,000.
    pub rounds_needed: Option<usize>,
}

#[derive(Template)]
#[template(path = "gate.html")]
struct Page<'g> {
    gate: &'g Gate,
    /// The name and the figure of each step.
    spectra: Vec<(String, String)>,
}

impl Gate {
    /// Name of the file with this structure.
    pub const FILE: &str = "gate.json";

    /// The version of `gate.json` that this release writes.
    pub const FORMAT: u32 = 3;

    /// Creates a result without a baseline, checks and metrics.
    pub fn new(run: RunInfo, rounds: usize, ruling: Ruling) -> Gate {
        Gate {
            format: Gate::FORMAT,
            run,
            ruling,
            rounds,
            baseline: None,
            checks: Vec::new(),
            metrics: Vec::new(),
        }
    }

    /// Writes only `gate.json` to `home`.
    pub fn save(&self, home: &Path) -> Result<(), RenderError> {
        Ok(write_report(&home.join(Gate::FILE), &json(self))?)
    }

    /// Writes all reports to `home`. `sides` has the directories of the baseline's rounds and of the new ones, whose
    /// `steps` have these names.
    pub fn write(
        &self,
        home: &Path,
        steps: &[String],
        sides: [&[PathBuf]; 2],
    ) -> Result<(), RenderError> {
        self.save(home)?;
        write_report(&home.join("report.md"), self.markdown().as_bytes())?;
        let spectra = (1..).zip(steps).map(|(number, name)| {
            let [baseline, candidate] = sides.map(|rounds| pooled_latencies(rounds, number));
            (
                name.clone(),
                spectrum(&[
                    ("baseline".to_owned(), &baseline),
                    ("candidate".to_owned(), &candidate),
                ]),
            )
        });
        let page = Page { gate: self, spectra: spectra.collect() };
        Ok(write_report(&home.join("report.html"), page.render()?.as_bytes())?)
    }

    /// Formats the result for a terminal.
    pub fn text(&self, style: Style) -> String {
        let lines =
            |texts: Vec<String>| texts.iter().map(|it| style.wrap("", it)).collect::<String>();
        let word = style.verdict(self.ruling.verdict(), &format!("{}.", self.word()));
        let head =
            format!("{word} {}", lines([vec![self.headline()], self.failed_checks()].concat()));
        [head, self.table().text(), lines(self.notes()) + &check::gap_text(&self.ruling, style)]
            .join("\n")
    }

    fn markdown(&self) -> String {
        let lines = |texts: Vec<String>| texts.iter().map(|it| escape(it)).join("\n\n");
        let parts = [
            format!("# {}: {}", self.word(), escape(&self.run.suite)),
            lines([vec![self.headline()], self.failed_checks(), self.gaps()].concat()),
            self.table().markdown() + "\n" + &lines(self.notes()),
            fenced(&self.run.repeat),
        ];
        parts.join("\n\n") + "\n"
    }

    fn word(&self) -> &'static str {
        check::word(&self.ruling, &self.checks)
    }

    fn headline(&self) -> String {
        let rounds = self.rounds;
        let is_within = self.metrics.iter().all(|it| it.is_within == Some(true));
        match (&self.baseline, self.ruling.verdict()) {
            (None, Verdict::Valid) => {
                format!("{rounds} rounds, which a later benchmark can take as its --baseline.")
            }
            (None, _) => format!("{rounds} rounds, which cannot serve as a baseline."),
            (Some(baseline), Verdict::Valid) if is_within => format!(
                "In {rounds} rounds against {baseline}, every metric is within its tolerance."
            ),
            (Some(baseline), _) => format!("{rounds} rounds against {baseline}."),
        }
    }

    fn failed_checks(&self) -> Vec<String> {
        self.checks.iter().filter(|it| !it.is_met).map(|it| it.summary.clone()).collect()
    }

    fn gaps(&self) -> Vec<String> {
        check::gap_lines(&self.ruling)
    }

    fn notes(&self) -> Vec<String> {
        let method = "Values are medians of the rounds. Changes compare geometric means, and all intervals together hold with 95 % confidence.";
        self.baseline.iter().map(|_| method.to_owned()).collect()
    }

    fn table(&self) -> Table {
        if self.baseline.is_none() {
            let rows = self.metrics.iter().map(|it| {
                let range = [f64::min, f64::max]
                    .map(|pick| it.value_text(it.candidate.iter().copied().reduce(pick)));
                [&[it.name.clone(), it.median_text(&it.candidate)][..], &range].concat()
            });
            return Table::new(&["metric"], &["median", "lowest", "highest"], rows.collect());
        }
        let rows = self.metrics.iter().map(|it| {
            let result = match it.is_within {
                Some(true) => "within",
                Some(false) => "beyond",
                None => "unknown",
            };
            let medians = [&it.baseline, &it.candidate].map(|values| it.median_text(values));
            let rest = [it.change_text(), format!("{}%", it.tolerance_percent), result.to_owned()];
            [std::slice::from_ref(&it.name), &medians, &rest].concat()
        });
        Table::new(
            &["metric"],
            &["baseline", "candidate", "change (interval)", "tolerance", "result"],
            rows.collect(),
        )
    }
}

impl GateMetric {
    /// Formats the change with its interval: `+12.0% (+8.1% to +16.2%)`.
    pub fn change_text(&self) -> String {
        let percents =
            self.ratio.map(|ratio| ratio.map(|it| format!("{:+.1}%", (it - 1.0) * 100.0)));
        percents.map_or("–".to_owned(), |[low, value, high]| format!("{value} ({low} to {high})"))
    }

    fn median_text(&self, values: &[f64]) -> String {
        self.value_text(crate::median(values.to_vec()))
    }

    fn value_text(&self, value: Option<f64>) -> String {
        match value {
            None => "–".to_owned(),
            Some(us) if self.is_latency => microseconds(us as u64),
            Some(per_second) => format!("{}/s", rate(per_second)),
        }
    }
}

/// Returns the latencies of a step in all `rounds` that still have its file.
fn pooled_latencies(rounds: &[PathBuf], step: u32) -> Latencies {
    let texts = rounds
        .iter()
        .filter_map(|it| decoding::read_text(it.join(format!("step-{step}.hgrm"))).ok());
    texts.fold(Latencies::default(), |all, text| {
        [&all, &parse_percentile_distribution(&text)].into_iter().sum()
    })
}
