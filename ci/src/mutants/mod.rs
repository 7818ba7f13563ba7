//! Tests whether the tests notice when a checker loses one of its conditions.
//!
//! `checker/tests/mutants.txt` lists conditions, each with its checker, its file, and the
//! expression that replaces it. All of them are inserted into a copy of the workspace, each behind
//! a check of an environment variable, so that a single build is enough. Then each condition is
//! disabled in turn, and the tests of its checker must fail:
//!
//! ```text
//! list --weave--> copy --build once--> tests --with SCHISM_LOST=7--> noticed by …, or: survived
//! ```
//!
//! `cargo ci mutants` runs this, with words that select conditions if not all are wanted. It takes
//! minutes, so it is not one of the regular checks. But a regular test of this crate checks that
//! the list matches the sources.
//!
//! Source: DeMillo, Lipton and Sayward, "Hints on Test Data Selection", 1978; Untch, Offutt and
//! Harrold, "Mutation Analysis Using Mutant Schemata", 1993 (all in one program).

mod list;
mod programs;
mod weave;

use std::path::Path;
use std::time::Instant;

use anyhow::{Context, Result, ensure};

use list::Mutant;
use programs::Programs;

const LIST: &str = "checker/tests/mutants.txt";

/// The command line of `cargo ci mutants`.
#[derive(Default)]
struct Options<'a> {
    /// Selects the conditions whose checker, description or path contains one of these.
    words: Vec<&'a str>,
    /// Replaces the test filters of the list.
    tests: Vec<String>,
    /// Builds without optimization, so that tests try a sample of their cases.
    is_quick: bool,
}

impl Options<'_> {
    fn parse(arguments: &[String]) -> Options<'_> {
        let mut options = Options::default();
        for argument in arguments {
            match argument.strip_prefix("--test=") {
                Some(filter) => options.tests.push(filter.to_owned()),
                None if argument == "--quick" => options.is_quick = true,
                None => options.words.push(argument),
            }
        }
        options
    }

    /// Returns the selected mutants with their positions in `all`. Each word must match.
    fn select(&self, all: &[Mutant]) -> Result<Vec<(usize, Mutant)>> {
        for word in &self.words {
            ensure!(all.iter().any(|it| it.speaks_of(word)), "no entry of {LIST} matches `{word}`");
        }
        let mut selected = Vec::new();
        for (number, mutant) in all.iter().enumerate() {
            if self.words.is_empty() || self.words.iter().any(|word| mutant.speaks_of(word)) {
                let tests = if self.tests.is_empty() { &mutant.tests } else { &self.tests };
                selected.push((number, Mutant { tests: tests.clone(), ..mutant.clone() }));
            }
        }
        Ok(selected)
    }
}

/// Disables each condition that `arguments` select (all by default), and reports to `say` which
/// test noticed. *Errors*: no test noticed, or the list does not match the sources.
pub fn run(root: &Path, arguments: &[String], mut say: impl FnMut(&str)) -> Result<()> {
    let (options, all) = (Options::parse(arguments), read(root)?);
    let chosen = options.select(&all)?;
    say(&format!("{} of {} conditions; one build first", chosen.len(), all.len()));
    let copy = weave::copy(root, &all)?;
    let tests = Programs::build(&copy, &all, if options.is_quick { "dev" } else { "soak" })?;
    let filters = chosen.iter().flat_map(|(_, mutant)| &mutant.tests).cloned().collect::<Vec<_>>();
    let started = Instant::now();
    if let Some(by) = tests.run(&filters, None)? {
        anyhow::bail!("{by} fails although no condition is disabled");
    }
    // A mutant that takes twice as much processor time as all cores could spend on all tests
    // probably never ends.
    let cores = std::thread::available_parallelism().map_or(1, |cores| cores.get() as u64);
    let patience = 10 + 2 * cores * started.elapsed().as_secs();
    let mut survivors = 0;
    for (at, (number, mutant)) in (1..).zip(&chosen) {
        let failed = tests.run(&mutant.tests, Some((*number, patience)))?;
        survivors += usize::from(failed.is_none());
        let outcome = failed.map_or("SURVIVED".to_owned(), |by| format!("noticed by {by}"));
        say(&format!("{at:>3} {:<26} {:<78} {outcome}", mutant.judge, mutant.lost));
    }
    ensure!(survivors == 0, "{survivors} of {} conditions can be lost unnoticed", chosen.len());
    say(&format!("all {} noticed", chosen.len()));
    Ok(())
}

fn read(root: &Path) -> Result<Vec<Mutant>> {
    let text = std::fs::read_to_string(root.join(LIST)).with_context(|| format!("no {LIST}"))?;
    list::parse(&text).with_context(|| format!("{LIST} cannot be read"))
}

#[cfg(test)]
mod fits {
    use super::*;

    #[test]
    fn a_path_selects_entries_and_a_filter_replaces_their_tests() {
        let all = list::parse("== c: listed\nx\na.rs: x\n=> 0\ny\nb.rs: y\n=> 0").unwrap();
        let select = |line: &str| {
            let arguments: Vec<String> = line.split(' ').map(str::to_owned).collect();
            let selected = Options::parse(&arguments).select(&all).ok()?;
            let rows =
                selected.iter().map(|(number, it)| format!("{number} {}", it.tests.concat()));
            Some(rows.collect::<Vec<_>>())
        };
        assert_eq!(select("--quick").unwrap(), ["0 listed", "1 listed"]);
        assert_eq!(select("b.rs --test=other").unwrap(), ["1 other"]);
        assert_eq!(select("b.rs d.rs"), None);
    }

    #[test]
    fn every_condition_of_the_list_is_found_once_in_its_file() {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("ci is in the workspace");
        let mutants = read(root).unwrap();
        assert!(mutants.len() >= 80, "only {} conditions", mutants.len());
        let misfits = weave::mutated_files(&mutants).into_iter().filter_map(|file| {
            let source = std::fs::read_to_string(root.join(&file)).unwrap();
            weave::woven(&source, &file, &mutants).err()
        });
        let misfits: Vec<String> = misfits.map(|error| error.to_string()).collect();
        assert!(misfits.is_empty(), "{}", misfits.join("\n"));
    }
}
