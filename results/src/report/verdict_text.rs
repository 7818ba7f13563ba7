//! Renders the verdict for a terminal: summary, findings, and a few anomalies with their witnesses.
//!
//! ```text
//! Invalid. A property was violated: stale read of register:7.
//!
//!   stale-reads · seed 7 · namespaces (root) · 3 nodes
//!   9.2 s · 8 120 operations: 8 003 ok, 90 info, 27 fail · 3 faults, 3 with evidence
//!
//!   Invalid  linearizability (register)  1 of 12 keys …
//!
//! stale read of register:7, by linearizability
//!
//!       process  node  operation      began, ms  ended, ms  real time
//!   W1  3        n1    write 42 → ok  5703.000   5704.203   ├┤
//!   R1  5        n2    read → 41      5705.400   5706.120     ├┤
//! ```

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::path::Path;

use checker::{FaultWindow, Finding, Ruling, Verdict, WaiverSyntax};

use crate::counterexample::anomalies::{ON_A_TERMINAL, Selection};
use crate::counterexample::context::KeyContext;
use crate::counterexample::explanation;
use crate::counterexample::levels::LevelTable;
use crate::known;
use crate::report::anomaly_text::{IN_MEMORY, anomaly_text, context_text, paragraph};
use crate::report::scope::Scope;
use crate::run::load;
use crate::run::phrases;
use crate::run::summary::Summary;
use crate::snapshot::normalized::is_passed_self_check;
use crate::text::columns::{pad, width};
use crate::text::plain::{Style, replace_control_characters};
use crate::text::{gaps, quantity, wording};

/// Where further anomalies are, without a run directory.
pub(crate) const AS_JSON: &str = "the findings as JSON";

/// Checkers whose result is their figures, and not their verdict.
pub(super) const MEASUREMENTS: [&str; 3] = ["service", "staleness", "starvation"];

/// Renders the result of a run for a terminal. `report_path` is the path of the HTML report, which the text names.
pub fn verdict_text(
    summary: &Summary,
    findings: &[Finding],
    report_path: &Path,
    style: Style,
) -> String {
    let body = in_full(
        findings,
        &summary.faults,
        &summary.contexts,
        "findings.json",
        summary.waiver_syntax(),
        style,
    );
    run_text(summary, findings, &body, report_path, style)
}

/// Renders the result of a run like [`verdict_text`], but only names the properties that hold, and omits the
/// harness's checks of itself unless they fail.
pub fn brief_verdict_text(
    summary: &Summary,
    findings: &[Finding],
    report_path: &Path,
    style: Style,
) -> String {
    let mut by_keyspace = BTreeMap::<_, Vec<&str>>::new();
    let mut detailed = Vec::new();
    for finding in findings.iter().filter(|it| {
        warns_of_load(summary, it) || !it.waived.is_empty() || !is_passed_self_check(it)
    }) {
        if finding.verdict() == Verdict::Valid
            && !finding.is_waived()
            && !MEASUREMENTS.contains(&&*finding.checker)
        {
            let name = if finding.checker == "crashes" {
                "no unplanned crashes"
            } else {
                &finding.checker
            };
            let keyspace = finding.keyspace.as_deref();
            by_keyspace.entry((keyspace.is_none(), keyspace)).or_default().push(name);
        } else {
            detailed.push(finding.clone());
        }
    }
    let mut body = String::new();
    for ((_, keyspace), names) in by_keyspace {
        let line = format!("{}: {}", keyspace.unwrap_or("cluster"), names.join(", "));
        let line = style.wrap("  Valid    ", &paragraph(&line));
        body += &line.replacen("Valid", &style.verdict(Verdict::Valid, "Valid"), 1);
    }
    body += &in_full(
        &detailed,
        &summary.faults,
        &summary.contexts,
        "findings.json",
        summary.waiver_syntax(),
        style,
    );
    run_text(summary, findings, &body, report_path, style)
}

/// Whether `finding` says that the machine was busy. That self-check never fails, but its warning explains timeouts.
pub(super) fn warns_of_load(summary: &Summary, finding: &Finding) -> bool {
    summary.starved && finding.checker == "starvation"
}

/// Renders the verdict and totals of a run, `body`, what was not checked, and the next steps.
fn run_text(
    summary: &Summary,
    findings: &[Finding],
    body: &str,
    report_path: &Path,
    style: Style,
) -> String {
    let mut text = if summary.command.is_some() {
        let scope = Scope::of(summary, findings);
        headline(scope.verdict, scope.colour, &scope.meaning, style)
    } else {
        let meaning = phrases::meaning_of_run(summary, findings);
        headline(wording::verdict(summary.verdict), summary.verdict, &meaning, style)
    };
    if summary.sole_command().is_some() {
        text.push_str(&style.wrap("  ", &wording::faults(&summary.faults)));
        text.push_str(&waivers(findings, style));
    } else {
        text.push_str(&numbers(summary, style));
        if summary.verdict == Verdict::Invalid {
            text.push_str(&limits(summary, style));
        }
        text.push('\n');
        text.push_str(body);
    }
    if let Some(table) = summary.losses.table() {
        writeln!(text, "\n{}\n", style.bold(&summary.losses.heading())).expect(IN_MEMORY);
        text.extend(table.text().lines().map(|line| format!("  {line}\n")));
    }
    if !summary.not_checked.is_empty() {
        text.push_str("\nNot checked\n");
        let entries = summary.not_checked.iter();
        text.extend(entries.map(|entry| style.wrap("  - ", &replace_control_characters(entry))));
    }
    if summary.verdict == Verdict::Invalid {
        text.push_str(&remedies_if_unknown(
            &summary.unlisted(findings),
            summary.waiver_syntax(),
            style,
        ));
    }
    text.push_str(&known_failures(summary, findings, style));
    let (report, repeat) = (
        replace_control_characters(&report_path.display().to_string()),
        replace_control_characters(&summary.run.repeat),
    );
    writeln!(text, "\nReport  {report}\nRepeat  {repeat}").expect(IN_MEMORY);
    if summary.verdict == Verdict::Invalid
        && let Some(shrink) = shrink(summary, report_path)
    {
        writeln!(text, "Shrink  {}", replace_control_characters(&shrink)).expect(IN_MEMORY);
    }
    text
}

/// Renders which known failures occurred, and the entries that would list the other anomalies.
fn known_failures(summary: &Summary, findings: &[Finding], style: Style) -> String {
    let lines = summary.known_lines(findings);
    let mut text: String = lines.iter().map(|it| style.wrap("", &paragraph(it))).collect();
    // Beside an unknown checker, the entry that already matches lacks `allow-unknown`.
    let lacks_allowance = summary.conclusion() == Verdict::Unknown && !summary.run.interrupted;
    let suggestion = if lacks_allowance {
        known::suggest(findings)
    } else {
        known::suggest(&summary.unlisted(findings))
    };
    text.extend(suggestion.as_deref().map(crate::printable::lines));
    if text.is_empty() { text } else { format!("\n{text}") }
}

/// Returns the command that shrinks the run. It has the program and the network mode of the command that repeats the run.
fn shrink(summary: &Summary, report_path: &Path) -> Option<String> {
    let repeat = &summary.run.repeat;
    // The user's command after `up` may have any words.
    let session = summary.command.as_ref().and_then(|_| repeat.find(" up "));
    let run = [" run ", " replay "].iter().filter_map(|word| repeat.rfind(word)).max();
    let program = &repeat[..session.or(run)?];
    let words = shlex::split(repeat).unwrap_or_default();
    let option = words.windows(2).find(|pair| pair[0] == "--network-mode");
    let mode = option.map_or_else(String::new, |pair| format!(" --network-mode {}", pair[1]));
    Some(format!("{program} shrink {}{mode}", crate::shell_word(report_path.parent()?)))
}

/// Returns a line for each keyspace whose quorums need not overlap, because its violations are no bugs of the store.
fn limits(summary: &Summary, style: Style) -> String {
    let weak = summary.run.configuration.iter().filter(|(_, told)| told.contains("R + W ≤ N"));
    weak.map(|(name, told)| {
        style.wrap("  ", &replace_control_characters(&format!("{name}: {told}")))
    })
    .collect()
}

/// Renders the findings on a history for a terminal. `faults` are those that the history names.
pub fn findings_text(findings: &[Finding], faults: &[FaultWindow], style: Style) -> String {
    let verdict = Verdict::worst(findings.iter().map(Finding::verdict));
    headline(
        wording::verdict(verdict),
        verdict,
        &explanation::meaning(verdict, findings, faults),
        style,
    ) + &in_full(findings, faults, &[], AS_JSON, WaiverSyntax::Option, style)
}

fn headline(word: &str, colour: Verdict, meaning: &str, style: Style) -> String {
    let word = format!("{word}.");
    let meaning = replace_control_characters(meaning);
    let line = style.wrap("", &format!("{word} {meaning}"));
    line.replacen(&word, &style.verdict(colour, &word), 1) + "\n"
}

/// Renders a line for each finding, the isolation levels, then the first anomalies with their witnesses. `place` says
/// where the others are.
pub(crate) fn in_full(
    findings: &[Finding],
    faults: &[FaultWindow],
    contexts: &[KeyContext],
    place: &str,
    syntax: WaiverSyntax,
    style: Style,
) -> String {
    let mut text = one_line_each(findings, style);
    for levels in LevelTable::all(findings) {
        text.push('\n');
        text.push_str(&levels.text(style));
    }
    let Selection { shown, more } = Selection::of(findings, faults, ON_A_TERMINAL);
    for found in &shown {
        text.push('\n');
        text.push_str(&anomaly_text(found, faults, place, style));
        text.extend(KeyContext::find(contexts, found.anomaly).map(|it| context_text(it, style)));
    }
    if !more.is_empty() {
        text.push('\n');
        text.push_str(
            &style.wrap("", &replace_control_characters(&wording::more_anomalies(&more, place))),
        );
    }
    text + &waivers(findings, style) + &remedies_if_unknown(findings, syntax, style)
}

/// Renders what waivers have accepted, after an empty line.
fn waivers(findings: &[Finding], style: Style) -> String {
    let waived = gaps::waived(&Ruling::of_findings(findings).waived);
    let lines: String = waived.iter().map(|it| style.wrap("", &paragraph(it))).collect();
    if lines.is_empty() { lines } else { format!("\n{lines}") }
}

/// Renders the remedies of `findings`, unless a violation matters more.
fn remedies_if_unknown(findings: &[Finding], syntax: WaiverSyntax, style: Style) -> String {
    let undecided: Vec<_> = findings.iter().flat_map(|it| it.undecided.clone()).collect();
    let is_violated = findings.iter().any(|it| it.verdict() == Verdict::Invalid);
    if is_violated { String::new() } else { gaps::remedies_text(&undecided, syntax, style) }
}

/// Renders what ran, and its totals.
fn numbers(summary: &Summary, style: Style) -> String {
    let run = &summary.run;
    let nodes = quantity::counted(run.nodes.len() as u64, "node");
    let head = format!("{} · seed {} · {} · {nodes}", run.suite, run.seed, run.network_mode);
    let operations = quantity::counted(summary.operations.total(), "operation");
    let body = format!(
        "{} · {operations}: {} · {}",
        phrases::lasted(summary),
        phrases::counts(summary.operations),
        wording::faults(&summary.faults),
    );
    let mut text = style.wrap("  ", &replace_control_characters(&head)) + &style.wrap("  ", &body);
    if let Some(exercised) = &summary.exercised {
        text += &style.wrap("  Exercised: ", &replace_control_characters(&exercised.to_string()));
    }
    for shortfall in load::shortfalls(summary) {
        text += &style.wrap("  ", &replace_control_characters(&shortfall));
    }
    text
}

fn one_line_each(findings: &[Finding], style: Style) -> String {
    let names: Vec<_> = findings
        .iter()
        .map(|finding| replace_control_characters(&wording::checker(finding)))
        .collect();
    let widest = names.iter().map(|name| width(name)).max().unwrap_or(0);
    let mut text = String::new();
    for (finding, name) in findings.iter().zip(&names) {
        let verdict = format!("{:7}", wording::result(finding));
        let line = style.wrap(
            &format!("  {verdict}  {}  ", pad(name, widest)),
            &paragraph(&wording::summary(finding)),
        );
        text.push_str(&line.replacen(&verdict, &style.verdict(finding.verdict(), &verdict), 1));
    }
    text
}
