//! The events of gossip, hinted handoff, repair and siblings.

use std::fmt;
use std::path::Path;

use logs::escape::escape_except;
use serde::ser::{Serialize, SerializeMap as _, Serializer};

use super::{Origin, STORE_EVENTS_FILE, STORE_TRACES_FILE, number, read_lines};
use crate::events::{Event, EventKind, RunEvents};

/// What a node of the store did.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Mechanism {
    Suspected,
    MarkedDown,
    MarkedUp,
    HintStored,
    HintHandedOff,
    ReadRepair,
    MerkleRepair,
    Sibling,
    CorruptionFound,
    CorruptionRepaired,
}

impl Mechanism {
    pub(crate) const ALL: [Mechanism; 10] = [
        Mechanism::Suspected,
        Mechanism::MarkedDown,
        Mechanism::MarkedUp,
        Mechanism::HintStored,
        Mechanism::HintHandedOff,
        Mechanism::ReadRepair,
        Mechanism::MerkleRepair,
        Mechanism::Sibling,
        Mechanism::CorruptionFound,
        Mechanism::CorruptionRepaired,
    ];

    pub(crate) fn name(self) -> &'static str {
        match self {
            Mechanism::Suspected => "suspected",
            Mechanism::MarkedDown => "marked-down",
            Mechanism::MarkedUp => "marked-up",
            Mechanism::HintStored => "hint-stored",
            Mechanism::HintHandedOff => "hint-handed-off",
            Mechanism::ReadRepair => "read-repair",
            Mechanism::MerkleRepair => "merkle-repair",
            Mechanism::Sibling => "sibling",
            Mechanism::CorruptionFound => "corruption-found",
            Mechanism::CorruptionRepaired => "corruption-repaired",
        }
    }

    fn parse(name: &str) -> Option<Mechanism> {
        match name {
            "merkle-sent" | "merkle-received" => Some(Mechanism::MerkleRepair),
            _ => Mechanism::ALL.into_iter().find(|it| it.name() == name),
        }
    }

    /// Whether its events are about a node, and have no key.
    fn concerns_all_keys(self) -> bool {
        matches!(self, Mechanism::Suspected | Mechanism::MarkedDown | Mechanism::MarkedUp)
            || matches!(self, Mechanism::CorruptionFound | Mechanism::CorruptionRepaired)
    }
}

/// One event, or a count of omitted ones. It prints as the words that follow the node's name.
#[derive(Clone, Debug)]
pub(crate) struct StoreEvent {
    pub(crate) time: i64,
    /// The node that acts: the holder of a hint, or the source of a repair.
    pub(crate) node: String,
    pub(crate) mechanism: Mechanism,
    /// Printable, and with secrets masked.
    pub(crate) key: Option<String>,
    /// The suspect, the owner of a hint, or the repaired replica.
    pub(crate) peer: Option<String>,
    /// If not zero, this stands for so many events that `node` has only counted.
    pub(crate) omitted: u64,
}

impl StoreEvent {
    /// Returns the number of events that this stands for.
    pub(crate) fn count(&self) -> u64 {
        self.omitted.max(1)
    }

    /// Whether it may explain what happened to `key`.
    pub(crate) fn concerns(&self, key: Option<&str>) -> bool {
        self.mechanism.concerns_all_keys() || (key.is_some() && self.key.as_deref() == key)
    }

    fn parse(time: i64, node: &str, kind: &str, rest: &str) -> Option<StoreEvent> {
        let (first, second) = rest.split_once(' ').unwrap_or((rest, ""));
        let mut node = node.to_owned();
        if kind == "omitted" {
            let mechanism = Mechanism::parse(first)?;
            let omitted = number(second).filter(|it| *it > 0)?.unsigned_abs();
            return Some(StoreEvent { time, node, mechanism, key: None, peer: None, omitted });
        }
        let mechanism = Mechanism::parse(kind)?;
        let key =
            (!mechanism.concerns_all_keys()).then(|| escape_except(&secrets::mask(second), &[]));
        let mut peer = (!first.is_empty()).then(|| escape_except(first, &[]));
        if kind == "merkle-received" {
            node = peer.replace(node)?;
        }
        Some(StoreEvent { time, node, mechanism, key, peer, omitted: 0 })
    }
}

impl fmt::Display for StoreEvent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let key = self.key.as_deref().unwrap_or_default();
        let peer = self.peer.as_deref().unwrap_or_default();
        match self.mechanism {
            any if self.omitted > 0 => {
                write!(f, "{}: {} more, not listed", any.name(), self.omitted)
            }
            Mechanism::Suspected => write!(f, "suspects {peer}"),
            Mechanism::MarkedDown => write!(f, "marks {peer} down"),
            Mechanism::MarkedUp => write!(f, "marks {peer} up"),
            Mechanism::HintStored => write!(f, "stores a hint of {key} for {peer}"),
            Mechanism::HintHandedOff if peer == self.node => {
                write!(f, "applies a hint of {key} to its own copy")
            }
            Mechanism::HintHandedOff => write!(f, "hands off a hint of {key} to {peer}"),
            Mechanism::ReadRepair if peer == self.node => {
                write!(f, "updates its own copy of {key} by read repair")
            }
            Mechanism::ReadRepair => write!(f, "sends {key} to {peer} by read repair"),
            Mechanism::MerkleRepair => write!(f, "sends {key} to {peer} by Merkle repair"),
            Mechanism::Sibling => write!(f, "keeps a new sibling of {key}"),
            Mechanism::CorruptionFound => write!(f, "loses keys to corruption"),
            Mechanism::CorruptionRepaired => write!(f, "has repaired its lost keys"),
        }
    }
}

/// Writes the fields that other events lack.
impl Serialize for StoreEvent {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut fields = serializer.serialize_map(None)?;
        fields.serialize_entry("mechanism", self.mechanism.name())?;
        fields.serialize_entry("key", &self.key)?;
        fields.serialize_entry("peer", &self.peer)?;
        fields.serialize_entry("count", &self.count())?;
        fields.end()
    }
}

impl From<&StoreEvent> for Event {
    fn from(event: &StoreEvent) -> Event {
        let store = Some(Box::new(event.clone()));
        Event { store, ..Event::new(event.time, &event.node, EventKind::Store, event.to_string()) }
    }
}

impl RunEvents<'_> {
    /// Returns the events of all nodes by time. Other targets have none.
    pub(crate) fn store_events(&self) -> &[StoreEvent] {
        self.store_events.get_or_init(|| {
            let Some(origin) = self.origin else { return Vec::new() };
            let mut events: Vec<_> = self
                .logs
                .iter()
                .flat_map(|log| read_events(&log.node, &log.path, origin))
                .collect();
            events.sort_by_key(|it| it.time);
            events
        })
    }

    /// Whether an operation or an event of the store has this key.
    pub fn has_key(&self, key: &str) -> bool {
        self.history.operation_refs().any(|it| it.key() == Some(key))
            || self.store_events().iter().any(|it| it.key.as_deref() == Some(key))
    }
}

fn read_events(node: &str, log: &Path, origin: Origin) -> Vec<StoreEvent> {
    // Another host has its own monotonic clock, so its times depend on its wall clock.
    let is_remote = !log.with_file_name(STORE_TRACES_FILE).exists();
    let mut zero = origin.monotonic;
    let mut events = Vec::new();
    read_lines(&log.with_file_name(STORE_EVENTS_FILE), &mut |time, kind, rest| {
        if kind != "start" {
            events.extend(StoreEvent::parse(time.saturating_sub(zero), node, kind, rest));
        } else if is_remote && let Some(wall_clock) = rest.split(' ').nth(1).and_then(number) {
            zero = (time - wall_clock).saturating_add(origin.wall_clock);
        }
    });
    events
}
