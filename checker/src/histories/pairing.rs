//! Checks the rules of a well-formed history one event at a time, and pairs invocations with
//! completions.
//!
//! A process is single-threaded: `(invoke (ok | fail))* (invoke info?)?`. A process whose operation
//! ended as `info` has no further events, because that operation may still take effect while the
//! next one runs, and the process would then do two things at once. Time never decreases. A
//! completion repeats the function and the key of its invocation. An `info` of a function that no model
//! has is a note if it completes nothing. This module rejects only what no client can record; whether a
//! value can be explained is for the model to decide.
//!
//! A file of transactions may have only completions, as bug reports quote them. Each gets an invocation,
//! and the history has no real-time order.
//!
//! Some clients record each dequeue of a drain, while the drain is open. The drain itself then only
//! shows by its end that the queue was empty, and becomes a dequeue that found nothing.
//!
//! Source: Herlihy and Wing, "Linearizability", 1990, §2.2 (well-formed histories); Jepsen's
//! `knossos.history`, whose crashed processes are replaced by new ones.

use hashbrown::HashMap;

use crate::event::{Event, FINAL, Function, Kind, Process, Value};
use crate::fault;
use crate::histories::key_types::KeyTypes;
use crate::ledger::{Aside, Datum, Ended, Entry, Ledger, Text, Translation, Words};

/// Flag of a time that the event did not have. The other bits are then the line number, from one.
pub(crate) const UNTIMED: u64 = 1 << 63;

/// The state of a client process.
#[derive(Clone, Copy)]
enum Stage {
    Idle,
    /// The process is running the operation with this number.
    Busy(u32),
    /// The last operation ended as `info` and may still happen.
    Crashed,
}

/// One client event, with texts replaced by their numbers in a [`Words`] table.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Line {
    /// Nanoseconds since the run began, or a line number flagged as [`UNTIMED`].
    pub(crate) time: u64,
    pub(crate) process: u32,
    pub(crate) kind: Kind,
    /// Index of the function in the ledger's list of functions.
    pub(crate) f: u16,
    pub(crate) key: Option<Text>,
    /// The exact spelling of the key, if it is no string. Only invocations need it.
    pub(crate) key_literal: Option<Text>,
    pub(crate) node: Option<Text>,
    pub(crate) value: Datum,
    pub(crate) aside: Aside,
    /// How many nanoseconds before `time` an invocation was due.
    pub(crate) waited: u64,
}

impl Line {
    /// Converts `event` of `process`, with texts numbered in `words`; `f` is the index of its
    /// function.
    pub(crate) fn of(
        process: u32,
        event: &Event,
        f: u16,
        words: &mut Words,
    ) -> Result<Line, String> {
        let mut text = |word: &Option<String>| word.as_deref().map(|word| words.text(word));
        let (key, node) = (text(&event.key), text(&event.node));
        let aside = Aside { version: text(&event.version), error: text(&event.error) };
        let value =
            words.datum(&event.value).or_else(|| words.datum(&event.value.maps_as_pairs()?));
        let value = value.ok_or_else(|| not_said(event))?;
        let Event { time, kind, waited, .. } = *event;
        Ok(Line { time, process, kind, f, key, key_literal: None, node, value, aside, waited })
    }

    /// Returns this line with its texts and function renumbered for another ledger.
    pub(crate) fn translated(self, words: &Translation, functions: &[u16]) -> Line {
        let text = |text: Option<Text>| text.map(|text| words.text(text));
        Line {
            f: functions[usize::from(self.f)],
            key: text(self.key),
            key_literal: text(self.key_literal),
            node: text(self.node),
            value: words.datum(self.value),
            aside: Aside { version: text(self.aside.version), error: text(self.aside.error) },
            ..self
        }
    }
}

/// Operations paired so far, and the state of each process.
#[derive(Clone, Default)]
pub(crate) struct Pairing {
    pub(crate) ledger: Ledger,
    /// Nemesis events, each with its line number.
    nemesis: Vec<(u32, Event)>,
    // Only looked up by number, never iterated, so the hash order cannot affect results.
    processes: HashMap<u32, Stage>,
    /// For each process that records the dequeues of its drain, the number of that drain.
    drains: HashMap<u32, u32>,
    key_types: KeyTypes,
    lines: u32,
    /// Time of the last event, once any event had a time.
    time: Option<u64>,
    /// Whether error messages count events instead of lines, because events need not have a line
    /// each.
    counts_events: bool,
    /// Whether the first client event was the completion of a transaction or of the setup.
    lacks_invocations: bool,
}

impl Pairing {
    /// Starts a history from a file whose events need not have a line each: messages count events.
    pub(crate) fn of_events() -> Pairing {
        Pairing { counts_events: true, ..Pairing::default() }
    }

    /// Makes messages count events from here on, because events no longer have a line each.
    pub(crate) fn count_events(&mut self) {
        self.counts_events = true;
    }

    /// Adds the next event, or returns the rule that it breaks.
    pub(crate) fn push(&mut self, event: &Event) -> Result<(), String> {
        match event.process {
            Process::Nemesis => self.nemesis(event.clone()),
            Process::Client(process) => {
                let f = self.function(&event.f)?;
                let line = Line::of(process, event, f, self.words())?;
                self.client(line)
            }
        }
    }

    /// Adds the next event, from the nemesis.
    pub(crate) fn nemesis(&mut self, mut event: Event) -> Result<(), String> {
        event.time = self.at(event.time)?;
        fault::well_formed(&event)?;
        self.nemesis.push((self.lines, event));
        self.next_line()
    }

    /// Adds the next event, from a client. Its texts are numbered in [`Pairing::words`].
    #[inline]
    pub(crate) fn client(&mut self, line: Line) -> Result<(), String> {
        if self.lacks_invocations || self.ledger.len() == 0 {
            self.add_missing_invocation(line)?;
        }
        self.pair(line)
    }

    /// Adds the invocation for `line`, if the file has only completions.
    #[cold]
    fn add_missing_invocation(&mut self, line: Line) -> Result<(), String> {
        if line.kind == Kind::Invoke && self.lacks_invocations {
            // The beginning of the file was lost, with writes that later reads may return.
            let process = self.ledger.entry(0).process;
            return Err(format!(
                "this is the first invocation, and before it process {process} completes an operation it never invoked"
            ));
        }
        // A lone `info` may be a note in a file that does have invocations.
        let is_setup = matches!(function(&self.ledger, line).name(), "init" | "setup")
            && (line.kind != Kind::Info || self.lacks_invocations);
        if line.kind == Kind::Invoke || !(is_setup || is_transaction(&self.ledger, line)) {
            return Ok(());
        }
        self.lacks_invocations = true;
        self.ledger.forget_real_time();
        let value =
            if *function(&self.ledger, line) == Function::Read { Datum::Nil } else { line.value };
        self.pair(Line { kind: Kind::Invoke, value, ..line })
    }

    fn pair(&mut self, mut line: Line) -> Result<(), String> {
        line.time = self.at(line.time)?;
        if let (Kind::Invoke, Some(key)) = (line.kind, line.key) {
            self.key_types.check(self.ledger.words(), key, line.key_literal)?;
        }
        let Pairing { ledger, processes, drains, lines, .. } = self;
        let process = line.process;
        let stage = processes.entry(process).or_insert(Stage::Idle);
        *stage = match (*stage, line.kind) {
            (Stage::Idle, Kind::Invoke) => invoke(ledger, *lines, line),
            (Stage::Busy(number), Kind::Ok | Kind::Fail | Kind::Info) => {
                complete(ledger, *lines, number, line)?
            }
            (Stage::Busy(number), Kind::Invoke) if is_dequeue_of_drain(ledger, number, line) => {
                drains.insert(process, number);
                let drain = ledger.entry_mut(number);
                drain.f = line.f;
                drain.ended = Ended::Fail;
                // The process dequeues meanwhile, so the drain counts as another one.
                drain.process = !process;
                invoke(ledger, *lines, line)
            }
            (Stage::Idle, kind)
                if *function(ledger, line) == Function::Drain && drains.contains_key(&process) =>
            {
                let drain = ledger.entry_mut(drains.remove(&process).unwrap_or_default());
                (drain.completed, drain.ended_at) = (*lines, line.time);
                if kind == Kind::Ok {
                    drain.ended = Ended::Ok;
                }
                Stage::Idle
            }
            (Stage::Idle, kind)
                if kind == Kind::Info && matches!(function(ledger, line), Function::Other(_)) =>
            {
                let note = note(ledger, line);
                self.nemesis.push((*lines, note));
                Stage::Idle
            }
            (Stage::Busy(number), Kind::Invoke) => {
                let open = ledger.entry(number).invoked + 1;
                let unit = if self.counts_events { "event" } else { "line" };
                return Err(format!(
                    "process {process} invokes while its operation of {unit} {open} is open"
                ));
            }
            (Stage::Idle, _) => {
                return Err(format!("process {process} completes an operation it never invoked"));
            }
            (Stage::Crashed, _) => {
                return Err(format!(
                    "process {process} is reused after an operation ended as info"
                ));
            }
        };
        self.next_line()
    }

    /// Returns the table that numbers the texts of client events.
    pub(crate) fn words(&mut self) -> &mut Words {
        self.ledger.words_mut()
    }

    /// Returns the index of `f` in the ledger's list of functions, and adds `f` if it is new.
    pub(crate) fn function(&mut self, f: &Function) -> Result<u16, String> {
        let number = match f.name().strip_suffix(FINAL) {
            Some(name) => self.ledger.number_of(&Function::named(name), true),
            None => self.ledger.number_of(f, false),
        };
        number.ok_or_else(|| "a history may have at most 65 536 operation names".to_owned())
    }

    /// Returns how many lines were added.
    pub(crate) fn lines(&self) -> u32 {
        self.lines
    }

    /// Returns the ledger of client operations, and the nemesis events with their line numbers.
    pub(crate) fn finish(mut self) -> (Ledger, Vec<(u32, Event)>) {
        if self.time.is_none() && self.lines > 0 {
            self.ledger.set_untimed();
        }
        (self.ledger, self.nemesis)
    }

    /// Returns the time of the next event. An event without a time gets that of the last event; if
    /// no event had a time so far, the line number stands for the time.
    #[inline]
    fn at(&mut self, time: u64) -> Result<u64, String> {
        if time & UNTIMED != 0 {
            return Ok(self.time.unwrap_or(time & !UNTIMED));
        }
        let Some(last) = self.time else { return Ok(self.begin_clock(time)) };
        if time < last {
            return Err(format!("time goes back from {last} to {time}"));
        }
        self.time = Some(time);
        Ok(time)
    }

    /// Handles the first event that has a time: the events before it are set to the beginning of
    /// the run.
    #[cold]
    fn begin_clock(&mut self, time: u64) -> u64 {
        self.ledger.clear_times();
        for (_, event) in &mut self.nemesis {
            event.time = 0;
        }
        self.time = Some(time);
        time
    }

    fn next_line(&mut self) -> Result<(), String> {
        self.lines =
            self.lines.checked_add(1).ok_or("a history must have fewer than 2^32 lines")?;
        Ok(())
    }
}

/// Adds an operation to the ledger for an invocation on line `at`.
fn invoke(ledger: &mut Ledger, at: u32, line: Line) -> Stage {
    let number = ledger.len() as u32;
    ledger.push(Entry {
        process: line.process,
        invoked: at,
        completed: Entry::NEVER,
        f: line.f,
        ended: Ended::Info,
        key: line.key,
        node: line.node,
        began_at: line.time,
        ended_at: line.time,
        argument: line.value,
        reply: Datum::Nil,
    });
    ledger.add_wait(number, line.waited);
    Stage::Busy(number)
}

/// Returns the event for a line of a client that ends no operation.
fn note(ledger: &Ledger, line: Line) -> Event {
    Event {
        time: line.time,
        process: Process::Nemesis,
        kind: Kind::Info,
        f: Function::Other(format!(":{}", function(ledger, line).name())),
        key: None,
        value: Value::Nil,
        node: None,
        version: None,
        error: None,
        waited: 0,
    }
}

fn function(ledger: &Ledger, line: Line) -> &Function {
    &ledger.functions()[usize::from(line.f)]
}

/// Whether `line` is about several keys: a transaction, a transfer, or a read of balances.
fn is_transaction(ledger: &Ledger, line: Line) -> bool {
    let members = |datum| ledger.words().members(datum).unwrap_or_default();
    let first = members(line.value).first().map(|first| members(*first));
    matches!(
        (function(ledger, line), first),
        (Function::Txn | Function::Transfer, _)
            | (Function::Read | Function::Write, Some([Datum::Text(_) | Datum::Literal(_), _, _]))
            | (Function::Read, Some([_, _]))
    )
}

/// Whether `line` is a dequeue, and operation `number` the drain that it belongs to.
fn is_dequeue_of_drain(ledger: &Ledger, number: u32, line: Line) -> bool {
    let drain = ledger.entry(number);
    *ledger.function(drain) == Function::Drain
        && *function(ledger, line) == Function::Dequeue
        && drain.key == line.key
}

/// Completes operation `number` in the ledger with `line`, which is line number `at`.
fn complete(ledger: &mut Ledger, at: u32, number: u32, line: Line) -> Result<Stage, String> {
    let functions = ledger.functions();
    let asked = ledger.entry(number);
    // The final marker may be on only one of the two events.
    let is_same =
        asked.f == line.f || functions[usize::from(asked.f)] == functions[usize::from(line.f)];
    if !is_same || asked.key != line.key {
        return Err(mismatch(ledger, number, line));
    }
    let f = if ledger.is_final(asked) { asked.f } else { line.f };
    let entry = ledger.entry_mut(number);
    (entry.f, entry.completed, entry.ended_at) = (f, at, line.time);
    entry.reply = line.value;
    entry.node = entry.node.or(line.node);
    entry.ended = match line.kind {
        Kind::Ok => Ended::Ok,
        Kind::Fail => Ended::Fail,
        Kind::Info | Kind::Invoke => Ended::Info,
    };
    let ended = entry.ended;
    ledger.add_aside(number, line.aside);
    let has_crashed = ended == Ended::Info && !ledger.is_kafka(ledger.entry(number));
    Ok(if has_crashed { Stage::Crashed } else { Stage::Idle })
}

/// Explains why `line` cannot be the completion of operation `number`.
fn mismatch(ledger: &Ledger, number: u32, line: Line) -> String {
    let (asked, process) = (ledger.entry(number), line.process);
    if asked.f != line.f {
        let functions = ledger.functions();
        let (asked, answered) = (&functions[usize::from(asked.f)], &functions[usize::from(line.f)]);
        return format!("process {process} invoked {asked} but completes {answered}");
    }
    let name = |key: Option<Text>| key.map_or("no key", |key| ledger.words().str(key));
    let (asked, answered) = (name(asked.key), name(line.key));
    format!("process {process} invoked on {asked} but completes on {answered}")
}

fn not_said(event: &Event) -> String {
    let Value::Note(_) = &event.value else { return "this value cannot be read".to_owned() };
    let role = if event.kind == Kind::Invoke { "is invoked with" } else { "replies with" };
    format!("{} {role} a map whose numbers are not all integers: {}", event.f, event.value)
}
