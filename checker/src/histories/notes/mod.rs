//! Notes: the facts that the harness records in a history besides the operations of clients.
//!
//! A note is an `info` event of the process `nemesis`. Each kind has one type, which its writer and all
//! its readers share. The JSON is a file format: fields keep their names, and a new one needs a default.
//!
//! Readers skip a malformed note. If a verdict may depend on it, the history gets an unknown finding.

mod faults;
mod final_reads;
pub(super) mod foreign;
mod measurements;
mod period;
mod progress;
mod violations;

use serde::Serialize;
use serde::de::value::MapDeserializer;
use serde::de::{DeserializeOwned, Error as _};

pub use self::faults::{Fault, FaultBegin, FaultEnd};
pub use self::final_reads::{
    Comparison, FinalReadsBegin, FinalReadsEnd, ReadIsolation, Repaired, Round, RoundKind,
    TargetState,
};
pub use self::measurements::{
    Arrivals, Backends, CpuWait, DiskWrites, Failover, Leaders, MarkHits, Marks, NodeWrites,
    Reaped, Scale, ScaleDecision, Starved, StarvedDeadline, Wan,
};
pub use self::period::Period;
pub use self::progress::{
    CommandExit, CrashRecovery, CrashState, Followers, Limits, Phase, Probe, Quiesce,
};
pub use self::violations::{Assertions, CorruptValue, Crash, ElectionTimeout, Unserved};
use crate::event::{Event, Function, Kind, Note, Process, Value};

/// A kind of note.
pub trait RunNote: Serialize + DeserializeOwned + Default {
    /// The `f` of its events.
    const NAME: &'static str;
    /// Whether the note shows a violation whatever its fields are. It is then never skipped.
    const IS_VIOLATION: bool = false;

    /// Returns the note in `event`, if it is of this kind.
    fn from_event(event: &Event) -> Option<Self> {
        let is_violation = Self::IS_VIOLATION && matches!(event.value, Value::Note(_));
        parse(event)?.ok().or_else(|| is_violation.then(Self::default))
    }

    /// Returns the fields by their names in JSON.
    fn to_fields(&self) -> Note {
        let fields = serde_json::to_value(self).and_then(serde_json::from_value);
        fields.expect("a note is an object with string keys")
    }

    /// Returns the event that records this note at `time`.
    fn to_event(&self, time: u64) -> Event {
        Event {
            time,
            process: Process::Nemesis,
            kind: Kind::Info,
            f: Function::Other(Self::NAME.to_owned()),
            key: None,
            value: Value::Note(self.to_fields()),
            node: None,
            version: None,
            error: None,
            waited: 0,
        }
    }
}

/// Returns `None` for an event of another kind.
fn parse<N: RunNote>(event: &Event) -> Option<serde_json::Result<N>> {
    let is_of_kind = event.process == Process::Nemesis && event.f.name() == N::NAME;
    is_of_kind.then(|| match &event.value {
        Value::Note(fields) => {
            N::deserialize(MapDeserializer::new(fields.iter().map(|(name, it)| (&**name, it))))
        }
        _ => Err(serde_json::Error::custom("its value is not an object")),
    })
}

/// Describes the first malformed note of one kind.
pub(crate) fn first_error<N: RunNote>(events: &[Event]) -> Option<String> {
    events.iter().find_map(|event| {
        let error = parse::<N>(event)?.err()?;
        Some(format!("the note `{}` with time {} is malformed: {error}", N::NAME, event.time))
    })
}

/// Describes a malformed note on which a verdict may depend, if schism recorded `events`.
pub(crate) fn decisive_error(events: &[Event]) -> Option<String> {
    events.iter().find(|it| foreign::identifies_run(it))?;
    // The parser has put a colon before malformed faults and phases.
    let escaped = events.iter().find_map(|event| {
        let name = event.f.name().strip_prefix(':')?;
        let is_note = [Phase::NAME, FaultBegin::NAME, FaultEnd::NAME].contains(&name);
        is_note.then(|| format!("the note `{name}` with time {} is malformed", event.time))
    });
    escaped.or_else(|| DECISIVE.iter().find_map(|kind| (kind.first_error)(events)))
}

struct NoteKind {
    name: &'static str,
    first_error: fn(&[Event]) -> Option<String>,
}

const fn kind<N: RunNote>() -> NoteKind {
    NoteKind { name: N::NAME, first_error: first_error::<N> }
}

/// The notes on which a verdict may depend, besides those of faults.
const DECISIVE: &[NoteKind] = &[
    kind::<Assertions>(),
    kind::<CommandExit>(),
    kind::<Comparison>(),
    kind::<CorruptValue>(),
    kind::<Crash>(),
    kind::<CrashRecovery>(),
    kind::<CrashState>(),
    kind::<ElectionTimeout>(),
    kind::<FinalReadsBegin>(),
    kind::<FinalReadsEnd>(),
    kind::<Followers>(),
    kind::<Limits>(),
    kind::<Phase>(),
    kind::<Probe>(),
    kind::<Quiesce>(),
    kind::<ReadIsolation>(),
    kind::<Reaped>(),
    kind::<Repaired>(),
    kind::<Round>(),
    kind::<Scale>(),
    kind::<Starved>(),
    kind::<StarvedDeadline>(),
    kind::<Unserved>(),
];

/// The notes that only reports read.
const INFORMATIVE: &[&str] =
    &[Arrivals::NAME, Backends::NAME, DiskWrites::NAME, Failover::NAME, Leaders::NAME, Marks::NAME];
