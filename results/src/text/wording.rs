//! Formats operations, verdicts, anomalies and faults as text, alike in every report.
//!
//! ```text
//! write 42 → ok      read → 41      read → nil      read → {1 2 3 … 9}      write 42 → info
//! ```

use checker::{Anomaly, FaultWindow, Finding, Function, Operation, Outcome, Value, Verdict};

use crate::text::{printable, quantity, transaction};

/// Largest number of elements of a set that are shown. Of a larger set the middle is left out.
const ELEMENTS_SHOWN: usize = 6;

/// Largest number of characters of an operation on a log or a lock that are shown.
const OPERATION_CHARS: usize = 100;

/// Returns the workload of an operation. It is named like its keyspace, the part of the key before the colon.
pub(crate) fn workload(operation: &Operation) -> &str {
    workload_of_key(operation.key.as_deref())
}

/// Returns the [`workload`] of the operations on `key`.
pub(crate) fn workload_of_key(key: Option<&str>) -> &str {
    let key = key.unwrap_or_default();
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
    if let Some(text) = checker::object_operation(operation) {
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
    let name = anomaly.name.as_str();
    match &anomaly.key {
        Some(key) => format!("{name} of {}", printable::name(key)),
        None => name.to_owned(),
    }
}

/// Counts anomalies that are not shown: `And 8 more stale reads and 1 more lost acknowledged write, in findings.json.`
/// Returns an empty text if there are none.
pub(crate) fn more_anomalies(more: &[(&str, usize)], place: &str) -> String {
    let each = |(name, count): &(&str, usize)| match count {
        1 => format!("1 more {name}"),
        _ => format!("{} more {}", quantity::count(*count as u64), plural(name)),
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
    quantity::with_unbreakable_numbers(&finding.summary_with_reasons())
}

/// Returns the word for the result of a finding.
pub(crate) fn result(finding: &Finding) -> &'static str {
    if finding.is_waived() { "Waived" } else { verdict(finding.verdict()) }
}

/// Counts faults: `12 faults, 11 with evidence`.
pub(crate) fn faults(faults: &[FaultWindow]) -> String {
    let bit = faults.iter().filter(|fault| fault.took_effect).count();
    let counted = quantity::counted(faults.len() as u64, "fault");
    match faults {
        [] => counted,
        _ => format!("{counted}, {bit} with evidence"),
    }
}

/// Names a fault with its kind: `2 kill`. A label such as `kill-1` has the kind already.
pub(crate) fn fault_title(fault: &FaultWindow) -> String {
    let name = fault.name();
    let kind = fault.kind.as_str();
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
    read.map_or_default(|read| format!(" over {}", value(read)))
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
    fn the_workload_is_the_keyspace() {
        let mut operation = asked(Function::Read, Value::Nil, Outcome::Info);
        assert_eq!(workload(&operation), "register");
        operation.key = Some("plain".to_owned());
        assert_eq!(workload(&operation), "plain");
        operation.key = None;
        assert_eq!(workload(&operation), "other");
    }
}
