//! `schism bugs`: lists the deliberate ("planted") bugs of schism's own key-value store, which test the checkers.

use clap::Args;
use plan::suite::EmbeddedSuite;
use store_cli::Failure;

use crate::output::print_text;

/// Arguments of `schism bugs`
#[derive(Debug, Args)]
pub(crate) struct BugsArguments {
    /// Show only this bug, with the suite that finds it
    bug: Option<bundled::Bug>,
}

const USAGE_HINT: &str = "\
Each bug has an embedded suite of the same name that finds it:
  schism run NAME              run it with the bug in every node: invalid
  schism run NAME --control    run it without the bug: valid
To plant a bug in a suite of your own, write `bug: NAME`.";

pub(crate) fn bugs(arguments: &BugsArguments) -> Result<u8, Failure> {
    store_cli::require_planted_bugs(/* is_needed */ true)?; // Fails if this build has no planted bugs.
    let is_requested = |bug: &&bundled::Bug| arguments.bug.is_none_or(|wanted| wanted == **bug);
    for bug in bundled::Bug::ALL.iter().filter(is_requested) {
        // `story` says what the bug does wrong, and `source` names a real store or a paper in which it appears.
        print_text(&format!("{bug}\n  {}\n  {}\n", bug.story(), bug.source()))?;
    }
    let suite = arguments.bug.and_then(|bug| EmbeddedSuite::named(bug.name()));
    let listing =
        suite.map(|suite| format!("ci/suites/bugs/{}.yaml:\n\n{}", suite.name, suite.text));
    print_text(listing.as_deref().unwrap_or(USAGE_HINT)).map(|()| 0)
}
