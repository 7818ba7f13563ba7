//! The kinds of anomalies, and the names that are derived from them.
//!
//! The name of a dependency cycle may add a client order and a shape to its kind: `G2-item-realtime (write skew)`.
//! Session guarantees that are violated only together are joined: `read your writes + monotonic reads`.

mod table;

pub use self::table::AnomalyKind;

/// The kinds of dependency cycles, each with a shape that follows the client order.
const CYCLES: [(AnomalyKind, &str); 9] = [
    (AnomalyKind::G0, ""),
    (AnomalyKind::G1c, ""),
    (AnomalyKind::GSingle, ""),
    (AnomalyKind::GNonadjacent, ""),
    (AnomalyKind::GNonadjacent, " (long fork)"),
    (AnomalyKind::G2Item, ""),
    (AnomalyKind::G2Item, " (write skew)"),
    (AnomalyKind::G2, ""),
    (AnomalyKind::G2, " (predicate write skew)"),
];
const CLIENT_ORDERS: [&str; 3] = ["", "-process", "-realtime"];

impl AnomalyKind {
    /// Returns the kind with this name, or `None` for the anomaly of a custom checker.
    pub fn from_name(name: &str) -> Option<AnomalyKind> {
        if name.contains(" + ") {
            let is_built_in = name.split(" + ").all(|it| AnomalyKind::from_name(it).is_some());
            return is_built_in.then_some(AnomalyKind::CyclicVersionOrder);
        }
        let plain = AnomalyKind::ALL.iter().copied().find(|it| it.name() == name);
        plain.or_else(|| cycles().find(|(_, it)| it == name).map(|(kind, _)| kind))
    }

    /// Returns every name that reports show, apart from combinations of session guarantees.
    pub fn names() -> Vec<String> {
        let mut names: Vec<_> = AnomalyKind::ALL.iter().map(|it| it.name().to_owned()).collect();
        names.extend(cycles().filter(|(kind, name)| name != kind.name()).map(|(_, name)| name));
        names
    }

    /// Whether any bug can cause it. Snapshots and known failures then identify the bug by its message.
    pub fn is_generic(self) -> bool {
        use AnomalyKind::{FailedAssertion, FailedRecovery, FailedTestCommand, NodeCrash};
        matches!(self, NodeCrash | FailedAssertion | FailedTestCommand | FailedRecovery)
    }
}

fn cycles() -> impl Iterator<Item = (AnomalyKind, String)> {
    CYCLES.into_iter().flat_map(|(kind, shape)| {
        CLIENT_ORDERS.map(|order| (kind, format!("{}{order}{shape}", kind.name())))
    })
}
