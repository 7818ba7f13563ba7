//! One line of a history: an invocation or completion of a client operation, or an event of the
//! nemesis.
//!
//! The order of the lines is the real-time order of the events; `time` gives the distances between
//! them. A process of a client is single-threaded: an invocation is followed by its own completion.
//! After an operation that ended as `info` (it may have happened, or may still happen) the process
//! has no further events.
//!
//! ```text
//! {"time":120000,"process":3,"type":"invoke","f":"write","key":"register:7","value":42,"node":"n2"}
//! {"time":910000,"process":3,"type":"ok","f":"write","key":"register:7","value":42,"node":"n2"}
//! {"time":950000,"process":"nemesis","type":"info","f":"begin","value":{"fault":1,"kind":"partition"}}
//! ```
//!
//! Source: the history format of Jepsen (invoke, ok, fail, info), as JSON lines.

use serde::{Deserialize, Serialize};

/// Free-form details of a nemesis event, ordered by name so that files are deterministic.
pub type Note = std::collections::BTreeMap<String, serde_json::Value>;

/// One line of a history.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Event {
    /// Nanoseconds since the run began, on one monotonic clock; never decreases along a history.
    pub time: u64,
    /// The client process or the nemesis.
    pub process: Process,
    /// Whether this is an invocation, or the kind of completion.
    #[serde(rename = "type")]
    pub kind: Kind,
    /// The function invoked, such as a read or a write.
    pub f: Function,
    /// The key as `keyspace:name`; absent for the nemesis.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    /// The argument of an invocation, or the reply of a completion.
    #[serde(default, skip_serializing_if = "Value::is_nil")]
    pub value: Value,
    /// The node that the client sent its request to; for a replica read, the replica.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node: Option<String>,
    /// The version that a replica holds. Opaque to the checker: equal texts mean equal versions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<String>,
    /// Why a completion is `fail` or `info`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
    /// For an invocation: how many nanoseconds before `time` it was due, if operations are due at given
    /// times whether or not earlier ones have ended (an open loop). Otherwise 0.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub waited: u64,
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes a reference")]
pub(crate) fn is_zero(number: &u64) -> bool {
    *number == 0
}

/// The source of an event: a client process or the nemesis.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Process {
    /// A single-threaded client, until it crashes.
    Client(u32),
    /// The process that injects and heals faults, and marks the phases of the run.
    Nemesis,
}

/// The type of an event: an invocation, or how the operation completed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Kind {
    /// The operation is about to be sent.
    Invoke,
    /// The operation happened; the event has its reply.
    Ok,
    /// The operation did not happen and never will.
    Fail,
    /// The operation may have happened, or may still happen. For the nemesis: the fault took
    /// effect.
    Info,
}

/// Suffix of the function's name in events marked as final, which are read after the run has come
/// to rest.
pub(crate) const FINAL: &str = " (final)";

/// The function of an operation. In JSON a plain string, such as `"read"`, `"write"` or
/// `"read-replica"`; `"get"`, `"put"` and `"set"`, as key-value stores name them, are accepted for
/// read and write.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Function {
    /// Read the value of a register, the elements of a set (`Set`), or the sum of a counter.
    #[serde(alias = "get")]
    Read,
    /// Replace the value of a register by an `Int`. If the client passes the context of an earlier
    /// read, the reply is what that read returned (`Set`): the siblings that this write replaced.
    #[serde(alias = "put", alias = "set")]
    Write,
    /// Compare-and-set: replace the first of two values by the second if the register holds the
    /// first, `[4, 5]`.
    Cas,
    /// Delete the value of a register: a write of nil. Replies like a write.
    Delete,
    /// Add an element to a set, or a number to a counter. Maelstrom's `"broadcast"` adds a message
    /// to the set that every node must receive.
    #[serde(alias = "broadcast")]
    Add,
    /// Remove an element from a set.
    Remove,
    /// Append a text or an element to what the register holds.
    Append,
    /// Put a value at the tail of a queue.
    Enqueue,
    /// Take the value at the head of a queue; replies with the value, or with nil if the queue is
    /// empty.
    Dequeue,
    /// Dequeue values until the queue is empty; replies with all of them.
    Drain,
    /// Generate a unique id; replies with the id.
    Generate,
    /// Acquire a lock.
    Acquire,
    /// Release a lock.
    Release,
    /// Run a transaction: a list of reads, appends and writes, `[["append", 1, 7], ["r", 2, null]]`.
    /// The reply is the same list, with the values that were read.
    Txn,
    /// Move an amount from one account of a bank to another.
    Transfer,
    /// Read what one replica holds of a key, directly and without a coordinator.
    ReadReplica,
    /// A function of the nemesis (`begin`, `end`, `phase`), or one that this version does not know.
    #[serde(untagged)]
    Other(String),
}

/// An argument or a reply.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum Value {
    /// Nil: the argument of a read, or the value of a key that was never written.
    #[default]
    Nil,
    /// A boolean.
    Bool(bool),
    /// The value of a register, or one element of a set.
    Int(i64),
    /// Several numbers: the elements of a set, ascending; or the pair of a compare-and-set.
    Set(Vec<i64>),
    /// Several values, of which some are not numbers.
    List(Vec<Value>),
    /// A text.
    Text(String),
    /// Details of a nemesis event.
    Note(Note),
    /// A keyword with its colon, or the canonical spelling of a number that is no `Int`. It differs from
    /// the `Text` with the same characters, but is serialized like it, because JSON parsers round numbers.
    #[serde(skip_deserializing)]
    Literal(String),
}

impl Value {
    /// Parses a number of JSON or EDN as the readers of histories do: to an `Int` if it is whole and fits,
    /// and otherwise to a `Literal` that is the same for all its spellings.
    pub fn parse_number(text: &str) -> Option<Value> {
        let text = crate::histories::number::canonical(text)?;
        Some(text.parse().map_or(Value::Literal(text), Value::Int))
    }

    /// Replaces each map by a list of `[name, value]` pairs, as the readers of other formats do. Returns
    /// `None` if a map holds a number that is no `i64`.
    pub(crate) fn maps_as_pairs(&self) -> Option<Value> {
        match self {
            Value::Note(map) => Value::maps_as_pairs(
                &serde_json::from_value(serde_json::json!(Vec::from_iter(map))).ok()?,
            ),
            Value::List(items) => {
                items.iter().map(Value::maps_as_pairs).collect::<Option<_>>().map(Value::List)
            }
            other => Some(other.clone()),
        }
    }

    /// Whether this is `Nil`.
    pub fn is_nil(&self) -> bool {
        matches!(self, Value::Nil)
    }

    /// Returns the number if this is an `Int`.
    pub fn number(&self) -> Option<i64> {
        match self {
            Value::Int(number) => Some(*number),
            _ => None,
        }
    }

    /// Returns the elements if this is a `Set` or `Nil`: a key that was never added to has none.
    pub fn elements(&self) -> Option<&[i64]> {
        match self {
            Value::Nil => Some(&[]),
            Value::Set(elements) => Some(elements),
            _ => None,
        }
    }
}

impl std::fmt::Display for Value {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Value::Nil => f.write_str("nil"),
            Value::Bool(truth) => write!(f, "{truth}"),
            Value::Int(number) => write!(f, "{number}"),
            Value::Set(elements) => {
                let words: Vec<String> = elements.iter().map(i64::to_string).collect();
                write!(f, "{{{}}}", words.join(" "))
            }
            Value::List(values) => {
                let words: Vec<String> = values.iter().map(Value::to_string).collect();
                write!(f, "[{}]", words.join(" "))
            }
            Value::Text(text) => write!(f, "{text:?}"),
            Value::Literal(text) => f.write_str(text),
            Value::Note(note) => write!(f, "{}", serde_json::Value::from_iter(note.clone())),
        }
    }
}

impl Function {
    /// Returns the function's name as histories write it.
    pub fn name(&self) -> &str {
        match self {
            Function::Read => "read",
            Function::Write => "write",
            Function::Cas => "cas",
            Function::Delete => "delete",
            Function::Add => "add",
            Function::Remove => "remove",
            Function::Append => "append",
            Function::Enqueue => "enqueue",
            Function::Dequeue => "dequeue",
            Function::Drain => "drain",
            Function::Generate => "generate",
            Function::Acquire => "acquire",
            Function::Release => "release",
            Function::Txn => "txn",
            Function::Transfer => "transfer",
            Function::ReadReplica => "read-replica",
            Function::Other(name) => name,
        }
    }

    /// Returns the function with this name; an unknown name becomes [`Function::Other`].
    pub fn named(name: &str) -> Function {
        match name {
            "read" | "get" => Function::Read,
            "write" | "put" | "set" => Function::Write,
            "cas" => Function::Cas,
            "delete" => Function::Delete,
            "add" | "broadcast" => Function::Add,
            "remove" => Function::Remove,
            "append" => Function::Append,
            "enqueue" => Function::Enqueue,
            "dequeue" => Function::Dequeue,
            "drain" => Function::Drain,
            "generate" => Function::Generate,
            "acquire" => Function::Acquire,
            "release" => Function::Release,
            "txn" => Function::Txn,
            "transfer" => Function::Transfer,
            "read-replica" => Function::ReadReplica,
            other => Function::Other(other.to_owned()),
        }
    }
}

impl std::fmt::Display for Function {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.name())
    }
}

impl Serialize for Process {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Process::Client(number) => serializer.serialize_u32(*number),
            Process::Nemesis => serializer.serialize_str("nemesis"),
        }
    }
}

impl<'de> Deserialize<'de> for Process {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Visitor;
        impl serde::de::Visitor<'_> for Visitor {
            type Value = Process;
            fn expecting(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.write_str("a process number or \"nemesis\"")
            }
            fn visit_u64<E: serde::de::Error>(self, number: u64) -> Result<Process, E> {
                u32::try_from(number).map(Process::Client).map_err(|_| {
                    E::invalid_value(serde::de::Unexpected::Unsigned(number), &"at most 2^32 - 1")
                })
            }
            fn visit_str<E: serde::de::Error>(self, name: &str) -> Result<Process, E> {
                match name {
                    "nemesis" => Ok(Process::Nemesis),
                    _ => Err(E::invalid_value(serde::de::Unexpected::Str(name), &self)),
                }
            }
        }
        deserializer.deserialize_any(Visitor)
    }
}
