//! Requests, responses and watches as etcd's robustness tests store them, limited to the fields that
//! are checked.
//!
//! Source: etcd, `tests/robustness/model`.

use serde::Deserialize;
use serde::de::IgnoredAny;

use crate::format::syntax::Form;

/// For values of this length or more, etcd's tests store only a hash.
const HASHED: usize = 20;

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(super) struct Operation {
    #[serde(default, alias = "ClientID")]
    pub(super) client_id: u32,
    pub(super) input: Request,
    pub(super) call: u64,
    #[serde(default)]
    pub(super) output: Response,
    /// Negative if there was no answer, in some versions.
    pub(super) r#return: i64,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(super) struct Request {
    pub(super) r#type: String,
    pub(super) range: Option<Range>,
    pub(super) txn: Option<Transaction>,
    pub(super) lease_revoke: Option<Lease>,
}

#[derive(Clone, Default, Deserialize)]
#[serde(rename_all = "PascalCase", default)]
pub(super) struct Range {
    pub(super) start: String,
    pub(super) end: String,
    pub(super) revision: i64,
    pub(super) keys_only: bool,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(super) struct Lease {
    #[serde(rename = "LeaseID")]
    pub(super) id: i64,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(super) struct Transaction {
    pub(super) conditions: Option<Vec<IgnoredAny>>,
    pub(super) operations_on_success: Option<Vec<Step>>,
    pub(super) operations_on_failure: Option<Vec<Step>>,
    /// The steps in the form of early 2023, which is not supported.
    pub(super) ops: Option<IgnoredAny>,
}

#[derive(Clone, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(super) struct Step {
    pub(super) r#type: StepType,
    #[serde(default)]
    pub(super) range: Range,
    #[serde(default)]
    pub(super) put: Put,
    #[serde(default)]
    pub(super) delete: Delete,
}

#[derive(Clone, Default, Deserialize)]
#[serde(rename_all = "PascalCase", default)]
pub(super) struct Put {
    pub(super) key: String,
    pub(super) value: Stored,
    #[serde(rename = "LeaseID")]
    pub(super) lease: i64,
}

#[derive(Clone, Default, Deserialize)]
#[serde(rename_all = "PascalCase", default)]
pub(super) struct Delete {
    pub(super) key: String,
}

#[derive(Clone, Default, Deserialize)]
#[serde(rename_all = "PascalCase", default)]
pub(super) struct Stored {
    pub(super) value: String,
    pub(super) hash: u32,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "PascalCase", default)]
pub(super) struct Response {
    pub(super) txn: Option<Results>,
    pub(super) range: Option<Found>,
    pub(super) client_error: String,
    pub(super) persisted: bool,
    pub(super) error: String,
    pub(super) revision: i64,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "PascalCase", default)]
pub(super) struct Results {
    pub(super) failure: bool,
    pub(super) results: Option<Vec<Found>>,
}

#[derive(Clone, Default, Deserialize)]
#[serde(rename_all = "PascalCase", default)]
pub(super) struct Found {
    #[serde(rename = "KVs")]
    pub(super) pairs: Option<Vec<Pair>>,
    pub(super) deleted: i64,
}

#[derive(Clone, Default, Deserialize)]
#[serde(rename_all = "PascalCase", default)]
pub(super) struct Pair {
    pub(super) key: String,
    pub(super) value: Stored,
    pub(super) mod_revision: i64,
    pub(super) version: i64,
}

#[derive(Clone, Copy, Deserialize)]
pub(super) enum StepType {
    #[serde(rename = "range-operation")]
    Range,
    #[serde(rename = "put-operation")]
    Put,
    #[serde(rename = "delete-operation")]
    Delete,
}

/// An object of `watch.json`. An unknown field may change which events are due, and is refused.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase", deny_unknown_fields)]
pub(super) struct Watch {
    pub(super) request: WatchRequest,
    pub(super) responses: Option<Vec<WatchResponse>>,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "PascalCase", default, deny_unknown_fields)]
pub(super) struct WatchRequest {
    pub(super) key: String,
    pub(super) revision: i64,
    pub(super) with_prefix: bool,
    with_progress_notify: IgnoredAny,
    #[serde(rename = "WithPrevKV")]
    with_prev_kv: IgnoredAny,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "PascalCase", default, deny_unknown_fields)]
pub(super) struct WatchResponse {
    pub(super) events: Option<Vec<WatchEvent>>,
    pub(super) is_progress_notify: bool,
    pub(super) revision: i64,
    pub(super) time: u64,
    error: IgnoredAny,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(super) struct WatchEvent {
    pub(super) r#type: EventType,
    pub(super) key: String,
    #[serde(default)]
    pub(super) value: Stored,
    pub(super) revision: i64,
    pub(super) is_create: Option<bool>,
    pub(super) prev_value: Option<Pair>,
}

#[derive(Clone, Copy, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum EventType {
    PutOperation,
    DeleteOperation,
}

impl Stored {
    /// Returns the value, or its hash if it is long. Versions differ in which of the two they
    /// store.
    pub(super) fn form(self) -> Form<'static> {
        if self.hash != 0 {
            return Form::Text(format!("hash {}", self.hash).into());
        }
        if self.value.len() >= HASHED {
            return Form::Text(format!("hash {}", fnv_1a(self.value.as_bytes())).into());
        }
        // A text counts as a number only if formatting the number yields the same text.
        let number = self.value.parse::<i64>().ok().filter(|it| it.to_string() == self.value);
        number.map_or_else(|| Form::Text(self.value.into()), Form::Int)
    }
}

/// The 32-bit hash FNV-1a. Source: Fowler, Noll and Vo.
fn fnv_1a(bytes: &[u8]) -> u32 {
    bytes.iter().fold(0x811c_9dc5, |hash, byte| (hash ^ u32::from(*byte)).wrapping_mul(0x0100_0193))
}
