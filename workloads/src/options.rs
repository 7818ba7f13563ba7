//! Validates the options of workloads, with an error message for each rule.

use checker::Property;

/// An invalid option: `read-ratio: expected a number from 0 to 1, found 2`.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{option}: expected {expected}, found {found}")]
pub struct OptionsError {
    /// The option's name in YAML.
    pub option: &'static str,
    /// The valid values.
    pub expected: String,
    /// The value found.
    pub found: String,
}

/// Checks the name of a keyspace, which is the part of a key before the colon.
pub(crate) fn keyspace(found: &str) -> Result<(), OptionsError> {
    let is_name = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.');
    let fits = !found.is_empty() && found.chars().all(is_name);
    refuse_unless(fits, "keyspace", "letters, digits and any of -_.", &format!("`{found}`"))
}

pub(crate) fn count(option: &'static str, found: u64, most: u64) -> Result<(), OptionsError> {
    between(option, found, 1, most)
}

pub(crate) fn between<T: Copy + PartialOrd + std::fmt::Display>(
    option: &'static str,
    found: T,
    least: T,
    most: T,
) -> Result<(), OptionsError> {
    let fits = (least..=most).contains(&found);
    refuse_unless(fits, option, &format!("a number from {least} to {most}"), &found.to_string())
}

pub(crate) fn ratio(option: &'static str, found: f64) -> Result<(), OptionsError> {
    between(option, found, 0.0, 1.0)
}

/// Checks that `found` are among `known`, and that one of them can be violated. Otherwise the
/// workload would pass whatever the database does.
pub(crate) fn properties<T: Copy + PartialEq + Into<Property>>(
    found: &[T],
    known: &[T],
) -> Result<(), OptionsError> {
    refuse_unless(!found.is_empty(), "checkers", "at least one property", "none")?;
    known_properties(found, known)?;
    let can_fail = |it: &T| !(*it).into().is_measurement();
    refuse_unless(
        found.iter().any(can_fail),
        "checkers",
        "a property that can be violated",
        "only measurements",
    )
}

pub(crate) fn known_properties<T: Copy + PartialEq + Into<Property>>(
    found: &[T],
    known: &[T],
) -> Result<(), OptionsError> {
    let name = |it: &T| (*it).into().name();
    let other = found.iter().find(|it| !known.contains(it)).map_or("", name);
    let names: Vec<&str> = known.iter().map(name).collect();
    refuse_unless(other.is_empty(), "checkers", &format!("any of {}", names.join(", ")), other)
}

/// Whether an option can be left out of a plan.
pub(crate) fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

pub(crate) fn refuse_unless(
    fits: bool,
    option: &'static str,
    expected: &str,
    found: &str,
) -> Result<(), OptionsError> {
    if fits {
        return Ok(());
    }
    Err(OptionsError { option, expected: expected.to_owned(), found: found.to_owned() })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusal_names_the_option_what_it_may_be_and_what_it_is() {
        let said = |refused: Result<(), OptionsError>| refused.unwrap_err().to_string();
        assert_eq!(said(count("keys", 0, 9)), "keys: expected a number from 1 to 9, found 0");
        assert_eq!(
            said(ratio("read-ratio", 2.0)),
            "read-ratio: expected a number from 0 to 1, found 2"
        );
        assert_eq!(
            said(keyspace("a:b")),
            "keyspace: expected letters, digits and any of -_., found `a:b`"
        );
    }

    #[test]
    fn the_edges_fit_and_what_is_no_number_does_not() {
        assert_eq!(count("keys", 1, 9).and(count("keys", 9, 9)), Ok(()));
        assert_eq!(ratio("read-ratio", 0.0).and(ratio("read-ratio", 1.0)), Ok(()));
        assert!(ratio("read-ratio", f64::NAN).is_err());
        assert!(keyspace("").is_err() && count("keys", 10, 9).is_err());
        assert_eq!(keyspace("accounts-2"), Ok(()));
    }
}
