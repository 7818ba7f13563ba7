//! A sweep in words and tables: for the terminal, as Markdown, and the sentences of the page.

use checker::Verdict;
use itertools::Itertools as _;

use super::{Cell, Expected, Promise, Service, Side, Sweep};
use crate::report::markdown::{escape, fenced};
use crate::text::display_name;
use crate::text::plain::Style;
use crate::text::quantity::{self, latency, percent};
use crate::text::table::Table;

const MARKS: &str = "✓ holds, ~ held in these runs but not guaranteed, ✗ violated, ! violated \
                     although theory guarantees it, ? unknown.";

impl Sweep {
    /// Formats the verdicts and the conclusions for a terminal.
    pub fn text(&self, style: Style) -> String {
        let tables = self.faults.iter().map(|fault| {
            let cells = self.cells.iter().filter(|cell| cell.fault == fault.name);
            let row = |cell: &Cell| {
                let sides = cell
                    .clients
                    .iter()
                    .filter(|it| it.side != Side::NoFault || cell.clients.len() == 1)
                    .map(|it| {
                        let [reads, writes] =
                            it.operations().map(|it| percent(it.1.availability()));
                        format!("{} {reads:>6} {writes:>6}", it.side.name())
                    });
                vec![self.row_name(cell), cell.marks(), sides.collect::<Vec<_>>().join("   ")]
            };
            let head =
                [display_name::sweep_fault(&fault.name), "properties", "reads and writes answered"];
            Table::new(&head, &[], cells.map(row).collect()).text()
        });
        let notes = [self.legend(), self.recommendation()].into_iter().chain(self.notes());
        tables.chain(notes.map(|note| style.wrap("", &note))).join("\n")
    }

    pub(super) fn markdown(&self) -> String {
        let sentences = [self.recommendation()].into_iter().chain(self.notes());
        let mut parts = vec![format!("# {}", self.title())];
        parts.extend(sentences.chain([self.legend()]).map(|it| escape(&it)));
        parts.push(fenced(&self.repeat));
        for fault in &self.faults {
            let cells = || self.cells.iter().filter(|cell| cell.fault == fault.name);
            let names = [
                "configuration",
                "properties",
                "expected",
                "stale during the fault (closed form)",
                "clients",
            ];
            let numbers = ["reads", "p50", "p99", "writes", "p50", "p99"];
            let table =
                Table::new(&names, &numbers, cells().flat_map(|it| self.lines(it)).collect());
            let link =
                |it: &Cell| format!("[{}]({}/report.md)", escape(&self.row_name(it)), it.worst_run);
            parts.push(format!(
                "## {}\n\n{}",
                escape(display_name::sweep_fault(&fault.name)),
                escape(&fault.about)
            ));
            let links = cells().map(link).join(", ");
            parts.push(format!("{}\nWorst runs: {links}", table.markdown()));
        }
        parts.join("\n\n") + "\n"
    }

    /// Returns a line for each side of a cell. Only the first has what all have in common.
    fn lines(&self, cell: &Cell) -> Vec<Vec<String>> {
        let expected = cell.promises.iter().filter_map(|promise| {
            Some(format!("{} {}", promise.short_name(), promise.expected.as_ref()?.name()))
        });
        let closed_form = cell.staleness.as_ref().and_then(|it| it.closed_form.first().copied());
        let stale = format!("{} ({})", percent(cell.stale_share()), percent(closed_form));
        let mut common =
            [self.row_name(cell), cell.marks(), expected.collect::<Vec<_>>().join(", "), stale];
        let lines = cell.clients.iter().map(|it| {
            let side = [it.side.name().to_owned()];
            [&std::mem::take(&mut common)[..], &side, &it.reads.cells(), &it.writes.cells()]
                .concat()
        });
        lines.collect()
    }

    pub(super) fn title(&self) -> String {
        let configurations = quantity::counted(self.configurations.len() as u64, "configuration");
        format!("{configurations} under {}", quantity::counted(self.faults.len() as u64, "fault"))
    }

    /// Says which configurations kept all promises.
    pub(super) fn recommendation(&self) -> String {
        let rows = self.rows().into_iter().filter(|(_, cells)| {
            let mut promises = cells.iter().flat_map(|(_, cell)| &cell.promises);
            cells.len() == self.faults.len() && promises.all(Promise::is_kept)
        });
        match rows.map(|(name, _)| name).join("; ").as_str() {
            "" => {
                "No configuration is known to satisfy every property under every fault.".to_owned()
            }
            names => format!("Every property held under every fault: {names}."),
        }
    }

    /// Says how runs and theory agree, and what limits the measurements.
    pub(super) fn notes(&self) -> Vec<String> {
        let surprises = [
            self.listed("Violated although theory guarantees it", Promise::contradicts_theory),
            self.listed(
                "Violation expected but not found, which may take more seeds",
                Promise::lacks_violation,
            ),
            self.listed("Undecided", |promise| promise.verdict == Verdict::Unknown),
        ];
        let mut notes: Vec<String> = surprises.into_iter().flatten().collect();
        let promises = self.cells.iter().flat_map(|cell| &cell.promises);
        let is_definite =
            |it: &&Promise| !matches!(it.expected, None | Some(Expected::MayBreak(_)));
        let predicted = promises.filter(is_definite).count();
        if notes.is_empty() && predicted > 0 {
            notes
                .push(format!("Every verdict that theory predicts ({predicted}) is as predicted."));
        }
        if self
            .cells
            .iter()
            .flat_map(|it| &it.promises)
            .any(|it| it.is_kept() && !it.is_guaranteed())
        {
            notes.push(
                "Where theory makes no prediction, ✓ means only that these runs showed no violation."
                    .to_owned(),
            );
        }
        if self.missing_runs > 0 {
            let missing = quantity::counted(self.missing_runs as u64, "run");
            notes.push(format!("The sweep is incomplete: it lacks {missing}."));
        }
        notes.push(match self.jobs {
            1 => "Runs were made one at a time, so they did not disturb each other.".to_owned(),
            jobs => format!("{jobs} runs shared the machine, which can raise their latencies."),
        });
        let behind = self.cells.iter().filter(|cell| cell.fell_behind).count() as u64;
        if behind > 0 {
            let cells = quantity::counted(behind, "cell");
            notes.push(format!(
                "In {cells} the machine was too busy to send operations in time, which adds to \
                 the latencies there."
            ));
        }
        notes
    }

    /// Lists the promises that `is_meant` selects, if there are any.
    fn listed(&self, title: &str, is_meant: fn(&Promise) -> bool) -> Option<String> {
        let places = self.cells.iter().filter_map(|cell| {
            let meant = cell.promises.iter().filter(|it| is_meant(it));
            let names = meant.map(Promise::short_name).join(", ");
            (!names.is_empty()).then(|| {
                format!(
                    "{} under {} ({names})",
                    self.row_name(cell),
                    display_name::sweep_fault(&cell.fault)
                )
            })
        });
        let places = places.collect::<Vec<_>>().join("; ");
        (!places.is_empty()).then(|| format!("{title}: {places}."))
    }

    /// Spells out the short names of the promises.
    pub(super) fn abbreviations(&self) -> String {
        let is_used =
            |name| self.cells.iter().flat_map(|it| &it.promises).any(|it| it.name == name);
        let used = SHORT_NAMES.iter().filter(|(name, ..)| is_used(*name));
        used.map(|(_, short, long)| format!("{short}: {long}.")).join(" ")
    }

    fn legend(&self) -> String {
        format!("{} {MARKS}", self.abbreviations())
    }
}

/// Checkers, the short names of their promises, and what these mean.
const SHORT_NAMES: [(&str, &str, &str); 4] = [
    ("linearizability", "LIN", "linearizable"),
    ("stale-reads", "NSR", "no stale reads"),
    ("lost-writes", "NLW", "no lost writes"),
    ("convergence", "CONV", "replicas converge"),
];

impl Cell {
    fn marks(&self) -> String {
        self.promises.iter().map(Promise::marked).join(" ")
    }
}

impl Promise {
    fn short_name(&self) -> &str {
        SHORT_NAMES.iter().find(|(name, ..)| *name == self.name).map_or(&self.name, |it| it.1)
    }

    /// Returns the short name with the mark of the verdict.
    pub(super) fn marked(&self) -> String {
        format!("{}{}", self.look().0, self.short_name())
    }

    /// Returns the mark of the verdict, and its CSS class.
    pub(super) fn look(&self) -> (char, &'static str) {
        match self.verdict {
            Verdict::Valid if self.is_kept() => ('✓', "kept"),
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

impl Service {
    /// Formats availability, median and 99th percentile.
    pub(super) fn cells(&self) -> [String; 3] {
        [percent(self.availability()), latency(self.latency_us.p50), latency(self.latency_us.p99)]
    }
}
