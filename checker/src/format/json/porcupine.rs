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
//! Source: etcd, `tests/robustness/report/client.go` and `tests/robustness/model/types.go`.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use super::deeds::{KeyOperations, When};
use super::etcd::{Found, Operation, Put, Range, Results, Transaction};
use super::form::mistake;
use crate::format::history_importer::HistoryImporter;
use crate::format::syntax::Form;
use crate::history::HistoryError;

/// The operations of a file.
#[derive(Default)]
pub(super) struct Operations {
    deeds: KeyOperations,
    /// The keys that are deleted when each lease ends.
    leased: HashMap<i64, BTreeSet<String>>,
    revoked: Vec<(When, i64)>,
    /// For each kind of request that is not checked, how many there were.
    unjudged: BTreeMap<&'static str, usize>,
}

impl Operations {
    /// Adds an operation. An error has its offset in `text`, and a message.
    pub(super) fn take(&mut self, text: &[u8]) -> Result<(), (usize, String)> {
        let operation: Operation = serde_json::from_slice(text).map_err(|error| {
            let (at, what) = mistake(text, &error);
            (at, format!("{what}: of Porcupine's operations, only those of etcd's tests are known"))
        })?;
        let Operation { client_id: client, input, call, output, r#return } = operation;
        // A rejected request had no effect.
        if !output.client_error.is_empty() {
            return Ok(());
        }
        let is_answered = output.error.is_empty() && !output.persisted;
        let answered = u64::try_from(r#return).ok().filter(|_| is_answered);
        let when = When { client, call, answered };
        match (input.r#type.as_str(), input.range, input.txn, input.lease_revoke) {
            ("range", Some(range), ..) => self.read(when, range, output.range.unwrap_or_default()),
            ("txn", _, Some(Transaction { ops: Some(_), .. }), _) => {
                let why = "a transaction with `Ops`, as etcd's tests stored it in early 2023: only the later form with \
                           `OperationsOnSuccess` is known";
                return Err((0, why.to_owned()));
            }
            ("txn", _, Some(txn), _) => self.transaction(when, txn, output.txn.unwrap_or_default()),
            ("leaseRevoke", _, _, Some(lease)) => self.revoked.push((when, lease.id)),
            ("leaseGrant" | "defragment" | "compact", ..) => {}
            (other, ..) => return Err((0, format!("a request of the unknown type {other:?}"))),
        }
        Ok(())
    }

    fn transaction(&mut self, when: When, txn: Transaction, output: Results) {
        let success = txn.operations_on_success.unwrap_or_default();
        let failure = txn.operations_on_failure.unwrap_or_default();
        let steps = match when.answered {
            Some(_) if output.failure => failure,
            Some(_) => success,
            // Either branch may have run, depending on the conditions.
            None => [success, failure].concat(),
        };
        let mut results = output.results.unwrap_or_default().into_iter();
        for step in steps {
            let found = results.next().unwrap_or_default();
            match step.r#type.as_str() {
                "put-operation" => self.put(when, step.put),
                "delete-operation" => {
                    self.deeds.push(when, "delete", step.delete.key, Form::Nil, Form::Nil);
                }
                _ => self.read(when, step.range, found),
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
        let unjudged = match range {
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

    /// Passes all operations to `importer`, sorted by time.
    pub(super) fn write(mut self, importer: &mut HistoryImporter) -> Result<(), HistoryError> {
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
        self.deeds.write(importer)
    }
}
