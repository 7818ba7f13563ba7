//! Transactions as the verifier reads them, with keys and values replaced by numbers.

use std::collections::{BTreeMap, BTreeSet};

use crate::event::{Function, Value};
use crate::operation::{Operation, Outcome};

/// The number of a key, or of a value.
pub(super) type Id = usize;

/// One step of a transaction.
#[derive(Clone)]
pub(super) enum Step {
    /// A write or an append.
    Write(Id, Id),
    /// A read with its result: the elements of a list, or the value of a register unless it is the
    /// initial one.
    Read(Id, Vec<Id>),
}

/// A transaction.
#[derive(Clone)]
pub(super) struct Transaction<'h> {
    pub(super) operation: &'h Operation,
    pub(super) steps: Vec<Step>,
}

impl Transaction<'_> {
    /// Returns the keys and values that the transaction writes, in order.
    pub(super) fn writes(&self) -> impl DoubleEndedIterator<Item = (Id, Id)> {
        self.steps.iter().filter_map(|step| match step {
            Step::Write(key, value) => Some((*key, *value)),
            Step::Read(..) => None,
        })
    }

    /// Returns each read as its key, its result, and what the transaction had written to that key.
    pub(super) fn reads(&self) -> impl Iterator<Item = (Id, &[Id], Vec<Id>)> {
        self.steps.iter().enumerate().filter_map(|(at, step)| {
            let Step::Read(key, result) = step else { return None };
            let own = self.steps[..at].iter().filter_map(|earlier| match earlier {
                Step::Write(same, value) if same == key => Some(*value),
                _ => None,
            });
            Some((*key, &result[..], own.collect()))
        })
    }

    /// Whether `value` is what the transaction writes to `key` last.
    pub(super) fn ends_with(&self, key: Id, value: Id) -> bool {
        self.writes().rfind(|write| write.0 == key) == Some((key, value))
    }
}

/// The transactions of a history.
#[derive(Default)]
pub(super) struct Recorded<'h> {
    /// By the line of their invocation.
    pub(super) all: BTreeMap<usize, Transaction<'h>>,
    pub(super) lists: BTreeSet<Id>,
    /// For each key and value, the line of the transaction that wrote it.
    pub(super) writers: BTreeMap<(Id, Id), usize>,
    /// The versions that the store gave to values of registers.
    pub(super) versions: BTreeMap<(Id, Id), i64>,
    /// The keys whose reads do not tell which write they saw.
    pub(super) ambiguous: BTreeSet<Id>,
}

/// A step as it stands in the history: its name, key, value and version.
type Parts<'h> = (&'h str, &'h Value, &'h Value, Option<i64>);

impl<'h> Recorded<'h> {
    /// Parses `operations`, whose registers began with `initial`.
    pub(super) fn of(operations: &'h [Operation], initial: &Value) -> Result<Recorded<'h>, String> {
        let mut ids = BTreeMap::<(Option<&str>, String), Id>::new();
        let mut id = |database, value: &Value| {
            let next = ids.len();
            *ids.entry((database, value.to_string())).or_insert(next)
        };
        let (mut recorded, mut parsed) = (Recorded::default(), Vec::new());
        let mut registers = BTreeSet::new();
        let databases = operations.iter().filter(|it| it.f == Function::Txn).map(|it| &it.key);
        let databases: BTreeSet<_> = databases.collect();
        let counts = |it: &&Operation| {
            it.f != Function::ReadReplica && (databases.is_empty() || databases.contains(&it.key))
        };
        for operation in operations.iter().filter(counts) {
            let steps = match parts(operation) {
                Some(steps) => steps,
                None if operation.outcome == Outcome::Fail => Vec::new(),
                None => return Err(format!("line {} is no transaction", operation.line())),
            };
            for &(name, key, value, version) in steps.iter().filter(|step| step.0 != "r") {
                let written = (id(operation.key.as_deref(), key), id(None, value));
                if name == "w" { &mut registers } else { &mut recorded.lists }.insert(written.0);
                let is_initial = name == "w" && value == initial;
                recorded.add_write(operation, written, is_initial, version);
            }
            recorded.all.insert(operation.line(), Transaction { operation, steps: Vec::new() });
            parsed.push((operation, steps));
        }
        recorded.ambiguous.extend(recorded.lists.intersection(&registers));
        for (operation, steps) in parsed {
            let step = |(name, key, value, version): Parts<'_>| {
                let (key, whole) = (id(operation.key.as_deref(), key), id(None, value));
                if name != "r" {
                    return Step::Write(key, whole);
                }
                let is_list = recorded.lists.contains(&key);
                let result = match (elements(value), registers.contains(&key)) {
                    _ if value == initial && !is_list => Vec::new(),
                    (Some(elements), false) if is_list || !value.is_nil() => {
                        elements.iter().map(|element| id(None, element)).collect()
                    }
                    _ => vec![whole],
                };
                if let Some(version) = version.filter(|_| !is_list) {
                    recorded.versions.entry((key, whole)).or_insert(version);
                }
                Step::Read(key, result)
            };
            let steps = steps.into_iter().map(step).collect();
            recorded.all.insert(operation.line(), Transaction { operation, steps });
        }
        recorded.versions.retain(|(key, _), _| registers.contains(key));
        Ok(recorded)
    }

    fn add_write(
        &mut self,
        by: &Operation,
        written: (Id, Id),
        is_initial: bool,
        version: Option<i64>,
    ) {
        let known = self.writers.get(&written).copied();
        if by.may_have_happened() {
            let is_rival =
                |line| line == by.line() || self.all[&line].operation.may_have_happened();
            if is_initial || known.is_some_and(is_rival) {
                self.ambiguous.insert(written.0);
            }
            self.versions.extend(version.map(|version| (written, version)));
        }
        if by.may_have_happened() || known.is_none() {
            self.writers.insert(written, by.line());
        }
    }

    /// Keeps only the transactions at `lines`, of their reads only what these or no transaction wrote,
    /// and nothing of ambiguous keys. An execution of all transactions is then one of these too.
    pub(super) fn keep(&mut self, lines: &[usize]) {
        self.all.retain(|line, _| lines.contains(line));
        for transaction in self.all.values_mut() {
            transaction.steps.retain_mut(|step| match step {
                Step::Write(key, _) => !self.ambiguous.contains(key),
                Step::Read(key, result) => {
                    let (writer, length) = (|it: &Id| self.writers.get(&(*key, *it)), result.len());
                    result.retain(|value| writer(value).is_none_or(|line| lines.contains(line)));
                    let is_told = self.lists.contains(key) || result.len() == length;
                    is_told && !self.ambiguous.contains(key)
                }
            });
        }
    }

    /// Returns the transaction that wrote `value` to `key`.
    pub(super) fn writer(&self, key: Id, value: Id) -> Option<&Transaction<'h>> {
        self.all.get(self.writers.get(&(key, value))?)
    }
}

/// Returns the steps of `operation`, without reads that have no result.
fn parts(operation: &Operation) -> Option<Vec<Parts<'_>>> {
    let reply = operation.reply().filter(|reply| !reply.is_nil() && elements(reply).is_some());
    let steps = match reply.unwrap_or(&operation.argument) {
        Value::List(steps) => &steps[..],
        Value::Set(none) if none.is_empty() => &[],
        _ => return None,
    };
    let mut steps = steps.iter().map(step_parts).collect::<Option<Vec<Parts<'_>>>>()?;
    if reply.is_none() {
        steps.retain(|step| step.0 != "r");
        for step in &mut steps {
            step.3 = None;
        }
    }
    Some(steps)
}

fn step_parts(step: &Value) -> Option<Parts<'_>> {
    let Value::List(parts) = step else { return None };
    let [Value::Text(name), key, rest @ ..] = &parts[..] else { return None };
    let name = match name.strip_prefix(':').unwrap_or(name) {
        "r" | "read" => "r",
        "w" | "write" => "w",
        "append" => "append",
        _ => return None,
    };
    Some((name, key, rest.first().unwrap_or(&Value::Nil), rest.get(1).and_then(Value::number)))
}

fn elements(value: &Value) -> Option<Vec<Value>> {
    match value {
        Value::List(elements) => Some(elements.clone()),
        other => Some(other.elements()?.iter().copied().map(Value::Int).collect()),
    }
}
