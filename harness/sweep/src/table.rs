//! The table file of `schism sweep` and `schism matrix`. Its `rows` are cluster configurations with workloads, and its
//! `columns` are faults with the run's timing. Each pair of a row and a column becomes a suite, one cell of a [`Grid`].

use std::collections::BTreeMap;

use anyhow::{Result, anyhow};
use checker::Budget;
use indexmap::IndexMap;
use itertools::Itertools as _;
use plan::suite::{
    ClusterSpec, Load, PathSegment, Suite, SuiteError, Timeouts, ValidationError, validate,
    yaml_path,
};
use serde::{Deserialize, Serialize};
use serde_yaml::with::singleton_map_recursive;

use super::faults::{Column, Fault, FaultSelection};
use super::grid::{Cell, Grid, heading};
use super::prediction::{self, Prediction};

/// Configurations and faults, in the order in which the user gave them.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Table {
    rows: IndexMap<String, Row>,
    #[serde(default, skip_serializing_if = "IndexMap::is_empty")]
    columns: IndexMap<String, Column>,
    /// The expected verdicts, as lines of text cells. The first line is a header: the word `row`, then column names.
    /// Each further line has the name of a row, then the properties that should hold or be violated in each column.
    #[serde(default, skip_serializing, rename = "table")]
    predictions: Option<Vec<Vec<Option<String>>>>,
    /// Maps the abbreviations used in the predictions, such as `LIN`, to checkers.
    #[serde(default, skip_serializing)]
    properties: BTreeMap<String, String>,
    /// The file's name and text, for error messages. `None` if the table was built from options.
    #[serde(skip)]
    source: Option<(String, String)>,
}

/// A configuration, and the workloads of its clients. The keys mean what they do in a suite.
#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Row {
    #[serde(default)]
    about: String,
    cluster: ClusterSpec,
    #[serde(with = "singleton_map_recursive")]
    workloads: Vec<Load>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    timeouts: Option<Timeouts>,
}

impl Table {
    pub(super) fn from_rows(rows: IndexMap<String, Row>) -> Table {
        Table { rows, ..Table::default() }
    }

    /// Parses `text`. `name` is the file name shown in errors.
    pub fn parse(name: &str, text: &str) -> Result<Table, SuiteError> {
        let table: Table = yaml::parse(text).map_err(|it| SuiteError::syntax(name, text, &it))?;
        Ok(Table { source: Some((name.to_owned(), text.to_owned())), ..table })
    }

    /// Returns the full grid of rows and columns. `faults` adds a column for each predefined fault that the user chose.
    pub fn to_grid(&self, faults: &FaultSelection) -> Result<Grid> {
        if self.rows.is_empty() {
            let error = ValidationError::at(yaml_path!["rows"], "names no configuration");
            return Err(self.locate_error(error));
        }
        let has_predictions = self.predictions.is_some() || !self.properties.is_empty();
        let predicted = if has_predictions { self.to_predicted_grid()?.cells } else { Vec::new() };
        let columns = self.all_columns(faults)?;
        let mut grid = Grid::default();
        for (row, column) in self.rows.iter().cartesian_product(&columns) {
            let ((row_name, _), (column_name, _)) = (row, column);
            let name = grid.next_cell_name(row_name, column_name);
            let cell =
                add_cell(&mut grid, name, row, column).map_err(|error| self.locate_error(error))?;
            let predicted_cell = predicted
                .iter()
                .find(|it| it.configuration == *row_name && it.fault == *column_name);
            cell.predictions = predicted_cell.map_or_default(|cell| cell.predictions.clone());
        }
        Ok(grid)
    }

    /// Returns a grid of only the cells that have an entry in `predictions`, in the order of those entries.
    pub fn to_predicted_grid(&self) -> Result<Grid> {
        self.predicted_cells().map_err(|error| self.locate_error(error))
    }

    fn predicted_cells(&self) -> Result<Grid, ValidationError> {
        let lines = self.predictions.as_deref().unwrap_or_default();
        let Some(header) = lines.first().filter(|header| header.len() > 1) else {
            let message = "must begin with a header that names at least one column";
            return Err(ValidationError::at(yaml_path!["table"], message));
        };
        let mut grid = Grid::default();
        for (number, line) in lines.iter().enumerate().skip(1) {
            if line.len() != header.len() {
                let message =
                    format!("has {} cells, but the header has {}", line.len(), header.len());
                return Err(ValidationError::at(yaml_path!["table", number], message));
            }
            let row @ (row_name, _) = look_up(&self.rows, "rows", line[0].as_deref(), [number, 0])?;
            for (index, text) in line.iter().enumerate().skip(1) {
                let column @ (column_name, _) =
                    look_up(&self.columns, "columns", header[index].as_deref(), [0, index])?;
                let cell_error = |message: String| {
                    ValidationError::at(yaml_path!["table", number, index], message)
                };
                let name = format!("{row_name}-{column_name}");
                if grid.cells.iter().any(|cell| cell.suite.suite == name) {
                    return Err(cell_error(format!("`{name}` appears twice")));
                }
                let cell = add_cell(&mut grid, name, row, column)?;
                cell.predictions =
                    self.parse_cell(text.as_deref(), &cell.suite).map_err(cell_error)?;
                let violated = cell.predictions.iter().find(|prediction| !prediction.holds());
                // `found_by` names the checker that is expected to fail.
                cell.suite.found_by = violated.and_then(|it| it.checkers.first().cloned());
            }
        }
        Ok(grid)
    }

    fn parse_cell(&self, text: Option<&str>, suite: &Suite) -> Result<Vec<Prediction>, String> {
        let checkers = plan::suite_checkers(suite, &Budget::default());
        let names = checkers.iter().map(|it| it.name().to_owned()).sorted().dedup().collect_vec();
        prediction::parse(text.unwrap_or_default(), &self.properties, &names)
    }

    fn all_columns(&self, faults: &FaultSelection) -> Result<IndexMap<String, Column>> {
        // Invalid targets are skipped here. Their errors are reported later, when each cell's suite is validated.
        let targets =
            self.rows.values().filter_map(|row| row.cluster.try_target().ok()).collect_vec();
        let defaults: &[Fault] = if self.columns.is_empty() { &Fault::DEFAULTS } else { &[] };
        let mut columns = self.columns.clone();
        for (name, column) in faults.columns(defaults, &targets)? {
            columns.entry(name).or_insert(column);
        }
        Ok(columns)
    }

    fn locate_error(&self, error: ValidationError) -> anyhow::Error {
        match &self.source {
            Some((name, text)) => SuiteError::semantic(name, text, error).into(),
            None => anyhow!("the options give no valid suite: {}", error.message),
        }
    }
}

/// Finds the row or column `name` in `entries`. An error points to the given line and column of the predictions.
fn look_up<'t, T>(
    entries: &'t IndexMap<String, T>,
    kind: &str,
    name: Option<&str>,
    [line, column]: [usize; 2],
) -> Result<(&'t String, &'t T), ValidationError> {
    let name = name.unwrap_or("~");
    entries.get_key_value(name).ok_or_else(|| {
        let message = format!("`{name}` is not among the {kind}");
        let help = format!("there are: {}", entries.keys().sorted().join(", "));
        ValidationError::at(yaml_path!["table", line, column], message).help(help)
    })
}

/// Adds the suite `name` to `grid`. An error in it gets the path of the row or column where it was written.
fn add_cell<'g>(
    grid: &'g mut Grid,
    name: String,
    (configuration, row): (&String, &Row),
    (fault, column): (&String, &Column),
) -> Result<&'g mut Cell, ValidationError> {
    let suite = Suite {
        pcap: false,
        record: None,
        explore_workloads: Vec::new(),
        suite: name,
        about: format!("{} {}", row.about, column.about),
        variables: BTreeMap::new(),
        found_by: None,
        known_failures: Vec::new(),
        waive: Vec::new(),
        bug: None,
        cluster: row.cluster.clone(),
        workloads: row.workloads.clone(),
        phases: column.phases.clone(),
        timeouts: row.timeouts.unwrap_or_default(),
        must_recover: false,
        must_elect_within: None,
        background_work: None,
        accept_first_start_failures: false,
        expect_recovery: None,
        swarm: column.swarm,
        faults: column.faults.clone(),
    };
    validate(&suite).map_err(|error| match error.path.first() {
        Some(PathSegment::Key(key))
            if ["cluster", "workloads", "timeouts"].contains(&key.as_str()) =>
        {
            error.prefixed_with(configuration).prefixed_with("rows")
        }
        _ => error.prefixed_with(fault).prefixed_with("columns"),
    })?;
    let cell =
        grid.push(&heading(configuration, &row.about), &heading(fault, &column.about), suite);
    cell.preset = column.preset;
    Ok(cell)
}

#[cfg(test)]
pub(super) mod tests {
    use clap::{Parser, ValueEnum as _};
    use results::sweep::Expected;

    use super::super::{Axes, matrix};
    use super::*;

    /// Returns the grid that these options give with `kinds` of faults.
    pub(crate) fn grid(options: &str, kinds: &[Fault]) -> Result<Grid> {
        #[derive(Parser)]
        struct Line {
            #[command(flatten)]
            axes: Axes,
        }
        let line = Line::try_parse_from(["sweep"].into_iter().chain(options.split_whitespace()))?;
        line.axes.table()?.to_grid(&FaultSelection { kinds: kinds.to_vec(), lasting: None })
    }

    #[test]
    fn every_ready_made_fault_fits_every_kind_of_row() {
        for options in
            ["--policy register,lww,siblings,consensus", "--target redis", "--target nats"]
        {
            let grid = grid(options, Fault::value_variants()).unwrap();
            assert_eq!(grid.cells.len(), grid.configurations.len() * 8, "{options}");
        }
    }

    #[test]
    fn servers_with_a_leader_lose_it() {
        for (options, has_leader) in [("--target redis", true), ("--r 1 --w 1", false)] {
            for cell in grid(options, &[Fault::Partition, Fault::Kill]).unwrap().cells {
                let faults = serde_json::to_string(&cell.suite.faults).unwrap();
                assert_eq!(faults.contains("leader"), has_leader, "{faults}");
            }
        }
    }

    #[test]
    fn each_n_gets_the_quorums_that_it_allows() {
        let rows = grid("--n 1,2 --r 1,1", &[]).unwrap().configurations;
        let names: Vec<_> = rows.into_iter().map(|row| row.name).collect();
        assert_eq!(names, ["N=1 R=1 W=1 strict", "N=2 R=1 W=1 strict", "N=2 R=1 W=2 strict"]);
        let refusal = grid("--w 4", &[]).err().unwrap();
        assert_eq!(refusal.to_string(), "--w is at most N, which is 3");
    }

    #[test]
    fn a_table_of_the_matrix_brings_its_predictions() {
        let table = Table::parse("matrix.yaml", matrix::DEFAULT_TABLE).unwrap();
        let cells =
            table.to_grid(&FaultSelection { kinds: Vec::new(), lasting: None }).unwrap().cells;
        let cell =
            cells.iter().find(|it| it.configuration == "weak" && it.fault == "partition").unwrap();
        let expected = |checker| cell.expected("register", checker);
        assert_eq!(expected("stale-reads"), Some(Expected::Breaks("sides".to_owned())));
        assert_eq!(expected("lost-writes"), Some(Expected::Holds));
        assert_eq!(expected("linearizability"), None);
    }
}
