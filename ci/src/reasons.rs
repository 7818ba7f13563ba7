//! The rules of `tidy` for `checker::Reason`: a finding becomes unknown only through a reason, and each reason is used.
//!
//! Types cannot enforce this, because `Finding` has public fields that other crates fill.

use crate::layers::{code_lines, is_test};

/// The folder that declares the reasons.
pub(crate) const TABLE: &str = "checker/src/verdict/reason/";

/// The folders whose verdicts end up in findings. Elsewhere the rule applies to files that build one.
const FOLDERS: &[&str] = &[
    "checker/src/",
    "workloads/src/",
    "results/src/known/",
    "harness/src/run/",
    "harness/crash/src/",
];

/// Paths and lines whose unknown verdict is not that of a finding. An empty line stands for all.
const EXEMPT: &[(&str, &str)] = &[
    ("checker/src/verdict/reason/", ""),
    // Results of other kinds: certificates, levels, typed histories, optional properties, benchmarks.
    ("checker/src/certificate/verify.rs", ""),
    ("checker/src/algorithms/isolation/mod.rs", ""),
    ("checker/src/algorithms/linearizability/custom/check.rs", "CheckResult::Unknown(_) =>"),
    ("checker/src/selection/survey.rs", "(Verdict::Unknown, "),
    ("harness/src/run/bench/", ""),
    // Conclusions from several findings.
    ("checker/src/verdict/finding.rs", ".max().unwrap_or("),
    ("results/src/known/outcome.rs", "if is_interrupted"),
    ("harness/crash/src/cases.rs", ""),
    ("harness/crash/src/known.rs", ""),
];

fn is_production(name: &str) -> bool {
    name.contains("/src/") && !is_test(name) && !name.starts_with("ci/")
}

/// Returns a violation if code produces the verdict Unknown, as opposed to comparing or matching it.
pub(crate) fn unknown_without_reason(name: &str, source: &str) -> Option<String> {
    let builds_findings = FOLDERS.iter().any(|it| name.starts_with(it))
        || code_lines(source).any(|line| line.contains("Finding {"));
    let is_exempt = |line: &str| {
        EXEMPT.iter().any(|(path, part)| name.starts_with(path) && line.contains(part))
    };
    let line = code_lines(source)
        .take_while(|_| builds_findings && is_production(name))
        .find(|line| produces_unknown(line) && !is_exempt(line))?;
    Some(format!("{name}: must use a `checker::Reason`, not `{}`", line.trim()))
}

fn produces_unknown(line: &str) -> bool {
    line.match_indices("Verdict::Unknown").any(|(at, text)| {
        let before = line[..at].trim_end_matches("checker::");
        let is_compared = before.ends_with("== ") || before.ends_with("!= ");
        let is_pattern = !before.contains("=>") && line[at + text.len()..].contains("=>");
        !is_compared && !is_pattern
    })
}

/// Returns the variants that `source` names, unless it is a test.
pub(crate) fn used_reasons(name: &str, source: &str) -> Vec<String> {
    let lines = code_lines(source).take_while(|_| is_production(name));
    let uses = lines.flat_map(|line| line.split("Reason::").skip(1));
    uses.map(|rest| rest.chars().take_while(|it| it.is_alphanumeric()).collect()).collect()
}

/// Returns a violation for each row of `table` that is not among `used`.
pub(crate) fn unused_reasons(table: &str, used: &[String]) -> Vec<String> {
    let rows = table.lines().filter(|line| line.ends_with("\" {"));
    rows.filter_map(|line| Some(line.trim().split_once(" \"")?.0))
        .filter(|variant| !used.iter().any(|it| it == variant))
        .map(|variant| format!("{TABLE}: no code uses `Reason::{variant}`"))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_finding_becomes_unknown_only_through_a_reason() {
        let is_refused = |name, line| unknown_without_reason(name, line).is_some();
        let checker = "checker/src/checkers/a.rs";
        assert!(is_refused(checker, "None => (Verdict::Unknown, why),"));
        assert!(is_refused(checker, "finding.verdict = checker::Verdict::Unknown;"));
        assert!(is_refused("harness/src/cli/a.rs", "Finding { verdict: Verdict::Unknown, ..it }"));
        assert!(!is_refused(checker, "if it.verdict == checker::Verdict::Unknown {"));
        assert!(!is_refused(checker, "Verdict::Unknown if is_idle => 1,"));
        assert!(!is_refused("workloads/src/a/tests.rs", "let expected = Verdict::Unknown;"));
    }

    #[test]
    fn a_reason_that_only_tests_use_is_unused() {
        let table = "\"Crash points\" {\n  Starved \"starved\" {\n  StrayKey \"stray-key\" {";
        let mut used = used_reasons("workloads/src/a.rs", "Reason::Starved.because(why)");
        used.extend(used_reasons("workloads/tests/a.rs", "Reason::StrayKey"));
        assert_eq!(
            unused_reasons(table, &used),
            [format!("{TABLE}: no code uses `Reason::StrayKey`")]
        );
    }
}
