//! Exports the history of one key in the format that the checkers of Jepsen and Knossos read: one
//! object for each file.
//!
//! Knossos steps its model on `:f` and `:value` alone, so keys must not be mixed. The export
//! follows some of its conventions:
//!
//! - An update completes with the value that it was invoked with. Knossos copies the value of an
//!   `:ok` to the invocation, and requires the value of a `:fail` to be equal.
//! - A compare-and-set with the reply `false` is a `:fail`.
//! - The nemesis only has `:info` events.
//! - A read of `nil` means that the value is unknown. So if a register is read as empty after a
//!   write, or is deleted, an integer that occurs nowhere else stands for the empty register.
//! - A first operation writes what the register held before the first line.
//!
//! Source: Knossos, `knossos.cli/read-history`, `knossos.history/complete` and `knossos.model`.

use std::collections::{HashMap, HashSet};
use std::io::{self, Write};

use super::write::{Keys, is_recorded, map};
use crate::event::{Event, Function, Kind, Process, Value};
use crate::history::History;

/// Writes the events on `key` as EDN for Jepsen and Knossos. `None` selects operations without a
/// key.
pub fn write_subhistory(
    history: &History,
    key: Option<&str>,
    out: &mut impl Write,
) -> io::Result<()> {
    let nothing = Nothing::of(history, key);
    let mut arguments: HashMap<u32, Value> = HashMap::new();
    let told = of_key(history, key).map(|event| match event.process {
        Process::Nemesis => Event { kind: Kind::Info, ..event },
        Process::Client(process) if event.kind == Kind::Invoke => {
            let event = nothing.written_out(event);
            arguments.insert(process, event.value.clone());
            event
        }
        Process::Client(process) => {
            let argument = arguments.remove(&process).unwrap_or_default();
            completion(nothing.written_out(event), argument)
        }
    });
    let all = nothing.first_update(key).into_iter().flatten().chain(told);
    for (index, event) in all.filter(|it| is_recorded(history, it)).enumerate() {
        writeln!(out, "{}", map(index, &event, Keys::Field, history.has_times()))?;
    }
    Ok(())
}

/// Returns the events of one key and of the nemesis. Replica reads are left out, because they are
/// no operations on the object.
fn of_key<'h>(history: &'h History, key: Option<&'h str>) -> impl Iterator<Item = Event> + 'h {
    history.stream().filter(move |event| {
        let is_client = event.process != Process::Nemesis;
        !is_client || event.key.as_deref() == key && event.f != Function::ReadReplica
    })
}

fn completion(event: Event, argument: Value) -> Event {
    let may_be_declined = matches!(event.f, Function::Cas | Function::Acquire | Function::Release);
    let is_declined = event.value == Value::Bool(false) && may_be_declined;
    let kind = if is_declined { Kind::Fail } else { event.kind };
    let replies = matches!(
        event.f,
        Function::Read
            | Function::Dequeue
            | Function::Drain
            | Function::Generate
            | Function::Txn
            | Function::Other(_)
    );
    let value = if replies && kind == Kind::Ok { event.value } else { argument };
    Event { kind, value, ..event }
}

/// The integer that stands for an empty register, if needed, and the first operation, which writes
/// the initial value.
struct Nothing {
    number: Option<i64>,
    first: Option<(Function, Value)>,
    /// A process that has no other operations.
    process: u32,
}

impl Nothing {
    fn of(history: &History, key: Option<&str>) -> Nothing {
        let (mut used, mut process) = (HashSet::new(), 0);
        let (mut is_register, mut is_updated, mut is_needed) = (true, false, false);
        let (mut is_counter, mut has_appends) = (false, false);
        for event in of_key(history, key) {
            let Process::Client(client) = event.process else { continue };
            process = process.max(client.saturating_add(1));
            match &event.value {
                Value::Int(number) => {
                    used.insert(*number);
                }
                Value::Set(numbers) => used.extend(numbers),
                _ => {}
            }
            match event.f {
                Function::Read => {
                    is_needed |= is_updated && event.kind == Kind::Ok && event.value.is_nil();
                }
                Function::Write | Function::Cas => is_updated = true,
                Function::Add => (is_register, is_counter) = (false, true),
                Function::Append => (is_register, has_appends) = (false, true),
                Function::Delete => (is_updated, is_needed) = (true, true),
                _ => is_register = false,
            }
        }
        let ledger = history.ledger();
        let initial = ledger.value(ledger.initial(key.and_then(|key| ledger.words().find(key))));
        let is_empty = initial.is_nil();
        let number = (i64::MIN..0).rev().find(|number| !used.contains(number));
        let number = number.filter(|_| is_register && is_needed);
        let first = match number {
            _ if is_register && !is_empty => Some((Function::Write, initial)),
            _ if has_appends && matches!(initial, Value::Text(_)) => {
                Some((Function::Write, initial))
            }
            _ if is_counter && !is_empty => Some((Function::Add, initial)),
            number => number.map(|number| (Function::Write, Value::Int(number))),
        };
        Nothing { number, first, process }
    }

    /// Returns the events of the first update, if there is one.
    fn first_update(&self, key: Option<&str>) -> Option<[Event; 2]> {
        let (f, value) = self.first.clone()?;
        Some([Kind::Invoke, Kind::Ok].map(|kind| Event {
            time: 0,
            process: Process::Client(self.process),
            kind,
            f: f.clone(),
            key: key.map(ToOwned::to_owned),
            value: value.clone(),
            node: None,
            version: None,
            error: None,
            waited: 0,
        }))
    }

    /// Replaces an empty register in `event` by the integer that stands for it.
    fn written_out(&self, event: Event) -> Event {
        let Some(number) = self.number else { return event };
        match (&event.f, event.kind) {
            (Function::Delete, _) => {
                Event { f: Function::Write, value: Value::Int(number), ..event }
            }
            (Function::Read, Kind::Ok) if event.value.is_nil() => {
                Event { value: Value::Int(number), ..event }
            }
            _ => event,
        }
    }
}
