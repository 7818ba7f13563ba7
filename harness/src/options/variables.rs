//! `--set`, which gives the variables of a suite other values.

use clap::Args;
use itertools::Itertools as _;
use results::shell_word;

use crate::plan::suite::variables::Values;

#[derive(Debug, Default, Args)]
pub(super) struct Variables {
    /// Set a variable of the suite; may be repeated
    #[arg(long, value_name = "NAME=VALUE", value_parser = assignment)]
    set: Vec<(String, String)>,
}

impl Variables {
    pub(super) fn values(&self) -> Values {
        self.set.iter().cloned().collect()
    }

    /// Returns the options for the command that repeats a run.
    pub(super) fn words(&self) -> String {
        self.set
            .iter()
            .map(|(name, it)| {
                format!(" --set {}", shell_word(super::invocation::assignment(name, it)))
            })
            .join("")
    }
}

fn assignment(text: &str) -> Result<(String, String), &'static str> {
    let (name, value) = text.split_once('=').ok_or("expected NAME=VALUE")?;
    Ok((name.to_owned(), value.to_owned()))
}
