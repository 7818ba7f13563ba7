//! The cycle of an anomaly, with its transactions named as the explanation names them.
//!
//! The explanation of a cycle is one paragraph that introduces the transactions, gives the reason of every edge and
//! ends with what the anomaly means. Reports show the transactions in a table and each edge on a line, so they keep
//! only the end of that paragraph.

use checker::{Anomaly, Dependency, DependencyKind, FaultWindow, Operation};

use crate::counterexample::explanation;
use crate::counterexample::witness::{self, SHOWN};
use crate::text::quantity;

/// The sentence before the edges of a cycle.
pub(crate) const INTRODUCTION: &str =
    "Each transaction must come before the next, and the last before the first:";

/// The words with which an explanation ends its argument.
const END_OF_ARGUMENT: &str = "a contradiction.";

/// A transaction of a witness.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Member<'a> {
    /// Name in the explanation, such as `T1`. Without one, the line of the invocation: `line 12`.
    pub(crate) name: String,
    /// The transaction; `None` if the witness lacks it.
    pub(crate) operation: Option<&'a Operation>,
    /// The keys of its edges.
    pub(crate) keys: Vec<&'a str>,
}

/// An edge, with the transaction at which it begins.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Edge<'a> {
    /// The earlier transaction.
    pub(crate) from: Member<'a>,
    /// The edge as a text: `T1 -rw-> T2`.
    pub(crate) arrow: String,
    /// Kind, key and reason.
    pub(crate) dependency: &'a Dependency,
}

/// A cycle of transactions.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Cycle<'a> {
    /// The edges in order. Never empty.
    pub(crate) edges: Vec<Edge<'a>>,
    /// The transactions of the witness that are not on the cycle, by invocation.
    pub(crate) supporting: Vec<Member<'a>>,
}

impl<'a> Cycle<'a> {
    /// Returns the cycle of `anomaly`, or `None` if it has none.
    pub(crate) fn of(anomaly: &'a Anomaly) -> Option<Cycle<'a>> {
        if anomaly.cycle.is_empty() {
            return None;
        }
        let named = witness::named(anomaly);
        let member = |invoked: usize| {
            let found = named.iter().find(|(_, operation)| operation.invoked == invoked);
            let is_name = |name: &&str| !name.is_empty() && name.chars().all(char::is_alphanumeric);
            let name = found.map(|(name, _)| *name).filter(is_name);
            Member {
                name: name.map_or_else(|| format!("line {}", invoked + 1), str::to_owned),
                operation: found.map(|(_, operation)| *operation),
                keys: witness::keys(anomaly, invoked),
            }
        };
        let edge = |dependency: &'a Dependency| {
            let (from, to) = (member(dependency.from), member(dependency.to));
            let arrow = format!("{} -{}-> {}", from.name, dependency.kind.name(), to.name);
            Edge { from, arrow, dependency }
        };
        let all = named.iter().map(|(_, operation)| operation.invoked);
        let outside = all.filter(|invoked| anomaly.cycle.iter().all(|edge| edge.from != *invoked));
        Some(Cycle {
            edges: anomaly.cycle.iter().map(edge).collect(),
            supporting: outside.map(member).collect(),
        })
    }

    /// Returns the edges that a report lists.
    pub(crate) fn listed(&self) -> &[Edge<'a>] {
        &self.edges[..self.edges.len().min(SHOWN)]
    }

    /// Counts the edges that are not listed: `… and 6 edges more, in findings.json`. Returns `None` if all are.
    pub(crate) fn left_out(&self, place: &str) -> Option<String> {
        let more = (self.edges.len() - self.listed().len()) as u64;
        (more > 0).then(|| format!("… and {} more, in {place}", quantity::counted(more, "edge")))
    }

    /// Whether the cycle depends on the order in real time.
    pub(crate) fn has_real_time_edge(&self) -> bool {
        self.edges.iter().any(|edge| edge.dependency.kind == DependencyKind::RealTime)
    }
}

/// Returns what follows the argument in the explanation of a cycle: what the anomaly means, and the faults in force.
/// That may be empty. An explanation of another form is returned whole.
pub(crate) fn conclusion(anomaly: &Anomaly, faults: &[FaultWindow]) -> String {
    let argument =
        anomaly.because.rfind(END_OF_ARGUMENT).map_or(0, |at| at + END_OF_ARGUMENT.len());
    explanation::because(anomaly, faults)[argument..].trim_start().to_owned()
}
