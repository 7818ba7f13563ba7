//! Converts operations on single keys, each with its times, to a sequence of events.

use std::collections::HashMap;

use crate::event::{Kind, Process};
use crate::format::history_importer::HistoryImporter;
use crate::format::syntax::{Form, ParsedEvent};
use crate::history::HistoryError;

/// The client of an operation, with the times of its invocation and completion.
#[derive(Clone, Copy)]
pub(super) struct When {
    pub(super) client: u32,
    pub(super) call: u64,
    /// `None` if the operation may still happen.
    pub(super) answered: Option<u64>,
}

/// An operation on one key.
struct Deed {
    when: When,
    f: &'static str,
    key: String,
    argument: Form<'static>,
    reply: Form<'static>,
}

/// Operations in any order.
#[derive(Default)]
pub(super) struct KeyOperations(Vec<Deed>);

impl KeyOperations {
    pub(super) fn push(
        &mut self,
        when: When,
        f: &'static str,
        key: String,
        argument: Form<'static>,
        reply: Form<'static>,
    ) {
        self.0.push(Deed { when, f, key, argument, reply });
    }

    /// Passes all events to `importer`, sorted by time.
    pub(super) fn write(&self, importer: &mut HistoryImporter) -> Result<(), HistoryError> {
        // At equal times invocations come first, because an operation that ended when another began
        // may have overlapped it.
        let mut moments: Vec<(u64, Kind, usize)> = Vec::with_capacity(2 * self.0.len());
        for (number, Deed { when, .. }) in self.0.iter().enumerate() {
            moments.push((when.call, Kind::Invoke, number));
            moments.extend(when.answered.map(|time| (time.max(when.call), Kind::Ok, number)));
        }
        moments.sort_unstable();
        let mut processes = self.processes();
        for (line, (time, kind, number)) in (1..).zip(moments) {
            let deed = &self.0[number];
            let value = if kind == Kind::Invoke { &deed.argument } else { &deed.reply };
            importer.take(ParsedEvent {
                line,
                time: i64::try_from(time).ok(),
                process: Process::Client(processes.at(number, deed.when.client, kind)),
                kind,
                f: deed.f.into(),
                key: Some(deed.key.as_str().into()),
                key_literal: None,
                value: value.clone(),
                node: None,
                version: None,
                error: None,
            })?;
        }
        Ok(())
    }

    fn processes(&self) -> Processes {
        let most = self.0.iter().map(|deed| deed.when.client).max();
        Processes { next: most.map_or(0, |most| most.saturating_add(1)), ..Processes::default() }
    }
}

/// Assigns operations to processes. An operation belongs to its client, unless the client is busy
/// with another part of the same transaction.
#[derive(Default)]
struct Processes {
    /// The operation that each process is running.
    busy: HashMap<u32, usize>,
    /// The processes of operations that do not run as their client.
    stand_ins: HashMap<usize, u32>,
    next: u32,
}

impl Processes {
    /// Returns the process for operation `number` of `client`, which begins or ends.
    fn at(&mut self, number: usize, client: u32, kind: Kind) -> u32 {
        if kind != Kind::Invoke {
            let process = self.stand_ins.remove(&number).unwrap_or(client);
            self.busy.remove(&process);
            return process;
        }
        let mut process = client;
        if self.busy.contains_key(&client) {
            (process, self.next) = (self.next, self.next.wrapping_add(1));
            self.stand_ins.insert(number, process);
        }
        self.busy.insert(process, number);
        process
    }
}
