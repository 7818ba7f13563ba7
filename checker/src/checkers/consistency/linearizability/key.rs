//! Checks one key of a history against its model.

use super::way::By;
use crate::algorithms::linearizability::explanation::{Explained, explain};
use crate::algorithms::linearizability::fifo::QueueHistory;
use crate::algorithms::linearizability::naming::{DOUBLE_DEQUEUE, lost};
use crate::algorithms::linearizability::origin;
use crate::checkers::objects::counter;
use crate::event::Function;
use crate::finding::Anomaly;
use crate::gaps::reason::{Reason, Undecided};
use crate::histories::results::returns_number;
use crate::ledger::Ledger;
use crate::model::{Counter, FailedCas, Queue, Register, UnorderedQueue};
use crate::search::{Budget, Found, observed, order, recorded, search};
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

    /// Returns the result for a queue of unspecified order that only violates FIFO order.
    fn needs_queue_model(anomaly: &Anomaly) -> Ruling {
        Ruling::open(Reason::AmbiguousModel.because(format!(
            "an unordered queue allows this, a FIFO queue does not ({}): pass -m unordered-queue \
             or -m fifo-queue",
            anomaly.name
        )))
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

    /// Checks a counter, with the totals that its adds returned.
    pub(super) fn check_counter(&self, model: Counter) -> Ruling {
        let entries: Vec<_> =
            self.entries.iter().map(|number| self.ledger.entry(*number)).collect();
        if !entries.iter().any(|entry| returns_number(self.ledger, entry, &Function::Add))
            || model.only_grows && recorded(&model, self.ledger, self.entries).is_err()
        {
            return self.judge(&model);
        }
        match counter::linearize(self.ledger, &entries, self.budget) {
            Err(why) => Ruling::open(why),
            Ok(None) if self.wants_order => self.judge(&model),
            Ok(None) => Ruling { judgement: KeyResult::Kept, by: By::Sight, order: None },
            // A violation among the reads alone has a minimal counterexample, and a certificate.
            Ok(Some(anomaly)) => match self.judge(&model) {
                ruling @ Ruling { judgement: KeyResult::Broken(_), .. } => ruling,
                _ if self.wants_order => Ruling::open(
                    Reason::UnsupportedOperation
                        .because("certificates do not cover the totals of adds"),
                ),
                _ => Ruling::broken(anomaly, By::Sight),
            },
        }
    }

    /// Checks a FIFO queue, without a search if its values are unique.
    pub(super) fn judge_fifo_queue(&self) -> Ruling {
        self.check_unique_queue(|_, anomaly| Ruling::broken(anomaly, By::Sight))
            .unwrap_or_else(|| self.judge_as(Queue::of(self.ledger, self.entries)))
    }

    /// Checks a FIFO queue without a search; `None` if that is not possible.
    fn check_unique_queue(
        &self,
        on_violation: impl FnOnce(&QueueHistory<'_>, Anomaly) -> Ruling,
    ) -> Option<Ruling> {
        let intervals = recorded(&Queue::default(), self.ledger, self.entries).ok()?;
        let queue = QueueHistory::of(&intervals)?;
        if let Some(violation) = queue.violation() {
            return Some(on_violation(&queue, queue.explain(self.ledger, violation)));
        }
        let order = self.wants_order.then(|| queue.order());
        Some(Ruling { judgement: KeyResult::Kept, by: By::Sight, order })
    }

    /// Checks a queue whose order is unspecified. A violation for an unordered queue is also one
    /// for a FIFO queue.
    pub(super) fn judge_queue(&self) -> Ruling {
        self.check_unique_queue(|queue, anomaly| match queue.unordered_violation() {
            Some(violation) => Ruling::broken(queue.explain(self.ledger, violation), By::Sight),
            None => Ruling::needs_queue_model(&anomaly),
        })
        .unwrap_or_else(|| self.search_both_queue_models())
    }

    fn search_both_queue_models(&self) -> Ruling {
        let unordered = self.judge_as(UnorderedQueue::of(self.ledger, self.entries));
        if let KeyResult::Broken(_) = unordered.judgement {
            return unordered;
        }
        let ordered = self.judge_as(Queue::of(self.ledger, self.entries));
        match (&ordered.judgement, unordered.judgement) {
            (KeyResult::Broken(anomalies), KeyResult::Kept) => {
                Ruling::needs_queue_model(&anomalies[0])
            }
            (KeyResult::Broken(_), open) => Ruling { judgement: open, ..ordered },
            _ => ordered,
        }
    }

    /// Checks a queue that is drained and may deliver a value more than once.
    pub(super) fn judge_drained_queue(&self) -> Ruling {
        let model = UnorderedQueue::of(self.ledger, self.entries);
        let ruling = self.judge_as(model);
        let KeyResult::Broken(anomalies) = &ruling.judgement else { return ruling };
        if anomalies.iter().any(|anomaly| anomaly.kind != DOUBLE_DEQUEUE) {
            return ruling;
        }
        let intervals = recorded(&UnorderedQueue, self.ledger, self.entries);
        match intervals.map(|all| lost(self.ledger, &all)) {
            Ok(Some(lost)) => Ruling::broken(lost, By::Sight),
            _ => Ruling::open(Reason::AmbiguousModel.because(format!(
                "a value was delivered more than once ({}): pass -p at-least-once \
                 if redelivery is allowed, or -m unordered-queue if it is not",
                DOUBLE_DEQUEUE.name()
            ))),
        }
    }

    /// Checks the key against `model`, or returns the error if no model applies.
    pub(super) fn judge_as<M: Explained>(&self, model: Result<M, String>) -> Ruling {
        match model {
            Ok(model) => self.judge(&model),
            Err(why) => Ruling::open(Reason::UnsupportedOperation.because(why)),
        }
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
        let calls = observed(model, intervals.clone());
        let (found, effort) = search(model, &calls, self.budget);
        let by = By::Search(effort);
        match found {
            Found::Order if self.wants_order => {
                let order = order(model, &calls, self.budget);
                Ruling { judgement: KeyResult::Kept, by, order }
            }
            Found::Order => Ruling { judgement: KeyResult::Kept, by, order: None },
            Found::Spent(spent, line) => {
                let advice = M::WEAKER_PROPERTIES.map_or_default(|names| {
                    format!("; -p {names} is a weaker check that needs no search")
                });
                let why =
                    format!("the search gave up {spent}; linearizable up to line {line}{advice}");
                Ruling { by, ..Ruling::open(spent.reason().because(why)) }
            }
            Found::None(stuck) => {
                Ruling::broken(explain(model, self.ledger, &intervals, &stuck, self.budget), by)
            }
        }
    }
}
