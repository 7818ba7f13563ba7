//! Builds a ledger from the events of foreign files, which follow fewer rules than schism's own.
//!
//! The order of events is that of the file. If a time is missing or goes backwards, the last one is
//! used, because threads take the time before they queue for the file. In a file of several joined
//! logs the order of lines means nothing, so events can also be sorted by time. Values of clients may be
//! maps. Events of a foreign nemesis are stored as notes.

use std::collections::BTreeSet;

use crate::event::{Event, Function, Kind, Process};
use crate::fault;
use crate::format::event_interner::EventInterner;
use crate::format::options::Order;
use crate::format::syntax::ParsedEvent;
use crate::format::tuples::{Independent, Tuples};
use crate::format::usual::{FastEvent, Field, Syntax};
use crate::histories::input_report::InputReport;
use crate::histories::pairing::{Line, Pairing, UNTIMED};
use crate::history::{History, HistoryError};

/// The most events that are buffered until it is known whether values are tuples.
const PATIENCE: usize = 1 << 16;

/// Builds a history from events.
pub(super) struct HistoryImporter {
    pairing: Pairing,
    tuples: Tuples,
    /// Events buffered until it is known whether values are tuples.
    waiting: Vec<ParsedEvent<'static>>,
    interner: EventInterner,
    /// Maps the function indexes of `interner` to those of the ledger.
    functions: Vec<u16>,
    time: u64,
    /// Whether the time of any event was before that of an earlier line.
    goes_back: bool,
    order: Order,
    pub(super) report: InputReport,
}

impl HistoryImporter {
    /// Sets the order of events, which otherwise is that of the lines.
    pub(super) fn ordered_by(self, order: Order) -> HistoryImporter {
        HistoryImporter { order, ..self }
    }

    pub(super) fn new(independent: Independent) -> HistoryImporter {
        HistoryImporter {
            pairing: Pairing::of_events(),
            tuples: Tuples::new(independent),
            waiting: Vec::new(),
            interner: EventInterner::default(),
            functions: Vec::new(),
            time: 0,
            goes_back: false,
            order: Order::Lines,
            report: InputReport::default(),
        }
    }

    /// Adds the next event of a file.
    pub(super) fn take(&mut self, event: ParsedEvent<'_>) -> Result<(), HistoryError> {
        let is_known = self.tuples.learn(&event);
        if self.order == Order::Times {
            self.waiting.push(event.into_owned());
            return Ok(());
        }
        if is_known && self.waiting.is_empty() {
            return self.write(event);
        }
        self.waiting.push(event.into_owned());
        if !is_known && self.waiting.len() < PATIENCE {
            return Ok(());
        }
        self.catch_up()
    }

    /// Whether events from the fast path can be added now.
    pub(super) fn is_ready(&self) -> bool {
        self.tuples.are_known() && self.waiting.is_empty() && self.order != Order::Times
    }

    /// Adds an event from the fast path, or returns false if it needs the slow path after all.
    /// `line_number` is called only if the event has no time.
    ///
    /// *Panics* unless the importer [is ready](HistoryImporter::is_ready), because the event would
    /// overtake buffered ones.
    #[inline]
    pub(super) fn take_fast<S: Syntax>(
        &mut self,
        mut usual: FastEvent<'_>,
        line_number: impl FnOnce() -> usize,
    ) -> Result<bool, String> {
        assert!(self.is_ready(), "fast-path events must not overtake buffered ones");
        let split = self.tuples.split_fast::<S>(&mut usual);
        let line = split.and_then(|()| self.interner.line::<S>(&usual, self.pairing.words()));
        let Some(line) = line else { return Ok(false) };
        let time = usual.seen.has(&[Field::Time]).then_some(line.time);
        let time = self.time_of(time, line_number);
        let f = self.function(line.f)?;
        self.pairing.client(Line { time, f, ..line }).map(|()| true)
    }

    /// Returns the history of all events.
    pub(super) fn finish(mut self) -> Result<History, HistoryError> {
        if self.order == Order::Times {
            let waiting = std::mem::take(&mut self.waiting);
            self.waiting = sorted(waiting)?;
        }
        self.catch_up()?;
        let history = History::of(self.pairing).with_input(self.report);
        Ok(if self.goes_back { history.whose_times_go_back() } else { history })
    }

    /// Handles a file that ends within the event on this line. The events before it are the
    /// history, if there are any.
    pub(super) fn end_early(&mut self, line: usize) -> Result<(), HistoryError> {
        if self.pairing.lines() == 0 && self.waiting.is_empty() {
            return Err(HistoryError::Truncated { line });
        }
        self.report.truncate(cut_short(line));
        Ok(())
    }

    fn catch_up(&mut self) -> Result<(), HistoryError> {
        self.tuples.settle();
        let waiting = std::mem::take(&mut self.waiting);
        waiting.into_iter().try_for_each(|event| self.write(event))
    }

    /// Returns the time for an event with this recorded time.
    #[inline]
    fn time_of(&mut self, time: Option<u64>, line: impl FnOnce() -> usize) -> u64 {
        let Some(time) = time else { return UNTIMED | line() as u64 };
        self.goes_back |= time < self.time;
        self.time = self.time.max(time);
        self.time
    }

    fn write(&mut self, mut event: ParsedEvent<'_>) -> Result<(), HistoryError> {
        let line = event.line;
        // Jepsen writes -1 for an unknown time.
        let time = event.time.and_then(|time| u64::try_from(time).ok());
        let time = self.time_of(time, || line);
        let taken = match event.process {
            Process::Nemesis => self.pairing.nemesis(note(event, time)),
            Process::Client(process) => {
                self.tuples.split(process, &mut event);
                self.line(process, &event, time).and_then(|line| self.pairing.client(line))
            }
        };
        taken.map_err(|message| HistoryError::Order { line, message })
    }

    fn line(&mut self, process: u32, event: &ParsedEvent<'_>, time: u64) -> Result<Line, String> {
        let line = self.interner.any_line(process, event, time, self.pairing.words());
        let line = line.ok_or("a history may have at most 65 536 operation names")?;
        Ok(Line { f: self.function(line.f)?, ..line })
    }

    /// Returns the ledger's index for a function of `interner`.
    #[inline]
    fn function(&mut self, f: u16) -> Result<u16, String> {
        if usize::from(f) >= self.functions.len() {
            for name in self.interner.names().texts().skip(self.functions.len()) {
                self.functions.push(self.pairing.function(&Function::named(name))?);
            }
        }
        Ok(self.functions[usize::from(f)])
    }
}

/// Returns events in the order of their times. Where an operation ended at the time at which another
/// process began one, they overlap, because nothing tells which was first.
fn sorted(
    mut events: Vec<ParsedEvent<'static>>,
) -> Result<Vec<ParsedEvent<'static>>, HistoryError> {
    if let Some(untimed) = events.iter().find(|event| event.time.is_none()) {
        let message = "events cannot be sorted by time, because this one has none".to_owned();
        return Err(HistoryError::Order { line: untimed.line, message });
    }
    events.sort_by_key(|event| event.time);
    let mut all = Vec::with_capacity(events.len());
    let mut rest = events.into_iter().peekable();
    while let Some(first) = rest.next() {
        let time = first.time;
        let (mut begun, mut others) = (Vec::new(), Vec::new());
        let mut completed = BTreeSet::new();
        let mut at_once = Some(first);
        while let Some(event) = at_once {
            let begins = event.kind == Kind::Invoke && !completed.contains(&event.process);
            completed.extend((!begins).then_some(event.process));
            if begins { &mut begun } else { &mut others }.push(event);
            at_once = rest.next_if(|next| next.time == time);
        }
        all.append(&mut begun);
        all.append(&mut others);
    }
    Ok(all)
}

/// Returns the warning for a file that ends within the event on this line.
pub(super) fn cut_short(line: usize) -> String {
    format!("line {line} is truncated and was ignored")
}

/// Converts an event of the nemesis to a note. A colon is put before the name of a client's
/// operation, or of a malformed fault or phase.
pub(super) fn note(event: ParsedEvent<'_>, time: u64) -> Event {
    let value = event.value.value();
    let is_free = matches!(Function::named(&event.f), Function::Other(_));
    let mut event = Event {
        time,
        process: Process::Nemesis,
        kind: event.kind,
        f: Function::Other(event.f.into()),
        key: event.key.map(Into::into),
        value,
        node: event.node.map(Into::into),
        version: event.version.map(Into::into),
        error: event.error.map(Into::into),
        waited: 0,
    };
    if !is_free || fault::well_formed(&event).is_err() {
        event.f = Function::Other(format!(":{}", event.f.name()));
    }
    event
}
