//! Puts operations and proofs into words.
//!
//! Proofs follow the form that Elle uses: *let* these be the operations; *then* this one comes
//! before that one, because …; *however* …: a contradiction. Sentences refer to the operations of a
//! witness by labels, and each label is introduced with its process, node and times.
//!
//! Source: Kingsbury and Alvaro, "Elle", VLDB 2020, §6 (explanations people can check by hand).

pub(crate) mod objects;
pub(crate) mod steps;

use std::collections::BTreeMap;

use crate::event::{Function, Value};
use crate::histories::objects::object_operation;
use crate::operation::{Operation, Outcome};

/// Longer sets are abbreviated to their first and last elements.
const ELEMENTS_SHOWN: usize = 8;

/// Longer keys and values are abbreviated.
const BYTES_SHOWN: usize = 400;

/// The operations of one proof, each with a label.
pub(crate) struct LabelledOperations<'h> {
    members: Vec<(&'h Operation, String)>,
}

impl<'h> LabelledOperations<'h> {
    /// Labels each distinct operation by its kind, in order of invocation: `W1`, `X1`, `A1`, `R1`,
    /// `R2`.
    pub(crate) fn new(
        operations: impl IntoIterator<Item = &'h Operation>,
    ) -> LabelledOperations<'h> {
        let by_line: BTreeMap<usize, &Operation> =
            operations.into_iter().map(|operation| (operation.invoked, operation)).collect();
        let mut counts = BTreeMap::new();
        let label = |operation: &'h Operation| {
            let letter = letter(&operation.f);
            let count = counts.entry(letter).or_insert(0);
            *count += 1;
            (operation, format!("{letter}{count}"))
        };
        LabelledOperations { members: by_line.into_values().map(label).collect() }
    }

    /// Returns the label of `operation`.
    pub(crate) fn label(&self, operation: &Operation) -> &str {
        self.label_at(operation.invoked)
    }

    /// Returns the label of the operation that was invoked at `line`, from zero.
    pub(crate) fn label_at(&self, line: usize) -> &str {
        let found = self.members.binary_search_by_key(&line, |(member, _)| member.invoked);
        found.map_or("it", |at| &self.members[at].1)
    }

    /// `Let W1 = process 0 writes 1 at n1 (1.000–2.000 ms) and R1 = …. `
    pub(crate) fn introduction(&self) -> String {
        let parts =
            self.members.iter().map(|(member, label)| format!("{label} = {}", phrase(member)));
        format!("Let {}.", enumerate(&parts.collect::<Vec<_>>()))
    }

    /// Rewrites the `proof` about some `operations` of these with the labels that they have here, without its
    /// introduction.
    pub(crate) fn adopt(&self, proof: &str, operations: &[Operation]) -> String {
        let earlier = LabelledOperations::new(operations);
        let proof = proof.strip_prefix(&earlier.introduction()).unwrap_or(proof).trim_start();
        let is_separator = |letter: char| !letter.is_alphanumeric();
        let relabel = |piece: &str| {
            let word = piece.trim_end_matches(is_separator);
            let member = earlier.members.iter().find(|(_, label)| label == word);
            member.map_or(word, |(operation, _)| self.label(operation)).to_owned()
                + &piece[word.len()..]
        };
        proof.split_inclusive(is_separator).map(relabel).collect()
    }

    /// Returns the operations, sorted by invocation.
    pub(crate) fn witness(&self) -> Vec<Operation> {
        self.members.iter().map(|(member, _)| (*member).clone()).collect()
    }

    /// `W1 was acknowledged at 2.000 ms, before W2 began at 3.000 ms`, or `at line 2, before W2 began at line 3`.
    pub(crate) fn before(&self, first: &Operation, second: &Operation) -> String {
        match first.reply() {
            Some(value) if !first.is_update() && first.f != Function::Cas => {
                self.ended_before(first, &format!("had returned {} by", shorten(value)), second)
            }
            _ => self.acknowledged_before(first, second),
        }
    }

    /// Says that `first` was acknowledged before `second` began, without its reply.
    pub(crate) fn acknowledged_before(&self, first: &Operation, second: &Operation) -> String {
        self.ended_before(first, "was acknowledged at", second)
    }

    fn ended_before(&self, first: &Operation, ended: &str, second: &Operation) -> String {
        let ended = format!("{} {ended}", self.label(first));
        format!("{ended} {}, before {} began at {}", end(first), self.label(second), began(second))
    }
}

fn letter(f: &Function) -> char {
    match f {
        Function::Write => 'W',
        Function::Delete => 'X',
        Function::Add => 'A',
        Function::Read => 'R',
        Function::ReadReplica => 'D',
        Function::Cas => 'C',
        Function::Remove => 'M',
        Function::Append => 'P',
        Function::Enqueue => 'E',
        Function::Dequeue => 'Q',
        Function::Drain => 'Y',
        Function::Generate => 'G',
        Function::Acquire => 'L',
        Function::Release => 'U',
        Function::Txn | Function::Transfer => 'T',
        Function::Other(_) => 'O',
    }
}

/// `process 0 writes 1 at n1 (1.000–2.000 ms)`.
pub(crate) fn phrase(operation: &Operation) -> String {
    let node = operation.node.as_deref();
    let at = node.map_or_default(|node| format!(" at {}", abbreviate(node)));
    let argument = shorten(&operation.argument);
    let results = operation.reply().and_then(|reply| steps::steps(reply, true));
    let results = results.or_else(|| object_operation(operation).map(|it| abbreviate(&it)));
    if let Some(steps) = results.or_else(|| steps::steps(&operation.argument, false)) {
        return format!("process {} runs {steps}{at} ({})", operation.process, span(operation));
    }
    let deed = match (&operation.f, operation.reply()) {
        (Function::Write, _) => format!("writes {argument}{at}{}", instead(operation)),
        (Function::Delete, _) => format!("deletes{at}{}", instead(operation)),
        (Function::Add, Some(total @ (Value::Int(_) | Value::Literal(_))))
            if *total != operation.argument =>
        {
            format!("adds {argument} and gets {}{at}", shorten(total))
        }
        (Function::Add, _) => format!("adds {argument}{at}"),
        (Function::Cas, reply) => {
            let verb = if reply == Some(&Value::Bool(false)) { "fails to swap" } else { "swaps" };
            match &operation.argument {
                Value::Set(pair) if pair.len() == 2 => {
                    format!("{verb} {} for {}{at}", pair[0], pair[1])
                }
                _ => format!("{verb} {argument}{at}"),
            }
        }
        (Function::Read, Some(value)) => format!("reads {}{at}", shorten(value)),
        (Function::Read, None) => format!("reads{at}"),
        (Function::ReadReplica, Some(value)) if !operation.is_local_read() => {
            format!("gets {} from an ordinary read{at}", shorten(value))
        }
        (Function::ReadReplica, Some(value)) => {
            format!("finds {} in the replica{at}", shorten(value))
        }
        (Function::ReadReplica, None) => format!("reads the replica{at}"),
        (f, Some(reply)) if !reply.is_nil() && *reply != operation.argument => {
            format!("does {f} {argument}{at} with reply {}", shorten(reply))
        }
        (f, _) => format!("does {f} {argument}{at}"),
    };
    format!("process {} {deed} ({})", operation.process, span(operation))
}

/// Describes the siblings that an update had read and replaced, if known.
fn instead(operation: &Operation) -> String {
    let read = operation.replaced().and(operation.reply());
    read.map_or_default(|read| format!(" over {}", shorten(read)))
}

fn span(operation: &Operation) -> String {
    let (from, to) = (operation.began, operation.ended.unwrap_or(operation.began));
    let span = if operation.untimed {
        format!("lines {from}–{to}")
    } else {
        format!("{}–{}", plain_ms(from), ms(to))
    };
    match operation.outcome {
        Outcome::Ok(_) => span,
        Outcome::Fail => format!("{span}, failed"),
        Outcome::Info => format!("from {}, result unknown", began(operation)),
    }
}

/// Formats when an operation began: `3.000 ms`, or `line 3` in a history without times.
pub(crate) fn began(operation: &Operation) -> String {
    moment(operation, operation.began)
}

/// Formats when an operation ended, as [`began`] does; empty if that is not known.
pub(crate) fn end(operation: &Operation) -> String {
    operation.ended.map_or_else(String::new, |ended| moment(operation, ended))
}

fn moment(operation: &Operation, moment: u64) -> String {
    if operation.untimed { format!("line {moment}") } else { ms(moment) }
}

/// Formats a value; a long set is abbreviated to its first and last elements.
pub(crate) fn shorten(value: &Value) -> String {
    match value.elements() {
        Some(elements) if elements.len() > ELEMENTS_SHOWN => {
            let first: Vec<String> = elements[..3].iter().map(i64::to_string).collect();
            let last = elements[elements.len() - 1];
            format!("{{{} … {last}}} ({} elements)", first.join(" "), elements.len())
        }
        _ => abbreviate(&value.to_string()),
    }
}

/// Returns `text`, or only its two ends and its length if it is long.
pub(crate) fn abbreviate(text: &str) -> String {
    if text.len() <= BYTES_SHOWN {
        return text.to_owned();
    }
    let head = &text[..text.floor_char_boundary(BYTES_SHOWN / 10)];
    let tail = &text[text.ceil_char_boundary(text.len() - BYTES_SHOWN / 10)..];
    format!("{head}…{tail} ({})", count(text.len(), "byte"))
}

/// Formats nanoseconds as milliseconds: `1.500 ms`.
pub(crate) fn ms(time: u64) -> String {
    format!("{} ms", plain_ms(time))
}

fn plain_ms(time: u64) -> String {
    let micros = time / 1_000;
    format!("{}.{:03}", micros / 1_000, micros % 1_000)
}

/// Joins parts of a sentence: `a`, `a and b`, `a, b and c`.
pub(crate) fn enumerate(parts: &[String]) -> String {
    match parts {
        [] => String::new(),
        [only] => only.clone(),
        [first @ .., last] => format!("{} and {last}", first.join(", ")),
    }
}

/// Prefixes `what` with its key: `register:7: stale read`. Without a key, returns `what` alone.
pub(crate) fn of_key(key: &str, what: &str) -> String {
    if key.is_empty() { what.to_owned() } else { format!("{}: {what}", abbreviate(key)) }
}

/// Formats a number with its noun: `1 key`, `10 512 keys`.
pub(crate) fn count(number: usize, noun: &str) -> String {
    format!("{} {}", grouped(number), pluralize(noun, number as u64))
}

/// Returns a regular noun in the form that follows `number`: `key` or `keys`.
pub fn pluralize(noun: &str, number: u64) -> String {
    format!("{noun}{}", if number == 1 { "" } else { "s" })
}

/// Formats a number with its digits in groups of three: `10 512`.
pub(crate) fn grouped(number: usize) -> String {
    group_digits(number as u64, ' ')
}

/// Formats a number with `separator` between groups of three digits.
pub fn group_digits(number: u64, separator: char) -> String {
    let digits = number.to_string();
    let mut grouped = String::new();
    for (at, digit) in digits.chars().enumerate() {
        if at > 0 && (digits.len() - at).is_multiple_of(3) {
            grouped.push(separator);
        }
        grouped.push(digit);
    }
    grouped
}
