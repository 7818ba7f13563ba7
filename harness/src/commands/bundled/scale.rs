//! `schism scale`: an autoscaler that adds and removes nodes of the bundled store, following a policy file.

use std::path::PathBuf;

use bundled::scale::{PolicyFile, ScaleController, is_decision_log};
use clap::Args;
use run::pipeline::run_until_signal;
use run::progress::signals::Interrupted;
use store_cli::{AccessArguments, Failure, OutputGuard};

use crate::output::print_text;

const AFTER_HELP: &str = "\
The policy is a YAML file (docs/store/scaling.md has every key):

  cluster: [127.0.0.1:7000]                    # where clients reach some members
  scale:
    min: 3
    max: 5
    operations: { grow: 2000, shrink: 800 }    # per second and member, on average
    p99: { grow: 50ms, shrink: 10ms }
    for: 1m                                    # how long a threshold must be crossed
    pause: 5m                                  # cooldown after a change
  nodes: { n4: 127.0.0.1:7030, n5: 127.0.0.1:7040 }   # the nodes that it adds and removes
  target:
    files:
      node.yaml: |                             # the configuration of such a node
        cluster: shop
        node: {{node}}
        …

It runs until Ctrl-C. The nodes that it has started keep running.

Examples:
  schism scale policy.yaml --dry-run           print what it would do, and change nothing
  schism scale policy.yaml --log scale.jsonl

Exit codes: 0 ended by a signal, 254 the policy is invalid, 255 no member was reached at the start.";

/// Arguments of `schism scale`
#[derive(Debug, Args)]
#[command(after_help = AFTER_HELP)]
pub(crate) struct ScaleArguments {
    /// The policy: a YAML file
    #[arg(value_name = "POLICY.yaml")]
    policy: PathBuf,
    /// Decide and log, but change nothing
    #[arg(long)]
    dry_run: bool,
    /// File to which each decision is appended as a line of JSON; by default `decisions.jsonl` in the directory of the
    /// nodes
    #[arg(long, value_name = "FILE")]
    log: Option<PathBuf>,
    #[command(flatten)]
    access: AccessArguments,
}

pub(crate) fn scale(arguments: &ScaleArguments) -> Result<u8, Failure> {
    let policy = PolicyFile::read(&arguments.policy).map_err(Failure::usage)?;
    let log = arguments.log.clone().unwrap_or_else(|| policy.directory.join("decisions.jsonl"));
    // Refuse a `--log` that would damage the policy, a credentials file, or any existing file but a log of decisions.
    let guard = OutputGuard::new(arguments.access.files().chain([&arguments.policy]));
    let is_log = || is_decision_log(&log);
    guard.check_overwrite("--log", &log, "a log of decisions", is_log).map_err(Failure::usage)?;
    let options = arguments.access.options().map_err(Failure::usage)?;
    let print = |text: &str| print_text(text).map_err(|failure| failure.error);
    let mut controller = ScaleController::new(policy, options, &log, print, arguments.dry_run)
        .map_err(Failure::usage)?;
    let result = run_until_signal(async { controller.run().await.map(|never| match never {}) });
    match result {
        Err(error) if error.is::<Interrupted>() => {
            print_text("stopped; all nodes keep running").map(|()| 0)
        }
        result => result.map_err(Failure::harness),
    }
}
