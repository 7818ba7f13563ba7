//! Reads the histories, findings and certificates of earlier releases as today's types.
//!
//! These files have no version number, and they are embedded in others. So each type with a renamed field is migrated
//! whenever it is deserialized. No former name has another meaning today.

use std::time::Duration;

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::{Map, Value, json};

use crate::certificate::Certificate;
use crate::notes::{Crash, FaultBegin, FaultEnd, Limits, Quiesce, RunNote as _, Starved};
use crate::{
    Anomaly, AnomalyKind, Event, FaultWindow, Finding, History, Reason, Signature, Verdict,
};

/// The members of a JSON object.
pub type Fields = Map<String, Value>;

/// Pairs of a former name and today's.
pub type Renames = [(&'static str, &'static str)];

/// The kinds of faults that were renamed.
pub const FAULTS: &Renames = &[("storm", "crash-loop"), ("damage", "corruption")];

/// The anomalies that were renamed.
pub const ANOMALIES: &Renames = &[
    ("no answer where one is owed", AnomalyKind::AvailabilityViolation.name()),
    ("never at rest", AnomalyKind::ConvergenceTimeout.name()),
    ("lasting refusal", AnomalyKind::PostRecoveryOutage.name()),
    ("release without a hold", AnomalyKind::ReleaseOfUnheldLock.name()),
];

/// The properties that were renamed.
const PROPERTIES: &Renames = &[("live", "liveness")];

/// Releases that did not extend deadlines by stalls of the harness accepted a stall that starves a period of this
/// length as the cause of a missed deadline.
const EXCUSED_PERIOD: Duration = Duration::from_secs(2);

/// Returns today's name for `name`.
pub fn current_name<'n>(renames: &Renames, name: &'n str) -> &'n str {
    renames.iter().find(|(former, _)| *former == name).map_or(name, |pair| pair.1)
}

/// Returns the name under which an anomaly was first recorded. Fingerprints and normalized findings use it, because
/// users have stored them.
pub fn original_anomaly_name(name: &str) -> &str {
    ANOMALIES.iter().find(|(_, current)| *current == name).map_or(name, |pair| pair.0)
}

/// Gives the keys of `fields` today's names.
pub fn rename_keys(fields: &mut Fields, renames: &Renames) {
    for (former, current) in renames {
        if let Some(value) = fields.remove(*former) {
            fields.entry(*current).or_insert(value);
        }
    }
}

/// Gives today's name to a string, or to each string of a list.
pub fn rename_value(value: Option<&mut Value>, renames: &Renames) {
    let Some(value) = value else { return };
    match value {
        Value::String(name) => *name = current_name(renames, name).to_owned(),
        Value::Array(names) => {
            for name in names {
                rename_value(Some(name), renames);
            }
        }
        _ => {}
    }
}

/// Returns the objects in a list.
pub fn objects(list: Option<&mut Value>) -> impl Iterator<Item = &mut Fields> {
    list.and_then(Value::as_array_mut).into_iter().flatten().filter_map(Value::as_object_mut)
}

/// Implements `Serialize` and `Deserialize` for a struct with `#[serde(remote = "Self")]`. Its fields pass through
/// `migrate` before they are parsed.
#[doc(hidden)]
#[macro_export]
macro_rules! migrate_on_read {
    ($type:ty, $migrate:expr) => {
        impl serde::Serialize for $type {
            fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                <$type>::serialize(self, serializer)
            }
        }

        impl<'de> serde::Deserialize<'de> for $type {
            fn deserialize<D: serde::Deserializer<'de>>(input: D) -> Result<Self, D::Error> {
                let mut fields: $crate::migration::Fields = serde::Deserialize::deserialize(input)?;
                let migrate: fn(&mut $crate::migration::Fields) = $migrate;
                migrate(&mut fields);
                <$type>::deserialize(serde_json::Value::Object(fields))
                    .map_err(serde::de::Error::custom)
            }
        }
    };
}

fn read_migrated<'de, D: Deserializer<'de>, T>(
    input: D,
    migrate: fn(&mut Fields),
    parse: fn(Value) -> serde_json::Result<T>,
) -> Result<T, D::Error> {
    let mut fields = Fields::deserialize(input)?;
    migrate(&mut fields);
    parse(Value::Object(fields)).map_err(serde::de::Error::custom)
}

impl Serialize for Anomaly {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        Anomaly::serialize(self, serializer)
    }
}

impl<'de> Deserialize<'de> for Anomaly {
    fn deserialize<D: Deserializer<'de>>(input: D) -> Result<Anomaly, D::Error> {
        let migrate = |fields: &mut Fields| {
            rename_keys(fields, &[("witness", "counterexample")]);
            rename_value(fields.get_mut("name"), ANOMALIES);
        };
        let anomaly = read_migrated(input, migrate, Anomaly::deserialize)?;
        Ok(Anomaly { kind: AnomalyKind::from_name(&anomaly.name).unwrap_or_default(), ..anomaly })
    }
}

impl<'de> Deserialize<'de> for Finding {
    fn deserialize<D: Deserializer<'de>>(input: D) -> Result<Finding, D::Error> {
        read_migrated(input, migrate_finding, Finding::deserialize)
    }
}

/// Turns the tags in a summary, such as `[reason: starved]`, into `undecided`, and keeps the stored verdict.
fn migrate_finding(fields: &mut Fields) {
    let verdict = fields.get("verdict").and_then(|it| Verdict::deserialize(it).ok());
    let Some(Value::String(summary)) = fields.get_mut("summary") else { return };
    if verdict.is_none_or(|it| it == Verdict::Valid) {
        return;
    }
    let (text, mut reasons) = split_tags(summary);
    summary.clone_from(&text);
    if verdict == Some(Verdict::Unknown) {
        reasons.extend(reasons.is_empty().then_some(Reason::Unnamed));
    } else if objects(fields.get_mut("anomalies")).next().is_none() {
        let anomaly = Anomaly::new(AnomalyKind::Custom, None, Vec::new(), text.clone());
        fields.insert("anomalies".to_owned(), json!([anomaly]));
    }
    let undecided: Vec<_> = reasons.into_iter().map(|it| it.because(&text)).collect();
    fields.entry("undecided").or_insert_with(|| json!(undecided));
}

/// Returns `summary` without its tags, and their reasons. A tag with an unknown name stays in the text.
fn split_tags(summary: &str) -> (String, Vec<Reason>) {
    const TAG_START: &str = " [reason: ";
    let mut parts = summary.split(TAG_START);
    let (mut text, mut reasons) = (parts.next().unwrap_or_default().to_owned(), Vec::new());
    for part in parts {
        let tag = part.split_once(']').and_then(|(names, rest)| {
            Some((names.split(", ").map(Reason::from_name).collect::<Option<Vec<_>>>()?, rest))
        });
        match tag {
            Some((named, rest)) => {
                reasons.extend(named);
                text += rest;
            }
            None => text.extend([TAG_START, part]),
        }
    }
    (text, reasons)
}

migrate_on_read!(Signature, |fields| rename_value(fields.get_mut("anomaly"), ANOMALIES));

migrate_on_read!(FaultWindow, |fields| {
    rename_keys(fields, &[("bit", "took_effect")]);
    rename_value(fields.get_mut("kind"), FAULTS);
    migrate_evidence(fields.get("kind").cloned().as_ref(), fields.get_mut("evidence"));
});

migrate_on_read!(Certificate, |fields| {
    rename_keys(fields, &[("promise", "property")]);
    rename_value(fields.get_mut("property"), PROPERTIES);
    for claim in objects(fields.get_mut("keys")) {
        rename_keys(claim, &[("witness", "counterexample")]);
        rename_value(claim.get_mut("anomaly"), ANOMALIES);
    }
});

fn migrate_evidence(kind: Option<&Value>, evidence: Option<&mut Value>) {
    let Some(evidence) = evidence.and_then(Value::as_object_mut) else { return };
    rename_keys(evidence, &[("called off", FaultWindow::CANCELLED)]);
    // A custom fault may use these words today.
    if kind.is_some_and(|it| it == "corruption" || it == "file-corruption") {
        rename_keys(
            evidence,
            &[("damaged", "corrupted"), ("on the damaged disk", "on the corrupted disk")],
        );
    }
}

/// Gives the fields of a nemesis event today's names.
pub fn migrate_note(event: &mut Event) {
    let crate::Value::Note(note) = &mut event.value else { return };
    let (former, current) = match event.f.name() {
        FaultBegin::NAME | FaultEnd::NAME => {
            rename_value(note.get_mut("kind"), FAULTS);
            migrate_evidence(note.get("kind").cloned().as_ref(), note.get_mut("evidence"));
            ("bit", "took effect")
        }
        Quiesce::NAME => ("at rest", "quiescent"),
        Crash::NAME => ("last words", "last output"),
        Limits::NAME => {
            if let Some(Value::String(detail)) = note.get("no evidence").cloned() {
                let reason = note.remove("reason").unwrap_or_else(|| json!(Reason::Unnamed));
                note.remove("no evidence");
                note.insert(
                    "undecided".to_owned(),
                    json!([{ "detail": detail, "reason": reason }]),
                );
            }
            return;
        }
        _ => return,
    };
    if let Some(value) = note.remove(former) {
        note.entry(current.to_owned()).or_insert(value);
    }
}

/// Returns the period that a stall must starve to excuse a missed deadline, if `history` is from a release that did
/// not extend its deadlines by stalls.
pub(crate) fn excused_period(history: &History) -> Option<Duration> {
    let has_extended = history.notes_of::<Starved>().any(|it| it.lost_ms.is_some());
    (!has_extended).then_some(EXCUSED_PERIOD)
}
