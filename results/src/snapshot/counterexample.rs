//! Writes one anomaly: its operations in the order of their events, and the edges of its cycle.

use checker::{Anomaly, Dependency, Finding, Operation, Outcome, Value};
use itertools::Itertools as _;

use super::layout::{Datatype, Layout};
use super::names::Names;
use crate::known::message::{constant_parts, is_identified_by_message};

/// Returns the constant parts of the explanation, if no operations identify the anomaly.
pub(super) fn message(anomaly: &Anomaly) -> Option<String> {
    is_identified_by_message(anomaly).then(|| constant_parts(&anomaly.because).join("…"))
}

/// Returns the heading of `anomaly`, and then the lines below it.
pub(super) fn lines(finding: &Finding, anomaly: &Anomaly) -> Vec<String> {
    if let Some(message) = message(anomaly) {
        return vec![anomaly.name.clone(), message];
    }
    let operations = anomaly.witness.iter().sorted_by_key(|it| it.invoked).collect_vec();
    let events = operations.iter().flat_map(|it| [Some(it.invoked), end(it)]).flatten();
    let mut writer = Writer {
        datatype: Datatype::of(finding, anomaly),
        events: events.sorted().dedup().collect(),
        names: Names::new(&operations),
    };
    let mut lines = Vec::new();
    for (operation, number) in operations.iter().zip(1..) {
        let label = if anomaly.cycle.is_empty() { String::new() } else { format!("T{number}  ") };
        lines.push(label + &writer.operation(operation));
    }
    // A cycle is the same from each of its transactions.
    let edges = anomaly
        .cycle
        .iter()
        .cycle()
        .skip(anomaly.cycle.iter().position_min_by_key(|it| it.from).unwrap_or(0));
    lines.extend(edges.take(anomaly.cycle.len()).map(|it| writer.edge(it, &operations)));
    let key = anomaly.key.as_ref().map(|it| format!(" of {}", writer.names.key(it)));
    lines.insert(0, format!("{}{}", anomaly.name, key.unwrap_or_default()));
    lines
}

/// An indeterminate operation may take effect after its timeout, so it has no end.
fn end(operation: &Operation) -> Option<usize> {
    operation.completed.filter(|_| operation.outcome != Outcome::Info)
}

struct Writer {
    datatype: Datatype,
    /// The lines of all invocations and completions, ascending.
    events: Vec<usize>,
    names: Names,
}

impl Writer {
    fn operation(&mut self, operation: &Operation) -> String {
        let rank = |line: usize| (self.events.partition_point(|it| *it < line) + 1).to_string();
        let span =
            format!("{}-{}", rank(operation.invoked), end(operation).map_or("?".to_owned(), rank));
        let process = self.names.name("p", &operation.process.to_string());
        let node = operation.node.as_ref().map(|it| self.names.name("@node", it));
        format!("{span}  {process}{}  {}", node.unwrap_or_default(), self.call(operation))
    }

    fn call(&mut self, operation: &Operation) -> String {
        let [argument_layout, reply_layout] = self.datatype.layouts(operation);
        let mut words = vec![operation.f.name().to_owned()];
        let has_steps = argument_layout == Layout::STEPS;
        words.extend(operation.key.iter().filter(|_| !has_steps).map(|it| self.names.key(it)));
        // The reply to a transaction repeats its steps, with their results.
        let argument =
            operation.reply().filter(|it| has_steps && !it.is_nil()).unwrap_or(&operation.argument);
        if !argument.is_nil() {
            words.push(self.names.value(argument, argument_layout));
        }
        let is_query =
            matches!(operation.f.name(), "read" | "read-replica" | "read-at" | "dequeue");
        // A total, an offset or a revision may equal the argument by chance.
        let is_echo = |reply: &Value| {
            reply == argument && (reply_layout != Layout::Literal || reply.number().is_none())
        };
        words.push("->".to_owned());
        words.push(match &operation.outcome {
            Outcome::Fail => "fail".to_owned(),
            Outcome::Info => "info".to_owned(),
            Outcome::Ok(reply) if !is_query && (reply.is_nil() || is_echo(reply)) => {
                "ok".to_owned()
            }
            Outcome::Ok(reply) => self.names.value(reply, reply_layout),
        });
        let version = operation.version.iter().filter(|it| !it.is_empty());
        words.extend(version.map(|it| self.names.name("version", it)));
        words.join(" ")
    }

    fn edge(&mut self, edge: &Dependency, operations: &[&Operation]) -> String {
        let number = |line| operations.partition_point(|it| it.invoked < line) + 1;
        let key = edge.key.as_ref().map(|it| format!(" on {}", self.names.key(it)));
        format!(
            "T{} -{}-> T{}{}",
            number(edge.from),
            edge.kind.name(),
            number(edge.to),
            key.unwrap_or_default()
        )
    }
}
