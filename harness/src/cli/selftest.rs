//! `schism selftest`: checks that planted bugs are found, and that runs without them are valid.

use std::path::PathBuf;
use std::time::{Duration, Instant};

use checker::Verdict;
use clap::Args;
use store::Bug;

use super::{Failure, exit_code, print_error, say};
use crate::cluster::tier::Tier;
use crate::trials::home;
use crate::trials::selftest::{Selftest, table};

const EXAMPLES: &str = "\
For each bug and seed, the suite of the bug is run until the expected checker reports a violation.
The same suite without the bug (its healthy twin) is run once, and must be valid. Runs that end as
expected are removed.

Examples:
  schism selftest --seeds 1                  every bug with one seed, in some minutes
  schism selftest ack-one-short --seeds 20

Exit codes: 0 every bug was found and every healthy twin was valid, 1 a bug was missed or a twin was
invalid, 2 a twin was unknown, 255 the harness failed.";

/// Arguments of `schism selftest`
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct SelftestArguments {
    /// Test only these bugs (see `schism bugs`); if omitted, all
    bugs: Vec<Bug>,
    /// Number of seeds for each bug
    #[arg(long, value_name = "COUNT", default_value_t = 20, value_parser = clap::value_parser!(u64).range(1..))]
    seeds: u64,
    /// First seed
    #[arg(long, value_name = "SEED", default_value_t = 1)]
    first_seed: u64,
    /// Seconds to search for a bug with one seed
    #[arg(long, value_name = "SECONDS", default_value_t = 60)]
    patience: u64,
    /// Runs at the same time; too many delay the nodes, which can make a healthy twin unknown
    #[arg(long, value_name = "COUNT", default_value_t = 2, value_parser = clap::value_parser!(u8).range(1..))]
    jobs: u8,
    /// Directory for runs that do not end as expected
    #[arg(long, value_name = "DIR", default_value = "runs/selftest")]
    runs: PathBuf,
    /// How nodes are isolated: network namespaces or userspace relays
    #[arg(long, value_enum, default_value_t)]
    tier: Tier,
}

/// Runs the selected bugs with their healthy twins, and prints the table.
pub(crate) fn selftest(arguments: &SelftestArguments) -> Result<u8, Failure> {
    let begun = Instant::now();
    let first = arguments.first_seed;
    let is_asked = |bug: &Bug| arguments.bugs.is_empty() || arguments.bugs.contains(bug);
    let asked = Selftest {
        bugs: Bug::ALL.iter().copied().filter(is_asked).collect(),
        seeds: first..=first.saturating_add(arguments.seeds - 1),
        patience: Duration::from_secs(arguments.patience),
        jobs: arguments.jobs.into(),
        runs: home(&arguments.runs),
        words: arguments.tier.words().split_whitespace().map(str::to_owned).collect(),
    };
    let rows = asked.carry_out(print_error).map_err(Failure::harness)?;
    say(&table(&rows))?;
    let verdict = Verdict::worst(rows.iter().map(crate::trials::selftest::Row::verdict));
    let kept = match verdict {
        Verdict::Valid => String::new(),
        _ => format!("; unexpected runs are in {}", asked.runs.display()),
    };
    print_error(&format!("\n{} bugs in {:.0?}{kept}", rows.len(), begun.elapsed()));
    Ok(exit_code(verdict))
}
