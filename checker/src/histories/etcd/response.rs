//! The responses of an etcd report.

use serde::Deserialize;
use serde::de::IgnoredAny;

use super::value::{Stored, UnknownField};

#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "PascalCase", default)]
pub(crate) struct Response {
    pub(super) txn: Option<Results>,
    pub(crate) range: Option<Found>,
    pub(crate) revision: i64,
    pub(crate) client_error: String,
    pub(crate) error: String,
    /// Set by etcd's validation for a request whose client got no response.
    pub(super) persisted: bool,
    /// The earlier name of `persisted`.
    #[serde(rename = "PartialResponse")]
    pub(super) is_partial: bool,
    /// At most an echo of the request.
    lease_grant: IgnoredAny,
    #[serde(rename = "member-id", alias = "MemberID")]
    member: IgnoredAny,
    #[serde(flatten)]
    unknown: UnknownField,
}

impl Response {
    pub(super) fn results(&self) -> &[Found] {
        self.txn.as_ref().and_then(|txn| txn.steps.as_deref()).unwrap_or_default()
    }

    /// Returns the name of a result that is set, and that no checker reads.
    pub(crate) fn unknown_field(&self) -> Option<&str> {
        let results = self.results().iter().chain(&self.range);
        results
            .flat_map(|found| found.pairs().iter().map(|it| &it.unknown).chain([&found.unknown]))
            .chain(self.txn.iter().map(|txn| &txn.unknown))
            .chain([&self.unknown])
            .find_map(UnknownField::name)
    }
}

#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "PascalCase", default)]
pub(super) struct Results {
    pub(super) failure: bool,
    #[serde(rename = "Results")]
    steps: Option<Vec<Found>>,
    #[serde(flatten)]
    unknown: UnknownField,
}

/// The result of a read, or of a step of a transaction.
#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "PascalCase", default)]
pub(crate) struct Found {
    #[serde(rename = "KVs")]
    pairs: Option<Vec<Pair>>,
    /// The number of keys in the range, regardless of the limit.
    pub(crate) count: Option<i64>,
    pub(crate) deleted: i64,
    #[serde(flatten)]
    unknown: UnknownField,
}

impl Found {
    pub(crate) fn pairs(&self) -> &[Pair] {
        self.pairs.as_deref().unwrap_or_default()
    }
}

#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "PascalCase", default)]
pub(crate) struct Pair {
    pub(crate) key: String,
    pub(crate) value: Stored,
    pub(crate) mod_revision: i64,
    pub(crate) version: i64,
    #[serde(flatten)]
    unknown: UnknownField,
}
