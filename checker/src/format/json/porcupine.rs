//! Parses operations of Porcupine, as etcd's robustness tests store them:
//! `client-3/operations.json` of a report.
//!
//! ```text
//! {"ClientId":3, "Call":120000, "Return":910000,
//!  "Input":{"Type":"txn","Txn":{"OperationsOnSuccess":[{"Type":"put-operation","Put":{"Key":"k","Value":{"Value":"7"}}}]}},
//!  "Output":{"Txn":{"Results":[{}]},"Revision":5}}
//! ```
//!
//! The history has each key as a register: a transaction becomes separate reads and writes, each
//! with the begin and the end of the transaction. If one order explains all keys together, it also
//! explains each of them. Updates of unknown outcome (after an error, or by a lease that deletes
//! its keys) may happen at any time.
//!
//! The objects of `watch.json` may follow. They go to [`Revisions`], as do the updates. Guards,
//! lists and reads of old revisions are checked on the [`EtcdReport`], which has all objects whole.
//!
//! Source: etcd, `tests/robustness/report/client.go` and `tests/robustness/model/types.go`.

use std::collections::{BTreeSet, HashMap};

use super::deeds::{KeyOperations, When};
use super::etcd_revisions::{Commit, Revisions, value_form};
use super::form::mistake;
use crate::format::history_importer::HistoryImporter;
use crate::format::syntax::Form;
use crate::histories::etcd::{EtcdReport, Found, Operation, Put, Range, StepType};
use crate::history::{History, HistoryError};

/// The operations of a file.
#[derive(Default)]
pub(super) struct Operations {
    deeds: KeyOperations,
    /// The keys that are deleted when each lease ends.
    leased: HashMap<i64, BTreeSet<String>>,
    revoked: Vec<(When, i64)>,
    report: EtcdReport,
    revisions: Revisions,
    /// The latest time of any operation.
    end: u64,
}

impl Operations {
    /// Adds an operation or a watch. An error has its offset in `text`, and a message.
    pub(super) fn take(&mut self, text: &[u8]) -> Result<(), (usize, String)> {
        if is_watch(text) {
            self.report.watches.push(serde_json::from_slice(text).map_err(|error| {
                let (at, what) = mistake(text, &error);
                (at, format!("{what}, in a watch"))
            })?);
            return Ok(());
        }
        let operation: Operation = serde_json::from_slice(text).map_err(|error| {
            let (at, what) = mistake(text, &error);
            (at, format!("{what}: only the Porcupine operations of etcd's tests are supported"))
        })?;
        if !operation.is_rejected() {
            self.split(&operation).map_err(|message| (0, message))?;
        }
        self.report.operations.push(operation);
        Ok(())
    }

    /// Adds what `operation` does to each key.
    fn split(&mut self, operation: &Operation) -> Result<(), String> {
        let Operation { client_id, input, call, output, .. } = operation;
        let when = When { client: *client_id, call: *call, answered: operation.answered() };
        let commit = Commit { when, revision: operation.revision().unwrap_or(0) };
        self.end = self.end.max(when.answered.unwrap_or(*call));
        match (input.r#type.as_str(), &input.range, &input.txn, &input.lease_revoke) {
            ("range", Some(range), ..) => {
                if range.requested_revision().is_none() {
                    self.revisions.latest(commit, &range.start);
                }
                self.read(when, range, output.range.as_ref());
            }
            ("txn", _, Some(txn), _) if txn.ops.is_some() => {
                let why = "a transaction with `Ops`, as etcd's tests stored it in early 2023: only the later form with \
                           `OperationsOnSuccess` is known";
                return Err(why.to_owned());
            }
            ("txn", _, Some(_), _) => self.transaction(commit, operation),
            ("leaseRevoke", _, _, Some(lease)) => {
                self.revoked.push((when, lease.id));
                self.revisions.revoke(commit, lease.id);
            }
            ("leaseGrant" | "defragment" | "compact", ..) => {}
            (other, ..) => return Err(format!("a request of the unknown type {other:?}")),
        }
        Ok(())
    }

    fn transaction(&mut self, commit: Commit, operation: &Operation) {
        let when = commit.when;
        let branches = match when.answered {
            Some(_) => vec![operation.steps()],
            // Either branch may have run, depending on the guard.
            None => vec![operation.input.branch(false), operation.input.branch(true)],
        };
        for branch in &branches {
            self.revisions.puts(commit, branch);
        }
        for (number, step) in branches.into_iter().flatten().enumerate() {
            let found = operation.results().get(number);
            match step.r#type {
                StepType::Put => self.put(when, &step.put),
                StepType::Delete => {
                    let key = &step.delete.key;
                    self.revisions.delete(commit, key, found.map_or(0, |found| found.deleted));
                    self.deeds.push(when, "delete", key.clone(), Form::Nil, Form::Nil);
                }
                StepType::Range => self.read(when, &step.range, found),
            }
        }
    }

    fn put(&mut self, when: When, put: &Put) {
        if put.lease != 0 {
            self.leased.entry(put.lease).or_default().insert(put.key.clone());
        }
        let value = value_form(&put.value);
        self.deeds.push(when, "write", put.key.clone(), value.clone(), value);
    }

    fn read(&mut self, when: When, range: &Range, found: Option<&Found>) {
        let Some(found) = found.filter(|_| when.answered.is_some()) else { return };
        for pair in found.pairs().iter().filter(|_| !range.keys_only) {
            self.revisions.read(when, pair);
        }
        if range.is_register_read() {
            let value = found.pairs().first().map_or(Form::Nil, |pair| value_form(&pair.value));
            self.deeds.push(when, "read", range.start.clone(), Form::Nil, value);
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
        self.deeds.write(&mut importer)?;
        let revisions = self.revisions.finish(&self.report.watches, self.end)?;
        self.report.operations.sort_by_key(|operation| operation.call);
        Ok(importer.finish()?.with_etcd_report(self.report, revisions))
    }
}

/// Whether `text` has the field `Request`, as only watches do.
pub(super) fn is_watch(text: &[u8]) -> bool {
    const FIELD: &[u8] = b"\"Request\"";
    let mut places = memchr::memmem::find_iter(text, FIELD);
    places.any(|at| text[at + FIELD.len()..].trim_ascii_start().starts_with(b":"))
}
