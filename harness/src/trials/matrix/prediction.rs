//! Predictions for the promises of one cell of the table: a promise holds, or it breaks for a given
//! reason.
//!
//! The syntax of a cell is `LIN✗ inversion NLW✓`. A mark follows the short name of its promise, and
//! the words after a broken one are the reason. `✓` alone means all promises, and `~` means no
//! prediction.

use std::collections::BTreeMap;

/// Whether a promise holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Fate {
    /// No run may find it broken.
    Holds,
    /// Some run must find it broken.
    Breaks,
}

impl Fate {
    /// Returns the mark used in the table.
    pub(crate) fn mark(self) -> char {
        match self {
            Fate::Holds => '✓',
            Fate::Breaks => '✗',
        }
    }
}

/// The prediction for one promise, or for all.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Prediction {
    /// Short name of the promise. Empty: all promises.
    pub(crate) promise: String,
    /// The checkers that report a violation if it is broken.
    pub(crate) checkers: Vec<String>,
    /// Whether the promise holds.
    pub(crate) fate: Fate,
    /// Why the promise breaks.
    pub(crate) why: String,
}

/// Parses a cell of a suite that `judges` judge. `names` maps short names of promises to checkers.
///
/// *Errors* are messages for the author of the table.
pub(super) fn read(
    cell: &str,
    names: &BTreeMap<String, String>,
    judges: &[String],
) -> Result<Vec<Prediction>, String> {
    let mut said: Vec<Prediction> = Vec::new();
    for word in cell.split_whitespace() {
        let marked = [Fate::Holds, Fate::Breaks]
            .into_iter()
            .find_map(|fate| Some((word.strip_suffix(fate.mark())?, fate)));
        match (marked, said.last_mut()) {
            (Some((promise, fate)), _) => {
                let checkers = checkers(promise, fate, names, judges)?;
                let (promise, why) = (promise.to_owned(), String::new());
                said.push(Prediction { promise, checkers, fate, why });
            }
            (None, Some(last)) => {
                last.why.extend([if last.why.is_empty() { "" } else { " " }, word]);
            }
            (None, None) => return Err(format!("`{word}` comes before any property")),
        }
    }
    match said.iter().find(|it| it.fate == Fate::Breaks && it.why.is_empty()) {
        Some(it) => Err(format!("gives no reason why {} is violated", it.promise)),
        None => Ok(said),
    }
}

fn checkers(
    promise: &str,
    fate: Fate,
    names: &BTreeMap<String, String>,
    judges: &[String],
) -> Result<Vec<String>, String> {
    if promise.is_empty() {
        return match fate {
            Fate::Holds => Ok(judges.to_vec()),
            Fate::Breaks => Err("does not say which property is violated".to_owned()),
        };
    }
    let known = || names.keys().map(String::as_str).collect::<Vec<_>>().join(", ");
    let checker = names
        .get(promise)
        .ok_or_else(|| format!("there is no property `{promise}`; available: {}", known()))?;
    if judges.contains(checker) {
        return Ok(vec![checker.clone()]);
    }
    Err(format!("this row does not run the checker `{checker}`, only {}", judges.join(", ")))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn said(cell: &str) -> Result<Vec<Prediction>, String> {
        let names = [("LIN", "linearizability"), ("NLW", "lost-writes"), ("SIB", "false-siblings")];
        let names = names.map(|(short, name)| (short.to_owned(), name.to_owned()));
        let judges = ["linearizability", "lost-writes", "crashes"].map(str::to_owned);
        read(cell, &names.into(), &judges)
    }

    #[test]
    fn a_cell_says_of_each_promise_whether_it_holds_and_why_not() {
        let cell = said("LIN✗ slow clock NLW✓").unwrap();
        let told = cell.iter().map(|it| (it.promise.as_str(), it.fate, it.why.as_str()));
        let expected = [("LIN", Fate::Breaks, "slow clock"), ("NLW", Fate::Holds, "")];
        assert_eq!(told.collect::<Vec<_>>(), expected);
    }

    #[test]
    fn a_mark_alone_speaks_of_whoever_may_object() {
        assert_eq!(said("✓").unwrap()[0].checkers, ["linearizability", "lost-writes", "crashes"]);
    }

    #[test]
    fn a_cell_that_cannot_be_understood_says_what_is_missing() {
        let complaints = ["LIN✗", "✗ why", "why LIN✗", "FAST✓", "SIB✓"];
        let complaints = complaints.map(|cell| format!("{cell}: {}", said(cell).unwrap_err()));
        insta::assert_snapshot!(complaints.join("\n"), @r"
        LIN✗: gives no reason why LIN is violated
        ✗ why: does not say which property is violated
        why LIN✗: `why` comes before any property
        FAST✓: there is no property `FAST`; available: LIN, NLW, SIB
        SIB✓: this row does not run the checker `false-siblings`, only linearizability, lost-writes, crashes
        ");
    }
}
