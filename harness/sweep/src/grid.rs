//! The cells of a sweep or a matrix: a suite for each configuration under each fault, and what is expected of it.

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Result;
use batch::write_text;
use itertools::Itertools as _;
use plan::suite::Suite;
use plan::suite::store_options::to_yaml_without_ignored;
use plan::targets::Capability;
use results::sweep::{Expected, Heading};
use settings::Policy;

use super::prediction::Prediction;
use super::{Fault, theory};

/// The longest part of a directory's name that a row or column gives.
const SLUG_MAX: usize = 60;

/// Cells row by row, with their headings.
#[derive(Debug, Default)]
pub struct Grid {
    /// The headings of the rows.
    pub configurations: Vec<Heading>,
    /// The headings of the columns.
    pub faults: Vec<Heading>,
    /// A cell for each row and column that is run.
    pub cells: Vec<Cell>,
    /// How long the servers take to notice a fault. Zero if that is not known.
    pub(crate) detection: Duration,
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
    /// `None` for the user's own faults, to which the rules of [`theory`] do not apply.
    pub(super) ready_made: Option<Fault>,
    /// The predictions of a table file, or of the built-in table where [`theory`] has none.
    pub predictions: Vec<Prediction>,
    /// How long the servers need before their latencies count.
    pub(super) warm_up: Duration,
}

impl Grid {
    /// Appends a cell without expectations, and its headings if they are new.
    pub(super) fn push(&mut self, row: &Heading, column: &Heading, suite: Suite) -> &mut Cell {
        for (headings, heading) in [(&mut self.configurations, row), (&mut self.faults, column)] {
            if headings.iter().all(|it| it.name != heading.name) {
                headings.push(heading.clone());
            }
        }
        self.cells.push(Cell {
            configuration: row.name.clone(),
            fault: column.name.clone(),
            suite,
            ready_made: None,
            predictions: Vec::new(),
            warm_up: Duration::ZERO,
        });
        self.cells.last_mut().expect("a cell was just added")
    }

    /// Returns a name for the next cell's suite and directory. Its number keeps equal slugs apart.
    pub(super) fn next_name(&self, row: &str, column: &str) -> String {
        format!("{}-{}-{}", self.cells.len() + 1, slug(row), slug(column))
    }

    /// Names the policies of the bundled store that the cells measure. Empty for other targets.
    pub fn describe_policies(&self) -> String {
        let suites = self.cells.iter().map(|cell| &cell.suite);
        let suites = suites.filter(|it| it.cluster.supports(Capability::Placement));
        let keyspaces = suites.flat_map(|suite| {
            let names = suite.workloads.iter().map(|it| it.workload.keyspace());
            names.filter_map(|name| suite.cluster.keyspaces.get(name))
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

    /// Writes the suite into the cell's directory below `parent`, and returns that directory.
    pub(super) fn write_suite(&self, parent: &Path) -> Result<PathBuf> {
        let directory = parent.join(&self.suite.suite);
        write_text(&to_yaml_without_ignored(&self.suite)?, &directory.join("suite.yaml"))?;
        Ok(directory)
    }

    /// Returns what is expected of `checker` in `keyspace`. The last prediction for it overrides theory.
    pub(super) fn expected(&self, keyspace: &str, checker: &str) -> Option<Expected> {
        let theory = || theory::expected(&self.suite, keyspace, self.ready_made?, checker);
        let prediction = self.predictions.iter().rfind(|it| it.covers(keyspace, checker));
        prediction.map(|it| it.expected.clone()).or_else(theory)
    }
}

pub(super) fn heading(name: &str, about: &str) -> Heading {
    Heading { name: name.to_owned(), about: about.to_owned() }
}

/// Reduces `name` to characters that are safe in paths and links: `n3-r2-w2-strict`.
fn slug(name: &str) -> String {
    let letters = name.chars().map(|it| if it == ' ' { '-' } else { it.to_ascii_lowercase() });
    letters.filter(|it| it.is_ascii_alphanumeric() || *it == '-').take(SLUG_MAX).collect()
}
