//! A benchmark in words and tables: for the terminal, as Markdown, and for its page.

use checker::Verdict;
use itertools::Itertools as _;

use super::{Bench, Step, check};
use crate::latency::percentiles::{Percentile, Percentiles};
use crate::report::markdown::fenced;
use crate::text::markdown::escape;
use crate::text::plain::Style;
use crate::text::quantity::{count, counted, latency, rate};
use crate::text::table::Table;

const PERCENTILES: [&str; 5] = ["p50", "p90", "p99", "p99.9", "max"];

impl Bench {
    /// Formats the result for a terminal.
    pub fn text(&self, style: Style) -> String {
        let word = style.verdict(self.ruling.verdict(), &format!("{}.", self.word()));
        let lines =
            |texts: Vec<String>| texts.iter().map(|it| style.wrap("", it)).collect::<String>();
        let head = format!("{word} {}\n{}", self.headline(), lines(self.deciding_checks()));
        let tables = self.tables().iter().map(Table::text).join("\n");
        let end = lines(self.notes()) + &check::gap_text(&self.ruling, style);
        [head, lines(self.settings()), tables, end].join("\n")
    }

    pub(super) fn markdown(&self) -> String {
        let lines = |texts: Vec<String>| texts.iter().map(|it| escape(it)).join("\n\n");
        let parts = [
            format!("# {}: {}", self.word(), escape(&self.run.suite)),
            lines(
                [vec![self.headline()], self.deciding_checks(), self.gaps(), self.settings()]
                    .concat(),
            ),
            self.tables().iter().map(Table::markdown).join("\n") + "\n" + &lines(self.notes()),
            self.operations_table().markdown() + "\n" + &fenced(&self.run.repeat),
        ];
        parts.join("\n\n") + "\n"
    }

    pub(super) fn word(&self) -> &'static str {
        let is_incomplete = self.run.interrupted && !self.ruling.is_violated;
        if is_incomplete { "Incomplete" } else { check::word(&self.ruling, &self.checks) }
    }

    pub(super) fn headline(&self) -> String {
        if let Some(periods) = self.steps.iter().find_map(Step::periods_headline) {
            return periods;
        }
        let sustained = Step::sustained(&self.steps);
        match sustained.max_by(|one, other| one.ok_per_second.total_cmp(&other.ok_per_second)) {
            None if self.ruling.verdict() == Verdict::Valid => {
                "No step ran at its full rate without failures, but each is within the limits or has a waiver.".to_owned()
            }
            None => "Every step was saturated, missed a threshold or had no answer.".to_owned(),
            Some(step) => {
                let p99 = step
                    .latency_with_estimates_us()
                    .p99
                    .map(|_| format!(", with a p99 of {}", step.latency_text(Percentile::P99)));
                let (rate, p99) = (rate(step.ok_per_second), p99.unwrap_or_default());
                let how = if step.asked_per_second.is_none() { " in a closed loop" } else { "" };
                format!("The highest sustained rate was {rate} operations/s{how}{p99}.")
            }
        }
    }

    /// Returns the checks that failed, or else all.
    pub(super) fn deciding_checks(&self) -> Vec<String> {
        let deciding = self.checks.iter().filter(|check| !check.is_met || !self.ruling.is_violated);
        deciding.map(|check| check.summary.clone()).collect()
    }

    pub(super) fn gaps(&self) -> Vec<String> {
        check::gap_lines(&self.ruling)
    }

    fn tables(&self) -> Vec<Table> {
        let disturbed = self.steps.iter().filter(|it| !it.disturbances.is_empty());
        let more = disturbed.flat_map(|it| [it.periods_table(), it.disturbances_table()]);
        [self.steps_table()].into_iter().chain(more).collect()
    }

    fn settings(&self) -> Vec<String> {
        self.run.configuration.iter().map(|(name, text)| format!("{name}: {text}")).collect()
    }

    /// Returns the steps with their numbers, from the lowest rate to the closed loop.
    pub(super) fn by_rate(&self) -> Vec<(u32, &Step)> {
        let mut steps: Vec<_> = (1..).zip(&self.steps).collect();
        steps.sort_by_key(|(_, step)| step.asked_per_second.unwrap_or(u32::MAX));
        steps
    }

    pub(super) fn steps_table(&self) -> Table {
        let rows = self.by_rate().into_iter().map(|(number, step)| {
            let rates = [number.to_string(), step.name(), rate(step.ok_per_second)];
            let rest = [
                latency(step.service_us.p99),
                count(step.troubles.failed),
                count(step.troubles.shed),
            ];
            [&rates[..], &Percentile::ALL.map(|it| step.latency_text(it)), &rest].concat()
        });
        let numbers = [&["offered", "ok/s"][..], &PERCENTILES, &["service p99", "failed", "shed"]];
        Table::new(&["step"], &numbers.concat(), rows.collect())
    }

    pub(super) fn operations_table(&self) -> Table {
        let rows = self.by_rate().into_iter().flat_map(|(_, step)| {
            let kinds = step.operations.iter().map(|(kind, it)| (kind.as_str(), it));
            let rows = kinds.chain([("overall service time", &step.service_us)]);
            rows.map(|(kind, it)| {
                [&[step.name(), kind.to_owned(), count(it.count)][..], &cells(it)].concat()
            })
        });
        Table::new(&["offered", "operation"], &[&["ok"][..], &PERCENTILES].concat(), rows.collect())
    }

    /// Says what a reader must know to interpret the figures.
    pub(super) fn notes(&self) -> Vec<String> {
        let at = |applies: fn(&Step) -> bool| {
            let steps = self.by_rate().into_iter().filter(|(_, step)| applies(step));
            Some(steps.map(|(_, step)| step.name()).join(", ")).filter(|it| !it.is_empty())
        };
        let missing: u64 = self.steps.iter().map(|step| step.troubles.missing).sum();
        let error = self.steps.iter().find_map(|step| step.troubles.first_error.as_ref());
        let by_step = || self.steps.iter().filter_map(|step| step.estimated);
        let estimated: u64 = by_step().map(|it| it.count).sum();
        let lower_bounds: u64 = by_step().map(|it| it.lower_bounds).sum();
        let notes = [
            at(|step| step.saturated).map(|at| format!("Saturated at {at}: the rate was not reached.")),
            at(|step| step.missed_threshold).map(|at| format!("A threshold was missed at {at}.")),
            at(Step::generator_fell_behind).map(|at| {
                format!("The generator was short of CPU time at {at}: the server may be faster than that.")
            }),
            at(|step| step.asked_per_second.is_some()).map(|_| {
                "Latencies count from when an operation was due, service times from when it was sent.".into()
            }),
            at(|step| step.asked_per_second.is_none())
                .map(|_| "A closed loop waits for replies, so its percentiles hide stalls.".into()),
            (estimated > 0).then(|| {
                format!(
                    "Percentiles include estimates (≈) for {}, from the scheduled time until the node next answered. Plots and \
                     HDR files include them too; thresholds count them as infinitely slow.",
                    counted(estimated, "timed-out or shed operation")
                )
            }),
            (lower_bounds > 0).then(|| {
                format!("A node did not answer again, so the estimates include {} (≥).", counted(lower_bounds, "lower bound"))
            }),
            at(|step| step.due > step.latency_with_estimates_us().count)
                .map(|_| "Operations that got an error or no record are in no percentile.".into()),
            at(|step| step.latency_with_estimates_us().p999.is_none())
                .map(|_| "A dash: fewer than ten operations lie beyond the percentile.".into()),
            at(|step| !step.disturbances.is_empty()).map(|_| {
                "An operation belongs to the period in which it was due. “Abnormal for” counts from the begin of a \
                 fault, and “recovery” from its end until latency is back to normal.".into()
            }),
            (missing > 0).then(|| format!("{} lacked an acknowledged record, which counts as a failure.", counted(missing, "read"))),
            error.map(|error| format!("The first error: {error}")),
        ];
        notes.into_iter().flatten().collect()
    }
}

impl Step {
    /// Formats a percentile, with a mark if estimates have changed it.
    pub(super) fn latency_text(&self, percentile: Percentile) -> String {
        let us = self.latency_with_estimates_us().at(percentile);
        let mark = match self.estimated.filter(|_| us != self.latency_us.at(percentile)) {
            Some(estimated) if estimated.lower_bounds > 0 => "≥",
            Some(_) => "≈",
            None => "",
        };
        format!("{mark}{}", latency(us))
    }
}

fn cells(percentiles: &Percentiles) -> [String; 5] {
    Percentile::ALL.map(|it| latency(percentiles.at(it)))
}
