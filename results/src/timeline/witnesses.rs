//! The anomalies that a timeline lists, and the part that operations play in them. Their order and the names of their
//! operations are those of `report.html`.

use std::collections::BTreeMap;

use checker::{FaultWindow, Finding, Operation};

use crate::counterexample::anomalies::{ON_A_PAGE, Selection};
use crate::counterexample::witness::Layout;
use crate::text::wording;

/// The part of an operation in the first anomaly that has it in its witness.
pub(super) struct Role {
    /// Its name there, such as `W1`; empty if it has none, or the anomaly is not listed.
    pub(super) name: String,
    /// A line for the details of the operation, which names the anomaly.
    pub(super) anomaly: String,
}

/// The role of each operation of a witness, by [`Operation::invoked`].
pub(super) type Roles = BTreeMap<usize, Role>;

/// An anomaly that the page lists.
pub(super) struct Listed<'f> {
    pub(super) title: String,
    pub(super) key: Option<&'f str>,
    /// The operations of its witness, each with its name.
    pub(super) operations: Vec<(&'f str, &'f Operation)>,
}

/// The anomalies of a run.
pub(super) struct Witnesses<'f> {
    pub(super) listed: Vec<Listed<'f>>,
    /// A sentence that counts those that are not listed; empty if there are none.
    pub(super) more: String,
    pub(super) roles: Roles,
}

impl<'f> Witnesses<'f> {
    pub(super) fn of(findings: &'f [Finding], faults: &[FaultWindow]) -> Witnesses<'f> {
        let Selection { shown, more } = Selection::of(findings, faults, ON_A_PAGE);
        let listed = shown.iter().map(|found| {
            let rows = Layout::of(found.anomaly).rows.into_iter();
            Listed {
                title: wording::anomaly(found.anomaly),
                key: found.anomaly.key.as_deref(),
                operations: rows.map(|row| (row.name, row.operation)).collect(),
            }
        });
        let listed: Vec<Listed<'f>> = listed.collect();
        let roles = roles(&listed, findings);
        Witnesses { listed, more: wording::more_anomalies(&more, "findings.json"), roles }
    }
}

fn roles(listed: &[Listed<'_>], findings: &[Finding]) -> Roles {
    let mut roles = Roles::new();
    for Listed { title, operations, .. } in listed {
        for (name, operation) in operations {
            let part = if name.is_empty() { "part" } else { name };
            let role =
                || Role { name: (*name).to_owned(), anomaly: format!("{part} of the {title}") };
            roles.entry(operation.invoked).or_insert_with(role);
        }
    }
    for anomaly in findings.iter().flat_map(|finding| &finding.anomalies) {
        let part = format!("part of the {}", wording::anomaly(anomaly));
        for operation in &anomaly.witness {
            let role = || Role { name: String::new(), anomaly: part.clone() };
            roles.entry(operation.invoked).or_insert_with(role);
        }
    }
    roles
}
