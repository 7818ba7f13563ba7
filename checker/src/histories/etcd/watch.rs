//! The watches of an etcd report.

use serde::Deserialize;
use serde::de::IgnoredAny;

use super::response::Pair;
use super::value::Stored;

/// An object of `watch.json`. An unknown field may change which events are due, and is refused.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "PascalCase", deny_unknown_fields)]
pub(crate) struct Watch {
    pub(crate) request: WatchRequest,
    responses: Option<Vec<WatchResponse>>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "PascalCase", default, deny_unknown_fields)]
pub(crate) struct WatchRequest {
    pub(crate) key: String,
    pub(crate) revision: i64,
    pub(crate) with_prefix: bool,
    with_progress_notify: IgnoredAny,
    #[serde(rename = "WithPrevKV")]
    with_prev_kv: IgnoredAny,
}

#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "PascalCase", default, deny_unknown_fields)]
pub(crate) struct WatchResponse {
    events: Option<Vec<WatchEvent>>,
    pub(crate) is_progress_notify: bool,
    pub(crate) revision: i64,
    pub(crate) time: u64,
    error: IgnoredAny,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(crate) struct WatchEvent {
    r#type: EventType,
    pub(crate) key: String,
    #[serde(default)]
    value: Stored,
    pub(crate) revision: i64,
    pub(crate) is_create: Option<bool>,
    pub(crate) prev_value: Option<Pair>,
}

#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum EventType {
    PutOperation,
    DeleteOperation,
}

impl Watch {
    pub(crate) fn responses(&self) -> &[WatchResponse] {
        self.responses.as_deref().unwrap_or_default()
    }

    /// Returns the first revision that it covers. A watch from 0 starts wherever the server was.
    pub(crate) fn start(&self) -> Option<i64> {
        if self.request.revision != 0 {
            return Some(self.request.revision);
        }
        self.responses().iter().find_map(|response| {
            let progress = response.is_progress_notify.then(|| response.revision.saturating_add(1));
            response.events().first().map(|event| event.revision).or(progress)
        })
    }
}

impl WatchRequest {
    pub(crate) fn matches(&self, key: &str) -> bool {
        if self.with_prefix { key.starts_with(&self.key) } else { key == self.key }
    }
}

impl WatchResponse {
    pub(crate) fn events(&self) -> &[WatchEvent] {
        self.events.as_deref().unwrap_or_default()
    }
}

impl WatchEvent {
    /// Returns the new value, or `None` for a delete.
    pub(crate) fn written(&self) -> Option<&Stored> {
        matches!(self.r#type, EventType::PutOperation).then_some(&self.value)
    }
}
