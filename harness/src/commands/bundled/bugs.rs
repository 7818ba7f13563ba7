//! `schism bugs`: lists the bugs that can be planted in the store, and the suites that find them.

use clap::Args;
use store_cli::Failure;

use crate::output::console::say;
use crate::plan::suite::Embedded;

/// Arguments of `schism bugs`
#[derive(Debug, Args)]
pub(crate) struct BugsArguments {
    /// Show only this bug, with the suite that finds it
    bug: Option<store::Bug>,
}

const HOW: &str = "\
Each bug has an embedded suite of the same name that finds it:
  schism run NAME              run it with the bug in every node: invalid
  schism run NAME --control    run it without the bug: valid
To plant a bug in a suite of your own, write `bug: NAME`.";

/// Prints every bug, or one with its suite.
pub(crate) fn bugs(arguments: &BugsArguments) -> Result<u8, Failure> {
    store_cli::require_planted_bugs(true)?;
    let asked = |bug: &&store::Bug| arguments.bug.is_none_or(|asked| asked == **bug);
    for bug in store::Bug::ALL.iter().filter(asked) {
        say(&format!("{bug}\n  {}\n  {}\n", bug.story(), bug.source()))?;
    }
    match arguments.bug.and_then(|bug| Embedded::named(bug.name())) {
        Some(suite) => say(&format!("ci/suites/bugs/{}.yaml:\n\n{}", suite.name, suite.text)),
        None => say(HOW),
    }?;
    Ok(0)
}
