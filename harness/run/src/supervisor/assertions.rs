//! Records the assertions that nodes and clients report through the SDK of the Antithesis test platform. An `always`
//! assertion must hold whenever it is evaluated. A coverage assertion, such as `sometimes`, only shows that the run
//! reached some state. Each coverage assertion becomes a *mark*: a named hit count.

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
    let client_assertions =
        clients.workloads.iter().filter_map(|workload| Some(workload.hooks()?.assertions()));
    let client_assertions: Vec<_> = client_assertions.filter(|it| !it.is_empty()).collect();
    let mut all = Assertions::default();
    let sources = nodes.iter().map(|(node, reported)| (&**node, reported));
    for (source, assertions) in sources.chain(client_assertions.iter().map(|it| ("a client", it))) {
        recorder.record_note(&summary_note(source, assertions))?;
        all.merge(assertions.clone());
    }
    let gaps = unevaluated_gaps(nodes, &client_assertions, &all);
    gaps.into_iter().try_for_each(|gap| recorder.record_gap(gap))?;
    let marks = all.iter().filter(|(_, assertion)| assertion.is_coverage).map(|(message, it)| {
        (message.to_owned(), Hits { about: "an Antithesis assertion".to_owned(), hits: it.passes })
    });
    Ok(marks.collect())
}

/// Returns a *gap* (a record of something that the run did not test) for assertions that were never evaluated.
///
/// The verdict is Unknown if a client has an `always` assertion that was never evaluated. A server has assertions in
/// code that no single run reaches, so one evaluated assertion per node suffices. The other unevaluated assertions go
/// into a `Gap::scope`, which is reported but does not change the verdict.
fn unevaluated_gaps(
    nodes: &BTreeMap<String, Assertions>,
    clients: &[Assertions],
    merged: &Assertions,
) -> Vec<Gap> {
    fn required(assertions: &Assertions) -> BTreeSet<&str> {
        let required = assertions.iter().filter(|(_, assertion)| assertion.must_be_evaluated);
        required.map(|(message, _)| message).collect()
    }
    let list = |messages: &BTreeSet<&str>| messages.iter().map(|it| format!("{it:?}")).join(", ");
    let unevaluated = merged.iter().filter(|(_, it)| {
        (it.must_be_evaluated || it.is_coverage) && it.passes == 0 && it.violation.is_none()
    });
    let unevaluated: BTreeSet<&str> = unevaluated.map(|(message, _)| message).collect();
    let mut required_unevaluated =
        &clients.iter().flat_map(required).collect::<BTreeSet<_>>() & &unevaluated;
    let mut gaps = Vec::new();
    if !required_unevaluated.is_empty() {
        let detail =
            format!("assertions of a client were never evaluated: {}", list(&required_unevaluated));
        gaps.push(Reason::AssertionNotEvaluated.because(detail).into());
    }
    for (node, assertions) in nodes {
        let node_required = required(assertions);
        if !node_required.is_empty() && node_required.is_subset(&unevaluated) {
            let detail =
                format!("no `always` assertion of {node} was evaluated: {}", list(&node_required));
            gaps.push(Reason::AssertionNotEvaluated.because(detail).on(node).into());
            required_unevaluated.extend(node_required);
        }
    }
    let others = list(&(&unevaluated - &required_unevaluated));
    if !others.is_empty() {
        gaps.push(Gap::scope(format!("assertions that were never evaluated as true: {others}")));
    }
    gaps
}

/// Returns the history event that counts the passed assertions of `node`, and lists its failed ones.
pub fn summary_note(node: &str, assertions: &Assertions) -> notes::Assertions {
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

    /// Returns `always` assertions from pairs of a message and its number of passes.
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
            let nodes = BTreeMap::from([("n1".to_owned(), always(node))]);
            let gaps = unevaluated_gaps(&nodes, &[always(client)], &all);
            assert_eq!(gaps.iter().map(Gap::kind).collect_vec(), expected, "{gaps:?}");
        }
    }
}
