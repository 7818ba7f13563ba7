//! The grid that `schism sweep` runs. It has a row for each database configuration, and a column for each fault. Each
//! cell is a suite. A cell may expect a checker to pass or to fail, and the sweep compares that with the result.

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Result;
use batch::write_text;
use itertools::Itertools as _;
use plan::suite::Suite;
use plan::suite::store_options::to_yaml_without_ignored;

use results::sweep::{Expected, Heading};
use settings::Policy;

use super::prediction::Prediction;
use super::{Fault, theory};

const PATH_NAME_CHARS_MAX: usize = 60;

/// The cells, row by row, and the headings of the rows and columns.
#[derive(Debug, Default)]
pub struct Grid {
    /// The headings of the rows.
    pub configurations: Vec<Heading>,
    /// The headings of the columns.
    pub faults: Vec<Heading>,
    /// A cell for each row and column that is run.
    pub cells: Vec<Cell>,
    /// The servers' failure detection timeout. Zero if it is not known.
    pub(crate) detection_timeout: Duration,
}

/// One configuration under one fault.
#[derive(Debug)]
pub struct Cell {
    /// The name of its row.
    pub configuration: String,
    /// The name of its column.
    pub fault: String,
    /// The suite that combines both.
    pub suite: Suite,
    /// The column's fault, if it is a predefined one. For those, [`theory`] can predict verdicts from the quorum sizes.
    pub(super) preset: Option<Fault>,
    /// The verdicts that the sweep's definition explicitly expects in this cell.
    pub predictions: Vec<Prediction>,
    /// The time at the start of a run whose latencies are ignored.
    pub(super) warm_up: Duration,
}

impl Grid {
    /// Appends a cell without predictions, and its headings if they are new.
    pub(super) fn push(&mut self, row: &Heading, column: &Heading, suite: Suite) -> &mut Cell {
        for (headings, heading) in [(&mut self.configurations, row), (&mut self.faults, column)] {
            if headings.iter().all(|known| known.name != heading.name) {
                headings.push(heading.clone());
            }
        }
        self.cells.push(Cell {
            configuration: row.name.clone(),
            fault: column.name.clone(),
            suite,
            preset: None,
            predictions: Vec::new(),
            warm_up: Duration::ZERO,
        });
        self.cells.last_mut().expect("a cell was just added")
    }

    /// Returns a name for the next cell's suite and directory. The leading number makes it unique.
    pub(super) fn next_cell_name(&self, row: &str, column: &str) -> String {
        format!("{}-{}-{}", self.cells.len() + 1, slug(row), slug(column))
    }

    /// Returns a sentence that names the conflict-resolution policies in use. Only schism's own store has any.
    pub fn describe_policies(&self) -> String {
        let suites = self.cells.iter().map(|cell| &cell.suite);
        let keyspaces = suites.flat_map(|suite| {
            let names = suite.workloads.iter().map(|config| config.workload.keyspace());
            names.filter_map(|name| suite.cluster.keyspace(name))
        });
        let policies = keyspaces.map(|keyspace| match keyspace.policy {
            Policy::Register => {
                "register (ABD: writes read first and reads write back, so both R and W limit every operation)".to_owned()
            }
            policy => policy.to_string(),
        });
        match policies.unique().join(", ").as_str() {
            "" => String::new(),
            names => format!(
                "Policy: {names}. For the trade-offs of Dynamo-style quorums, run `schism sweep dynamo`."
            ),
        }
    }
}

impl Cell {
    /// Returns the row and the column as users see them.
    pub fn title(&self) -> String {
        format!("{}, {}", self.configuration, self.fault)
    }

    /// Writes the suite, without keys that its target ignores, to a directory in `parent`. Returns that directory.
    pub(super) fn write_suite(&self, parent: &Path) -> Result<PathBuf> {
        let directory = parent.join(&self.suite.suite); // The field `suite` of a suite is its name.
        write_text(&to_yaml_without_ignored(&self.suite)?, &directory.join("suite.yaml"))?;
        Ok(directory)
    }

    /// Returns whether `checker` should pass in `keyspace`. The last matching prediction overrides [`theory`].
    pub(super) fn expected(&self, keyspace: &str, checker: &str) -> Option<Expected> {
        let theory = || theory::expected_verdict(&self.suite, keyspace, self.preset?, checker);
        let prediction = self.predictions.iter().rfind(|it| it.covers(keyspace, checker));
        prediction.map(|prediction| prediction.expected.clone()).or_else(theory)
    }
}

pub(super) fn heading(name: &str, about: &str) -> Heading {
    Heading { name: name.to_owned(), about: about.to_owned() }
}

/// Reduces `name` to characters that are safe in paths and links: `n3-r2-w2-strict`.
fn slug(name: &str) -> String {
    let letters = name.chars().map(|c| if c == ' ' { '-' } else { c.to_ascii_lowercase() });
    letters.filter(|c| c.is_ascii_alphanumeric() || *c == '-').take(PATH_NAME_CHARS_MAX).collect()
}
