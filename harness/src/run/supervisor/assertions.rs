//! Records the Antithesis assertions of a run, and turns those about coverage into marks.

use std::collections::BTreeMap;

use anyhow::Result;
use checker::notes;
use itertools::Itertools as _;
use results::marks::{Hits, Marks};
use workloads::antithesis::Assertions;

use crate::run::clients::Clients;
use crate::run::history::recorder::Recorder;

/// Records the assertions of `nodes` and `clients`, and returns their coverage marks.
pub(crate) fn record(
    recorder: &Recorder,
    nodes: BTreeMap<String, Assertions>,
    clients: &Clients,
) -> Result<Marks> {
    let mut all = Assertions::default();
    for (node, assertions) in nodes {
        recorder.note(&note(&node, &assertions))?;
        all.merge(assertions);
    }
    for workload in &clients.workloads {
        let assertions = workload.assertions();
        if !assertions.is_empty() {
            recorder.note(&note("a client", &assertions))?;
        }
        all.merge(assertions);
    }
    let unevaluated = all.iter().filter(|(_, it)| {
        (it.must_be_evaluated || it.is_coverage) && it.passes == 0 && it.violation.is_none()
    });
    let messages = unevaluated.map(|(message, _)| format!("{message:?}")).join(", ");
    if !messages.is_empty() {
        recorder.gap(checker::Gap::scope(format!(
            "assertions that were never evaluated as true: {messages}"
        )))?;
    }
    let marks = all.iter().filter(|(_, it)| it.is_coverage).map(|(message, it)| {
        (message.to_owned(), Hits { about: "an Antithesis assertion".to_owned(), hits: it.passes })
    });
    Ok(marks.collect())
}

/// Returns the note on the assertions inside `node`.
pub(crate) fn note(node: &str, assertions: &Assertions) -> notes::Assertions {
    let passed = assertions.iter().filter(|(_, it)| !it.is_coverage && it.passes > 0).count();
    let failed = assertions
        .iter()
        .filter_map(|(message, it)| Some((message.to_owned(), it.violation.clone()?)));
    notes::Assertions { node: node.to_owned(), passed: passed as u64, failed: failed.collect() }
}
