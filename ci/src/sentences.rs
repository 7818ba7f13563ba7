//! The rules of `tidy` for findings: no code searches our own sentences, and anomalies are named by their kind.
//!
//! A release may reword a sentence, and a user's key or message can hold any words.

use crate::layers::{code_lines, is_test};

/// The file that declares the kinds of anomalies.
pub(crate) const KINDS: &str = "checker/src/anomaly_kind/table.rs";

/// The names under which findings, anomalies and cases hold sentences.
const SENTENCES: [&str; 5] = ["summary", "because", "detail", "details", ".message"];
const SEARCHES: [&str; 11] = [
    ".contains(",
    ".starts_with(",
    ".ends_with(",
    ".find(",
    ".rfind(",
    ".split",
    ".rsplit",
    ".strip_prefix(",
    ".strip_suffix(",
    ".matches(",
    ".match_indices(",
];

/// Files that may search, each with the part of the line that does.
const EXEMPT: &[(&str, &str)] = &[
    // These own a format that is no prose: the tag with the reasons in old files, and the list of a crash state's results.
    ("checker/src/migration.rs", "TAG_START"),
    ("harness/crash/src/", "Symptom::SEPARATOR"),
    // A shell writes these words.
    ("harness/src/commands/debugging/replay/crash_state.rs", "START_FAILURE_MESSAGES"),
    // These only lay out an explanation, and show it whole if they find nothing.
    ("results/src/counterexample/cycle.rs", "END_OF_ARGUMENT"),
    ("results/src/counterexample/witness.rs", "split_ascii_whitespace"),
];

fn applies(name: &str) -> bool {
    let is_in = |folders: &str| folders.split(' ').any(|it| name.starts_with(it));
    is_in("checker/src/ results/src/ workloads/src/ store/cli/ harness/")
        && !is_in("harness/benches/ harness/templates/")
        && !is_in("harness/compose/ harness/sandbox/ harness/test/ harness/vm/")
        // The errors of parsers are no findings.
        && !is_in("checker/src/format/ harness/plan/ harness/bench/src/definition/")
        && !is_test(name)
}

/// Returns a violation if code searches the sentence of a finding.
pub(crate) fn search_in_sentence(name: &str, source: &str) -> Option<String> {
    let mut statements = Vec::<String>::new();
    for line in code_lines(source).map(str::trim).take_while(|_| applies(name)) {
        match statements.last_mut().filter(|_| line.starts_with('.')) {
            Some(chain) => chain.push_str(line),
            None => statements.push(line.to_owned()),
        }
    }
    let searches = |line: &str| {
        let after = SENTENCES.iter().flat_map(|it| line.split(it).skip(1));
        let mut after = after
            .map(|it| it.trim_start_matches(".as_str()").trim_start_matches(".to_lowercase()"));
        after.any(|rest| SEARCHES.iter().any(|it| rest.starts_with(it)))
    };
    let is_exempt = |line: &str| {
        EXEMPT.iter().any(|(path, part)| name.starts_with(path) && line.contains(part))
    };
    let line = statements.iter().find(|line| searches(line) && !is_exempt(line))?;
    Some(format!("{name}: must use a type or a field, not search a sentence: `{line}`"))
}

/// Returns a violation if code spells out an identifier of the `table`. Single words have other meanings too.
pub(crate) fn spelled_anomaly(name: &str, source: &str, table: &str) -> Option<String> {
    let rows = table.lines().filter(|it| it.ends_with(".\"") && name != KINDS && applies(name));
    let ids: Vec<_> =
        rows.filter_map(|it| it.split('"').nth(1)).filter(|it| it.contains(' ')).collect();
    let mut texts = code_lines(source)
        .filter(|it| !it.contains("count("))
        .flat_map(|it| it.split('"').skip(1).step_by(2));
    let id = texts.find(|it| ids.contains(it))?;
    Some(format!("{name}: must use `AnomalyKind`, not {id:?}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    const FILE: &str = "results/src/known/outcome.rs";

    #[test]
    fn a_search_in_a_sentence_is_refused_even_across_lines() {
        for source in [
            r#"finding.summary.contains(" unknown (")"#,
            "anomaly\n    .because\n    .split_once(CAUSE)",
            r#"run.message.to_lowercase().starts_with("the")"#,
        ] {
            assert!(search_in_sentence(FILE, source).is_some(), "{source}");
            assert_eq!(search_in_sentence("results/tests/a.rs", source), None);
        }
        assert_eq!(search_in_sentence(FILE, "summary.faults.contains(&fault)"), None);
    }

    #[test]
    fn an_anomaly_is_not_spelled_out() {
        let table = include_str!("../../checker/src/anomaly_kind/table.rs");
        assert!(spelled_anomaly(FILE, r#"name == "stale read""#, table).is_some());
        assert_eq!(spelled_anomaly(FILE, r#"say("a stale read")"#, table), None);
    }
}
