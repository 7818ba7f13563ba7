//! The faults of a run as all reports show them: their times, colours and evidence.

pub(crate) mod evidence;
mod evidence_phrases;
pub(crate) mod windows;

/// Returns the CSS class for the colour of a kind of fault: network, kills, pauses, disks or other.
pub(crate) fn kind_class(kind: &str) -> &'static str {
    match kind {
        "partition" | "client-partition" | "port-partition" | "impair" | "hold" | "reset" => {
            "partition"
        }
        "kill" | "restart" | "crash-loop" | "slow-start" | "power-loss" => "kill",
        "pause" => "pause",
        "wipe" | "foreign-disk" | "leftover-node" | "rollback" | "corruption" | "disk"
        | "replace" | "lose-datacentre" => "wipe",
        _ => "other",
    }
}
