//! Requests, responses and watches as etcd's robustness tests store them.
//!
//! Source: etcd, `tests/robustness/model`.

mod request;
mod response;
mod value;
mod watch;

use serde::Deserialize;

pub(crate) use self::request::{Guard, Put, Range, Request, Step, StepType};
pub(crate) use self::response::{Found, Pair, Response};
pub(crate) use self::value::Stored;
pub(crate) use self::watch::{Watch, WatchEvent, WatchResponse};

/// The function of a whole request in a counterexample. Its argument is its description.
pub(crate) const REQUEST: &str = "etcd-request";

/// The records of all clients.
#[derive(Debug, Default)]
pub(crate) struct EtcdReport {
    /// In order of invocation.
    pub(crate) operations: Vec<Operation>,
    pub(crate) watches: Vec<Watch>,
}

/// An object of `operations.json`.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(crate) struct Operation {
    #[serde(default, alias = "ClientID")]
    pub(crate) client_id: u32,
    pub(crate) input: Request,
    pub(crate) call: u64,
    #[serde(default)]
    pub(crate) output: Response,
    /// Negative if there was no answer, in some versions.
    pub(crate) r#return: i64,
}

impl Operation {
    /// Whether the request certainly had no effect.
    pub(crate) fn is_rejected(&self) -> bool {
        !self.output.client_error.is_empty()
    }

    pub(crate) fn returned(&self) -> Option<u64> {
        u64::try_from(self.r#return).ok().map(|time| time.max(self.call))
    }

    /// Returns when the client received a successful response.
    pub(crate) fn answered(&self) -> Option<u64> {
        let Response { error, persisted, is_partial, .. } = &self.output;
        let is_answered = error.is_empty() && !persisted && !is_partial;
        self.returned().filter(|_| is_answered && !self.is_rejected())
    }

    /// Returns the store's revision right after the request, if the response shows both that and
    /// whether a transaction created it.
    pub(crate) fn revision(&self) -> Option<i64> {
        self.answered()?;
        let is_linearizable = !matches!(self.input.r#type.as_str(), "compact" | "defragment");
        let is_complete = self.steps_without_results().all(|step| step.deleted_key().is_none());
        Some(self.output.revision).filter(|it| *it > 0 && is_linearizable && is_complete)
    }

    /// Whether the response says that the guard was false.
    pub(crate) fn is_failure(&self) -> bool {
        self.output.txn.as_ref().is_some_and(|txn| txn.failure)
    }

    /// Returns the branch that an answered transaction took.
    pub(crate) fn steps(&self) -> &[Step] {
        self.input.branch(self.is_failure())
    }

    pub(crate) fn results(&self) -> &[Found] {
        self.output.results()
    }

    /// Whether this answered request is a transaction that changed a key.
    pub(crate) fn is_update(&self) -> bool {
        let mut results = self.steps().iter().zip(self.results());
        self.steps().iter().any(|step| step.as_put().is_some())
            || results.any(|(step, found)| step.deleted_key().is_some() && found.deleted != 0)
    }

    /// Returns the reads that have a result.
    pub(crate) fn reads(&self) -> impl Iterator<Item = (&Range, &Found)> {
        let steps = self.steps().iter().zip(self.results());
        let reads = steps.filter(|(step, _)| step.r#type == StepType::Range);
        let alone = self.input.range.iter().zip(&self.output.range);
        alone.chain(reads.map(|(step, found)| (&step.range, found)))
    }

    /// Whether each read and delete has a result, and each result a step of its type.
    pub(crate) fn has_matching_results(&self) -> bool {
        let fits = |(step, found): (&Step, &Found)| {
            let is_read = !found.pairs().is_empty() || found.count.unwrap_or(0) != 0;
            (!is_read || step.r#type == StepType::Range)
                && (found.deleted == 0 || step.r#type == StepType::Delete)
        };
        self.input.range.is_some() == self.output.range.is_some()
            && self.results().len() <= self.steps().len()
            && self.steps_without_results().all(|step| step.r#type == StepType::Put)
            && self.steps().iter().zip(self.results()).all(fits)
    }

    fn steps_without_results(&self) -> impl Iterator<Item = &Step> {
        self.steps().iter().skip(self.results().len())
    }
}
