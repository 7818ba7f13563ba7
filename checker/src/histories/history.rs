//! All events of a run in real-time order, with invocations paired to their completions.
//!
//! A history is well-formed by construction. An event that breaks a rule of the `pairing` module is
//! rejected with its line number, because a verdict on guessed events proves nothing. An empty file
//! is an empty history. If the last line is truncated, as a killed recorder leaves it, the history
//! ends before that line and has a [warning](History::warnings).

use std::collections::BTreeSet;
use std::sync::{Arc, OnceLock};

use crate::event::{Event, FINAL, Function, Kind, Note, Process, Value};
use crate::fault::{self, FaultWindow};
use crate::histories::etcd::EtcdReport;
use crate::histories::input_report::InputReport;
use crate::histories::pairing::Pairing;
use crate::histories::{
    notes::{Phase, RunNote, foreign},
    results, synonyms,
};
use crate::ledger::{Entry, Ledger, Text};
use crate::operation::{Operation, Outcome};

/// All events of a run in real-time order. Well-formed by construction: every process is
/// single-threaded, times never decrease, and a completion answers the invocation before it.
///
/// Stored as a [`Ledger`]. [`History::events`] and [`History::operations`] build their lists on
/// first use, at several hundred bytes an item; code that checks millions of operations should read
/// the ledger, or [`History::operation_refs`].
#[derive(Clone, Debug, Default)]
pub struct History {
    ledger: Ledger,
    nemesis: Vec<Event>,
    /// The line number of each nemesis event.
    nemesis_lines: Vec<u32>,
    lines: u32,
    input: InputReport,
    times_go_back: bool,
    revisions: Option<Arc<History>>,
    etcd_report: Option<Arc<EtcdReport>>,
    events: OnceLock<Vec<Event>>,
    operations: OnceLock<Vec<Operation>>,
}

/// Why a file could not be read as a history. Line numbers start at one.
#[derive(Debug, thiserror::Error)]
pub enum HistoryError {
    /// The file could not be read.
    #[error("line {line}: {source}")]
    Read {
        /// The line that could not be read.
        line: usize,
        /// The error of the operating system.
        source: std::io::Error,
    },
    /// A line could not be parsed as an event.
    #[error("line {line}, column {column}: {message}")]
    Syntax {
        /// Line number.
        line: usize,
        /// Column number, from one.
        column: usize,
        /// What was found, and what was expected.
        message: String,
    },
    /// The last line is incomplete: the recorder was stopped while it wrote the line.
    #[error("line {line}: the file is truncated here, in the middle of an event")]
    Truncated {
        /// Line number.
        line: usize,
    },
    /// The file is in no known format.
    #[error("{0}")]
    Unrecognised(
        /// What the file looks like, and which formats are known.
        String,
    ),
    /// An event breaks a rule of histories, given the events before it.
    #[error("line {line}: {message}")]
    Order {
        /// Line number.
        line: usize,
        /// The rule that the event breaks.
        message: String,
    },
}

impl History {
    /// Builds a history from events that are already in real-time order.
    pub fn from_events(events: impl IntoIterator<Item = Event>) -> Result<History, HistoryError> {
        let mut pairing = Pairing::default();
        for (at, event) in events.into_iter().enumerate() {
            pairing
                .push(&event)
                .map_err(|message| HistoryError::Order { line: at + 1, message })?;
        }
        Ok(History::of(pairing))
    }

    pub(crate) fn of(pairing: Pairing) -> History {
        let lines = pairing.lines();
        let (ledger, nemesis) = pairing.finish();
        let (nemesis_lines, mut nemesis): (_, Vec<_>) = nemesis.into_iter().unzip();
        nemesis.iter_mut().for_each(crate::migration::migrate_note);
        History { ledger, nemesis, nemesis_lines, lines, ..History::default() }
    }

    /// Hides the events that look like notes of the harness, unless schism recorded this history.
    /// A run that was converted to another format still names the node of every operation.
    pub(crate) fn without_foreign_notes(mut self, has_own_format: bool) -> History {
        let is_own = self.nemesis.iter().any(foreign::identifies_run)
            && (has_own_format || self.ledger.entries().iter().all(|entry| entry.node.is_some()));
        if !is_own {
            self.nemesis.iter_mut().for_each(foreign::escape);
        }
        self
    }

    /// Translates `increment`, `decrement`, `lock` and `unlock` to the operations of the built-in
    /// models, on the keys where their meaning is clear. `schism check` does this to every file.
    #[must_use]
    pub fn with_standard_operations(mut self) -> History {
        synonyms::translate(&mut self.ledger);
        History { events: OnceLock::new(), operations: OnceLock::new(), ..self }
    }

    /// Reduces the optional results of updates, such as totals and tokens, to acknowledgements.
    #[must_use]
    pub fn without_update_results(mut self) -> History {
        results::erase(&mut self.ledger);
        History { events: OnceLock::new(), operations: OnceLock::new(), ..self }
    }

    /// Returns this history with the report of its parser.
    pub(crate) fn with_input(self, input: InputReport) -> History {
        History { input, ..self }
    }

    pub(crate) fn with_etcd_report(self, report: EtcdReport, revisions: History) -> History {
        History {
            etcd_report: Some(Arc::new(report)),
            revisions: Some(Arc::new(revisions)),
            ..self
        }
    }

    /// Returns the whole requests and responses, if the history was read from an etcd report.
    pub(crate) fn etcd_report(&self) -> Option<&EtcdReport> {
        self.etcd_report.as_deref()
    }

    /// Returns the updates and watches of an etcd report with their revisions, for the `watch`
    /// checker. The history itself has the report's keys as registers.
    pub(crate) fn revisions(&self) -> Option<&History> {
        self.revisions.as_deref()
    }

    /// Returns this history, of whose file the times contradict the order of the lines.
    pub(crate) fn whose_times_go_back(self) -> History {
        History { times_go_back: true, ..self }
    }

    /// Returns this history, whose file orders only the operations of each process.
    pub(crate) fn without_real_time(mut self) -> History {
        self.ledger.forget_real_time();
        self
    }

    /// Returns this history, of whose file the order of the lines is certain.
    pub(crate) fn whose_order_is_certain(self) -> History {
        History { times_go_back: false, ..self }
    }

    /// Whether the times of the file contradict the order of its lines, and nothing says which of
    /// them is right. A violation is certain only if both orders have one.
    pub fn times_go_back(&self) -> bool {
        self.times_go_back
    }

    /// Returns what the parser corrected or left out, each with its line number.
    pub fn warnings(&self) -> &[String] {
        &self.input.warnings
    }

    /// Returns what the parser skipped or could not interpret.
    pub fn input(&self) -> &InputReport {
        &self.input
    }

    /// Whether the events have times. If not, line numbers stand for times.
    pub fn has_times(&self) -> bool {
        !self.ledger.is_untimed()
    }

    /// Returns this history with registers that held `value` before the first line.
    ///
    /// *Panics* if `value` is a note, which no register can hold.
    #[must_use]
    pub fn starting_with(mut self, value: &Value) -> History {
        self.ledger.begin_with(value).expect("a register holds a value, not a note");
        self
    }

    /// Returns a copy of this history, without its warnings, in which registers held the `initial`
    /// values before the first line.
    pub(crate) fn with_initial(
        &self,
        initial: impl IntoIterator<Item = (Option<Text>, Value)>,
    ) -> History {
        let (nemesis, nemesis_lines) = (self.nemesis.clone(), self.nemesis_lines.clone());
        let mut ledger = self.ledger.clone();
        for (key, value) in initial {
            ledger.begin_key_with(key, &value).expect("a key holds a value, not a note");
        }
        History { ledger, nemesis, nemesis_lines, lines: self.lines, ..History::default() }
    }

    /// Returns every client operation as a compact table.
    pub fn ledger(&self) -> &Ledger {
        &self.ledger
    }

    /// *Requires* that no list of events or operations has been built yet.
    pub(crate) fn ledger_mut(&mut self) -> &mut Ledger {
        &mut self.ledger
    }

    /// Returns the nemesis events, in real-time order.
    pub fn nemesis(&self) -> &[Event] {
        &self.nemesis
    }

    /// Returns the nemesis events with their lines, from zero.
    pub(crate) fn nemesis_by_line(&self) -> impl Iterator<Item = (usize, &Event)> {
        self.nemesis_lines.iter().map(|line| *line as usize).zip(&self.nemesis)
    }

    /// Returns the notes that the nemesis recorded with the function `f`, in order.
    pub fn notes(&self, f: &str) -> impl Iterator<Item = &Note> {
        self.nemesis().iter().filter_map(move |event| match &event.value {
            Value::Note(note) if event.f.name() == f => Some(note),
            _ => None,
        })
    }

    /// Returns the notes of one kind, in order.
    pub fn notes_of<N: RunNote>(&self) -> impl DoubleEndedIterator<Item = N> {
        self.nemesis.iter().filter_map(N::from_event)
    }

    /// Whether there is a note of this kind.
    pub fn has_note<N: RunNote>(&self) -> bool {
        self.notes_of::<N>().next().is_some()
    }

    /// Returns when the first phase of final reads began, if there is one.
    pub fn start_of_final_reads(&self) -> Option<u64> {
        let mut phases = self.phases().into_iter();
        phases.find_map(|(name, begin, _)| (name == Phase::FINAL_READS).then_some(begin))
    }

    /// Returns every event, in real-time order.
    pub fn events(&self) -> &[Event] {
        self.events.get_or_init(|| self.written_out())
    }

    /// Returns every client operation, sorted by invocation.
    pub fn operations(&self) -> &[Operation] {
        let numbers = 0..self.ledger.len() as u32;
        let all = || numbers.map(|number| self.ledger.operation(number)).collect();
        self.operations.get_or_init(all)
    }

    /// Iterates over all events in real-time order and builds each only when it is reached, to save
    /// memory.
    pub fn stream(&self) -> impl Iterator<Item = Event> + '_ {
        let mut indexes = vec![EventIndex::Nemesis(0); self.lines as usize];
        for (number, line) in (0..).zip(&self.nemesis_lines) {
            indexes[*line as usize] = EventIndex::Nemesis(number);
        }
        for (number, entry) in (0..).zip(self.ledger.entries()) {
            indexes[entry.invoked as usize] = EventIndex::Invocation(number);
            if entry.completed != Entry::NEVER {
                indexes[entry.completed as usize] = EventIndex::Completion(number);
            }
        }
        indexes.into_iter().map(|index| match index {
            EventIndex::Nemesis(number) => self.nemesis[number as usize].clone(),
            EventIndex::Invocation(number) => {
                self.marked(number, invocation(&self.ledger.operation(number)))
            }
            EventIndex::Completion(number) => {
                let (operation, entry) = (self.ledger.operation(number), self.ledger.entry(number));
                self.marked(number, self.completion(&operation, entry))
            }
        })
    }

    /// Adds the marker for final reads to the function's name in `event` if operation `number` is
    /// final.
    fn marked(&self, number: u32, event: Event) -> Event {
        if !self.ledger.is_final(self.ledger.entry(number)) {
            return event;
        }
        Event { f: Function::Other(event.f.name().to_owned() + FINAL), ..event }
    }

    fn written_out(&self) -> Vec<Event> {
        let mut events: Vec<Option<Event>> = vec![None; self.lines as usize];
        for (line, event) in self.nemesis_lines.iter().zip(&self.nemesis) {
            events[*line as usize] = Some(event.clone());
        }
        for (operation, entry) in self.operations().iter().zip(self.ledger.entries()) {
            events[operation.invoked] = Some(invocation(operation));
            if let Some(line) = operation.completed {
                events[line] = Some(self.completion(operation, entry));
            }
        }
        events.into_iter().flatten().collect()
    }

    fn completion(&self, operation: &Operation, entry: &Entry) -> Event {
        let kind = match operation.outcome {
            Outcome::Ok(_) => Kind::Ok,
            Outcome::Fail => Kind::Fail,
            Outcome::Info => Kind::Info,
        };
        Event {
            time: entry.ended_at,
            kind,
            value: self.ledger.value(entry.reply),
            version: operation.version.clone(),
            error: operation.error.clone(),
            waited: 0,
            ..invocation(operation)
        }
    }

    /// Returns the time of the last event, in nanoseconds since the run began.
    pub fn ended_at(&self) -> u64 {
        let clients = self.ledger.entries().iter();
        let clients = clients.map(|entry| entry.completed_at().unwrap_or(entry.began_at));
        clients.chain(self.nemesis.iter().map(|event| event.time)).max().unwrap_or_default()
    }

    /// Returns every fault that the nemesis injected, by number.
    pub fn faults(&self) -> Vec<FaultWindow> {
        fault::windows(&self.nemesis)
    }

    /// Returns the phases of the run as `(name, begin, end)`, in nanoseconds since the run began. A
    /// phase ends where the next begins; the last has no end.
    pub fn phases(&self) -> Vec<(String, u64, Option<u64>)> {
        fault::phases(&self.nemesis)
    }

    /// Returns every key of `keyspace` that clients used, ascending.
    pub fn keys(&self, keyspace: &str) -> Vec<&str> {
        let keys = self.ledger.keys().into_iter();
        keys.filter(|key| key.split_once(':').is_some_and(|(own, _)| own == keyspace)).collect()
    }

    /// Returns every keyspace that clients used, ascending.
    pub fn keyspaces(&self) -> Vec<&str> {
        let keys = self.ledger.keys().into_iter();
        let own = keys.filter_map(|key| key.split_once(':').map(|(keyspace, _)| keyspace));
        own.collect::<BTreeSet<&str>>().into_iter().collect()
    }
}

/// The kind of event on a line, with its index in the nemesis events or in the ledger.
#[derive(Clone, Copy)]
enum EventIndex {
    Nemesis(u32),
    Invocation(u32),
    Completion(u32),
}

impl PartialEq for History {
    fn eq(&self, other: &History) -> bool {
        self.events() == other.events()
    }
}

fn invocation(operation: &Operation) -> Event {
    Event {
        time: operation.began,
        process: Process::Client(operation.process),
        kind: Kind::Invoke,
        f: operation.f.clone(),
        key: operation.key.clone(),
        value: operation.argument.clone(),
        node: operation.node.clone(),
        version: None,
        error: None,
        waited: operation.waited,
    }
}
