//! The rules of `tidy` for verdicts: only the one rule produces Valid, and each `checker::Reason` is used.
//!
//! Types cannot enforce the first, because other crates must be able to match the variants of a verdict.

use crate::layers::{code_lines, is_test};

/// The folder that declares the reasons.
pub(crate) const TABLE: &str = "checker/src/gaps/reason/";

const SUCCESSES: [&str; 5] = [
    "Verdict::Valid",
    "Status::Valid",
    "Status::Passed",
    "Conclusion::Valid",
    "Conclusion::Passed",
];

/// Paths and lines that name a success without deciding on one. An empty line stands for all.
const EXEMPT: &[(&str, &str)] = &[
    ("checker/src/verdict/ruling.rs", ""),
    // The verdict on one isolation level, which is no result.
    ("checker/src/algorithms/isolation/mod.rs", ""),
    // These combine, accept or read back the verdicts of the rule.
    ("harness/batch/src/runs/report.rs", "Conclusion::"),
    ("results/src/snapshot/normalized.rs", ".or_insert("),
    ("harness/src/output/snapshot/mod.rs", "== Status::Unknown"),
    ("harness/test/src/report.rs", "\"valid\""),
    // These list, count, match or colour them.
    ("checker/src/selection/survey.rs", "\"satisfied\""),
    ("results/src/batch/status.rs", ""),
    ("results/src/counterexample/explanation.rs", ", _)"),
    ("results/src/report/", "[Verdict::"),
    ("results/src/report/", "style.verdict("),
    ("harness/src/", "[Verdict::"),
    ("harness/src/commands/debugging/bisect.rs", "expected"),
    ("harness/src/commands/debugging/serve/", "!= State::"),
    ("harness/search/src/crash_points/live.rs", "    Verdict::Valid"),
    ("harness/bundled/src/selftest/", "count"),
];

fn is_production(name: &str) -> bool {
    name.contains("/src/") && !is_test(name) && !name.starts_with("ci/")
}

/// Returns a violation for each line that produces a success, as opposed to comparing or matching one.
pub(crate) fn successes_outside_the_rule(name: &str, source: &str) -> Vec<String> {
    let is_exempt = |line: &str| {
        EXEMPT.iter().any(|(path, part)| name.starts_with(path) && line.contains(part))
    };
    code_lines(source)
        .take_while(|_| is_production(name))
        .filter(|line| produces_success(line) && !is_exempt(line))
        .map(|line| {
            format!("{name}: must call `Verdict::of` or `Ruling::of`, not `{}`", line.trim())
        })
        .collect()
}

fn produces_success(line: &str) -> bool {
    SUCCESSES.iter().flat_map(|it| line.match_indices(it)).any(|(at, text)| {
        let (before, after) = (line[..at].trim_end_matches("checker::"), &line[at + text.len()..]);
        let is_compared = ["== ", "!= ", "| "].iter().any(|it| before.ends_with(it))
            || before.contains("matches!");
        // One kind of success may be translated into another.
        let is_translated = before
            .split_once("=>")
            .is_some_and(|(from, _)| from.contains("::Valid") || from.contains("::Passed"));
        let is_pattern =
            !before.contains("=>") && (after.contains("=>") || after.starts_with(" |"));
        !is_compared && !is_pattern && !is_translated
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
    let rows = table.lines().filter(|line| line.ends_with("\" {") && !line.contains("=>"));
    rows.filter_map(|line| Some(line.trim().split_once(" \"")?.0))
        .filter(|variant| !used.iter().any(|it| it == variant))
        .map(|variant| format!("{TABLE}: no code uses `Reason::{variant}`"))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_rule_produces_a_success() {
        let is_refused =
            |line| !successes_outside_the_rule("harness/run/src/a.rs", line).is_empty();
        assert!(is_refused("None => (Verdict::Valid, why),"));
        assert!(is_refused("verdicts.max().unwrap_or(checker::Verdict::Valid)"));
        assert!(is_refused("if code == 0 { Status::Passed } else { Status::Invalid }"));
        assert!(!is_refused("if it.verdict() == checker::Verdict::Valid {"));
        assert!(!is_refused("Verdict::Valid if is_idle => 1,"));
        assert!(!is_refused("Verdict::Valid => Status::Valid,"));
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
