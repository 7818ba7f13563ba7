//! The option that waives a gap.

use checker::Waiver;
use clap::Args;

#[derive(Clone, Debug, Default, PartialEq, Args)]
pub(crate) struct WaiveOption {
    /// Accept a gap that would make the result unknown, and say why; repeatable
    #[arg(long = "waive", value_name = "GAP=REASON", help_heading = "Result")]
    pub(crate) waivers: Vec<Waiver>,
}
