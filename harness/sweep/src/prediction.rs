//! Parses the expected verdicts in one cell of a sweep's table file. A sweep runs a grid of configurations and faults.
//!
//! In `LIN✗ inversion NLW✓`, the property `LIN` is predicted to be violated for the reason "inversion", and `NLW` to
//! hold. The file maps such abbreviations to checkers. `✓` alone means that all hold, and `~` means no prediction.

use std::collections::BTreeMap;

use itertools::Itertools as _;
use results::sweep::Expected;

const MARKS: [char; 2] = ['✓', '✗'];
/// Look-alikes of the marks, which are rejected with an error.
const SIMILAR_MARKS: [char; 12] = ['✔', '✅', '☑', '√', '🗸', '✘', '✕', '✖', '❌', '❎', '☒', '🗴'];

/// The prediction for one property, or for all.
#[derive(Clone, Debug)]
pub struct Prediction {
    /// The property's abbreviation in the table file. Empty for all properties.
    pub(super) property: String,
    /// The checkers that report its violation.
    pub(super) checkers: Vec<String>,
    pub(super) expected: Expected,
    /// The keyspace to which it applies. `None` for all keyspaces of the cell.
    pub(super) keyspace: Option<String>,
}

impl Prediction {
    pub(super) fn holds(&self) -> bool {
        self.expected == Expected::Holds
    }

    pub(super) fn covers(&self, keyspace: &str, checker: &str) -> bool {
        self.keyspace.as_ref().is_none_or(|name| name == keyspace)
            && self.checkers.iter().any(|name| name == checker)
    }
}

/// Parses `cell`. `short_names` maps property abbreviations to checkers. `available` lists the checkers that run.
pub(crate) fn parse(
    cell: &str,
    short_names: &BTreeMap<String, String>,
    available: &[String],
) -> Result<Vec<Prediction>, String> {
    reject_mistyped_marks(cell, short_names)?;
    let mut predictions = Vec::new();
    let mut words = cell.split_whitespace().peekable();
    while let Some(word) = words.next() {
        let property = word
            .strip_suffix(MARKS)
            .ok_or_else(|| format!("`{word}` comes before any property"))?;
        let reason = words.peeking_take_while(|word| !word.ends_with(MARKS)).join(" ");
        let checkers = checkers_of_property(property, short_names, available)?;
        let expected = if word.ends_with('✓') {
            Expected::Holds
        } else if property.is_empty() {
            return Err("does not say which property is violated".to_owned());
        } else if reason.is_empty() {
            return Err(format!("gives no reason why {property} is violated"));
        } else {
            Expected::Breaks(reason)
        };
        let property = property.to_owned();
        predictions.push(Prediction { property, checkers, expected, keyspace: None });
    }
    Ok(predictions)
}

/// Rejects a mistyped prediction such as `NLW✔`, which would otherwise be read as part of the preceding reason.
fn reject_mistyped_marks(cell: &str, short_names: &BTreeMap<String, String>) -> Result<(), String> {
    let words = std::iter::once("").chain(cell.split_whitespace()).tuple_windows();
    for (previous, word) in words.filter(|(_, word): &(_, &str)| !word.ends_with(MARKS)) {
        // The word after `✗` begins the reason, so it may look like a property: `LIN✗ LINK is cut`.
        let begins_reason = previous.ends_with('✗') && word.chars().all(char::is_alphanumeric);
        let names_property = short_names.keys().any(|name| word.starts_with(name.as_str()));
        if word.contains(MARKS) || word.contains(SIMILAR_MARKS) || names_property && !begins_reason
        {
            return Err(format!(
                "`{word}` looks like a prediction, but does not end with ✓ (U+2713) or ✗ (U+2717)"
            ));
        }
    }
    Ok(())
}

fn checkers_of_property(
    property: &str,
    short_names: &BTreeMap<String, String>,
    available: &[String],
) -> Result<Vec<String>, String> {
    if property.is_empty() {
        return Ok(available.to_vec());
    }
    let checker = short_names.get(property).ok_or_else(|| {
        format!("there is no property `{property}`; available: {}", short_names.keys().join(", "))
    })?;
    if available.contains(checker) {
        return Ok(vec![checker.clone()]);
    }
    Err(format!("this row does not run the checker `{checker}`, only {}", available.join(", ")))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse_cell(cell: &str) -> Result<Vec<Prediction>, String> {
        let names = [("LIN", "linearizability"), ("NLW", "lost-writes"), ("SIB", "false-siblings")];
        let names = names.map(|(short, name)| (short.to_owned(), name.to_owned()));
        let available = ["linearizability", "lost-writes", "crashes"].map(str::to_owned);
        parse(cell, &names.into(), &available)
    }

    #[test]
    fn a_cell_says_of_each_promise_whether_it_holds_and_why_not() {
        let cell = parse_cell("LIN✗ slow clock NLW✓").unwrap();
        let parsed = cell.iter().map(|it| (it.property.as_str(), it.expected.clone()));
        let expected = [("LIN", Expected::Breaks("slow clock".into())), ("NLW", Expected::Holds)];
        assert_eq!(parsed.collect::<Vec<_>>(), expected);
    }

    #[test]
    fn a_mistyped_prediction_does_not_become_a_reason() {
        for word in ["NLW✔", "NLW✓\u{fe0f}", "NLW✓,", "NLW", "NLWx", "NLW ✓", "nlw✅", "NWL✘", "✔"]
        {
            for before in ["LIN✓", "LIN✗ why"] {
                let error = parse_cell(&format!("{before} {word}")).unwrap_err();
                assert!(error.contains("U+2713"), "{before} {word}: {error}");
            }
        }
        assert!(parse_cell("LIN✗ NLW✔ why").is_err());
        assert!(parse_cell("LIN✗ LINK is cut, 2 × 3 NLW✓ as (LIN) says").is_ok());
    }

    #[test]
    fn a_mark_alone_speaks_of_whoever_may_object() {
        assert_eq!(
            parse_cell("✓").unwrap()[0].checkers,
            ["linearizability", "lost-writes", "crashes"]
        );
    }

    #[test]
    fn a_cell_that_cannot_be_understood_says_what_is_missing() {
        let complaints = ["LIN✗", "✗ why", "why LIN✗", "FAST✓", "SIB✓"];
        let complaints =
            complaints.map(|cell| format!("{cell}: {}", parse_cell(cell).unwrap_err()));
        insta::assert_snapshot!(complaints.join("\n"), @r"
        LIN✗: gives no reason why LIN is violated
        ✗ why: does not say which property is violated
        why LIN✗: `why` comes before any property
        FAST✓: there is no property `FAST`; available: LIN, NLW, SIB
        SIB✓: this row does not run the checker `false-siblings`, only linearizability, lost-writes, crashes
        ");
    }
}
