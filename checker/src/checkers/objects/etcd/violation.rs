//! Describes a violation of etcd's model, and the requests that show it.

use super::index::{Change, Sighting, Source};
use crate::AnomalyKind;
use crate::event::{Function, Value};
use crate::finding::Anomaly;
use crate::histories::etcd::{Found, Guard, Operation, REQUEST, Range, Step, StepType, Stored};
use crate::histories::prose::{LabelledOperations, abbreviate, count};
use crate::operation::{self, Outcome};

pub(super) type Checked<'r> = Result<(), Violation<'r>>;

/// Reads as "Then `fact`, as `evidence` shows. However `subject` `claim`".
pub(super) struct Violation<'r> {
    pub(super) kind: AnomalyKind,
    pub(super) key: Option<&'r str>,
    fact: String,
    pub(super) evidence: Option<Source<'r>>,
    subject: Source<'r>,
    pub(super) claim: String,
}

impl<'r> Violation<'r> {
    pub(super) fn new(kind: AnomalyKind, subject: impl Into<Source<'r>>, claim: String) -> Self {
        let subject = subject.into();
        Violation { kind, key: None, fact: String::new(), evidence: None, subject, claim }
    }

    /// Adds the fact that the claim contradicts.
    pub(super) fn given(self, evidence: Option<Source<'r>>, fact: String) -> Self {
        Violation { fact, evidence, ..self }
    }

    pub(super) fn anomaly(&self) -> Anomaly {
        let sources = std::iter::once(self.subject).chain(self.evidence);
        let mut operations: Vec<_> = sources.map(Source::to_operation).collect();
        operations.dedup();
        number_lines(&mut operations);
        let labelled = LabelledOperations::new(&operations);
        let shown = operations.get(1).map(|it| format!(", as {} shows", labelled.label(it)));
        let because = format!(
            "{} Then {}{}. However {} {}: a contradiction.",
            labelled.introduction(),
            self.fact,
            shown.unwrap_or_default(),
            labelled.label(&operations[0]),
            self.claim
        );
        Anomaly::new(self.kind, self.key.map(str::to_owned), labelled.witness(), because)
    }
}

/// A report has no lines, so the events of a counterexample are ranked among themselves.
fn number_lines(operations: &mut [operation::Operation]) {
    let mut events = Vec::new();
    for (number, operation) in operations.iter().enumerate() {
        events.push((operation.began, false, number));
        events.extend(operation.ended.map(|time| (time, true, number)));
    }
    events.sort_unstable();
    for (line, (_, is_completion, number)) in events.into_iter().enumerate() {
        if is_completion {
            operations[number].completed = Some(line);
        } else {
            operations[number].invoked = line;
        }
    }
}

impl Source<'_> {
    fn to_operation(self) -> operation::Operation {
        let described = |text: String, began, ended: Option<u64>| operation::Operation {
            process: 0,
            f: Function::Other(REQUEST.to_owned()),
            key: None,
            argument: Value::Text(text),
            outcome: ended.map_or(Outcome::Info, |_| Outcome::Ok(Value::Nil)),
            invoked: 0,
            completed: None,
            began,
            waited: 0,
            ended,
            node: None,
            version: None,
            error: None,
            untimed: false,
        };
        match self {
            Source::Request(request) => {
                let ended = request.returned().filter(|_| request.output.error.is_empty());
                let operation = described(describe_request(request), request.call, ended);
                operation::Operation { process: request.client_id, ..operation }
            }
            Source::Watch(watch, response) => {
                let last = response.events().last().map_or(response.revision, |it| it.revision);
                let events = count(response.events().len(), "event");
                let text = format!("watch {:?} → {events} up to {last}", watch.request.key);
                described(text, response.time, Some(response.time))
            }
        }
    }
}

fn describe_request(operation: &Operation) -> String {
    let Operation { input, output, .. } = operation;
    let request = if let Some(range) = &input.range {
        describe_read(range, output.range.as_ref())
    } else if input.txn.is_some() {
        describe_transaction(operation)
    } else if let Some(number) = input.revoked_lease().or(input.compacted_revision()) {
        format!("{} {number}", input.r#type)
    } else {
        input.r#type.clone()
    };
    match operation.revision() {
        Some(revision) => format!("{request}, revision {revision}"),
        None if operation.is_rejected() => format!("{request} → {:?}", output.client_error),
        None => request,
    }
}

fn describe_transaction(operation: &Operation) -> String {
    let guard = |Guard { key, expected_revision, expected_version, .. }: &Guard| {
        if *expected_version > 0 {
            format!("version({key:?}) = {expected_version}")
        } else {
            format!("mod({key:?}) = {expected_revision}")
        }
    };
    let step = |(number, step): (usize, &Step)| match step.r#type {
        StepType::Put => format!("put {:?} {}", step.put.key, step.put.value),
        StepType::Delete => format!("delete {:?}", step.delete.key),
        StepType::Range => describe_read(&step.range, operation.results().get(number)),
    };
    let guards: Vec<_> = operation.input.guards().iter().map(guard).collect();
    let steps: Vec<_> = operation.steps().iter().enumerate().map(step).collect();
    let steps = if steps.is_empty() { "nothing".to_owned() } else { steps.join("; ") };
    if guards.is_empty() {
        return steps;
    }
    let branch = if operation.is_failure() { "… else" } else { "then" };
    format!("if {} {branch} {steps}", guards.join(" and "))
}

fn describe_read(range: &Range, found: Option<&Found>) -> String {
    let mut parts = vec![format!("get {:?}", range.start)];
    parts.extend((!range.end.is_empty()).then(|| format!("to {:?}", range.end)));
    parts.extend((range.limit > 0).then(|| format!("limit {}", range.limit)));
    parts.extend(range.requested_revision().map(|revision| format!("at {revision}")));
    parts.extend(found.map(|found| match found.pairs() {
        [pair] if range.end.is_empty() => format!("→ {}", pair.value),
        pairs => format!("→ {}", count(pairs.len(), "key")),
    }));
    parts.join(" ")
}

/// Formats a version of a key. A `version` of 0 is unknown.
pub(super) fn describe_pair(value: Option<&Stored>, mod_revision: i64, version: i64) -> String {
    let value = value.map_or("a value".to_owned(), Stored::to_string);
    let version = if version == 0 { String::new() } else { format!(", version {version}") };
    format!("{value} (mod revision {mod_revision}{version})")
}

pub(super) fn describe_sighting(sighting: &Sighting<'_>) -> String {
    let key = abbreviate(sighting.key);
    match sighting.change {
        Change::Put(Some(value)) => format!("a put of {value} to {key:?}"),
        Change::Put(None) => format!("a put to {key:?}"),
        Change::Delete => format!("a delete of {key:?}"),
    }
}
