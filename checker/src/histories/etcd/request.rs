//! The requests of an etcd report.

use serde::Deserialize;

use super::value::{Stored, UnknownField};

#[derive(Debug, PartialEq, Eq, Hash, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(crate) struct Request {
    pub(crate) r#type: String,
    pub(crate) range: Option<Range>,
    pub(crate) txn: Option<Transaction>,
    pub(crate) lease_grant: Option<Lease>,
    pub(crate) lease_revoke: Option<Lease>,
    compact: Option<Compact>,
    #[serde(flatten)]
    unknown: UnknownField,
}

impl Request {
    pub(crate) fn guards(&self) -> &[Guard] {
        self.txn.as_ref().and_then(|txn| txn.conditions.as_deref()).unwrap_or_default()
    }

    pub(crate) fn branch(&self, is_failure: bool) -> &[Step] {
        let Some(txn) = &self.txn else { return &[] };
        let steps =
            if is_failure { &txn.operations_on_failure } else { &txn.operations_on_success };
        steps.as_deref().unwrap_or_default()
    }

    pub(crate) fn all_steps(&self) -> impl Iterator<Item = &Step> {
        self.branch(false).iter().chain(self.branch(true))
    }

    pub(crate) fn revoked_lease(&self) -> Option<i64> {
        self.lease_revoke.as_ref().map(|lease| lease.id).filter(|id| *id != 0)
    }

    pub(crate) fn compacted_revision(&self) -> Option<i64> {
        self.compact.as_ref().map(|compact| compact.revision)
    }

    pub(crate) fn may_update(&self) -> bool {
        self.lease_revoke.is_some() || self.all_steps().any(|step| step.r#type != StepType::Range)
    }

    /// Returns the name of an option that is set, and that no checker supports.
    pub(crate) fn unknown_field(&self) -> Option<&str> {
        if self.all_steps().any(|step| step.range.revision != 0) {
            return Some("Revision");
        }
        let steps = self.all_steps();
        steps
            .flat_map(|step| [&step.range.unknown, &step.put.unknown, &step.delete.unknown])
            .chain(self.guards().iter().map(|guard| &guard.unknown))
            .chain(self.range.iter().map(|range| &range.unknown))
            .chain(self.txn.iter().map(|txn| &txn.unknown))
            .chain([&self.unknown])
            .find_map(UnknownField::name)
    }
}

#[derive(Debug, Default, PartialEq, Eq, Hash, Deserialize)]
#[serde(rename_all = "PascalCase", default)]
pub(crate) struct Range {
    pub(crate) start: String,
    pub(crate) end: String,
    pub(crate) limit: i64,
    revision: i64,
    pub(crate) keys_only: bool,
    #[serde(flatten)]
    unknown: UnknownField,
}

impl Range {
    /// Returns `None` for a read of the latest revision.
    pub(crate) fn requested_revision(&self) -> Option<i64> {
        (self.revision > 0).then_some(self.revision)
    }

    /// Whether it reads the current value of one key.
    pub(crate) fn is_register_read(&self) -> bool {
        self.end.is_empty()
            && self.revision <= 0
            && !self.keys_only
            && self.unknown.name().is_none()
    }

    pub(crate) fn contains(&self, key: &str) -> bool {
        match self.end.as_str() {
            "" => key == self.start,
            end => key >= self.start.as_str() && (key < end || end == "\0"),
        }
    }
}

#[derive(Debug, PartialEq, Eq, Hash, Deserialize)]
pub(crate) struct Lease {
    #[serde(rename = "LeaseID", default)]
    pub(crate) id: i64,
}

#[derive(Debug, PartialEq, Eq, Hash, Deserialize)]
struct Compact {
    #[serde(rename = "Revision", default)]
    revision: i64,
}

#[derive(Debug, PartialEq, Eq, Hash, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(crate) struct Transaction {
    conditions: Option<Vec<Guard>>,
    operations_on_success: Option<Vec<Step>>,
    operations_on_failure: Option<Vec<Step>>,
    /// The steps in the form of early 2023, which is not supported.
    pub(crate) ops: Option<Vec<UnknownField>>,
    #[serde(flatten)]
    unknown: UnknownField,
}

/// Compares a key's version if `expected_version` is positive, and otherwise its mod revision.
#[derive(Debug, Default, PartialEq, Eq, Hash, Deserialize)]
#[serde(rename_all = "PascalCase", default)]
pub(crate) struct Guard {
    pub(crate) key: String,
    pub(crate) expected_revision: i64,
    pub(crate) expected_version: i64,
    #[serde(flatten)]
    unknown: UnknownField,
}

#[derive(Debug, PartialEq, Eq, Hash, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(crate) struct Step {
    pub(crate) r#type: StepType,
    #[serde(default)]
    pub(crate) range: Range,
    #[serde(default)]
    pub(crate) put: Put,
    #[serde(default)]
    pub(crate) delete: Delete,
}

impl Step {
    pub(crate) fn as_put(&self) -> Option<&Put> {
        (self.r#type == StepType::Put).then_some(&self.put)
    }

    pub(crate) fn deleted_key(&self) -> Option<&str> {
        (self.r#type == StepType::Delete).then_some(&self.delete.key)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Deserialize)]
pub(crate) enum StepType {
    #[serde(rename = "range-operation")]
    Range,
    #[serde(rename = "put-operation")]
    Put,
    #[serde(rename = "delete-operation")]
    Delete,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Deserialize)]
#[serde(rename_all = "PascalCase", default)]
pub(crate) struct Put {
    pub(crate) key: String,
    pub(crate) value: Stored,
    /// 0 is no lease.
    #[serde(rename = "LeaseID")]
    pub(crate) lease: i64,
    #[serde(flatten)]
    unknown: UnknownField,
}

#[derive(Debug, Default, PartialEq, Eq, Hash, Deserialize)]
#[serde(rename_all = "PascalCase", default)]
pub(crate) struct Delete {
    pub(crate) key: String,
    #[serde(flatten)]
    unknown: UnknownField,
}
