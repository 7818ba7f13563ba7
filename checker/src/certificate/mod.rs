//! Certificates: proofs of a verdict that can be verified without trusting the checker.
//!
//! For each key a certificate makes one of three claims. *Valid*: an order of its operations.
//! *Invalid*: a few operations that no order explains. *Unknown*: the reason. Operations are
//! identified by the line of their invocation, so a certificate is only useful together with its
//! history.
//!
//! To verify the first, [`verify`] steps through the operations in that order: one pass, however
//! long the order took to find. To verify the second, it tries every order of the few operations
//! and shows that the omitted ones could not have helped: a short search, however long the witness
//! took to find. It shares with the checkers the parser of histories and the deadline for liveness,
//! but no model, no search and no zones, so that it does not inherit their mistakes.
//!
//! ```text
//! {"key":"register:1","model":"register","verdict":"valid","order":[1,4,2]}
//! {"key":"register:2","model":"register","verdict":"invalid","anomaly":"stale read","counterexample":[7,9,12]}
//! {"key":"register:3","model":"register","verdict":"unknown","why":"the search gave up …"}
//! ```
//!
//! | property | a claim is about | valid is shown by | invalid is shown by |
//! |---|---|---|---|
//! | linearizable | each key | an order | a few operations without one |
//! | sequential | each key | an order that need not respect real time | a few operations without one |
//! | causal, sessions | all keys together | an order with causes before effects | a few operations that suffice |
//! | isolation levels | all keys together | an execution | a few transactions without one |
//! | bank, constant-sum | all keys together | adding up again | one or two reads |
//! | set, live | all keys together | counting again | one operation to count for |
//!
//! Source: McConnell, Mehlhorn, Näher and Schweitzer, "Certifying Algorithms", 2011, §2.

mod assumption;
mod balances;
mod closure;
mod elements;
mod exhaust;
mod initial;
mod issue;
mod object;
mod pasts;
mod pieces;
mod progress;
mod store;
mod transactions;
mod verify;

use serde::{Deserialize, Serialize};

use closure::closed;
use exhaust::Time;
pub use object::Kind;
use verify::checked;
pub use verify::{Refuted, verify};

use crate::algorithms::isolation::bank_setup::BankSetup;
use crate::event::Value;
use crate::finding::{Finding, Verdict};
use crate::history::History;
use crate::operation::Operation;
use crate::properties::Property;

/// The claims of a checker about a history.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(remote = "Self")]
#[serde(deny_unknown_fields)]
pub struct Certificate {
    /// The property that the claims are about.
    #[serde(default)]
    pub property: Property,
    /// The number of operations in the history. Detects a certificate of another history.
    pub operations: usize,
    /// One claim for each key; or a single one without a key, if the property is about all keys
    /// together.
    pub keys: Vec<OfKey>,
    /// The total and the accounts that a claim about a bank assumes.
    #[serde(default, skip_serializing_if = "BankSetup::is_unknown")]
    pub bank: BankSetup,
    /// For a valid claim about transactions, the writes that reads of repeated values saw: the line of the
    /// reader, the position of its step from zero, and the line of the writer unless the value is the initial
    /// one. Any other such read saw the latest write of its value in the order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub sources: Vec<(usize, u16, Option<usize>)>,
}

impl Certificate {
    /// Whether any claim is `Invalid`.
    pub(crate) fn accuses(&self) -> bool {
        self.keys.iter().any(|of| matches!(of.claim, Claim::Invalid { .. }))
    }

    /// Combines this certificate with `other`, which assumes different initial values of registers.
    /// A key that is invalid under this assumption only becomes unknown, for the reason `why`.
    pub(crate) fn where_also(mut self, other: Certificate, why: &str) -> Certificate {
        for (own, other) in self.keys.iter_mut().zip(other.keys) {
            let is_broken = |of: &OfKey| matches!(of.claim, Claim::Invalid { .. });
            if is_broken(own) && !is_broken(&other) {
                own.claim = Claim::Unknown { why: why.to_owned() };
            }
        }
        self
    }

    /// Builds a certificate from `finding`, which is about all keys of `history` together. A valid
    /// one contains the lines of `order`. The caller adds what `finding` assumes.
    pub(crate) fn unverified(
        property: Property,
        history: &History,
        finding: Finding,
        order: impl FnOnce() -> Vec<usize>,
    ) -> Certificate {
        let why = finding.summary_with_reasons();
        let claim = match (finding.verdict(), finding.anomalies.into_iter().next()) {
            (Verdict::Valid, _) => Claim::Valid { order: order() },
            (Verdict::Invalid, Some(anomaly)) => {
                let witness = anomaly.witness.iter().map(Operation::line).collect();
                Claim::Invalid { anomaly: anomaly.name, witness }
            }
            _ => Claim::Unknown { why },
        };
        let operations = history.ledger().entries().len();
        let initial = history.ledger().value(history.ledger().initial(None));
        let keys = vec![OfKey { key: None, model: None, initial, claim }];
        Certificate { property, operations, keys, ..Certificate::default() }
    }

    /// Withdraws the claim about all keys together if it cannot be verified.
    pub(crate) fn verified(mut self, history: &History) -> Certificate {
        if let Err(Refuted { why, .. }) = verify(history, &self) {
            self.keys[0].claim = Claim::Unknown { why };
        }
        self
    }
}

/// The claim about one key.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct OfKey {
    /// The key; absent if the history is of a single object without a name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    /// The model that the key was checked against; absent if the property is not about single
    /// objects. For transactions, `Register` states that keys are known to have begun with `initial`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub model: Option<Kind>,
    /// The value that the register held before the first line; for all keys together, the value of
    /// each.
    #[serde(default, skip_serializing_if = "Value::is_nil", with = "initial")]
    pub initial: Value,
    /// The verdict with its proof.
    #[serde(flatten)]
    pub claim: Claim,
}

/// A verdict with its proof.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "verdict", rename_all = "lowercase")]
pub enum Claim {
    /// The operations have a valid order.
    Valid {
        /// Lines of the invocations, from one, in that order. It has every operation that happened,
        /// and those of unknown outcome that took effect. Under prefix and snapshot isolation each transaction
        /// stands twice: for its start and for its commit.
        order: Vec<usize>,
    },
    /// The operations have no valid order.
    Invalid {
        /// The anomaly's name.
        anomaly: String,
        /// Lines of the invocations, from one, of a few operations that have no valid order by
        /// themselves.
        #[serde(rename = "counterexample")]
        witness: Vec<usize>,
    },
    /// The certificate proves nothing about the key.
    Unknown {
        /// The reason.
        why: String,
    },
}
