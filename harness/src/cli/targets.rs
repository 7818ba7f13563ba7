//! `schism targets`: lists the servers that schism can start, says which are installed, or prints one.

use super::{Failure, say};
use crate::cluster::skew::find_program;
use crate::plan::suite::{Embedded, OF_TARGETS, Suite};
use crate::plan::targets::{READY_MADE, Target};

const HINT: &str = "\n`schism targets NAME` prints a definition.\n\
    Any other server: docs/targets.md says how a suite starts it, and how clients speak to it.";

#[derive(Debug, clap::Args)]
pub(crate) struct TargetsArguments {
    /// Print this target's definition, to copy into `cluster.target` of a suite
    #[arg(value_parser = READY_MADE.map(|made| made.name))]
    name: Option<String>,
}

/// Whether a suite tests the servers of this target.
fn is_for(suite: &Embedded, target: &str) -> bool {
    let suite = Suite::parse(suite.name, suite.text).ok();
    suite.and_then(|suite| suite.cluster.definition()).is_some_and(|it| it.name == target)
}

/// Prints each ready-made target with its program, or with the command that installs it, and its suites.
/// With a name, prints the definition of that target instead.
pub(crate) fn targets(arguments: &TargetsArguments) -> Result<u8, Failure> {
    if let Some(made) = READY_MADE.iter().find(|made| arguments.name.as_deref() == Some(made.name))
    {
        say(made.text.trim_end())?;
        return Ok(0);
    }
    for made in READY_MADE {
        let target = Target::Named(made.name.to_owned()).resolve().ok().flatten();
        let program = target.and_then(|target| target.program().map(str::to_owned));
        let program = program.unwrap_or_default();
        let state = match find_program(program.as_ref()) {
            Some(path) => path.display().to_string(),
            None => format!("not installed; Debian: apt-get install {}", made.package),
        };
        say(&format!("{:<14} {state}", made.name))?;
        for suite in OF_TARGETS.iter().filter(|suite| is_for(suite, made.name)) {
            say(&format!("{:<14} schism run {}", "", suite.name))?;
        }
    }
    say(HINT)?;
    Ok(0)
}
