//! The option that waives a gap.

use checker::{Gap, Ruling, Undecided, Waiver, WaiverSyntax};
use clap::Args;
use itertools::Itertools as _;
use store_cli::{Failure, bail_usage};

#[derive(Clone, Debug, Default, PartialEq, Args)]
pub(crate) struct WaiveOption {
    /// Accept a gap that would make the result unknown, and say why; repeatable
    #[arg(long = "waive", value_name = "GAP=REASON", help_heading = "Result")]
    pub(crate) waivers: Vec<Waiver>,
}

impl WaiveOption {
    /// Returns the options for the command that repeats a run, each after a space.
    pub(crate) fn words(&self) -> String {
        let option = |Waiver { gap, nodes, reason, .. }: &Waiver| {
            let nodes =
                if nodes.is_empty() { String::new() } else { format!("@{}", nodes.join(",")) };
            format!(" --waive {}", results::shell_word(format!("{gap}{nodes}={reason}")))
        };
        self.waivers.iter().map(option).collect()
    }
}

/// Refuses a command whose `gaps` are known before it runs, unless `waivers` accept them.
pub(crate) fn refuse_known_gaps(
    gaps: impl IntoIterator<Item = Undecided>,
    waivers: &[Waiver],
) -> Result<(), Failure> {
    let undecided = Ruling::of(false, gaps.into_iter().map(Gap::from), waivers).undecided;
    if undecided.is_empty() {
        return Ok(());
    }
    let remedies = results::gaps::remedies(&undecided, WaiverSyntax::Option).join("\n");
    bail_usage!("this cannot pass: {}\n{remedies}", undecided.iter().join("; "))
}
