//! Chooses the checkers that fit a history, and runs them.

mod objects;

use std::collections::BTreeSet;

use self::objects::infer_properties;
use crate::checkers::objects::counter::InferredCounter;
use crate::checkers::objects::etcd::EtcdModel;
use crate::checkers::objects::queue;
use crate::checkers::{
    Activity, Convergence, Crashes, Eventual, FalseSiblings, Faults, LostWrites, Overdrafts,
    Pipelines, Quiescence, Reaping, Resurrection, Scaling, Service, SetFull, Starvation,
};
use crate::event::{Event, Function, Process};
use crate::finding::{Checker, Finding, Verdict};
use crate::history::History;
use crate::keyspace::Keyspace;
use crate::level::{ClientOrder, Level};
use crate::model::{Foreign, ModelHints, ModelName, Taken};
use crate::pipeline;
use crate::properties::Promise;
use crate::properties::terms::Terms;

/// Runs each of `checkers` on `history` and returns their findings in the same order.
pub fn check_all(history: &History, checkers: &[Box<dyn Checker>]) -> Vec<Finding> {
    checkers.iter().map(|checker| checker.check(history)).collect()
}

/// Chooses the checkers that fit the operations in `history`, for a history that comes without a
/// suite.
///
/// For each keyspace, or for all keys together if any key has no keyspace:
///
/// | the history has | checkers |
/// |---|---|
/// | anything | `Activity` |
/// | registers, queues, locks, counters, texts | `Linearizability` |
/// | counters whose search is long | `counter` instead |
/// | drained queues with a redelivery or an unsuccessful dequeue | `at-least-once` instead |
/// | transactions | `Transactions`, as strictly serializable |
/// | sends and polls; watches | `log`; `watch` |
/// | locks with leases | `leases`, and `fencing` if there are tokens |
/// | transfers between accounts | `Bank` |
/// | counters with final reads | `Eventual` instead |
/// | sets with `remove` | `Linearizability` |
/// | sets that are only added to | `SetFull` (stale reads are allowed), or `LostWrites` if replicas were read |
/// | siblings | `LostWrites`, `Resurrection`, and without compare-and-sets `FalseSiblings` |
/// | registers that were deleted | also `Resurrection` |
/// | replica reads | also `LostWrites` and `Convergence` |
/// | pipelines alone | `Pipelines`, and `Convergence` if replicas were read |
/// | a fault that took effect | also `Service` |
///
/// For the whole history: `Faults` if there were any; and `Crashes`, `Quiescence`, `Reaping`, `Scaling` and
/// `Starvation` if the nemesis recorded events for them. `terms` override the guess of the model
/// and set the budget of each search.
pub fn for_history(history: &History, terms: &Terms) -> Vec<Box<dyn Checker>> {
    let mut checkers: Vec<Box<dyn Checker>> = Vec::new();
    for keyspace in keyspaces(history) {
        checkers.extend(for_keyspace(&keyspace, history, terms));
    }
    checkers.extend(implied_checker(history, Promise::Linearizability, terms));
    if let Some(revisions) = history.revisions() {
        // etcd's model implies this property, which is unknown without an acknowledged delete.
        checkers.retain(|checker| checker.name() != Promise::Resurrection.name());
        let properties = infer_properties(revisions.ledger(), &Keyspace::all());
        checkers.extend(properties.iter().map(|property| property.checker(terms)));
    }
    if !history.faults().is_empty() {
        checkers.push(Box::new(Faults::new()));
    }
    let noted = |word: &str| {
        let said = |event: &Event| matches!(&event.f, Function::Other(f) if f == word);
        history.nemesis().iter().any(|event| event.process == Process::Nemesis && said(event))
    };
    if noted("crash") {
        checkers.push(Box::new(Crashes));
    }
    if noted("assertions") {
        checkers.push(Box::new(crate::checkers::Assertions));
    }
    if noted("quiesce") {
        checkers.push(Box::new(Quiescence));
    }
    if noted("reaped") {
        checkers.push(Box::new(Reaping));
    }
    if noted("scale") {
        checkers.push(Box::new(Scaling));
    }
    if noted("starved") {
        checkers.push(Box::new(Starvation));
    }
    checkers
}

/// Returns the checker that `property` needs on `history` besides its own. The linearizability of
/// an etcd report includes guards, lists and revisions, which its registers do not show.
pub fn implied_checker(
    history: &History,
    property: Promise,
    terms: &Terms,
) -> Option<Box<dyn Checker>> {
    history.etcd_report().filter(|_| property == Promise::Linearizability)?;
    Some(Box::new(EtcdModel(terms.budget.clone())))
}

/// Returns the keyspaces that are checked separately: one for all keys if any key has none.
fn keyspaces(history: &History) -> Vec<Keyspace> {
    let keys = history.ledger().keys();
    let names: Option<BTreeSet<&str>> =
        keys.iter().map(|key| Some(key.split_once(':')?.0)).collect();
    match names {
        Some(names) if !names.is_empty() => names.into_iter().map(Keyspace::from).collect(),
        _ => vec![Keyspace::all()],
    }
}

/// Returns an unknown finding of [`Activity`] for each keyspace in which `promises` would hold only
/// because all reads or all updates failed.
pub fn inactivity(history: &History, promises: &[Promise]) -> Vec<Finding> {
    let is_about_failures = |it: &Promise| *it == Promise::Service || it.is_deadline();
    let has_clients = history.ledger().functions().iter().any(|f| *f != Function::ReadReplica);
    if promises.iter().all(is_about_failures) || !has_clients {
        return Vec::new();
    }
    let findings = keyspaces(history).into_iter().map(|it| Activity::new(it).check(history));
    findings.filter(|finding| finding.verdict != Verdict::Valid).collect()
}

/// Returns the promise that a certificate of `history` is about if the user names none.
pub fn usual_promise(history: &History) -> Promise {
    let ledger = history.ledger();
    let signs = ModelHints::of(ledger, 0..ledger.entries().len() as u32);
    let of_objects = infer_properties(ledger, &Keyspace::all()).first().copied();
    of_objects.or_else(|| of_several_keys(signs.taken(), &signs)).unwrap_or_default()
}

/// Returns the promise for operations that use several keys at once, or `None` for any others.
fn of_several_keys(taken: Taken, signs: &ModelHints<'_>) -> Option<Promise> {
    match taken {
        Taken::Foreign(Foreign::Transactions | Foreign::GroupReads) => {
            let order =
                if signs.has_real_time() { ClientOrder::RealTime } else { ClientOrder::Process };
            Some(Promise::Isolation(Level { order, ..Level::STRICT_SERIALIZABLE }))
        }
        Taken::Foreign(Foreign::Balances) if signs.asks(&Function::Transfer) => Some(Promise::Bank),
        _ => None,
    }
}

fn for_keyspace(keyspace: &Keyspace, history: &History, terms: &Terms) -> Vec<Box<dyn Checker>> {
    let ledger = history.ledger();
    let entries = ledger.by_key(keyspace).into_iter().flat_map(|of| of.entries);
    let signs = ModelHints::of(ledger, entries);
    let is_pipelined = signs.asks(&pipeline::function())
        && signs.asks_only(&[pipeline::function(), pipeline::observe(), Function::ReadReplica]);
    let mut checkers: Vec<Box<dyn Checker>> = if is_pipelined {
        vec![Box::new(Activity::new(keyspace.clone())), Box::new(Pipelines::new(keyspace.clone()))]
    } else if let (None, properties @ [_, ..]) = (terms.model, infer_properties(ledger, keyspace)) {
        let activity: Box<dyn Checker> = Box::new(Activity::new(keyspace.clone()));
        let checkers = properties.iter().map(|it| it.checker_of(keyspace.clone(), 0, terms));
        std::iter::once(activity).chain(checkers).collect()
    } else {
        for_model(keyspace, history, &signs, terms)
    };
    if signs.asks(&Function::ReadReplica) {
        checkers.push(Box::new(Convergence::new(keyspace.clone())));
    }
    if history.faults().iter().any(|fault| fault.begin.is_some()) {
        checkers.push(Box::new(Service::new(keyspace.clone())));
    }
    checkers.into_iter().map(|judge| terms.excusing(judge)).collect()
}

/// Returns the checkers for the model that `terms` name or `signs` suggest.
fn for_model(
    keyspace: &Keyspace,
    history: &History,
    signs: &ModelHints<'_>,
    terms: &Terms,
) -> Vec<Box<dyn Checker>> {
    let taken = terms.model.map_or_else(|| signs.taken(), Taken::For);
    let replicas = signs.asks(&Function::ReadReplica);
    let (is_set, is_siblings) = (taken == Taken::For(ModelName::Set), taken == Taken::Siblings);
    let mut activity = Activity::new(keyspace.clone());
    if terms.model.is_none() && of_several_keys(taken, signs).is_none() {
        activity = activity.taking(taken);
    }
    let mut checkers: Vec<Box<dyn Checker>> = vec![Box::new(activity)];
    let is_counter = taken == Taken::For(ModelName::Counter);
    let is_drained =
        taken == Taken::DrainedQueue || taken == Taken::Queue && signs.has_final_reads();
    if let Some(Promise::Isolation(level)) = of_several_keys(taken, signs) {
        checkers.push(Box::new(terms.transactions(keyspace.clone(), level)));
    } else if of_several_keys(taken, signs) == Some(Promise::Bank) {
        checkers
            .push(Box::new(terms.bank(keyspace.clone()).where_overdrafts_are(Overdrafts::Unknown)));
    } else if is_counter && terms.model.is_none() && signs.has_final_reads() {
        // A client that reads again after all is at rest waits for replicas to converge, so the
        // store promises no more than that.
        checkers.push(Box::new(Eventual::new(keyspace.clone())));
    } else if is_counter && terms.model.is_none() {
        checkers.push(Box::new(InferredCounter {
            keyspace: keyspace.clone(),
            budget: terms.budget.clone(),
        }));
    } else if is_drained && queue::may_redeliver(history, keyspace) {
        checkers.push(Promise::AtLeastOnce.checker_of(keyspace.clone(), 0, terms));
    } else if is_set && signs.asks(&Function::Remove) || !is_set && !is_siblings {
        checkers.push(Box::new(terms.linearizability(keyspace.clone())));
    } else if is_set && !replicas {
        // There are no final replica reads, so the reads of clients are the only evidence.
        checkers.push(Box::new(SetFull::new(keyspace.clone()).of_inserts()));
    }
    if is_siblings || replicas {
        checkers.push(Box::new(LostWrites::new(keyspace.clone())));
    }
    if is_siblings && !signs.asks(&Function::Cas) {
        checkers.push(Box::new(FalseSiblings::new(keyspace.clone())));
    }
    let is_register = taken == Taken::For(ModelName::Register);
    // `Resurrection` knows no compare-and-set of registers. Linearizability rules out their resurrection anyway.
    if is_siblings || is_register && signs.asks(&Function::Delete) && !signs.asks(&Function::Cas) {
        checkers.push(Box::new(Resurrection::new(keyspace.clone())));
    }
    checkers
}
