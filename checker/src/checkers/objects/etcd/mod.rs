//! Checks the responses in a report of etcd's robustness tests against a model of etcd.
//!
//! Each response names the store's revision, and so its place in the only possible linearization.
//! [`index`] sorts the report by revision, [`order`] compares that with real time, and [`replay`]
//! executes the requests on a [`store`]. Revisions that no response claims go to [`unanswered`]
//! requests.
//!
//! Source: etcd, `tests/robustness/model`, for the meaning of each request.

mod index;
mod order;
mod replay;
mod store;
mod unanswered;
mod violation;

use self::index::Index;
use self::replay::Stop;
use crate::finding::{Checker, Finding};
use crate::gaps::reason::Reason;
use crate::histories::etcd::{EtcdReport, Operation};
use crate::histories::prose::{abbreviate, count, grouped, ms};
use crate::history::History;
use crate::search::Budget;

/// Checks the guards, lists, revisions, leases and compactions of an etcd report.
pub(crate) struct EtcdModel(pub(crate) Budget);

impl Checker for EtcdModel {
    fn name(&self) -> &'static str {
        "etcd-model"
    }

    fn check(&self, history: &History) -> Finding {
        let report = history.etcd_report().expect("this checker is selected only for etcd reports");
        let requests = count(report.operations.len(), "request");
        let finding = |text: &str| Finding::new(self.name(), format!("{requests}: {text}"));
        match check_report(report, &self.0) {
            Ok(summary) => finding(&summary),
            Err(Stop::Unknown(why)) => {
                Finding::unknown(self.name(), &why.preceded_by(&format!("{requests}: ")))
            }
            Err(Stop::Invalid(violation)) => {
                finding(violation.kind.name()).with_anomalies(vec![violation.anomaly()])
            }
        }
    }
}

/// Returns the summary of a valid report.
fn check_report<'r>(report: &'r EtcdReport, budget: &Budget) -> Result<String, Stop<'r>> {
    // An unknown option may change what the correct result is, so it prevents any other verdict.
    require_none(report, |operation| {
        Some(format!("has the unsupported option {:?}", operation.input.unknown_field()?))
    })?;
    let index = Index::new(report);
    order::check(&index)?;
    let ambiguous = replay::check(&index, budget)?;
    require_none(report, unchecked_result)?;
    let revisions = index.last.abs_diff(index.first) as usize;
    let excused = format!("revisions that several unanswered requests fit: {}", grouped(ambiguous));
    if 2 * ambiguous > revisions {
        return Err(Stop::Unknown(
            Reason::TooManyIndeterminate
                .because(format!("too many {excused} of {}", grouped(revisions))),
        ));
    }
    let summary = format!("all valid from revision {} to {}", index.first, index.last);
    Ok(if ambiguous == 0 { summary } else { format!("{summary}; {excused}") })
}

fn require_none(
    report: &EtcdReport,
    find_problem: fn(&Operation) -> Option<String>,
) -> Result<(), Stop<'_>> {
    let reason = report.operations.iter().find_map(|operation| {
        let problem = abbreviate(&find_problem(operation)?);
        let client = operation.client_id;
        Some(Reason::UnsupportedOperation.because(format!(
            "the request of process {client} at {} {problem}",
            ms(operation.call)
        )))
    });
    reason.map_or(Ok(()), |reason| Err(Stop::Unknown(reason)))
}

/// Describes a part of the response that neither the replay nor the register checker reads.
fn unchecked_result(operation: &Operation) -> Option<String> {
    operation.answered()?;
    if let Some(field) = operation.output.unknown_field() {
        return Some(format!("has the unsupported result {field:?}"));
    }
    if !operation.has_matching_results() {
        return Some("does not have one result for each step".to_owned());
    }
    let needs_revision = !operation.input.guards().is_empty()
        || operation.reads().any(|(range, _)| !range.is_register_read())
        || operation.steps().iter().any(|step| step.deleted_key().is_some());
    (needs_revision && operation.revision().is_none())
        .then(|| "has no revision in its response, so its result was not checked".to_owned())
}
