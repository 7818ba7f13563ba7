//! `--set NAME=VALUE`, which overrides the default of a variable in a suite.

use clap::Args;
use itertools::Itertools as _;
use plan::suite::variables::VariableValues;
use results::shell_word;

use crate::output::invocation::format_assignment;

#[derive(Debug, Default, Args)]
pub(crate) struct VariableOptions {
    /// Set a variable of the suite; may be repeated
    #[arg(long, value_name = "NAME=VALUE", value_parser = parse_assignment)]
    set: Vec<(String, String)>,
}

impl VariableOptions {
    pub(crate) fn values(&self) -> VariableValues {
        self.set.iter().cloned().collect()
    }

    /// Formats the `--set` flags, each with a leading space, for the command that reproduces a run.
    pub(crate) fn flags(&self) -> String {
        let assignments = self.set.iter().map(|(name, value)| format_assignment(name, value));
        assignments.map(|text| format!(" --set {}", shell_word(text))).join("")
    }
}

fn parse_assignment(text: &str) -> Result<(String, String), &'static str> {
    let (name, value) = text.split_once('=').ok_or("expected NAME=VALUE")?;
    Ok((name.to_owned(), value.to_owned()))
}
