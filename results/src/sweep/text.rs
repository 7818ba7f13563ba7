//! A sweep in words and tables: for the terminal, as Markdown, and the sentences of the page.

use checker::Verdict;
use itertools::Itertools as _;

use super::detail::property_table;
use super::{Cell, Expected, PropertyVerdict, Samples, Side, Sweep};
use crate::report::markdown::fenced;
use crate::text::markdown::escape;
use crate::text::plain::Style;
use crate::text::quantity;
use crate::text::table::Table;

const MARKS: &str = "✓ guaranteed by theory and not violated, ~ not violated in these runs but not \
                     guaranteed, ○ not exercised, ✗ violated, ! violated although theory guarantees \
                     it, ? unknown. ± is the 95% margin of error, in points.";

/// A warning names this many cells. The details of each cell have their own.
const WARNED_CELLS_MAX: usize = 4;

impl Sweep {
    /// Formats the verdicts and the conclusions for a terminal.
    pub fn text(&self, style: Style) -> String {
        let faults = self.faults.iter().filter(|fault| self.under(fault).next().is_some());
        let tables = faults
            .flat_map(|it| [self.verdict_table(it).text(), self.served_table(it).plain().text()]);
        let notes = [MARKS.to_owned(), self.headline()].into_iter().chain(self.notes());
        let notes = notes.chain(self.warnings());
        tables.chain(notes.map(|note| style.wrap("", &note))).join("\n")
    }

    pub(super) fn markdown(&self, remark: &str, samples: &[Samples]) -> String {
        let sentences = [self.headline(), remark.to_owned()].into_iter().chain(self.notes());
        let sentences = sentences.chain(self.warnings());
        let mut parts = vec![format!("# {}", self.title())];
        parts.extend(sentences.map(|it| escape(&it)));
        parts.extend([escape(MARKS), fenced(&self.repeat)]);
        for fault in &self.faults {
            parts.extend([
                format!("## {}", escape(fault.name.as_str())),
                escape(&fault.about),
                self.verdict_table(fault).markdown(),
                self.served_table(fault).plain().markdown(),
            ]);
            parts.extend(self.latency_tables(fault, false, samples).iter().map(Table::markdown));
        }
        parts.push("## Details".to_owned());
        for (index, cell) in self.cells.iter().enumerate() {
            parts.extend([
                format!("### {}", escape(&self.cell_name(cell))),
                property_table(cell).markdown(),
                cell.client_table(samples.get(index)).markdown(),
                format!("{} [Worst run]({}/report.md)", cell.describe_staleness(), cell.worst_run),
            ]);
        }
        parts.iter().map(|part| part.trim_end()).filter(|part| !part.is_empty()).join("\n\n") + "\n"
    }

    fn cell_name(&self, cell: &Cell) -> String {
        format!("{} under {}", self.row_name(cell), cell.fault)
    }

    pub(super) fn title(&self) -> String {
        let configurations = quantity::counted(self.configurations.len() as u64, "configuration");
        format!("{configurations} under {}", quantity::counted(self.faults.len() as u64, "fault"))
    }

    /// Says which configurations violated no property, and whether that was guaranteed.
    pub(super) fn headline(&self) -> String {
        let rows = self.rows();
        let properties =
            rows.iter().filter(|it| it.1.len() == self.faults.len()).map(|(name, cells)| {
                (name, cells.iter().flat_map(|(_, cell)| cell.properties()).collect_vec())
            });
        let (guaranteed, others): (Vec<_>, Vec<_>) = properties
            .filter(|(_, all)| all.iter().all(|it| it.withstood()))
            .partition(|(_, all)| all.iter().all(|it| it.is_guaranteed()));
        let groups = [
            ("every property is guaranteed, and held under every fault", guaranteed),
            ("no property was violated in these runs, but not all are guaranteed", others),
        ];
        let mut sentences = groups.iter().filter(|it| !it.1.is_empty()).map(|(title, rows)| {
            format!("With {}, {title}.", rows.iter().map(|(name, _)| name).join(" or "))
        });
        Some(sentences.join(" ")).filter(|it| !it.is_empty()).unwrap_or_else(|| {
            "No configuration is known to satisfy every property under every fault.".to_owned()
        })
    }

    /// Says how runs and theory agree, and what limits the measurements.
    pub(super) fn notes(&self) -> Vec<String> {
        let surprises = [
            self.listed("Violated although theory guarantees it", |_, it| it.contradicts_theory()),
            self.listed("Violation expected but not found, which may take more seeds", |_, it| {
                it.lacks_violation()
            }),
            self.failing_baselines(),
            self.listed(
                "Not exercised, because no operation that could violate it succeeded during the fault",
                |_, it| it.verdict == Verdict::Valid && it.not_exercised,
            ),
            self.listed("Unknown", |cell, it| {
                it.verdict == Verdict::Unknown && cell.failing_baseline().is_none()
            }),
        ];
        let mut notes: Vec<String> = surprises.into_iter().flatten().collect();
        let promises = self.cells.iter().flat_map(|cell| &cell.properties);
        let is_definite =
            |it: &&PropertyVerdict| !matches!(it.expected, None | Some(Expected::MayBreak(_)));
        let predicted = promises.filter(is_definite).count();
        if notes.is_empty() && predicted > 0 {
            notes
                .push(format!("Every verdict that theory predicts ({predicted}) is as predicted."));
        }
        if self.missing_runs > 0 {
            let missing = quantity::counted(self.missing_runs as u64, "run");
            notes.push(format!("The sweep is incomplete: it lacks {missing}."));
        }
        notes.push(match self.jobs {
            1 => "Runs were made one at a time, so they did not disturb each other.".to_owned(),
            jobs => format!("{jobs} runs shared the machine, which can raise their latencies."),
        });
        notes
    }

    /// Says where the machine or the clients, and not the servers, may have caused a figure.
    pub(super) fn warnings(&self) -> Vec<String> {
        // All keyspaces of a cluster share its machine.
        let cluster = |cell: &Cell| match cell.fault.as_str() {
            "none" => cell.configuration.clone(),
            fault => format!("{} under {fault}", cell.configuration),
        };
        let list = |describe: &dyn Fn(&Cell) -> Option<String>| {
            let all = self.cells.iter().filter_map(describe).unique().collect_vec();
            let more = all.len().saturating_sub(WARNED_CELLS_MAX);
            let more = (more > 0).then(|| format!("and {more} more"));
            all.into_iter().take(WARNED_CELLS_MAX).chain(more).join("; ")
        };
        let warnings = [
            (
                "The machine was busy, which raises latencies and can lower availability",
                list(&|it| Some(format!("{} ({})", it.busy.as_ref()?, cluster(it)))),
            ),
            (
                "The machine was too busy to send operations in time, which raises latencies and \
                 can lower availability",
                list(&|it| it.fell_behind.then(|| cluster(it))),
            ),
            (
                "Operations were never sent, because their clients were waiting for other replies or \
                 for a connection. They count as unanswered, so use at least rate × timeout clients",
                list(&|it| it.lacked_clients.then(|| self.cell_name(it))),
            ),
        ];
        let warnings = warnings.into_iter().filter(|(_, cells)| !cells.is_empty());
        warnings.map(|(title, cells)| format!("{title}: {cells}.")).collect()
    }

    /// Lists the cells whose baseline fails, if there are any.
    fn failing_baselines(&self) -> Option<String> {
        let describe =
            |cell: &Cell| Some(format!("{} ({})", self.cell_name(cell), cell.failing_baseline()?));
        let places = self.cells.iter().filter_map(describe).join("; ");
        (!places.is_empty()).then(|| {
            format!(
                "Unknown, because the baseline already fails: {places}. These figures do not show \
                 the effect of a fault, but violations still count. Lower the rate, add clients or \
                 lengthen the warm-up."
            )
        })
    }

    /// Lists the properties that `is_meant` selects, if there are any.
    fn listed(&self, title: &str, is_meant: fn(&Cell, &PropertyVerdict) -> bool) -> Option<String> {
        let mut places = self.cells.iter().filter_map(|cell| {
            let meant = cell.properties().filter(|it| is_meant(cell, it));
            let labels = meant.map(PropertyVerdict::label).join(", ");
            (!labels.is_empty()).then(|| format!("{} ({labels})", self.cell_name(cell)))
        });
        let places = places.join("; ");
        (!places.is_empty()).then(|| format!("{title}: {places}."))
    }
}

impl PropertyVerdict {
    /// Returns the property in words. Some checkers are named after the anomaly that they find.
    pub(super) fn label(&self) -> &str {
        match self.name.as_str() {
            "linearizability" => "linearizable",
            "stale-reads" => "no stale reads",
            "lost-writes" => "no lost writes",
            "false-siblings" => "no false siblings",
            "crashes" => "no crashes",
            name => name,
        }
    }

    /// Returns the verdict in a word.
    pub(super) fn outcome(&self) -> &'static str {
        match self.verdict {
            Verdict::Valid if self.not_exercised => "not exercised",
            Verdict::Valid if self.is_guaranteed() => "held",
            Verdict::Valid => "not violated in these runs",
            Verdict::Invalid => "violated",
            Verdict::Unknown if self.name == PropertyVerdict::BASELINE => "fails",
            Verdict::Unknown => "unknown",
        }
    }

    /// Returns the mark of the verdict, and its CSS class.
    pub(super) fn look(&self) -> (char, &'static str) {
        match self.verdict {
            Verdict::Valid if self.not_exercised => ('○', "idle"),
            Verdict::Valid if self.is_guaranteed() => ('✓', "kept"),
            Verdict::Valid => ('~', "lucky"),
            Verdict::Invalid if self.contradicts_theory() => ('!', "surprise"),
            Verdict::Invalid => ('✗', "broken"),
            Verdict::Unknown => ('?', "undecided"),
        }
    }
}

impl Expected {
    pub(super) fn name(&self) -> &'static str {
        match self {
            Expected::Holds => "holds",
            Expected::MayBreak(_) => "may break",
            Expected::Breaks(_) => "breaks",
        }
    }
}

impl Side {
    pub(super) fn name(self) -> &'static str {
        match self {
            Side::NoFault => "no fault",
            Side::Majority => "majority",
            Side::Minority => "minority",
            Side::Others => "others",
            Side::Affected => "affected",
        }
    }
}
