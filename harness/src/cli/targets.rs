//! `schism targets`: lists the servers that schism can start, says which are installed, or prints one.

use super::{Failure, say};
use crate::cluster::skew::find_program;
use crate::plan::suite::{Embedded, OF_TARGETS, Suite};
use crate::targets::registry::BUILT_IN;

const HINT: &str = "\n`schism targets NAME` prints a definition.\n\
    Any other server: docs/targets.md says how a suite starts it, and how clients speak to it.";

#[derive(Debug, clap::Args)]
pub(crate) struct TargetsArguments {
    /// Print this target's definition, to copy into `cluster.target` of a suite
    #[arg(value_parser = BUILT_IN.iter().map(|it| it.name).collect::<Vec<_>>())]
    name: Option<String>,
}

/// Whether a suite tests the servers of this target.
fn is_for(suite: &Embedded, target: &str) -> bool {
    let suite = Suite::parse(suite.name, suite.text).ok();
    suite.is_some_and(|suite| suite.cluster.target_name() == target)
}

/// Prints each built-in target with its program, or with the command that installs it, and its suites.
/// With a name, prints the definition of that target instead.
pub(crate) fn targets(arguments: &TargetsArguments) -> Result<u8, Failure> {
    if let Some(target) =
        BUILT_IN.iter().find(|target| arguments.name.as_deref() == Some(target.name))
    {
        say(target.text.trim_end())?;
        return Ok(0);
    }
    for target in BUILT_IN {
        let program = target.description().program.unwrap_or_default();
        let state = match find_program(program.as_ref()) {
            Some(path) => path.display().to_string(),
            None => format!("not installed; {}", target.install()),
        };
        say(&format!("{:<14} {state}", target.name))?;
        for suite in OF_TARGETS.iter().filter(|suite| is_for(suite, target.name)) {
            say(&format!("{:<14} schism run {}", "", suite.name))?;
        }
    }
    say(HINT)?;
    Ok(0)
}
