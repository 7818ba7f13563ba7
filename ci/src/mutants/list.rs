//! The list of conditions: a checker and its tests, then three lines for each condition.
//!
//! ```text
//! == linearizability by zones: zones:: corpus::
//!
//! a value is found although a later one had been seen
//!     checker/src/algorithms/linearizability/zones/sweep.rs: self.values[next as usize].known < start
//!     => false
//! ```
//!
//! The condition is an expression that occurs exactly once in its file. After `=>` stands a
//! replacement of the same type. Lines that begin with `#` are comments.

use anyhow::{Context, Result};

/// A condition that can be disabled.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Mutant {
    /// Name of the checker that has the condition.
    pub(super) judge: String,
    /// What no longer holds when the condition is disabled.
    pub(super) lost: String,
    /// Path of the file, from the root of the workspace.
    pub(super) file: String,
    pub(super) text: String,
    /// The expression that replaces `text`.
    pub(super) becomes: String,
    /// Filters for the tests of which one must fail.
    pub(super) tests: Vec<String>,
}

impl Mutant {
    pub(super) fn speaks_of(&self, word: &str) -> bool {
        [&self.judge, &self.lost, &self.file].iter().any(|text| text.contains(word))
    }
}

/// Parses every condition of `text`, in its order. *Errors* name the line.
pub(super) fn parse(text: &str) -> Result<Vec<Mutant>> {
    let lines = (1..).zip(text.lines().map(str::trim));
    let mut lines = lines.filter(|(_, line)| !line.is_empty() && !line.starts_with('#'));
    let mut mutants = Vec::new();
    let mut section: Option<(String, Vec<String>)> = None;
    while let Some((number, line)) = lines.next() {
        if let Some(head) = line.strip_prefix("== ") {
            let (judge, tests) = head
                .split_once(": ")
                .with_context(|| format!("line {number}: a judge, a colon, its tests"))?;
            section = Some((judge.to_owned(), tests.split(' ').map(str::to_owned).collect()));
            continue;
        }
        let (judge, tests) =
            section.clone().with_context(|| format!("line {number}: no judge yet"))?;
        let place = lines.next().and_then(|(_, place)| place.split_once(": "));
        let (file, text) = place.with_context(|| {
            format!("line {number}: after it a file, a colon, the expression in it")
        })?;
        let becomes = lines.next().and_then(|(_, line)| line.strip_prefix("=> "));
        let becomes = becomes.with_context(|| format!("line {number}: no => two lines on"))?;
        let [lost, file, text, becomes] = [line, file, text, becomes].map(str::to_owned);
        mutants.push(Mutant { judge, lost, file, text, becomes, tests });
    }
    Ok(mutants)
}

#[cfg(test)]
mod tests {
    use super::parse;

    #[test]
    fn a_condition_is_three_lines_under_its_judge() {
        let text = "# why\n== zones: zones:: corpus\n\nlost\n  a.rs: x: y\n  => false\n";
        let mutants = parse(text).unwrap();
        let [mutant] = &mutants[..] else { panic!("{mutants:?}") };
        assert_eq!((mutant.judge.as_str(), mutant.lost.as_str()), ("zones", "lost"));
        assert_eq!((mutant.file.as_str(), mutant.text.as_str()), ("a.rs", "x: y"));
        assert_eq!((mutant.becomes.as_str(), mutant.tests.len()), ("false", 2));
        assert!(mutant.speaks_of("zone") && !mutant.speaks_of("corpus"));
    }

    #[test]
    fn what_is_no_list_is_said_by_line() {
        let why = |text: &str| parse(text).unwrap_err().to_string();
        assert_eq!(why("lost\n a: b\n => c"), "line 1: no judge yet");
        assert_eq!(why("== a judge"), "line 1: a judge, a colon, its tests");
        assert_eq!(why("== j: t\n\nlost\n a: b\n c"), "line 3: no => two lines on");
    }
}
