//! `--waive`. A *gap* is something that a test could not decide, such as a fault that never took effect. It makes the
//! verdict unknown, unless the user accepts it with a *waiver* that gives a reason.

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
    /// Formats the `--waive` flags, each with a leading space, for the command that reproduces a run.
    pub(crate) fn flags(&self) -> String {
        let format_flag = |Waiver { gap, nodes, reason, .. }: &Waiver| {
            let nodes =
                if nodes.is_empty() { String::new() } else { format!("@{}", nodes.join(",")) };
            format!(" --waive {}", results::shell_word(format!("{gap}{nodes}={reason}")))
        };
        self.waivers.iter().map(format_flag).collect()
    }
}

/// Fails before the test runs if one of `gaps`, which are known in advance, has no waiver: the test could never pass.
pub(crate) fn ensure_gaps_waived(
    gaps: impl IntoIterator<Item = Undecided>,
    waivers: &[Waiver],
) -> Result<(), Failure> {
    let undecided =
        Ruling::of(/* is_violated */ false, gaps.into_iter().map(Gap::from), waivers).undecided;
    if undecided.is_empty() {
        return Ok(());
    }
    // The advice on how to close or waive each gap shows waivers as the option `--waive`, not as a suite key.
    let remedies = results::gaps::remedies(&undecided, WaiverSyntax::Option).join("\n");
    bail_usage!("this cannot pass: {}\n{remedies}", undecided.iter().join("; "))
}
