//! Chooses the properties of one keyspace from its datatype.
//!
//! Final reads show that a store may lag, so a weaker property decides the verdict. The stronger ones
//! are still checked and reported.

use hashbrown::HashSet;

use super::counter::InferredCounter;
use super::objects::{has_fencing_tokens, infer_properties};
use super::queue::InferredQueue;
use super::survey::{Optional, Strength, survey};
use crate::AnomalyKind;
use crate::checkers::objects::Report;
use crate::checkers::{
    Activity, Convergence, LostWrites, Order, Overdrafts, Pipelines, Resurrection, SetFull,
};
use crate::event::Function;
use crate::finding::Checker;
use crate::history::History;
use crate::keyspace::Keyspace;
use crate::level::{ClientOrder, Level};
use crate::model::{Foreign, ModelHints, ModelName, Taken};
use crate::pipeline;
use crate::properties::Property;
use crate::properties::terms::CheckSettings;

/// The configurations for each operation that a search may visit before `counter` decides instead.
const COUNTER_EFFORT: usize = 50;
/// The configurations that it may visit on a short key.
const COUNTER_BUDGET_MIN: usize = 100_000;
/// The configurations for each operation that the search of an optional property may visit. They
/// cost about as much as reading the operation and checking the required property.
const OPTIONAL_EFFORT: usize = 4;
/// The configurations that it may visit in a short history, divided among the keys.
const OPTIONAL_BUDGET_MIN: usize = 20_000;
/// The most operations for which an optional property with a superlinear cost is checked.
const COSTLY_OPERATIONS_MAX: usize = 2_000;

type Checkers = Vec<Box<dyn Checker>>;

/// Returns the property for operations that use several keys at once, or `None` for any others.
pub(super) fn of_several_keys(taken: Taken, hints: &ModelHints<'_>) -> Option<Property> {
    match taken {
        Taken::Foreign(Foreign::Transactions | Foreign::GroupReads) => {
            let order =
                if hints.has_real_time() { ClientOrder::RealTime } else { ClientOrder::Process };
            Some(Property::Isolation(Level { order, ..Level::STRICT_SERIALIZABLE }))
        }
        Taken::Foreign(Foreign::Balances) if hints.asks(&Function::Transfer) => {
            Some(Property::Bank)
        }
        _ => None,
    }
}

pub(super) fn for_keyspace(
    keyspace: &Keyspace,
    history: &History,
    terms: &CheckSettings,
) -> Checkers {
    let keys = history.ledger().by_key(keyspace);
    let lengths = keys.iter().map(|key| key.entries.len());
    let operations = lengths.clone().sum();
    let (longest_key, key_count) = (lengths.fold(0, usize::max), keys.len());
    let hints = ModelHints::of(history.ledger(), keys.into_iter().flat_map(|key| key.entries));
    Selector { keyspace, history, hints, operations, longest_key, key_count, terms }.checkers()
}

struct Selector<'a> {
    keyspace: &'a Keyspace,
    history: &'a History,
    hints: ModelHints<'a>,
    operations: usize,
    longest_key: usize,
    key_count: usize,
    terms: &'a CheckSettings,
}

impl Selector<'_> {
    fn checkers(&self) -> Checkers {
        let Selector { hints, terms, .. } = self;
        let ledger = self.history.ledger();
        let mut activity = Activity::new(self.keyspace.clone()).where_failed_cas(terms.failed_cas);
        let of_objects =
            if terms.model.is_none() { infer_properties(ledger, self.keyspace) } else { &[] };
        let is_pipelined = hints.asks(&pipeline::function())
            && hints.asks_only(&[pipeline::function(), pipeline::observe(), Function::ReadReplica]);
        let mut checkers = if is_pipelined {
            vec![self.in_real_time(Pipelines::new(self.keyspace.clone()))]
        } else if of_objects.is_empty() {
            let model = terms.model.map_or_else(|| hints.taken(), Taken::For);
            if terms.model.is_none() && of_several_keys(model, hints).is_none() {
                activity = activity.taking(model);
            }
            self.for_model(model)
        } else {
            of_objects.iter().map(|property| self.for_object(*property)).collect()
        };
        checkers.insert(0, Box::new(activity));
        if hints.asks(&Function::ReadReplica) {
            checkers.push(self.in_real_time(Convergence::new(self.keyspace.clone())));
        }
        if self.history.faults().iter().any(|fault| fault.begin.is_some()) {
            checkers.push(self.required(Property::Service));
        }
        checkers
    }

    fn for_object(&self, property: Property) -> Box<dyn Checker> {
        let required = self.required(property);
        match property {
            Property::Leases => survey(required, vec![self.optional(Property::MutualExclusion)]),
            _ => required,
        }
    }

    fn for_model(&self, model: Taken) -> Checkers {
        let asks = |f| self.hints.asks(&f);
        if model == Taken::For(ModelName::Set) && !asks(Function::Remove) {
            return vec![self.for_grow_only_set()];
        }
        let is_siblings = model == Taken::Siblings;
        let mut checkers = if is_siblings { Vec::new() } else { vec![self.for_consistency(model)] };
        if asks(Function::Acquire) && has_fencing_tokens(self.history.ledger(), self.keyspace) {
            checkers.push(self.required(Property::Fencing));
        }
        if is_siblings || asks(Function::ReadReplica) {
            checkers.push(self.lost_writes());
        }
        if is_siblings && !asks(Function::Cas) {
            checkers.push(self.required(Property::FalseSiblings));
        }
        // `Resurrection` knows no compare-and-set of registers, and linearizability implies it anyway.
        let is_register = model == Taken::For(ModelName::Register);
        if is_siblings || is_register && asks(Function::Delete) && !asks(Function::Cas) {
            checkers.push(self.in_real_time(Resurrection::new(self.keyspace.clone())));
        }
        checkers
    }

    fn for_consistency(&self, model: Taken) -> Box<dyn Checker> {
        match (of_several_keys(model, &self.hints), model) {
            (Some(Property::Bank), _) => {
                let bank = self.terms.bank(self.keyspace.clone());
                self.in_real_time(bank.where_overdrafts_are(Overdrafts::Unknown))
            }
            (Some(level), _) => self.required(level),
            (_, Taken::For(ModelName::Counter)) if self.terms.model.is_none() => self.for_counter(),
            (_, Taken::Queue | Taken::DrainedQueue) => self.for_queue(model),
            (_, Taken::For(ModelName::Register)) if self.terms.model.is_none() => {
                let weaker = [Property::Sequential, Property::Causal, Property::Sessions];
                let weaker = weaker.map(|property| self.costly(property).weaker());
                survey(self.required(Property::Linearizability), weaker.into())
            }
            _ => self.required(Property::Linearizability),
        }
    }

    fn for_counter(&self) -> Box<dyn Checker> {
        let sums = self.optional(Property::Counter).implied_by(Some(Property::Linearizability));
        if self.hints.has_final_reads() {
            let stronger =
                vec![sums.stronger(), self.optional(Property::Linearizability).stronger()];
            return survey(self.required(Property::Eventual), stronger);
        }
        let terms = self.bounded(COUNTER_EFFORT, COUNTER_BUDGET_MIN);
        let search = self.build(Property::Linearizability, &terms);
        survey(Box::new(InferredCounter { keyspace: self.keyspace.clone(), search }), vec![sums])
    }

    fn for_queue(&self, model: Taken) -> Box<dyn Checker> {
        let has_final_reads = self.hints.has_final_reads() || Report::new(self.history).is_run();
        let is_drained = model == Taken::DrainedQueue || has_final_reads;
        let required = if has_final_reads {
            self.required(Property::AtLeastOnce)
        } else {
            Box::new(InferredQueue {
                keyspace: self.keyspace.clone(),
                at_least_once: is_drained.then(|| self.required(Property::AtLeastOnce)),
                search: self.required(Property::Linearizability),
            })
        };
        let other = if is_drained {
            self.costly(Property::Linearizability).stronger()
        } else {
            self.optional(Property::AtLeastOnce)
        };
        // A drained queue is linearized without order, and both properties need unique values.
        let stronger =
            (!is_drained && self.has_unique_enqueues()).then_some(Property::Linearizability);
        let [once, fifo] =
            [Property::AtMostOnce, Property::Fifo].map(|it| self.optional(it).implied_by(stronger));
        survey(required, vec![once, fifo, other])
    }

    fn has_unique_enqueues(&self) -> bool {
        let (ledger, mut values) = (self.history.ledger(), HashSet::new());
        let mut enqueues = ledger.entries().iter().filter(|entry| {
            *ledger.function(entry) == Function::Enqueue && self.keyspace.covers(ledger.key(entry))
        });
        enqueues.all(|entry| values.insert((entry.key, entry.argument)))
    }

    fn for_grow_only_set(&self) -> Box<dyn Checker> {
        let mut optional = Vec::new();
        if self.hints.has_final_reads() {
            optional
                .push(self.optional(Property::Eventual).forbidding(&[AnomalyKind::LostElement]));
        }
        let required = if self.hints.asks(&Function::ReadReplica) {
            // The replicas show whether an element that the last clients missed is really lost.
            optional.push(
                self.optional(Property::Set)
                    .stronger()
                    .forbidding(&[AnomalyKind::DuplicatedElement]),
            );
            self.lost_writes()
        } else {
            self.in_real_time(SetFull::new(self.keyspace.clone()).of_inserts())
        };
        optional.push(self.costly(Property::Linearizability).stronger());
        survey(required, optional)
    }

    fn lost_writes(&self) -> Box<dyn Checker> {
        self.in_real_time(LostWrites::new(self.keyspace.clone()))
    }

    fn required(&self, property: Property) -> Box<dyn Checker> {
        self.build(property, self.terms)
    }

    fn optional(&self, property: Property) -> Optional {
        let terms = self.bounded(OPTIONAL_EFFORT, OPTIONAL_BUDGET_MIN / self.key_count.max(1));
        let checker = Some(self.build(property, &terms));
        Optional {
            property,
            checker,
            strength: Strength::Independent,
            implied_by: None,
            forbidden: &[],
        }
    }

    fn costly(&self, property: Property) -> Optional {
        let mut optional = self.optional(property);
        optional.checker.take_if(|_| self.operations > COSTLY_OPERATIONS_MAX);
        optional
    }

    /// Returns the options with a budget for each key that is in proportion to the longest.
    fn bounded(&self, effort: usize, minimum: usize) -> CheckSettings {
        let mut terms = self.terms.clone();
        let limit = minimum.max(effort * self.longest_key);
        terms.budget.configurations = limit.min(terms.budget.configurations);
        terms
    }

    /// Allows for unknown initial values in a checker that respects real time.
    fn in_real_time(&self, checker: impl Checker + 'static) -> Box<dyn Checker> {
        self.terms.allowing_unknown_initial(Order::RealTime, Box::new(checker))
    }

    fn build(&self, property: Property, terms: &CheckSettings) -> Box<dyn Checker> {
        let checker = property.checker_of(self.keyspace.clone(), 0, terms);
        terms.allowing_unknown_initial(property.definition().order, checker)
    }
}
