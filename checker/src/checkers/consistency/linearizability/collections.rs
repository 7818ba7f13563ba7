//! Checks one key that holds a queue, a set or a counter.
//!
//! A queue with unique values and a set without removals need no search. All others get the
//! [guided search](guided), and the general one only where that can do better.

use super::key::{Key, Ruling};
use super::way::By;
use crate::algorithms::linearizability::explanation::{Explained, explain};
use crate::algorithms::linearizability::fifo::QueueHistory;
use crate::algorithms::linearizability::grow_only::GrowOnlySet;
use crate::algorithms::linearizability::guided::{self, Decision, Guided};
use crate::algorithms::linearizability::naming::{DOUBLE_DEQUEUE, lost};
use crate::algorithms::linearizability::origin;
use crate::checkers::objects::counter;
use crate::event::Function;
use crate::finding::Anomaly;
use crate::gaps::reason::Reason;
use crate::histories::results::returns_number;
use crate::model::{Counter, Queue, Set, UnorderedQueue, unordered_queue};
use crate::search::{Budget, Interval, Meter, Spent, recorded};
use crate::verdict::tally::KeyResult;

/// After the guided search has given up, the general one gets the budget divided by this.
const SECOND_TRY_DIVISOR: usize = 16;

/// The intervals of a key, or the result if it needs no further check.
type Screened<C> = Result<Vec<Interval<C>>, Ruling>;

impl Key<'_> {
    /// Checks a set.
    pub(super) fn check_set(&self) -> Ruling {
        let model = Set::of(self.ledger, self.entries);
        match GrowOnlySet::of(self.ledger, self.entries).map(|set| set.linearize()) {
            Some(Ok(order)) => self.valid(By::Sight, || order),
            Some(Err(part)) => {
                let anomaly = origin::first_fault(&model, self.ledger, self.entries, &part);
                let anomaly = anomaly.unwrap_or_else(|| explain(&model, self.ledger, &part));
                Ruling::broken(anomaly, By::Sight)
            }
            None => match self.screen(&model) {
                Ok(intervals) => self.search_guided(&model, guided::by_element(intervals), true),
                Err(ruling) => ruling,
            },
        }
    }

    /// Checks a counter, with the totals that its adds returned.
    pub(super) fn check_counter(&self, model: Counter) -> Ruling {
        let entries: Vec<_> =
            self.entries.iter().map(|number| self.ledger.entry(*number)).collect();
        let check_reads = || {
            let has = |sign| entries.iter().any(|it| it.argument.number().map(i64::signum) == sign);
            self.check_guided(&model, has(Some(1)) && has(Some(-1)))
        };
        if !entries.iter().any(|entry| returns_number(self.ledger, entry, &Function::Add))
            || model.only_grows && recorded(&model, self.ledger, self.entries).is_err()
        {
            return check_reads();
        }
        match counter::linearize(self.ledger, &entries, self.budget) {
            Err(why) => Ruling::open(why),
            Ok(None) if self.wants_order => check_reads(),
            Ok(None) => self.valid(By::Sight, Vec::new),
            // A violation among the reads alone has a minimal counterexample, and a certificate.
            Ok(Some(anomaly)) => match check_reads() {
                ruling @ Ruling { judgement: KeyResult::Broken(_), .. } => ruling,
                _ if self.wants_order => Ruling::open(
                    Reason::UnsupportedOperation
                        .because("certificates do not cover the totals of adds"),
                ),
                _ => Ruling::broken(anomaly, By::Sight),
            },
        }
    }

    /// Checks a FIFO queue.
    pub(super) fn check_fifo_queue(&self) -> Ruling {
        self.check_unique_queue(|_, anomaly| Ruling::broken(anomaly, By::Sight))
            .unwrap_or_else(|| self.check_guided(&Queue::default(), false))
    }

    /// Checks a FIFO queue without a search; `None` if that is not possible.
    fn check_unique_queue(
        &self,
        on_violation: impl FnOnce(&QueueHistory<'_>, Anomaly) -> Ruling,
    ) -> Option<Ruling> {
        let intervals = recorded(&Queue::default(), self.ledger, self.entries).ok()?;
        let queue = QueueHistory::of(&intervals)?;
        Some(match queue.violation() {
            Some(violation) => on_violation(&queue, queue.explain(self.ledger, violation)),
            None => self.valid(By::Sight, || queue.order()),
        })
    }

    /// Checks a queue that may deliver in any order.
    pub(super) fn check_unordered_queue(&self) -> Ruling {
        let intervals = match self.screen(&UnorderedQueue) {
            Ok(intervals) => intervals,
            Err(ruling) => return ruling,
        };
        if let Some(queue) = QueueHistory::of(&unordered_queue::without_drains(&intervals)) {
            if let Some(violation) = queue.unordered_violation() {
                return Ruling::broken(queue.explain(self.ledger, violation), By::Sight);
            } else if !self.wants_order {
                return self.valid(By::Sight, Vec::new);
            }
        }
        self.search_guided(&UnorderedQueue, vec![intervals], false)
    }

    /// Checks a queue whose order is unspecified. It is valid if it is a FIFO queue, and invalid if
    /// it is not even an unordered one.
    pub(super) fn check_queue(&self) -> Ruling {
        let unique = self.check_unique_queue(|queue, anomaly| match queue.unordered_violation() {
            Some(violation) => Ruling::broken(queue.explain(self.ledger, violation), By::Sight),
            None => needs_queue_model(&anomaly),
        });
        unique.unwrap_or_else(|| {
            let ordered = self.check_guided(&Queue::default(), false);
            if let KeyResult::Kept = ordered.judgement {
                return ordered;
            }
            let unordered = self.check_unordered_queue();
            match (&ordered.judgement, &unordered.judgement) {
                (KeyResult::Broken(anomalies), KeyResult::Kept) => needs_queue_model(&anomalies[0]),
                (KeyResult::Broken(_), _) | (_, KeyResult::Broken(_)) => unordered,
                _ => ordered,
            }
        })
    }

    /// Checks a queue that is drained and may deliver a value more than once.
    pub(super) fn check_drained_queue(&self) -> Ruling {
        let ruling = self.check_unordered_queue();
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

    fn valid(&self, by: By, order: impl FnOnce() -> Vec<u32>) -> Ruling {
        Ruling { judgement: KeyResult::Kept, by, order: self.wants_order.then(order) }
    }

    /// Checks the origin of every value, and the anomalies that are visible without a search.
    fn screen<M: Explained>(&self, model: &M) -> Screened<M::Call> {
        let intervals = recorded(model, self.ledger, self.entries)
            .map_err(|why| Ruling::open(Reason::UnsupportedOperation.because(why)))?;
        let fault = origin::first_fault(model, self.ledger, self.entries, &intervals)
            .or_else(|| model.find_without_search(self.ledger, &intervals));
        match fault {
            Some(fault) => Err(Ruling::broken(fault, By::Sight)),
            None if !self.wants_order && model.is_decided_without_search(&intervals) => {
                Err(self.valid(By::Sight, Vec::new))
            }
            None => Ok(intervals),
        }
    }

    fn check_guided<M: Explained<Call: Guided>>(&self, model: &M, can_cancel: bool) -> Ruling {
        match self.screen(model) {
            Ok(intervals) => self.search_guided(model, vec![intervals], can_cancel),
            Err(ruling) => ruling,
        }
    }

    /// Searches for an order of each of the independent `parts`. If updates `can_cancel` each other,
    /// the general search gets a second try, because it drops orders that waste indeterminate ones.
    /// It also needs less memory for a very long history.
    fn search_guided<M: Explained<Call: Guided>>(
        &self,
        model: &M,
        parts: Vec<Vec<Interval<M::Call>>>,
        can_cancel: bool,
    ) -> Ruling {
        let (mut meter, mut points) = (Meter::default(), Vec::new());
        for part in parts {
            let decision = guided::decide(&part, self.budget, &mut meter);
            let by = By::Search(meter.effort());
            match decision {
                Some(Decision::Order(order)) => points.extend(order),
                Some(Decision::Refuted(refutation)) => {
                    let anomaly =
                        guided::counterexample(model, self.ledger, part, refutation, self.budget);
                    return Ruling::broken(anomaly, by);
                }
                Some(Decision::Spent(Spent::Bytes(_), _)) if Guided::suit_general_search(&part) => {
                    return self.judge(model);
                }
                Some(Decision::Spent(..))
                    if can_cancel && !part.iter().all(Interval::is_certain) =>
                {
                    let configurations = self.budget.configurations / SECOND_TRY_DIVISOR;
                    let budget = &Budget { configurations, ..self.budget.clone() };
                    return Key { budget, ..*self }.judge(model);
                }
                Some(Decision::Spent(spent, line)) => return Ruling::gave_up::<M>(spent, line, by),
                None => return self.judge(model),
            }
        }
        self.valid(By::Search(meter.effort()), || {
            points.sort_by_key(|(line, _)| *line);
            points.into_iter().map(|(_, entry)| entry).collect()
        })
    }
}

/// Returns the result for a queue of unspecified order that only violates FIFO order.
fn needs_queue_model(anomaly: &Anomaly) -> Ruling {
    Ruling::open(Reason::AmbiguousModel.because(format!(
        "an unordered queue allows this, a FIFO queue does not ({}): pass -m unordered-queue or -m \
         fifo-queue",
        anomaly.name
    )))
}
