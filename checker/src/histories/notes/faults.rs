//! Notes of faults. Each is recorded twice: as `invoke` when it is requested, and as `info` when it is done.
//!
//! Users write these too, so only the number is required, and another field of the wrong type counts as
//! absent. A fault without `took effect` has no evidence of an effect.

use serde::de::DeserializeOwned;
use serde::{Deserialize, Deserializer, Serialize};

use super::RunNote;
use crate::event::{Event, Note};

/// A fault is injected.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(transparent)]
pub struct FaultBegin(pub Fault);

impl RunNote for FaultBegin {
    const NAME: &'static str = "begin";
}

/// A fault is healed.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(transparent)]
pub struct FaultEnd(pub Fault);

impl RunNote for FaultEnd {
    const NAME: &'static str = "end";
}

/// What one event says about a fault. [`FaultWindow`](crate::FaultWindow) merges all of them.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Fault {
    /// Its number within the run.
    #[serde(rename = "fault")]
    pub number: u64,
    /// `partition`, `kill`, and so on.
    #[serde(default, deserialize_with = "or_default", skip_serializing_if = "Option::is_none")]
    pub kind: Option<String>,
    /// The index of its entry in the suite.
    #[serde(default, deserialize_with = "or_default", skip_serializing_if = "Option::is_none")]
    pub entry: Option<u64>,
    /// The nodes that it affects.
    #[serde(default, deserialize_with = "or_default")]
    pub nodes: Vec<String>,
    /// A short description for reports.
    #[serde(default, deserialize_with = "or_default", skip_serializing_if = "Option::is_none")]
    pub description: Option<String>,
    /// The sides of a partition that splits all nodes.
    #[serde(default, deserialize_with = "or_default", skip_serializing_if = "Option::is_none")]
    pub sides: Option<Vec<Vec<String>>>,
    /// Its measurements, which each kind of fault names itself.
    #[serde(default, deserialize_with = "or_default", skip_serializing_if = "Option::is_none")]
    pub evidence: Option<Note>,
    /// Whether the evidence shows an effect.
    #[serde(
        rename = "took effect",
        default,
        deserialize_with = "or_default",
        skip_serializing_if = "Option::is_none"
    )]
    pub took_effect: Option<bool>,
}

impl Fault {
    /// Returns what `event` says about a fault, if it begins or ends one.
    pub fn from_event(event: &Event) -> Option<Fault> {
        FaultBegin::from_event(event)
            .map(|it| it.0)
            .or_else(|| Some(FaultEnd::from_event(event)?.0))
    }
}

fn or_default<'de, D: Deserializer<'de>, T: DeserializeOwned + Default>(
    field: D,
) -> Result<T, D::Error> {
    Ok(T::deserialize(serde_json::Value::deserialize(field)?).unwrap_or_default())
}
