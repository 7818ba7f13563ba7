//! The result of a sweep, which runs several configurations under several faults, and its reports.
//!
//! ```text
//! histories of a cell ─► Samples ─► Cell ─► Sweep ─┬─► report.html   tables for each fault, and details of each cell
//!                                                  ├─► report.md     a table for each fault
//!                                                  ├─► sweep.csv     a line for each group of clients
//!                                                  └─► sweep.json    this structure
//! ```
//!
//! A cell is about one keyspace, because pooling keyspaces would hide how they differ. The harness decides verdicts and
//! expectations; this module measures and renders.

mod detail;
pub mod dynamo;
mod figures;
mod html;
mod latency;
mod operations;
mod place;
mod proportion;
mod samples;
mod served;
mod share;
mod spreadsheet;
mod text;

use std::collections::BTreeMap;
use std::path::Path;

use checker::Verdict;
use itertools::Itertools as _;
use jiff::Timestamp;
use serde::{Deserialize, Serialize};

pub use self::proportion::Proportion;
pub use self::samples::Samples;
use self::share::Share;
use crate::directory::write_report;
use crate::latency::percentiles::Percentiles;
use crate::report::files::{RenderError, json};
use crate::text::quantity::percent;

/// The content of `sweep.json`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub struct Sweep {
    /// Version of the format: [`Sweep::FORMAT`].
    pub format: u32,
    /// The command that repeats the sweep.
    pub repeat: String,
    /// When the sweep began.
    pub started: Timestamp,
    /// How long it took.
    pub duration_ms: u64,
    /// Runs at the same time. With more than one, runs disturb each other's latencies.
    pub jobs: usize,
    /// Runs that were made.
    pub runs: usize,
    /// Runs that were not made, because the sweep was interrupted or failed.
    pub missing_runs: usize,
    /// The rows.
    pub configurations: Vec<Heading>,
    /// The columns.
    pub faults: Vec<Heading>,
    /// The cells that have a run, row by row.
    pub cells: Vec<Cell>,
}

/// The name of a row or column, and its description.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Heading {
    /// The name.
    pub name: String,
    /// The description.
    pub about: String,
}

/// The results of one keyspace of one configuration under one fault.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Cell {
    /// Name of the row.
    pub configuration: String,
    /// Name of the column.
    pub fault: String,
    /// Name of the keyspace.
    pub keyspace: String,
    /// Run directories in the order of their seeds, relative to the sweep's.
    pub runs: Vec<String>,
    /// The run with the worst verdict, and among these the most anomalies.
    pub worst_run: String,
    /// The verdict on each promise.
    pub properties: Vec<PropertyVerdict>,
    /// What each group of clients experienced, in the order of [`Side`].
    pub clients: Vec<Clients>,
    /// How far reads were behind during the fault. `None` if no read could be measured.
    pub staleness: Option<Staleness>,
    /// Whether the machine was too busy to send over 1 % of the operations in time.
    pub fell_behind: bool,
    /// The entries of `clients` for each data centre. Empty unless there are several.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub datacentres: BTreeMap<String, Vec<Clients>>,
    /// What the nodes of a run waited long for, such as a slow fsync.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub busy: Option<String>,
    /// Whether over 1 % of the operations for running nodes were never sent during the fault, for lack of a free client.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub lacked_clients: bool,
}

/// The verdict on one promise over all runs of a cell.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct PropertyVerdict {
    /// Name of its checker.
    pub name: String,
    /// Invalid if any run broke it; unknown if no run was conclusive.
    pub verdict: Verdict,
    /// Number of runs that broke it.
    pub broken_runs: usize,
    /// What theory says, if anything.
    pub expected: Option<Expected>,
    /// Whether no operation that could have violated it succeeded during the fault.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub not_exercised: bool,
}

/// What theory says of a promise.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", tag = "outcome", content = "because")]
pub enum Expected {
    /// It is guaranteed.
    Holds,
    /// It is not guaranteed, for this reason. A violation needs unlucky timing.
    MayBreak(String),
    /// The fault provokes a violation, for this reason.
    Breaks(String),
}

/// The situation of a client's node when an operation was due.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Side {
    /// Before the first fault.
    NoFault,
    /// On the side of a partition with more than half of the nodes.
    Majority,
    /// On any other side of a partition.
    Minority,
    /// A fault was in force on other nodes.
    Others,
    /// A fault was in force on this node, or on one of its links.
    Affected,
}

/// What the clients on one side experienced.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Clients {
    /// Where they were.
    pub side: Side,
    /// Their reads.
    pub reads: Service,
    /// All their other operations.
    pub writes: Service,
}

/// Availability and latencies of some operations.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct Service {
    /// Operations that were due, also those that were never sent.
    pub due: u64,
    /// Latencies of those that ended `ok`; under a fault, before it was healed.
    pub latency_us: Percentiles,
}

/// How far reads were behind. Shares are from 0 to 1.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Staleness {
    /// Number of reads that were measured.
    pub reads: u64,
    /// Share of reads that missed at least 1, 2, … acknowledged writes.
    pub behind_versions: Vec<f64>,
    /// These shares by the closed form for random quorums. Empty without N, R and W.
    pub closed_form: Vec<f64>,
    /// Nanoseconds, each with the share of reads whose value had been replaced for longer.
    pub behind_ns: Vec<(u64, f64)>,
}

impl Sweep {
    /// The version of `sweep.json` that this release writes.
    pub const FORMAT: u32 = 2;
    /// Name of the file with this structure.
    pub const FILE: &str = "sweep.json";

    /// Writes all reports to `directory`.
    pub fn write(&self, directory: &Path) -> Result<(), RenderError> {
        self.write_with(directory, "", &[])
    }

    /// Writes all reports to `directory`, with a `remark` on the configurations. The `samples` of each of
    /// [`Sweep::cells`] add confidence intervals to its median latencies.
    pub fn write_with(
        &self,
        directory: &Path,
        remark: &str,
        samples: &[Samples],
    ) -> Result<(), RenderError> {
        write_report(&directory.join(Sweep::FILE), &json(self))?;
        write_report(&directory.join("sweep.csv"), &spreadsheet::csv(self))?;
        write_report(&directory.join("report.md"), self.markdown(remark, samples).as_bytes())?;
        let page = html::html(self, remark, samples)?;
        Ok(write_report(&directory.join("report.html"), page.as_bytes())?)
    }

    /// Returns the name of the row of `cell`: its configuration, and its keyspace if that has several.
    pub fn row_name(&self, cell: &Cell) -> String {
        let mut row = self.cells.iter().filter(|it| it.configuration == cell.configuration);
        if row.all(|it| it.keyspace == cell.keyspace) {
            cell.configuration.clone()
        } else {
            format!("{}, {}", cell.configuration, cell.keyspace)
        }
    }

    fn under<'s>(&'s self, fault: &'s Heading) -> impl Iterator<Item = &'s Cell> {
        self.cells.iter().filter(move |cell| cell.fault == fault.name)
    }

    /// Returns each row with its cells and their indices.
    fn rows(&self) -> Vec<(String, Vec<(usize, &Cell)>)> {
        let mut rows: Vec<(String, Vec<_>)> = Vec::new();
        for (index, cell) in self.cells.iter().enumerate() {
            let name = self.row_name(cell);
            match rows.iter_mut().find(|(known, _)| *known == name) {
                Some((_, cells)) => cells.push((index, cell)),
                None => rows.push((name, vec![(index, cell)])),
            }
        }
        rows
    }
}

impl Cell {
    /// Describes what was answered without a fault, if that was too little to attribute failures to the fault.
    pub fn failing_baseline(&self) -> Option<String> {
        self.properties.iter().find(|it| it.name == PropertyVerdict::BASELINE)?;
        let shares = self.on(Side::NoFault)?.operations().into_iter().filter(|it| it.1.due > 0);
        let mut shares =
            shares.map(|(name, it)| format!("{} of {name}s", percent(it.availability())));
        Some(format!("{} were answered without any fault", shares.join(" and ")))
    }

    /// Returns the entries that summaries show. Missing evidence shows as unknown properties.
    fn properties(&self) -> impl Iterator<Item = &PropertyVerdict> {
        self.properties
            .iter()
            .filter(|it| it.name != PropertyVerdict::EVIDENCE || it.verdict == Verdict::Invalid)
    }

    fn property(&self, label: &str) -> Option<&PropertyVerdict> {
        self.properties.iter().find(|it| it.label() == label)
    }

    fn stale_reads(&self) -> Share {
        let reads = self.staleness.as_ref().map_or(0, |it| it.reads);
        Share::independent((self.stale_share().unwrap_or(0.0) * reads as f64).round() as u64, reads)
    }

    fn on(&self, side: Side) -> Option<&Clients> {
        self.clients.iter().find(|clients| clients.side == side)
    }

    /// Returns the share of reads that missed an acknowledged write.
    fn stale_share(&self) -> Option<f64> {
        self.staleness.as_ref()?.behind_versions.first().copied()
    }
}

impl PropertyVerdict {
    /// The name of the unknown entry that a cell has if [its baseline fails](Samples::fails_without_faults).
    pub const BASELINE: &str = "baseline";
    /// The name of the entry that says whether the runs had the evidence that a valid run needs.
    pub const EVIDENCE: &str = "evidence";

    /// Whether the promise was broken although theory guarantees it.
    pub fn contradicts_theory(&self) -> bool {
        self.verdict == Verdict::Invalid && self.is_guaranteed()
    }

    /// Whether theory guarantees the promise.
    pub fn is_guaranteed(&self) -> bool {
        self.expected == Some(Expected::Holds)
    }

    /// Whether the fault should have provoked a violation, and no run showed one.
    fn lacks_violation(&self) -> bool {
        self.verdict == Verdict::Valid && matches!(self.expected, Some(Expected::Breaks(_)))
    }

    /// Whether the runs could have violated the property, and did not.
    fn withstood(&self) -> bool {
        self.verdict == Verdict::Valid && !self.not_exercised
    }
}

impl Clients {
    fn operations(&self) -> [(&'static str, &Service); 2] {
        [("read", &self.reads), ("write", &self.writes)]
    }
}

impl Service {
    /// Returns the share of operations that were answered, or `None` if none was due.
    pub fn availability(&self) -> Option<f64> {
        Proportion::new(self.latency_us.count, self.due).share()
    }

    fn answered(&self) -> Share {
        Share::independent(self.latency_us.count.min(self.due), self.due)
    }
}
