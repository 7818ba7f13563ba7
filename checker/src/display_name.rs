//! Maps stable identifiers to the standard terms that human-readable reports show.
//!
//! JSON, CSV, URLs and the names and types of JUnit cases keep the identifier.

use crate::AnomalyKind;
pub use crate::histories::objects::{Effect, object_effect, object_operation};
pub use crate::histories::prose::{group_digits, pluralize};

/// Returns the display name of an anomaly.
pub fn anomaly(identifier: &str) -> &str {
    let kind = AnomalyKind::from_name(identifier).filter(|it| it.id() == identifier);
    kind.map_or(identifier, |it| it.name())
}

/// Returns the display name of a kind of fault.
pub fn fault(identifier: &str) -> &str {
    match identifier {
        "storm" => "crash-loop",
        "damage" => "corruption",
        other => other,
    }
}

/// Returns the display name of a fault of a sweep.
pub fn sweep_fault(identifier: &str) -> &str {
    match identifier {
        "calm" => "none",
        "power" => "power-loss",
        "cut" => "partition",
        other => fault(other),
    }
}

/// Returns the display name of an option that an exploration can choose.
pub fn explored_option(identifier: &str) -> &str {
    match identifier {
        "cut in two" => "two-way partition",
        "uneven cut" => "asymmetric partition",
        "all links cut" => "all nodes isolated",
        "wrong clock" => "clock skew",
        "damaged table" => "corrupted SSTable",
        other => other,
    }
}
