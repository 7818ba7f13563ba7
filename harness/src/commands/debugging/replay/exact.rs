//! `schism replay --exact`: deterministically replays a run that was recorded in QEMU, and checks its history.

use std::path::Path;

use clap::Args;
use results::{Bundle, RunDirectory, shell_word};
use store_cli::Failure;
use vm::Recording;

use crate::options::single_run::{check_run, create_run_dir};
use crate::options::{CheckerOptions, read_plan};
use crate::output::{Reporter, Terminal, print_run_header, program_name, runs_flag};

#[derive(Debug, Args)]
#[command(next_help_heading = "Exact replay")]
pub(super) struct ExactArguments {
    /// Replay a recording, and verify its history and logs
    #[arg(long, conflicts_with_all = ["record", "times", "seeds", "time_limit", "pcap", "network_mode"])]
    pub(super) exact: bool,
    /// Stop before an operation, and wait for gdb
    #[arg(long, requires = "exact")]
    gdb: bool,
    /// That operation's history line [default: the counterexample's last]
    #[arg(long, value_name = "LINE", requires = "gdb")]
    at: Option<usize>,
    /// The node to debug [default: the operation's]
    #[arg(long, requires = "gdb")]
    node: Option<String>,
}

/// Replays the recording in the run directory `original`, and writes a new run directory below `runs`.
pub(super) fn replay_exactly(
    original: &Path,
    runs: &Path,
    arguments: &ExactArguments,
    checkers: CheckerOptions,
    reporter: &mut Reporter,
) -> Result<u8, Failure> {
    let recording = Recording::open(original).map_err(Failure::usage)?;
    recording.check_qemu().map_err(Failure::usage)?;
    let find_stop = || recording.stop_point(arguments.at, arguments.node.as_deref());
    let gdb_stop = arguments.gdb.then(find_stop).transpose().map_err(Failure::usage)?;
    // The recorded plan may name files that exist only on the original machine. If the run was unpacked from a *bundle*
    // (an archive for sharing a run), fall back to the bundle's portable copy of the plan.
    let run = RunDirectory::open(original).map_err(Failure::usage)?;
    let plan = match read_plan(recording.plan().map_err(Failure::usage)?) {
        Err(_) if Bundle::root_of(&run).is_some() => read_plan(&Bundle::plan_of(&run)),
        plan => plan,
    }?;
    // Replays get their own subdirectory, so that the suite's `latest` link still points to the recording.
    let directory = create_run_dir(&plan, &runs.join("exact"), reporter)?;
    let source = shell_word(recording.run());
    let options = runs_flag(runs) + &checkers.flags();
    let repro = format!("{} replay --exact {source}{options}", program_name());
    print_run_header(&plan, &directory, &repro);
    let outcome = batch::recording::replay(&recording, &directory, gdb_stop, &Terminal);
    let code = check_run(&plan, &directory, &outcome, &repro, checkers, /* progress */ None);
    reporter.add_run(directory.path(), &original.to_string_lossy());
    code
}
