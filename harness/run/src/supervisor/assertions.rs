//! Records the Antithesis assertions of a run, and turns those about coverage into marks.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;
use checker::{Gap, Reason, notes};
use itertools::Itertools as _;
use results::marks::{Hits, Marks};
use workloads::antithesis::Assertions;

use crate::clients::Clients;
use crate::history::recorder::Recorder;

/// Records the assertions of `nodes` and `clients`, and returns their coverage marks.
pub(crate) fn record(
    recorder: &Recorder,
    nodes: &BTreeMap<String, Assertions>,
    clients: &Clients,
) -> Result<Marks> {
    let of_clients = clients.workloads.iter().filter_map(|it| Some(it.hooks()?.assertions()));
    let of_clients: Vec<_> = of_clients.filter(|it| !it.is_empty()).collect();
    let mut all = Assertions::default();
    let sources = nodes.iter().map(|(node, it)| (&**node, it));
    for (source, assertions) in sources.chain(of_clients.iter().map(|it| ("a client", it))) {
        recorder.note(&note(source, assertions))?;
        all.merge(assertions.clone());
    }
    gaps(nodes, &of_clients, &all).into_iter().try_for_each(|it| recorder.gap(it))?;
    let marks = all.iter().filter(|(_, it)| it.is_coverage).map(|(message, it)| {
        (message.to_owned(), Hits { about: "an Antithesis assertion".to_owned(), hits: it.passes })
    });
    Ok(marks.collect())
}

/// Returns the gaps for the assertions that never held. `all` has those of `nodes` and `clients`.
///
/// A test command asks for each of its `always` assertions. An instrumented server declares those of its whole code,
/// which no single run reaches, so only a node without any evaluated one is untested.
fn gaps(
    nodes: &BTreeMap<String, Assertions>,
    clients: &[Assertions],
    all: &Assertions,
) -> Vec<Gap> {
    fn required(assertions: &Assertions) -> BTreeSet<&str> {
        let required = assertions.iter().filter(|(_, it)| it.must_be_evaluated);
        required.map(|(message, _)| message).collect()
    }
    let list = |messages: &BTreeSet<&str>| messages.iter().map(|it| format!("{it:?}")).join(", ");
    let unevaluated = all.iter().filter(|(_, it)| {
        (it.must_be_evaluated || it.is_coverage) && it.passes == 0 && it.violation.is_none()
    });
    let unevaluated: BTreeSet<&str> = unevaluated.map(|(message, _)| message).collect();
    let mut unmet = &clients.iter().flat_map(required).collect::<BTreeSet<_>>() & &unevaluated;
    let mut gaps = Vec::new();
    if !unmet.is_empty() {
        let detail = format!("assertions of a client were never evaluated: {}", list(&unmet));
        gaps.push(Reason::AssertionNotEvaluated.because(detail).into());
    }
    for (node, assertions) in nodes {
        let own = required(assertions);
        if !own.is_empty() && own.is_subset(&unevaluated) {
            let detail = format!("no `always` assertion of {node} was evaluated: {}", list(&own));
            gaps.push(Reason::AssertionNotEvaluated.because(detail).on(node).into());
            unmet.extend(own);
        }
    }
    let others = list(&(&unevaluated - &unmet));
    if !others.is_empty() {
        gaps.push(Gap::scope(format!("assertions that were never evaluated as true: {others}")));
    }
    gaps
}

/// Returns the note on the assertions inside `node`.
pub fn note(node: &str, assertions: &Assertions) -> notes::Assertions {
    let passed = assertions.iter().filter(|(_, it)| !it.is_coverage && it.passes > 0).count();
    let failed = assertions
        .iter()
        .filter_map(|(message, it)| Some((message.to_owned(), it.violation.clone()?)));
    notes::Assertions { node: node.to_owned(), passed: passed as u64, failed: failed.collect() }
}

#[cfg(test)]
mod tests {
    use checker::GapKind::{Scope, UnmetDemand};

    use super::*;

    /// Returns `always` assertions that have passed so many times.
    fn always(passes: &[(&str, u64)]) -> Assertions {
        let entry = |(message, passes): &(&str, u64)| {
            let fields = serde_json::json!({ "is_coverage": false, "must_be_evaluated": true, "passes": passes });
            ((*message).to_owned(), fields)
        };
        serde_json::from_value(serde_json::Value::Object(passes.iter().map(entry).collect()))
            .unwrap()
    }

    #[test]
    fn a_client_must_evaluate_each_of_its_assertions_and_a_node_one() {
        for (node, client, expected) in [
            (&[("a", 1)][..], &[("b", 1)][..], &[][..]),
            (&[("a", 1), ("b", 0)], &[], &[Scope]),
            (&[("a", 0), ("b", 0)], &[("c", 1)], &[UnmetDemand]),
            (&[("a", 0)], &[("a", 1)], &[]),
            (&[], &[("a", 1), ("b", 0)], &[UnmetDemand]),
        ] {
            let mut all = always(node);
            all.merge(always(client));
            let gaps = gaps(&[("n1".to_owned(), always(node))].into(), &[always(client)], &all);
            assert_eq!(gaps.iter().map(Gap::kind).collect_vec(), expected, "{gaps:?}");
        }
    }
}
