//! Version 2 of snapshots: findings as text that a reviewer can read in a diff.
//!
//! ```text
//! schism snapshot 2
//! verdict: invalid
//!
//! linearizability: invalid
//!   stale read of k1
//!     1-2  p1  write k1 v1 -> ok
//!     3-4  p2  read k1 -> nil
//! ```
//!
//! Names start anew in each counterexample, and counterexamples are sorted by their text. So a new anomaly adds
//! lines to a snapshot, and changes no others.

mod counterexample;
mod layout;
mod names;
pub(crate) mod normalized;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use checker::{Finding, Verdict};
use itertools::Itertools as _;

use crate::known::KnownOutcome;
use crate::known::recheck::STOP_EARLY;
use crate::printable::one_line;
use crate::snapshot::normalized::{is_passed_self_check, qualified_name};

const HEADER: &str = "schism snapshot 2";

/// Findings in version 2 of the form for snapshot tests. Pass it to `insta::assert_snapshot!`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Snapshot {
    lines: Vec<String>,
}

impl Snapshot {
    /// Returns each checker's verdict, and each anomaly with its counterexample. It is stable for a recorded history.
    pub fn full(findings: &[Finding]) -> Snapshot {
        let mut lines =
            vec![HEADER.to_owned(), format!("verdict: {}", worst(findings)), String::new()];
        let mut checkers = BTreeMap::<String, Vec<&Finding>>::new();
        for finding in findings.iter().filter(|it| it.is_waived() || !is_passed_self_check(it)) {
            checkers.entry(qualified_name(finding)).or_default().push(finding);
        }
        for (name, findings) in checkers {
            let verdict = worst(findings.iter().copied());
            let is_partial = verdict == Verdict::Invalid
                && findings.iter().any(|it| it.undecided_part().is_some());
            let remark = if is_partial { ", and partly unknown" } else { "" };
            let waived = findings.iter().flat_map(|it| &it.waived).map(|it| it.gap.reason);
            let waived = waived.sorted().dedup().join(", ");
            let waived =
                if waived.is_empty() { waived } else { format!(", with a waiver for {waived}") };
            lines.push(format!("{}: {verdict}{remark}{waived}", name.trim_start_matches('/')));
            let anomalies = findings.iter().flat_map(|finding| {
                finding.anomalies.iter().map(|it| counterexample::lines(finding, it))
            });
            for (count, anomaly) in anomalies.sorted().dedup_with_count() {
                let times = if count > 1 { format!(" ({count} times)") } else { String::new() };
                lines.push(format!("  {}{times}", anomaly[0]));
                lines.extend(anomaly[1..].iter().map(|line| format!("    {line}")));
            }
        }
        Snapshot { lines }
    }

    /// Returns the verdict and the kinds of anomalies, which is the form for live runs.
    pub fn outline(findings: &[Finding]) -> Snapshot {
        Snapshot::outline_with_known(findings, None)
    }

    /// Returns an outline without the known anomalies. Only required entries appear, because others may not occur.
    #[doc(hidden)]
    pub fn outline_with_known(findings: &[Finding], known: Option<&KnownOutcome>) -> Snapshot {
        let mut lines = vec![format!("{HEADER}, outline")];
        if let Some(known) = known {
            lines.push(format!("verdict apart from known failures: {}", known.conclusion));
            let required = known.occurred().filter(|it| it.required);
            lines.extend(required.map(|it| format!("known: {it}")).sorted());
            lines.extend(known.missing().map(|it| format!("missing: {it}")).sorted());
            lines.extend(failure_kinds(&known.unexpected_findings(findings)));
        } else {
            lines.push(format!("verdict: {}", worst(findings)));
            lines.extend(failure_kinds(findings));
        }
        Snapshot { lines }
    }

    /// Returns where a new bug could leave the snapshot of `findings` unchanged.
    #[doc(hidden)]
    pub fn not_checked(findings: &[Finding]) -> Vec<String> {
        let mut gaps = Vec::new();
        for finding in findings {
            let checker = crate::text::wording::checker(finding);
            if finding.undecided_part().is_some() {
                gaps.push(format!("{checker}, which is unknown in the snapshot"));
            }
            if !finding.anomalies.is_empty() && STOP_EARLY.contains(&&*finding.checker) {
                gaps.push(format!("further violations of {checker} after those in the snapshot"));
            }
        }
        gaps.into_iter().unique().collect()
    }

    /// Whether `text` is a snapshot, perhaps with the markers of a merge conflict.
    #[doc(hidden)]
    pub fn is_in(text: &str) -> bool {
        let mut lines = text.trim_start().lines().filter(|it| !it.starts_with("<<<<<<<"));
        let form = lines.next().and_then(|it| it.trim_end().strip_prefix(HEADER));
        matches!(form, Some("" | ", outline"))
    }

    /// Returns a unified diff from `expected` to this snapshot, or `None` if only the ends of lines differ.
    pub fn diff(&self, expected: &str) -> Option<String> {
        let normalize = |text: &str| {
            text.trim_end().lines().flat_map(|it| [it.trim_end(), "\n"]).collect::<String>()
        };
        let expected = normalize(&crate::migration::snapshot(expected));
        let actual = normalize(&self.to_string());
        let diff = similar::TextDiff::from_lines(&expected, &actual);
        (expected != actual)
            .then(|| diff.unified_diff().context_radius(6).header("expected", "actual").to_string())
    }
}

impl fmt::Display for Snapshot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.lines.iter().try_for_each(|line| {
            writeln!(f, "{}", one_line(&secrets::mask(line.trim_end()), usize::MAX))
        })
    }
}

fn worst<'f>(findings: impl IntoIterator<Item = &'f Finding>) -> Verdict {
    Verdict::worst(findings.into_iter().map(Finding::verdict))
}

/// Anomalies are listed by keyspace, because timing decides which of its checkers notices one.
fn failure_kinds(findings: &[Finding]) -> BTreeSet<String> {
    let mut kinds = BTreeSet::new();
    for finding in findings.iter().filter(|it| it.verdict() != Verdict::Valid) {
        kinds
            .extend(finding.undecided_part().map(|it| format!("unknown: {}", qualified_name(&it))));
        if finding.anomalies.is_empty() {
            kinds.insert(format!("{}: {}", finding.verdict(), qualified_name(finding)));
        }
        let place = finding.keyspace.as_ref().map_or_default(|it| format!(" in {it}"));
        for anomaly in &finding.anomalies {
            let message = counterexample::message(anomaly).map(|it| format!(": {it}"));
            kinds.insert(format!(
                "anomaly: {}{place}{}",
                anomaly.name,
                message.unwrap_or_default()
            ));
        }
    }
    kinds
}
