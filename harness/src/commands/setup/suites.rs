//! `schism suites`: lists the suites (test definitions) that are compiled into this program, or prints one as YAML.

use clap::Args;
use itertools::Itertools as _;
use plan::suite::{EmbeddedSuite, STORE_SUITES, Suite, TARGET_SUITES};
use store_cli::{Failure, bail_usage};

use crate::output::{print_text, style};

/// Arguments of `schism suites`
#[derive(Debug, Args)]
#[command(after_help = "Example:\n  schism suites smoke > mine.yaml && schism run mine.yaml")]
pub(crate) struct SuitesArguments {
    /// Print this suite instead of the list
    name: Option<String>,
}

pub(crate) fn suites(arguments: &SuitesArguments) -> Result<u8, Failure> {
    if let Some(name) = &arguments.name {
        let Some(embedded) = EmbeddedSuite::named(name) else {
            let known = STORE_SUITES.iter().map(|suite| suite.name).join(", ");
            bail_usage!("there is no embedded suite {name:?}; there are {known}");
        };
        return print_text(embedded.text.trim_end()).map(|()| 0);
    }
    for embedded in STORE_SUITES.iter().chain(TARGET_SUITES) {
        let suite = Suite::parse(embedded.name, embedded.text);
        let about = suite.map_or_default(|suite| suite.about);
        print_text(style().wrap(&format!("{:<19} ", embedded.name), &about).trim_end())?;
    }
    Ok(0)
}
