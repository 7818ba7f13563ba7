//! Formats operations, verdicts, anomalies and faults as text, alike in every report.
//!
//! ```text
//! write 42 → ok      read → 41      read → nil      read → {1 2 3 … 9}      write 42 → info
//! ```

use checker::{Anomaly, FaultWindow, Finding, Function, Operation, Outcome, Value, Verdict};
use itertools::Itertools as _;

use crate::counterexample::anomalies::{self, ON_A_TERMINAL, Selection};
use crate::counterexample::context::KeyContext;
use crate::counterexample::transaction;
use crate::run::summary::{Counts, Summary};
use crate::text::display_name;
use crate::text::{printable, quantity};

/// Largest number of elements of a set that are shown. Of a larger set the middle is left out.
const ELEMENTS_SHOWN: usize = 6;

/// Largest number of characters of an operation on a log or a lock that are shown.
const OPERATION_CHARS: usize = 100;

/// Largest number of anomalies that the first sentence of a report names.
const NAMES_SHOWN: usize = 3;

/// Returns the workload of an operation. It is named like its keyspace, the part of the key before the colon.
pub(crate) fn workload(operation: &Operation) -> &str {
    let key = operation.key.as_deref().unwrap_or_default();
    match key.split_once(':') {
        Some((keyspace, _)) => keyspace,
        None if key.is_empty() => "other",
        None => key,
    }
}

/// Formats function and argument: `write 42`, `read`. An update that recorded which values it replaced also lists them:
/// `write 42 over {7 9}`.
pub(crate) fn request(operation: &Operation) -> String {
    let (f, over) = (printable::name(operation.f.name()), over(operation));
    match &operation.argument {
        Value::Nil => format!("{f}{over}"),
        // A compare-and-set records its two arguments as a `Value::Set`.
        Value::Set(pair) if operation.f == Function::Cas && pair.len() == 2 => {
            format!("cas {} to {}", pair[0], pair[1])
        }
        argument => format!("{f} {}{over}", value(argument)),
    }
}

/// Formats the outcome: `ok`, `fail` or `info`. For functions that return data, the reply replaces `ok`: `41`, `nil`.
pub(crate) fn reply(operation: &Operation) -> String {
    match &operation.outcome {
        Outcome::Ok(reply) if asks(&operation.f) => value(reply),
        Outcome::Ok(Value::Bool(false)) if operation.f == Function::Cas => "mismatch".to_owned(),
        // Jepsen's clients acknowledge an operation by repeating its argument.
        Outcome::Ok(reply)
            if !operation.is_overwrite()
                && operation.f != Function::Txn
                && !reply.is_nil()
                && *reply != operation.argument =>
        {
            value(reply)
        }
        Outcome::Ok(_) => "ok".to_owned(),
        Outcome::Fail => "fail".to_owned(),
        Outcome::Info if operation.is_abandoned() => "abandoned".to_owned(),
        Outcome::Info => "info".to_owned(),
    }
}

/// Formats an operation with its outcome: `write 42 → ok`.
pub(crate) fn operation(operation: &Operation) -> String {
    if let Some(text) = display_name::object_operation(operation) {
        let text = printable::one_line(&text, OPERATION_CHARS);
        return if operation.is_ok() { text } else { format!("{text} → {}", reply(operation)) };
    }
    match transaction::words(operation, &[]) {
        Some(words) => words.join(" "),
        None => format!("{} → {}", request(operation), reply(operation)),
    }
}

/// Returns the verdict as the first word of a report.
pub(crate) fn verdict(verdict: Verdict) -> &'static str {
    match verdict {
        Verdict::Valid => "Valid",
        Verdict::Unknown => "Unknown",
        Verdict::Invalid => "Invalid",
    }
}

/// Returns a sentence that explains the verdict of a run.
pub(crate) fn meaning_of_run(summary: &Summary, findings: &[Finding]) -> String {
    let meaning = meaning(summary.verdict, findings, &summary.faults)
        + &extent(findings, &summary.faults, &summary.contexts);
    match (summary.run.interrupted, summary.verdict) {
        (false, _) => meaning,
        (true, Verdict::Invalid) => format!("{meaning} The run was interrupted."),
        (true, _) => "The run was interrupted. No violation was found up to that point.".to_owned(),
    }
}

/// Says after a space where the update of one of the first anomalies is missing, if that is known.
pub(crate) fn extent(
    findings: &[Finding],
    faults: &[FaultWindow],
    contexts: &[KeyContext],
) -> String {
    let shown = Selection::of(findings, faults, ON_A_TERMINAL).shown;
    let contexts = shown.iter().filter_map(|it| KeyContext::find(contexts, it.anomaly));
    let worst_first =
        contexts.sorted_by_key(|it| !it.is_gone_everywhere()).find_map(KeyContext::headline);
    worst_first.map(|it| format!(" {it}")).unwrap_or_default()
}

/// Returns a sentence that explains the verdict. If it is invalid, the sentence names the first anomalies.
pub(crate) fn meaning(verdict: Verdict, findings: &[Finding], faults: &[FaultWindow]) -> String {
    match (verdict, broken(findings, faults)) {
        (Verdict::Valid, _)
            if let Some(http) = findings.iter().find(|it| it.checker == "http-recovery") =>
        {
            format!("The HTTP check covers recovery only: {}.", http.summary)
        }
        (Verdict::Valid, _) => "All checked properties hold.".to_owned(),
        (Verdict::Unknown, _) => {
            "No violation was found, but not everything could be checked.".to_owned()
        }
        (Verdict::Invalid, None) => "A property was violated.".to_owned(),
        (Verdict::Invalid, Some(names)) => format!("A property was violated: {names}."),
    }
}

/// Lists the anomalies: `stale read of register:7, lost acknowledged write of register:6 and 8 more`.
fn broken(findings: &[Finding], faults: &[FaultWindow]) -> Option<String> {
    let all = Selection::of(findings, faults, usize::MAX).shown;
    let named = anomalies::names(findings).min(NAMES_SHOWN);
    let mut parts: Vec<_> = all.iter().take(named).map(|found| anomaly(found.anomaly)).collect();
    if all.len() > named {
        parts.push(format!("{} more", quantity::count((all.len() - named) as u64)));
    }
    (!parts.is_empty()).then(|| enumerate(&parts))
}

/// Joins `parts`: `a`, `a and b`, `a, b and c`.
pub(crate) fn enumerate(parts: &[String]) -> String {
    match parts {
        [] => String::new(),
        [only] => only.clone(),
        [firsts @ .., last] => format!("{} and {last}", firsts.join(", ")),
    }
}

/// Names an anomaly with its key: `stale read of register:7`.
pub(crate) fn anomaly(anomaly: &Anomaly) -> String {
    let name = display_name::anomaly(&anomaly.name);
    match &anomaly.key {
        Some(key) => format!("{name} of {}", printable::name(key)),
        None => name.to_owned(),
    }
}

/// Returns the explanation of an anomaly, with the faults that were in force when its last operation began.
pub(crate) fn because(anomaly: &Anomaly, faults: &[FaultWindow]) -> String {
    let named = |fault: &FaultWindow| {
        format!(
            "fault {} ({} {})",
            fault.name(),
            display_name::fault(&fault.kind),
            description(fault)
        )
    };
    let named: Vec<_> = anomalies::in_force(anomaly, faults).map(named).collect();
    match &named[..] {
        [] => anomaly.because.clone(),
        _ => format!("{} Active at that time: {}.", anomaly.because, enumerate(&named)),
    }
}

/// Formats the duration of a run, and whether it was interrupted.
pub(crate) fn lasted(summary: &Summary) -> String {
    let stopped = if summary.run.interrupted { ", interrupted" } else { "" };
    quantity::duration(summary.duration_ms) + stopped
}

/// Counts anomalies that are not shown: `And 8 more stale reads and 1 more lost acknowledged write, in findings.json.`
/// Returns an empty text if there are none.
pub(crate) fn more_anomalies(more: &[(&str, usize)], place: &str) -> String {
    let each = |(name, count): &(&str, usize)| match count {
        1 => format!("1 more {}", display_name::anomaly(name)),
        _ => format!(
            "{} more {}",
            quantity::count(*count as u64),
            plural(display_name::anomaly(name))
        ),
    };
    match more {
        [] => String::new(),
        _ => format!("And {}, in {place}.", enumerate(&more.iter().map(each).collect::<Vec<_>>())),
    }
}

/// Returns the plural of an anomaly's name: `stale reads`, `reads of a value never written`. Names that are plural
/// already, and those such as `not linearizable`, stay as they are. Adya's phenomena and names with a bracket have no
/// plural: `cases of G1c`.
fn plural(name: &str) -> String {
    let after_g = name.strip_prefix('G').unwrap_or_default();
    if after_g.starts_with(|it: char| it == '-' || it.is_ascii_digit()) || name.contains(" (") {
        return format!("cases of {name}");
    }
    let ends = [" of ", " from ", " never "].iter().filter_map(|word| name.find(word));
    let (noun, rest) = name.split_at(ends.min().unwrap_or(name.len()));
    match noun {
        same if same.ends_with('s') || same.starts_with("not ") => name.to_owned(),
        hissed if hissed.ends_with("sh") || hissed.ends_with("ch") => format!("{hissed}es{rest}"),
        _ => match noun.strip_suffix('y').filter(|stem| !stem.ends_with(['a', 'e', 'o', 'u'])) {
            Some(stem) => format!("{stem}ies{rest}"),
            None => format!("{noun}s{rest}"),
        },
    }
}

/// Names a checker with its keyspace: `linearizability (register)`.
pub(crate) fn checker(finding: &Finding) -> String {
    match &finding.keyspace {
        Some(keyspace) => format!("{} ({})", finding.checker, printable::name(keyspace)),
        None => finding.checker.clone(),
    }
}

/// Names the checkers of several findings: `linearizability and stale-reads (register)`.
pub(crate) fn checkers(findings: &[&Finding]) -> String {
    let (first, same) = match findings {
        [] => return String::new(),
        [first, ..] => (first, findings.iter().all(|each| each.keyspace == first.keyspace)),
    };
    if !same {
        return enumerate(&findings.iter().map(|each| checker(each)).collect::<Vec<_>>());
    }
    let names: Vec<_> = findings.iter().map(|each| each.checker.clone()).collect();
    checker(&Finding { checker: enumerate(&names), ..(*first).clone() })
}

/// Returns the summary of a finding, with no-break spaces in its numbers.
pub(crate) fn summary(finding: &Finding) -> String {
    quantity::with_unbreakable_numbers(&finding.summary)
}

/// Returns the reasons of an unknown finding with their remedies: `Remedy for interrupted: Run again.`
pub(crate) fn remedies(finding: &Finding) -> String {
    finding.reasons().iter().map(|it| format!("Remedy for {it}: {}", it.remedy())).join(" ")
}

/// Formats numbers of operations: `8 003 ok, 90 info, 27 fail`.
pub(crate) fn counts(counts: Counts) -> String {
    let [ok, info, fail] = [counts.ok, counts.info, counts.fail].map(quantity::count);
    format!("{ok} ok, {info} info, {fail} fail")
}

/// Counts faults: `12 faults, 11 with evidence`.
pub(crate) fn faults(faults: &[FaultWindow]) -> String {
    let bit = faults.iter().filter(|fault| fault.bit).count();
    let counted = quantity::counted(faults.len() as u64, "fault");
    match faults {
        [] => counted,
        _ => format!("{counted}, {bit} with evidence"),
    }
}

/// Names a fault with its kind: `2 kill`. A label such as `kill-1` has the kind already.
pub(crate) fn fault_title(fault: &FaultWindow) -> String {
    let name = fault.name();
    let kind = display_name::fault(&fault.kind);
    if name.starts_with(kind) { name } else { format!("{name} {kind}") }
}

/// Returns the description of a fault, with no-break spaces within links: `n1 → n2, n1 → n3 blocked`.
pub(crate) fn description(fault: &FaultWindow) -> String {
    [" → ", " ↔ "].iter().fold(fault.description.clone(), |text, arrow| {
        text.replace(arrow, &quantity::together(arrow))
    })
}

/// Formats the values that an update had read and replaced: ` over {3 12}`.
fn over(operation: &Operation) -> String {
    let read = operation.replaced().and(operation.reply());
    read.map(|read| format!(" over {}", value(read))).unwrap_or_default()
}

/// Returns whether the function returns data, as opposed to a mere acknowledgement.
fn asks(f: &Function) -> bool {
    matches!(f, Function::Read | Function::ReadReplica | Function::Dequeue)
}

/// Formats a value. A large set loses its middle.
pub(crate) fn value(value: &Value) -> String {
    match value {
        Value::Set(elements) if elements.len() > ELEMENTS_SHOWN => long_set(elements),
        other => printable::name(&other.to_string()),
    }
}

/// Formats the first elements, the last one and the size of a set.
///
/// *Requires* more than [`ELEMENTS_SHOWN`] elements.
fn long_set(elements: &[i64]) -> String {
    let head: Vec<_> = elements[..ELEMENTS_SHOWN / 2].iter().map(i64::to_string).collect();
    let last = elements[elements.len() - 1];
    format!("{{{} … {last}: {} elements}}", head.join(" "), elements.len())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn asked(f: Function, argument: Value, outcome: Outcome) -> Operation {
        Operation {
            process: 0,
            f,
            key: Some("register:7".to_owned()),
            argument,
            outcome,
            invoked: 0,
            completed: None,
            began: 0,
            ended: None,
            node: None,
            version: None,
            error: None,
            untimed: false,
            waited: 0,
        }
    }

    #[test]
    fn a_reply_is_shown_unless_it_only_acknowledges() {
        let shown =
            |f, result| reply(&asked(Function::named(f), Value::Int(1), Outcome::Ok(result)));
        assert_eq!(shown("increment", Value::Int(7)), "7");
        assert_eq!(shown("add", Value::Int(1)), "ok");
        assert_eq!(shown("cas", Value::Bool(false)), "mismatch");
    }

    #[test]
    fn operations_read_as_claims() {
        let write = |outcome| operation(&asked(Function::Write, Value::Int(42), outcome));
        assert_eq!(write(Outcome::Ok(Value::Int(42))), "write 42 → ok");
        assert_eq!(write(Outcome::Info), "write 42 → info");
        assert_eq!(write(Outcome::Fail), "write 42 → fail");
        assert_eq!(write(Outcome::Ok(Value::Set(vec![7, 9]))), "write 42 over {7 9} → ok");
        let delete = |reply| operation(&asked(Function::Delete, Value::Nil, Outcome::Ok(reply)));
        assert_eq!(delete(Value::Nil), "delete → ok");
        assert_eq!(delete(Value::Set(vec![42])), "delete over {42} → ok");
        let read = |reply| operation(&asked(Function::Read, Value::Nil, Outcome::Ok(reply)));
        assert_eq!(read(Value::Nil), "read → nil");
        assert_eq!(read(Value::Int(41)), "read → 41");
        assert_eq!(read(Value::Set(vec![])), "read → {}");
        assert_eq!(read(Value::Set(vec![1, 2])), "read → {1 2}");
        assert_eq!(read(Value::Set((1..=9).collect())), "read → {1 2 3 … 9: 9 elements}");
    }

    #[test]
    fn what_is_left_away_is_counted_by_name() {
        let more = |more: &[(&str, usize)]| more_anomalies(more, "findings.json");
        assert_eq!(more(&[]), "");
        assert_eq!(
            more(&[("stale read", 8), ("lost acknowledged write", 1)]),
            "And 8 more stale reads and 1 more lost acknowledged write, in findings.json."
        );
        let several = [
            ("divergent replicas", "divergent replicas"),
            ("not linearizable", "not linearizable"),
            ("node crash", "node crashes"),
            ("G1c", "cases of G1c"),
            ("G-nonadjacent (long fork)", "cases of G-nonadjacent (long fork)"),
            ("new-old inversion", "new-old inversions"),
            ("read from the future", "reads from the future"),
            ("read of a value never written", "reads of a value never written"),
            ("value never written", "values never written"),
            ("wrong pipelined reply", "wrong pipelined replies"),
            ("lost key", "lost keys"),
        ];
        for (one, two) in several {
            assert_eq!(plural(one), two);
        }
    }

    #[test]
    fn the_first_sentence_names_every_way_in_which_a_run_is_broken() {
        let anomaly = |name: &str, key: &str| Anomaly {
            name: name.to_owned(),
            key: Some(key.to_owned()),
            witness: vec![],
            because: String::new(),
            cycle: Vec::new(),
        };
        let finding = |checker: &str, keyspace: Option<&str>, anomalies| Finding {
            checker: checker.to_owned(),
            keyspace: keyspace.map(str::to_owned),
            verdict: Verdict::Invalid,
            summary: String::new(),
            anomalies,
            levels: Vec::new(),
        };
        let stale = vec![anomaly("stale read", "r:1"), anomaly("stale read", "r:2")];
        let findings = [
            finding("linearizability", Some("r"), stale.clone()),
            finding("stale-reads", Some("r"), stale),
            finding("lost-writes", None, vec![anomaly("lost write", "r:2")]),
        ];
        let told = |of| meaning(Verdict::Invalid, &findings[of], &[]);
        assert_eq!(
            told(0..3),
            "A property was violated: stale read of r:1, lost write of r:2 and 1 more."
        );
        assert_eq!(told(0..1), "A property was violated: stale read of r:1 and 1 more.");
        assert_eq!(told(2..3), "A property was violated: lost write of r:2.");
        assert_eq!(told(0..0), "A property was violated.");
        let [a, b, c] = &findings;
        assert_eq!(checkers(&[a, b]), "linearizability and stale-reads (r)");
        assert_eq!(checkers(&[a, c]), "linearizability (r) and lost-writes");
    }

    #[test]
    fn the_workload_is_the_keyspace() {
        let mut operation = asked(Function::Read, Value::Nil, Outcome::Info);
        assert_eq!(workload(&operation), "register");
        operation.key = Some("plain".to_owned());
        assert_eq!(workload(&operation), "plain");
        operation.key = None;
        assert_eq!(workload(&operation), "other");
    }
}
