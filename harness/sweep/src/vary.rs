//! Builds the runs of `schism sweep SUITE --vary NAME=A,B`: a row per combination of values, and a column per fault.

use std::str::FromStr;

use anyhow::{Result, anyhow, bail, ensure};
use itertools::Itertools as _;
use plan::suite::variables::VariableValues;
use plan::suite::{Phases, Suite, validate};

use super::FaultSelection;
use super::grid::{Grid, heading};

/// More rows would take hours, and are most likely a mistake.
const ROWS_MAX: usize = 1000;

/// The argument of one `--vary`: a variable of the suite, and the values to try.
#[derive(Clone, Debug)]
pub struct Variation {
    name: String,
    values: Vec<String>,
}

struct RowSuite {
    name: String,
    suite: Suite,
}

impl FromStr for Variation {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Variation, Self::Err> {
        let (name, list) =
            text.split_once('=').ok_or("expected a name and values, such as r=1,2,3")?;
        // Hide escaped commas as NUL while splitting. A command-line argument cannot contain NUL itself.
        let list = list.replace("\\,", "\0");
        let values = list.split(',').map(|value| value.trim().replace('\0', ",")).collect_vec();
        if values.iter().any(String::is_empty) {
            return Err("a value is empty");
        }
        Ok(Variation { name: name.trim().to_owned(), values })
    }
}

/// Returns the grid for the suite with the YAML `text`. Faults from `--fault` replace the suite's faults and phases.
/// `fixed` sets variables for all rows.
pub fn vary(
    file: &str,
    text: &str,
    fixed: &VariableValues,
    variations: &[Variation],
    faults: &FaultSelection,
) -> Result<Grid> {
    let keeps_suite_faults = faults.kinds.is_empty(); // `kinds` holds `--fault`, and `lasting` the faults' duration.
    ensure!(
        !keeps_suite_faults || faults.lasting.is_none(),
        "with a suite, --lasting needs --fault"
    );
    let rows = row_suites(file, text, fixed, variations)?;
    let targets = rows.iter().map(|row| row.suite.cluster.target()).collect_vec();
    let columns = faults.columns(/* defaults */ &[], &targets)?;
    let mut grid = Grid::default();
    for RowSuite { name, suite } in rows {
        let row = heading(&name, &suite.about);
        for (fault, column) in &columns {
            let suite = Suite {
                suite: grid.next_cell_name(&name, fault), // The field `suite` is the suite's name.
                phases: Phases {
                    warm_up: column.phases.warm_up.max(suite.phases.warm_up),
                    quiesce: column.phases.quiesce.max(suite.phases.quiesce),
                    ..column.phases
                },
                swarm: column.swarm, // Whether each seed injects only a random subset of the faults.
                faults: column.faults.clone(),
                ..suite.clone()
            };
            validate(&suite).map_err(|error| anyhow!("--fault does not fit {name}: {error}"))?;
            // `preset` is the predefined fault of the column, from which the sweep predicts the cell's verdicts.
            grid.push(&row, &heading(fault, &column.about), suite).preset = column.preset;
        }
        if keeps_suite_faults {
            let column_heading = if suite.faults.is_empty() {
                heading("none", "The suite has no faults.")
            } else {
                heading("suite faults", &format!("The faults and phases of {file}."))
            };
            let suite = Suite { suite: grid.next_cell_name(&name, &column_heading.name), ..suite };
            grid.push(&row, &column_heading, suite);
        }
    }
    ensure_distinct_rows(&grid)?;
    Ok(grid)
}

fn row_suites(
    file: &str,
    text: &str,
    fixed: &VariableValues,
    variations: &[Variation],
) -> Result<Vec<RowSuite>> {
    if let Some(variation) = variations.iter().find(|it| fixed.contains_key(&it.name)) {
        bail!("both --set and --vary name `{}`; keep one", variation.name);
    }
    if let Some(name) = variations.iter().map(|variation| &variation.name).duplicates().next() {
        bail!("--vary names `{name}` twice; list its values once, separated by commas");
    }
    let count = variations.iter().map(|it| it.values.len()).fold(1, usize::saturating_mul);
    ensure!(count <= ROWS_MAX, "--vary gives {count} combinations; the limit is {ROWS_MAX}");
    let axes =
        variations.iter().map(|it| it.values.iter().map(|value| (it.name.clone(), value.clone())));
    let row_suites = axes.multi_cartesian_product().map(|values| {
        let name = values.iter().map(|(name, value)| format!("{name}={value}")).join(" ");
        let mut suite =
            Suite::parse_with(file, text, &fixed.clone().into_iter().chain(values).collect())
                .map_err(|error| {
                    if name.is_empty() {
                        error
                    } else {
                        error.with_context(&format!("with {name}"))
                    }
                })?;
        // A sweep shows every violation, so ignore `known-failures`. It fails only if a configuration violates a
        // property that it should guarantee, such as fresh reads with R + W > N.
        suite.known_failures.clear();
        Ok(RowSuite { name: if name.is_empty() { suite.suite.clone() } else { name }, suite })
    });
    row_suites.collect()
}

/// Fails if two rows have the same suite, because the sweep would compare a configuration with itself.
fn ensure_distinct_rows(grid: &Grid) -> Result<()> {
    let mut rows: Vec<RowSuite> = Vec::new();
    let first_column = grid.cells.iter().step_by(grid.faults.len()); // `faults` has one entry per column.
    for cell in first_column {
        let suite = Suite { suite: String::new(), about: String::new(), ..cell.suite.clone() };
        if let Some(equal) = rows.iter().find(|row| row.suite == suite) {
            bail!(
                "{} and {} give the same suite: a value is repeated, or is used only in the faults \
                 and phases that --fault replaces",
                equal.name,
                cell.configuration
            );
        }
        rows.push(RowSuite { name: cell.configuration.clone(), suite });
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use results::sweep::Expected;

    use super::super::Fault;
    use super::*;

    const SUITE: &str = "
suite: quorums
variables: { r: 2, w: 2, outage: 1s }
cluster: { nodes: 3, keyspaces: { register: { policy: lww, n: 3, r: '{{r}}', w: '{{w}}' } } }
workloads: [{ workload: { register: {} }, clients: 3 }]
phases: { warm-up: 1s, faults: 5s, recovery: 0s, quiesce: 2m }
timeouts: { setup: 1m }
faults: [{ kill: { at: 0s, lasting: '{{outage}}' } }]
";

    fn grid(variations: &str, kinds: &[Fault]) -> Result<Grid> {
        let variations = variations.split_whitespace().map(|it| it.parse().unwrap()).collect_vec();
        vary(
            "s.yaml",
            SUITE,
            &VariableValues::new(),
            &variations,
            &FaultSelection { kinds: kinds.to_vec(), lasting: None },
        )
    }

    #[test]
    fn every_combination_is_a_row_with_its_own_prediction() {
        let cells = grid("w=1,ALL r=1,3", &[Fault::Partition]).unwrap().cells;
        let rows = cells.iter().map(|cell| {
            assert!(
                cell.suite.timeouts.setup.is_some() && cell.suite.phases.quiesce.as_secs() == 120
            );
            let is_fresh = cell.expected("register", "stale-reads") == Some(Expected::Holds);
            (cell.configuration.as_str(), is_fresh)
        });
        let expected =
            [("w=1 r=1", false), ("w=1 r=3", true), ("w=ALL r=1", true), ("w=ALL r=3", true)];
        assert_eq!(rows.collect_vec(), expected);
    }

    #[test]
    fn without_options_the_only_cell_is_the_suite() {
        let cell = grid("", &[]).unwrap().cells.into_iter().exactly_one().unwrap();
        let suite = Suite { suite: cell.configuration, ..cell.suite };
        assert_eq!(suite, Suite::parse("s.yaml", SUITE).unwrap());
    }

    #[test]
    fn rows_that_are_invalid_or_equal_are_refused() {
        assert_eq!(grid("outage=1s,2s", &[]).unwrap().cells.len(), 2);
        for (variations, reason) in [
            ("outage=1s,2s", "give the same suite"),
            ("r=1,1", "give the same suite"),
            ("r=1 r=2", "twice"),
            ("r=1,4", "with r=4: "),
        ] {
            let error = grid(variations, &[Fault::Partition, Fault::Kill]).unwrap_err().to_string();
            assert!(error.contains(reason), "{error}");
        }
    }

    #[test]
    fn a_backslash_keeps_a_comma_in_a_value() {
        assert_eq!(r"flags=a=1\,b, c".parse::<Variation>().unwrap().values, ["a=1,b", "c"]);
        assert!(["r", "r=", "r=1,,2"].iter().all(|it| it.parse::<Variation>().is_err()));
    }
}
