//! The rows and columns of a sweep, and the suite of each cell.
//!
//! The file has the format of `schism matrix`, of which only `rows` is required.

use std::collections::BTreeMap;

use anyhow::{Result, anyhow, ensure};
use indexmap::IndexMap;
use results::sweep::{Expected, Heading};
use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};

use super::theory;
use super::{Axes, Fault, Faults};
use crate::plan::suite::{Mistake, Suite, SuiteError, steps, validate};
use crate::trials::matrix::{Column, Fate, Matrix, Row, at_its_source, together};

/// The longest part of a directory's name that a row or column gives.
const SLUG_MAX: usize = 60;

/// Configurations and faults, in the order in which the user gave them.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Table {
    rows: IndexMap<String, Row>,
    #[serde(default, skip_serializing_if = "IndexMap::is_empty")]
    columns: IndexMap<String, Column>,
    /// The keys with predictions, which [`Matrix`] reads.
    #[serde(default, skip_serializing, rename = "table")]
    predictions: Option<IgnoredAny>,
    #[serde(default, skip_serializing, rename = "properties", alias = "promises")]
    promises: Option<IgnoredAny>,
    /// Name and text of the file, if there is one.
    #[serde(skip)]
    source: Option<(String, String)>,
}

/// The cells of a table, row by row.
pub(crate) struct Grid {
    pub(super) configurations: Vec<Heading>,
    pub(super) faults: Vec<Heading>,
    pub(super) cells: Vec<Cell>,
}

/// One configuration under one fault.
pub(super) struct Cell {
    pub(super) configuration: String,
    pub(super) fault: String,
    pub(super) suite: Suite,
    /// `None` for a column of the user, of which theory knows nothing.
    ready_made: Option<Fault>,
    /// The predictions of the file, by checker.
    predicted: BTreeMap<String, Expected>,
}

impl Table {
    /// Returns the table with every combination of the settings.
    pub(crate) fn of(axes: &Axes) -> Result<Table> {
        Ok(Table { rows: axes.rows()?, ..Table::default() })
    }

    /// Parses `text`. `name` is the file name shown in errors.
    pub(crate) fn parse(name: &str, text: &str) -> Result<Table, SuiteError> {
        let syntax = |error| SuiteError::syntax(name, text, &error);
        // This refuses a row that was copied and not renamed, which would silently replace the first.
        yaml::parse::<serde_yaml::Value>(text).map_err(syntax)?;
        let table: Table = yaml::parse(text).map_err(syntax)?;
        Ok(Table { source: Some((name.to_owned(), text.to_owned())), ..table })
    }

    /// Combines each row with each of the table's own columns and of `faults`, and validates the suites.
    pub(crate) fn compose(&self, faults: &Faults) -> Result<Grid> {
        if self.rows.is_empty() {
            return Err(self.located(Mistake::at(steps!["rows"], "names no configuration")));
        }
        ensure!(
            faults.lasting.is_none_or(|it| it.as_millis() > 0),
            "--lasting must be at least 1ms"
        );
        let has_predictions = self.predictions.is_some() || self.promises.is_some();
        let matrix = self.source.as_ref().filter(|_| has_predictions);
        let matrix = matrix.map(|(name, text)| Matrix::parse(name, text)).transpose()?;
        let columns = self.all_columns(faults);
        let mut cells = Vec::new();
        for (configuration, row) in &self.rows {
            for (fault, (column, ready_made)) in &columns {
                // The number tells names apart that differ only in what a directory's name cannot have.
                let name = format!("{}-{}", cells.len() + 1, slug(configuration));
                let suite = together((&name, row), (&slug(fault), column));
                validate(&suite)
                    .map_err(|it| self.located(at_its_source(it, configuration, fault)))?;
                let predicted = predicted(matrix.as_ref(), configuration, fault);
                let (configuration, fault) = (configuration.clone(), fault.clone());
                cells.push(Cell {
                    configuration,
                    fault,
                    suite,
                    ready_made: *ready_made,
                    predicted,
                });
            }
        }
        let heading = |name: &str, about: &str| Heading { name: name.into(), about: about.into() };
        Ok(Grid {
            configurations: self.rows.iter().map(|(name, it)| heading(name, &it.about)).collect(),
            faults: columns.iter().map(|(name, (it, _))| heading(name, &it.about)).collect(),
            cells,
        })
    }

    fn all_columns(&self, faults: &Faults) -> IndexMap<String, (Column, Option<Fault>)> {
        let own = self.columns.iter().map(|(name, column)| (name.clone(), (column.clone(), None)));
        let mut columns: IndexMap<_, _> = own.collect();
        let has_none = columns.is_empty() && faults.kinds.is_empty();
        // A mistake in a target is reported when its suite is validated.
        let target =
            |row: &Row| crate::targets::registry::resolve(row.cluster.target.as_ref()).ok();
        let targets: Vec<_> =
            self.rows.values().filter_map(target).map(|it| it.capabilities()).collect();
        for &fault in if has_none { &Fault::USUAL[..] } else { &faults.kinds } {
            let (name, column) = fault.column(faults.lasting, &targets);
            columns.entry(name).or_insert((column, Some(fault)));
        }
        columns
    }

    fn located(&self, mistake: Mistake) -> anyhow::Error {
        match &self.source {
            Some((name, text)) => SuiteError::meaning(name, text, mistake).into(),
            None => anyhow!("the options give no valid suite: {}", mistake.message),
        }
    }
}

impl Cell {
    /// Returns what is expected of `checker` in `keyspace`.
    pub(super) fn expected(&self, keyspace: &str, checker: &str) -> Option<Expected> {
        let theory = || theory::expected(&self.suite, keyspace, self.ready_made?, checker);
        self.predicted.get(checker).cloned().or_else(theory)
    }
}

fn predicted(matrix: Option<&Matrix>, row: &str, column: &str) -> BTreeMap<String, Expected> {
    let cells = matrix.into_iter().flat_map(|matrix| &matrix.cells);
    let cell = cells.filter(|cell| cell.row == row && cell.column == column);
    let predictions = cell.flat_map(|cell| &cell.predictions).flat_map(|prediction| {
        let expected = match prediction.fate {
            Fate::Holds => Expected::Holds,
            Fate::Breaks => Expected::Breaks(prediction.why.clone()),
        };
        prediction.checkers.iter().map(move |checker| (checker.clone(), expected.clone()))
    });
    predictions.collect()
}

/// Returns what a directory's name and a link can have of `name`: `n3-r2-w2-strict`.
fn slug(name: &str) -> String {
    let letters = name.chars().map(|it| if it == ' ' { '-' } else { it.to_ascii_lowercase() });
    letters.filter(|it| it.is_ascii_alphanumeric() || *it == '-').take(SLUG_MAX).collect()
}

#[cfg(test)]
pub(super) mod tests {
    use clap::{Parser, ValueEnum as _};

    use super::*;

    /// Returns the grid that these options give with `kinds` of faults.
    pub(in crate::trials::sweep) fn grid(options: &str, kinds: &[Fault]) -> Result<Grid> {
        #[derive(Parser)]
        struct Line {
            #[command(flatten)]
            axes: Axes,
        }
        let line = Line::try_parse_from(["sweep"].into_iter().chain(options.split_whitespace()))?;
        Table::of(&line.axes)?.compose(&Faults { kinds: kinds.to_vec(), lasting: None })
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
            for cell in grid(options, &[Fault::Cut, Fault::Kill]).unwrap().cells {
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
        let table = Table::parse("matrix.yaml", crate::trials::matrix::EMBEDDED).unwrap();
        let cells = table.compose(&Faults { kinds: Vec::new(), lasting: None }).unwrap().cells;
        let cell = cells.iter().find(|it| it.configuration == "weak" && it.fault == "cut").unwrap();
        let expected = |checker| cell.expected("register", checker);
        assert_eq!(expected("stale-reads"), Some(Expected::Breaks("sides".to_owned())));
        assert_eq!(expected("lost-writes"), Some(Expected::Holds));
        assert_eq!(expected("linearizability"), None);
    }
}
