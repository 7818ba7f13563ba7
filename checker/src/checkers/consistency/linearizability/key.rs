//! Checks one key of a history against its model.

use super::way::By;
use crate::algorithms::linearizability::decision::{Decision, Violation, decide};
use crate::algorithms::linearizability::explanation::{Explained, explain_without};
use crate::algorithms::linearizability::origin;
use crate::finding::Anomaly;
use crate::gaps::reason::{Reason, Undecided};
use crate::ledger::Ledger;
use crate::model::{FailedCas, KeyValue, Register, Text};
use crate::search::{Budget, Spent, recorded};
use crate::verdict::tally::KeyResult;
use crate::zones::{self, Zoned};

/// The operations of one key, and the budget for checking them.
pub(super) struct Key<'l> {
    pub(super) ledger: &'l Ledger,
    pub(super) entries: &'l [u32],
    pub(super) budget: &'l Budget,
    /// Whether to return a valid order, for certificates.
    pub(super) wants_order: bool,
}

/// The result for one key.
pub(crate) struct Ruling {
    pub(crate) judgement: KeyResult,
    pub(super) by: By,
    /// Numbers of the entries in a valid order, if one was requested and exists.
    pub(crate) order: Option<Vec<u32>>,
}

impl Ruling {
    /// Returns the result for a key that cannot be checked, with the reason.
    pub(super) fn open(why: Undecided) -> Ruling {
        Ruling { judgement: KeyResult::Open(why), by: By::Sight, order: None }
    }

    /// Returns the result for a search that gave up at `line`.
    pub(super) fn gave_up<M: Explained>(spent: Spent, line: u32, by: By) -> Ruling {
        let advice = M::WEAKER_PROPERTIES
            .map_or_default(|names| format!("; -p {names} is a weaker check that needs no search"));
        let why = format!("the search gave up {spent}; linearizable up to line {line}{advice}");
        Ruling { by, ..Ruling::open(spent.reason().because(why)) }
    }

    pub(super) fn broken(anomaly: Anomaly, by: By) -> Ruling {
        Ruling { judgement: KeyResult::Broken(vec![anomaly]), by, order: None }
    }
}

impl Key<'_> {
    /// Checks a register by zones if they apply, otherwise by search.
    pub(super) fn judge_register(&self, failed_cas: FailedCas) -> Ruling {
        match zones::judge(self.ledger, self.entries, failed_cas) {
            Err(_) => {
                let key = self.entries.first().and_then(|number| self.ledger.entry(*number).key);
                self.judge(&Register { failed_cas, initial: self.ledger.initial(key) })
            }
            Ok(Zoned::Broken(violation)) => {
                Ruling::broken(violation.anomaly(self.ledger), By::Zones)
            }
            Ok(Zoned::Linearizable(zones)) => {
                let order = self.wants_order.then(|| zones.order());
                Ruling { judgement: KeyResult::Kept, by: By::Zones, order }
            }
        }
    }

    /// Checks a string or a list by its pieces if they are unambiguous, otherwise as a whole.
    pub(super) fn check_key_value(&self) -> Ruling {
        let (ledger, entries) = (self.ledger, self.entries);
        let ruling = KeyValue::fits_initial(ledger, entries).then(|| {
            let by_pieces = KeyValue::of(ledger, entries).map(|model| self.judge(&model));
            by_pieces.or_else(|| Some(self.judge(&Text::of(ledger, entries)?)))
        });
        let why = "the initial value must be a string, or a list without nil if reads return lists";
        ruling.flatten().unwrap_or_else(|| Ruling::open(Reason::InitialValue.because(why)))
    }

    /// Checks in this order: the origin of every value, anomalies that are visible without a
    /// search, then the search.
    pub(super) fn judge<M: Explained>(&self, model: &M) -> Ruling {
        let intervals = match recorded(model, self.ledger, self.entries) {
            Ok(intervals) => intervals,
            Err(why) => return Ruling::open(Reason::UnsupportedOperation.because(why)),
        };
        if let Some(fault) = origin::first_fault(model, self.ledger, self.entries, &intervals) {
            return Ruling::broken(fault, By::Sight);
        }
        if let Some(fault) = model.find_without_search(self.ledger, &intervals) {
            return Ruling::broken(fault, By::Sight);
        }
        if !self.wants_order && model.is_decided_without_search(&intervals) {
            return Ruling { judgement: KeyResult::Kept, by: By::Sight, order: None };
        }
        let (decision, effort) = decide(model, &intervals, self.budget, self.wants_order);
        let by = By::Search(effort);
        match decision {
            Decision::Valid(order) => Ruling { judgement: KeyResult::Kept, by, order },
            Decision::Spent(spent, line) => Ruling::gave_up::<M>(spent, line, by),
            Decision::Invalid(Violation { window, stuck }) => {
                let (all, left_out) = (&window.intervals, &window.left_out);
                let anomaly =
                    explain_without(model, self.ledger, all, left_out, &stuck, self.budget);
                Ruling::broken(anomaly, by)
            }
        }
    }
}
