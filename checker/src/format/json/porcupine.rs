//! Parses operations of Porcupine, as etcd's robustness tests store them:
//! `client-3/operations.json` of a report.
//!
//! ```text
//! {"ClientId":3, "Call":120000, "Return":910000,
//!  "Input":{"Type":"txn","Txn":{"OperationsOnSuccess":[{"Type":"put-operation","Put":{"Key":"k","Value":{"Value":"7"}}}]}},
//!  "Output":{"Txn":{"Results":[{}]},"Revision":5}}
//! ```
//!
//! Each key is checked as a separate register. A transaction becomes separate reads and writes,
//! each with the begin and the end of the transaction. Its conditions are left out. This accuses no
//! correct store: if one order explains all keys together, it also explains each of them. Updates of unknown outcome (after an error, or by a lease that
//! deletes its keys) may happen at any time. Reads of many keys or of old revisions say nothing
//! about the current value of one register, so they are only counted, and named in a warning.
//!
//! The objects of `watch.json` may follow. They go to [`Revisions`], as do the updates.
//!
//! Source: etcd, `tests/robustness/report/client.go` and `tests/robustness/model/types.go`.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use super::deeds::{KeyOperations, When};
use super::etcd::{Found, Operation, Put, Range, Results, StepType, Transaction};
use super::etcd_revisions::{Commit, Revisions};
use super::form::mistake;
use crate::format::history_importer::HistoryImporter;
use crate::format::syntax::Form;
use crate::history::{History, HistoryError};

/// The operations of a file.
#[derive(Default)]
pub(super) struct Operations {
    deeds: KeyOperations,
    /// The keys that are deleted when each lease ends.
    leased: HashMap<i64, BTreeSet<String>>,
    revoked: Vec<(When, i64)>,
    /// For each kind of request that is not checked, how many there were.
    unjudged: BTreeMap<&'static str, usize>,
    revisions: Revisions,
    /// The latest time of any operation.
    end: u64,
}

impl Operations {
    /// Adds an operation or a watch. An error has its offset in `text`, and a message.
    pub(super) fn take(&mut self, text: &[u8]) -> Result<(), (usize, String)> {
        if is_watch(text) {
            self.revisions.watch(serde_json::from_slice(text).map_err(|error| {
                let (at, what) = mistake(text, &error);
                (at, format!("{what}, in a watch"))
            })?);
            return Ok(());
        }
        let operation: Operation = serde_json::from_slice(text).map_err(|error| {
            let (at, what) = mistake(text, &error);
            (at, format!("{what}: only the Porcupine operations of etcd's tests are supported"))
        })?;
        let Operation { client_id: client, input, call, output, r#return } = operation;
        // A rejected request had no effect.
        if !output.client_error.is_empty() {
            return Ok(());
        }
        let is_answered = output.error.is_empty() && !output.persisted;
        let answered = u64::try_from(r#return).ok().filter(|_| is_answered);
        let when = When { client, call, answered };
        let commit = Commit { when, revision: output.revision };
        self.end = self.end.max(answered.unwrap_or(call));
        match (input.r#type.as_str(), input.range, input.txn, input.lease_revoke) {
            ("range", Some(range), ..) => {
                if range.revision == 0 {
                    self.revisions.latest(commit, &range.start);
                }
                self.read(when, range, output.range.unwrap_or_default());
            }
            ("txn", _, Some(Transaction { ops: Some(_), .. }), _) => {
                let why = "a transaction with `Ops`, as etcd's tests stored it in early 2023: only the later form with \
                           `OperationsOnSuccess` is known";
                return Err((0, why.to_owned()));
            }
            ("txn", _, Some(txn), _) => {
                self.transaction(commit, txn, output.txn.unwrap_or_default());
            }
            ("leaseRevoke", _, _, Some(lease)) => {
                self.revoked.push((when, lease.id));
                self.revisions.revoke(commit, lease.id);
            }
            ("leaseGrant" | "defragment" | "compact", ..) => {}
            (other, ..) => return Err((0, format!("a request of the unknown type {other:?}"))),
        }
        Ok(())
    }

    fn transaction(&mut self, commit: Commit, txn: Transaction, output: Results) {
        let when = commit.when;
        if txn.conditions.is_some_and(|conditions| !conditions.is_empty()) {
            *self.unjudged.entry("conditions of transactions").or_default() += 1;
        }
        let success = txn.operations_on_success.unwrap_or_default();
        let failure = txn.operations_on_failure.unwrap_or_default();
        let branches = match when.answered {
            Some(_) if output.failure => vec![failure],
            Some(_) => vec![success],
            // Either branch may have run, depending on the conditions.
            None => vec![success, failure],
        };
        for branch in &branches {
            self.revisions.puts(commit, branch);
        }
        let mut results = output.results.unwrap_or_default().into_iter();
        for step in branches.into_iter().flatten() {
            let found = results.next().unwrap_or_default();
            match step.r#type {
                StepType::Put => self.put(when, step.put),
                StepType::Delete => {
                    self.revisions.delete(commit, &step.delete.key, found.deleted);
                    self.deeds.push(when, "delete", step.delete.key, Form::Nil, Form::Nil);
                }
                StepType::Range => self.read(when, step.range, found),
            }
        }
    }

    fn put(&mut self, when: When, put: Put) {
        if put.lease != 0 {
            self.leased.entry(put.lease).or_default().insert(put.key.clone());
        }
        let value = put.value.form();
        self.deeds.push(when, "write", put.key, value.clone(), value);
    }

    fn read(&mut self, when: When, range: Range, found: Found) {
        for pair in found.pairs.iter().flatten().filter(|_| !range.keys_only) {
            self.revisions.read(when, pair);
        }
        let unjudged = match range {
            Range { keys_only: true, .. } => Some("reads without values"),
            Range { revision: 1.., .. } => Some("reads of old revisions"),
            Range { end, .. } if !end.is_empty() => Some("reads of many keys"),
            // A read without an answer has no information.
            Range { .. } if when.answered.is_none() => None,
            Range { start, .. } => {
                let pair = found.pairs.unwrap_or_default().into_iter().next();
                let value = pair.map_or(Form::Nil, |pair| pair.value.form());
                self.deeds.push(when, "read", start, Form::Nil, value);
                None
            }
        };
        if let Some(what) = unjudged {
            *self.unjudged.entry(what).or_default() += 1;
        }
    }

    /// Returns the history of all operations, sorted by time.
    pub(super) fn finish(mut self, mut importer: HistoryImporter) -> Result<History, HistoryError> {
        for (when, lease) in self.revoked {
            for key in self.leased.get(&lease).into_iter().flatten() {
                // The key may have been detached from the lease before.
                let when = When { answered: None, ..when };
                self.deeds.push(when, "delete", key.clone(), Form::Nil, Form::Nil);
            }
        }
        for (what, count) in &self.unjudged {
            importer.warn(format!("{what} are not checked ({count}): each key is a register"));
        }
        self.deeds.write(&mut importer)?;
        Ok(importer.finish()?.with_revisions(self.revisions.finish(self.end)?))
    }
}

/// Whether `text` has the field `Request`, as only watches do.
pub(super) fn is_watch(text: &[u8]) -> bool {
    const FIELD: &[u8] = b"\"Request\"";
    let mut places = memchr::memmem::find_iter(text, FIELD);
    places.any(|at| text[at + FIELD.len()..].trim_ascii_start().starts_with(b":"))
}
