//! Parses the YAML of a test definition into a valid [`Suite`], with its secrets and variables filled in.
//! The YAML holds no secret itself, but a *reference* to the environment variable that has its value.

use super::validate::validate_with_optional_workloads;
use super::variables::VariableValues;
use super::{Suite, SuiteError, ValidationResult, known_failures, local_reads, source, validate};
use crate::references;

impl Suite {
    /// Parses and validates `text`, with each variable replaced by its default. `name` is the file name for errors.
    pub fn parse(name: &str, text: &str) -> Result<Suite, SuiteError> {
        Suite::parse_with(name, text, &VariableValues::new())
    }

    /// Parses and validates `text`, with `values` in place of the defaults of its variables.
    pub fn parse_with(
        name: &str,
        text: &str,
        values: &VariableValues,
    ) -> Result<Suite, SuiteError> {
        Suite::parse_and_validate(name, text, values, validate)
    }

    /// Parses a suite that may lack workloads, with `values` in place of the defaults of its variables.
    pub fn parse_with_optional_workloads(
        name: &str,
        text: &str,
        values: &VariableValues,
    ) -> Result<Suite, SuiteError> {
        Suite::parse_and_validate(name, text, values, validate_with_optional_workloads)
    }

    fn parse_and_validate(
        name: &str,
        text: &str,
        values: &VariableValues,
        validate_suite: fn(&Suite) -> ValidationResult,
    ) -> Result<Suite, SuiteError> {
        let expanded = &*source::expand(name, text, values)?;
        let mut suite: Suite =
            yaml::parse(expanded).map_err(|error| SuiteError::syntax(name, expanded, &error))?;
        suite.variables.clear(); // They are already substituted.
        suite.unset_defaults(); // A key that is set to its default must behave like an absent key.
        // `schism up` prints keyspace names with a prefix. Accept `known-failures` entries that were copied from it.
        known_failures::strip_keyspace_prefixes(&mut suite);
        validate_suite(&suite)
            .and_then(|()| known_failures::validate(&suite))
            .and_then(|()| local_reads::validate(&suite)) // Can one node's own copy be read, if a check needs that?
            .and_then(|()| suite.validate_election_deadline()) // Can `must-elect-within` be checked on this target?
            .map_err(|error| source::semantic_error(name, text, expanded, error))?;
        suite.cluster.unset_defaults_of_target(); // Like `unset_defaults`, for defaults that depend on the target.
        // Drop the optional faults that need a capability which the target lacks.
        suite.faults =
            suite.faults.iter().filter(|fault| !fault.is_skipped(&suite)).cloned().collect();
        references::exempt_names_from_masking(&suite); // Suite and node names stay visible even if they equal a secret.
        Ok(suite)
    }
}
