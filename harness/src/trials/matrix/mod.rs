//! Compares the theory of consistency with runs: which promises each configuration keeps under
//! which faults.
//!
//! Rows are configurations, columns are groups of faults. Each cell combines both into a suite, and
//! says which promises hold in it and which must be found broken. So the table measures what the
//! harness misses, and which violations it reports wrongly.
//!
//! ```text
//! matrix.yaml -parse-> Matrix: row × column = Cell (a Suite, predictions) -survey-> Tally -render-> grid
//! ```
//!
//! The table itself, with all reasons, is `ci/suites/matrix.yaml`.

mod grid;
mod prediction;
mod survey;
mod tally;

use std::collections::BTreeMap;

use checker::Budget;
use serde::{Deserialize, Serialize};
use serde_yaml::with::singleton_map_recursive;

use crate::plan::fault::FaultSpec;
use crate::plan::suite::{
    ClusterSpec, Load, Mistake, Phases, Step, Suite, SuiteError, Timeouts, steps, validate,
    without_mark,
};

pub(crate) use grid::{complaints, grid};
pub(crate) use prediction::{Fate, Prediction};
pub(crate) use survey::run_cells;
pub(crate) use tally::Tally;

/// The table embedded in the binary.
pub(crate) const EMBEDDED: &str = include_str!("../../../../ci/suites/matrix.yaml");

/// The format of the YAML file.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Document {
    /// Short names of promises, each with the checker that judges it.
    #[serde(rename = "properties", alias = "promises")]
    promises: BTreeMap<String, String>,
    /// The first line is the head: `row`, and the names of the columns. Each further line has the
    /// name of a row, and its cells.
    table: Vec<Vec<Option<String>>>,
    rows: BTreeMap<String, Row>,
    columns: BTreeMap<String, Column>,
}

/// A configuration, and the workloads of its clients.
#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Row {
    #[serde(default)]
    pub(super) about: String,
    pub(super) cluster: ClusterSpec,
    #[serde(with = "singleton_map_recursive")]
    workloads: Vec<Load>,
}

/// A group of faults with their phases.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Column {
    #[serde(default)]
    pub(super) about: String,
    phases: Phases,
    /// The same as in a [`Suite`].
    #[serde(default)]
    swarm: bool,
    #[serde(default, with = "singleton_map_recursive")]
    faults: Vec<FaultSpec>,
}

/// The parsed table: cells row by row, each row from left to right.
#[derive(Debug)]
pub(crate) struct Matrix {
    pub(crate) cells: Vec<Cell>,
}

/// The combination of a configuration and a group of faults.
#[derive(Clone, Debug)]
pub(crate) struct Cell {
    pub(crate) row: String,
    pub(crate) column: String,
    /// Both combined into a suite, as `schism run` takes it.
    pub(crate) suite: Suite,
    /// The predictions of theory. Empty if there are none.
    pub(crate) predictions: Vec<Prediction>,
}

impl Matrix {
    /// Parses `text`, composes every cell and validates its suite. `name` is the file name shown in
    /// errors.
    pub(crate) fn parse(name: &str, text: &str) -> Result<Matrix, SuiteError> {
        let text = without_mark(text);
        let document: Document =
            yaml::parse(text).map_err(|error| SuiteError::syntax(name, text, &error))?;
        document.compose().map_err(|mistake| SuiteError::meaning(name, text, mistake))
    }

    /// Returns the names of the rows or of the columns, in their order.
    pub(crate) fn names(&self, of: fn(&Cell) -> &str) -> Vec<&str> {
        let mut names = Vec::new();
        for name in self.cells.iter().map(of) {
            if !names.contains(&name) {
                names.push(name);
            }
        }
        names
    }
}

impl Document {
    fn compose(&self) -> Result<Matrix, Mistake> {
        let Some((head, lines)) = self.table.split_first().filter(|(head, _)| head.len() > 1)
        else {
            return Err(Mistake::at(
                steps!["table"],
                "must begin with a header that names at least one column",
            ));
        };
        let mut cells: Vec<Cell> = Vec::new();
        for (line, number) in lines.iter().zip(1_usize..) {
            if line.len() != head.len() {
                let message =
                    format!("has {} cells, but the header has {}", line.len(), head.len());
                return Err(Mistake::at(steps!["table", number], message));
            }
            let (row, configuration) = named(&self.rows, "rows", line[0].as_deref(), [number, 0])?;
            for (place, said) in line.iter().enumerate().skip(1) {
                let (column, trouble) =
                    named(&self.columns, "columns", head[place].as_deref(), [0, place])?;
                let mut suite = together((row, configuration), (column, trouble));
                let at = steps!["table", number, place];
                if cells.iter().any(|cell| cell.suite.suite == suite.suite) {
                    return Err(Mistake::at(at, format!("`{}` appears twice", suite.suite)));
                }
                validate(&suite).map_err(|mistake| at_its_source(mistake, row, column))?;
                let predictions = self.predictions(said.as_deref().unwrap_or_default(), &suite);
                let predictions = predictions.map_err(|message| Mistake::at(at, message))?;
                let broken = predictions.iter().find(|it| it.fate == Fate::Breaks);
                suite.found_by = broken.and_then(|it| it.checkers.first().cloned());
                let (row, column) = (row.to_owned(), column.to_owned());
                cells.push(Cell { row, column, suite, predictions });
            }
        }
        Ok(Matrix { cells })
    }

    fn predictions(&self, cell: &str, suite: &Suite) -> Result<Vec<Prediction>, String> {
        let judges = crate::plan::promises(suite, &Budget::default());
        let mut judges: Vec<String> = judges.iter().map(|judge| judge.name().to_owned()).collect();
        judges.sort_unstable();
        judges.dedup();
        prediction::read(cell, &self.promises, &judges)
    }
}

/// Looks up `name`, which is at this line and column of the table.
fn named<'d, T>(
    all: &'d BTreeMap<String, T>,
    kind: &str,
    name: Option<&str>,
    [line, column]: [usize; 2],
) -> Result<(&'d str, &'d T), Mistake> {
    let name = name.unwrap_or("~");
    let found = all.get_key_value(name).map(|(name, it)| (name.as_str(), it));
    found.ok_or_else(|| {
        let known: Vec<&str> = all.keys().map(String::as_str).collect();
        Mistake::at(steps!["table", line, column], format!("`{name}` is not among the {kind}"))
            .help(format!("there are: {}", known.join(", ")))
    })
}

/// Returns the suite of a cell.
pub(super) fn together((row, of): (&str, &Row), (column, under): (&str, &Column)) -> Suite {
    Suite {
        pcap: false,
        record: None,
        explore_workloads: Vec::new(),
        suite: format!("{row}-{column}"),
        about: format!("{} {}", of.about, under.about),
        found_by: None,
        known_failures: Vec::new(),
        bug: None,
        cluster: of.cluster.clone(),
        workloads: of.workloads.clone(),
        phases: under.phases.clone(),
        timeouts: Timeouts::default(),
        must_recover: false,
        accept_first_start_failures: false,
        expect_recovery: None,
        swarm: under.swarm,
        faults: under.faults.clone(),
    }
}

/// Moves a mistake of a composed suite to where its author wrote it, in the row or in the column.
pub(super) fn at_its_source(mistake: Mistake, row: &str, column: &str) -> Mistake {
    let is_of_row = matches!(
        mistake.path.first(),
        Some(Step::Key(key)) if key == "cluster" || key == "workloads"
    );
    if is_of_row {
        mistake.below(row).below("rows")
    } else {
        mistake.below(column).below("columns")
    }
}

#[cfg(test)]
mod tests;
