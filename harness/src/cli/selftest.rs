//! `schism selftest`: checks that planted bugs are found, and that runs without them are valid.

use std::path::PathBuf;
use std::time::{Duration, Instant};

use checker::Verdict;
use clap::Args;
use store::Bug;

use super::execution::{Execution, conclude, duration_or_seconds};
use super::{Failure, print_error, say};
use crate::cluster::tier::Tier;
use crate::trials::home;
use crate::trials::selftest::{Selftest, table};

const EXAMPLES: &str = "\
For each bug and seed, the suite of the bug is run until the expected checker reports a violation.
The same suite without the bug (the control run) is run once, and must be valid. Runs that end as
expected are removed.

Examples:
  schism selftest --seeds 1                  every bug with one seed, in some minutes
  schism selftest ack-one-short --seeds 20

Exit codes: 0 every bug was found and every control run was valid, 1 a bug was missed or a control
run was invalid, 2 a control run was unknown or the time limit was reached, 255 the harness failed.";

/// Arguments of `schism selftest`
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES, mut_arg("jobs", |it| it.default_value("2")))]
#[command(mut_arg("seeds", |it| it.default_value("20")))]
pub(crate) struct SelftestArguments {
    /// Test only these bugs (see `schism bugs`); if omitted, all
    bugs: Vec<Bug>,
    #[command(flatten)]
    execution: Execution,
    /// First seed, if --seeds is a count [default: 1]
    #[arg(long, value_name = "SEED")]
    first_seed: Option<u64>,
    /// Time to search for a bug with one seed; a number alone is seconds
    #[arg(long, visible_alias = "patience", value_name = "DURATION", default_value = "1m", value_parser = duration_or_seconds)]
    timeout: Duration,
    /// Directory for runs that do not end as expected
    #[arg(long, value_name = "DIR", default_value = "runs/selftest")]
    runs: PathBuf,
    /// How nodes are isolated: network namespaces or userspace relays
    #[arg(
        long = "network-mode",
        visible_alias = "tier",
        value_name = "MODE",
        value_enum,
        default_value_t
    )]
    tier: Tier,
}

/// Runs the selected bugs with their healthy twins, and prints the table.
pub(crate) fn selftest(arguments: &SelftestArguments) -> Result<u8, Failure> {
    super::bugs::check_available(true)?;
    let begun = Instant::now();
    let is_asked = |bug: &Bug| arguments.bugs.is_empty() || arguments.bugs.contains(bug);
    let asked = Selftest {
        bugs: Bug::ALL.iter().copied().filter(is_asked).collect(),
        seeds: arguments.execution.seeds_from(arguments.first_seed)?,
        timeout: arguments.timeout,
        runs: home(&arguments.runs),
        executor: arguments.execution.executor(arguments.tier)?,
    };
    let (rows, result) = asked.execute(print_error);
    say(&table(&rows))?;
    let verdict = Verdict::worst(rows.iter().map(crate::trials::selftest::Row::verdict));
    let kept = if verdict == Verdict::Valid || rows.is_empty() {
        String::new()
    } else {
        format!("; unexpected runs are in {}", asked.runs.display())
    };
    print_error(&format!("\n{} bugs in {:.0?}{kept}", rows.len(), begun.elapsed()));
    conclude(verdict, result)
}
