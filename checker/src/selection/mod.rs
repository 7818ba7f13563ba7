//! Chooses the checkers that fit a history, and runs them.

mod counter;
mod datatype;
mod objects;
mod queue;
mod retries;
mod survey;
mod unchecked;

use std::collections::BTreeSet;

use self::datatype::{for_keyspace, of_several_keys};
use self::objects::infer_properties;
use self::unchecked::UncheckedResults;
use crate::checkers::objects::etcd::EtcdModel;
use crate::checkers::{
    Activity, Assertions, CorruptValues, Crashes, Elections, Faults, MalformedNotes, Quiescence,
    Reaping, Recovery, Scaling, Starvation,
};
use crate::event::Function;
use crate::finding::{Checker, Finding, Verdict};
use crate::history::History;
use crate::keyspace::Keyspace;
use crate::model::{FailedCas, ModelHints};
use crate::notes;
use crate::properties::Property;
use crate::properties::terms::CheckSettings;

/// Runs each of `checkers` on `history` and returns their findings in the same order.
pub fn check_all(history: &History, checkers: &[Box<dyn Checker>]) -> Vec<Finding> {
    let mut findings: Vec<_> = checkers.iter().map(|checker| checker.check(history)).collect();
    for anomaly in findings.iter_mut().flat_map(|it| &mut it.anomalies) {
        retries::suggest(history.ledger(), anomaly);
    }
    findings
}

/// Chooses the checkers that fit the operations in `history`, for a history that comes without a
/// suite.
///
/// Each keyspace gets the properties of its datatype, which `docs/reference/checkers.md` lists under
/// "Default properties". The whole history is checked for its faults, for the notes of schism's
/// harness, and for results that no checker reads. `terms` override the inferred model and set the
/// budget of each search.
pub fn for_history(history: &History, terms: &CheckSettings) -> Vec<Box<dyn Checker>> {
    let mut checkers: Vec<Box<dyn Checker>> = Vec::new();
    for keyspace in keyspaces(history) {
        checkers.extend(for_keyspace(&keyspace, history, terms));
    }
    checkers.extend(implied_checker(history, Property::Linearizability, terms));
    if let Some(revisions) = history.revisions() {
        // etcd's model implies this property, which is unknown without an acknowledged delete.
        checkers.retain(|checker| checker.name() != Property::Resurrection.name());
        let properties = infer_properties(revisions.ledger(), &Keyspace::all());
        checkers.extend(properties.iter().map(|property| property.checker(terms)));
    }
    if !history.faults().is_empty() {
        checkers.push(Box::new(Faults::new()));
    }
    let by_note: [(_, Box<dyn Checker>); _] = [
        (history.has_note::<notes::Crash>(), Box::new(Crashes)),
        (history.has_note::<notes::ElectionTimeout>(), Box::new(Elections)),
        (history.has_note::<notes::Assertions>(), Box::new(Assertions)),
        (history.has_note::<notes::Quiesce>(), Box::new(Quiescence)),
        (history.has_note::<notes::Reaped>(), Box::new(Reaping)),
        (history.has_note::<notes::Scale>(), Box::new(Scaling)),
        (history.has_note::<notes::Starved>(), Box::new(Starvation)),
        (
            history.has_note::<notes::CrashState>() || history.has_note::<notes::CrashRecovery>(),
            Box::new(Recovery),
        ),
        (CorruptValues::violation(history).is_some(), Box::new(CorruptValues)),
        (MalformedNotes::find(history).is_some(), Box::new(MalformedNotes)),
    ];
    checkers
        .extend(by_note.into_iter().filter_map(|(applies, checker)| applies.then_some(checker)));
    let checks_tokens = checkers.iter().any(|checker| checker.name() == Property::Fencing.name());
    let results = UncheckedResults { checks_tokens };
    if !results.find(history.ledger()).is_empty() {
        checkers.push(Box::new(results));
    }
    checkers
}

/// Returns the checker that `property` needs on `history` besides its own. The linearizability of
/// an etcd report includes guards, lists and revisions, which its registers do not show.
pub fn implied_checker(
    history: &History,
    property: Property,
    terms: &CheckSettings,
) -> Option<Box<dyn Checker>> {
    history.etcd_report().filter(|_| property == Property::Linearizability)?;
    Some(Box::new(EtcdModel(terms.budget.clone())))
}

/// Returns a finding about the results of updates that none of `properties` reads, if there are any.
/// It is unknown, unless they are fencing tokens, whose property the caller chose to leave out.
pub fn unchecked_results(history: &History, properties: &[Property]) -> Option<Finding> {
    if properties.iter().all(|it| it.is_measurement() || it.is_deadline()) {
        return None;
    }
    let check = |checks_tokens| UncheckedResults { checks_tokens }.check(history);
    let finding = check(properties.contains(&Property::Fencing));
    (finding.verdict() != Verdict::Valid)
        .then(|| Finding { undecided: check(true).undecided, ..finding })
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
/// because all reads or all updates failed, or nothing was read.
pub fn inactivity(history: &History, promises: &[Property], failed_cas: FailedCas) -> Vec<Finding> {
    let is_about_failures = |it: &Property| *it == Property::Service || it.is_deadline();
    let has_clients = history.ledger().functions().iter().any(|f| *f != Function::ReadReplica);
    if promises.iter().all(is_about_failures) || !has_clients {
        return Vec::new();
    }
    let ignores_replicas = |it: &Property| {
        use Property::{Causal, Linearizability, Sequential, Sessions, StaleReads};
        matches!(it, Linearizability | StaleReads | Sequential | Causal | Sessions)
    };
    let activity = |keyspace| match Activity::new(keyspace).where_failed_cas(failed_cas) {
        activity if promises.iter().any(ignores_replicas) => activity.needing_ordinary_reads(),
        activity => activity,
    };
    let findings = keyspaces(history).into_iter().map(|it| activity(it).check(history));
    findings.filter(|finding| finding.verdict() != Verdict::Valid).collect()
}

/// Returns the promise that a certificate of `history` is about if the user names none.
pub fn usual_property(history: &History) -> Property {
    let ledger = history.ledger();
    let signs = ModelHints::of(ledger, 0..ledger.entries().len() as u32);
    let of_objects = infer_properties(ledger, &Keyspace::all()).first().copied();
    of_objects.or_else(|| of_several_keys(signs.taken(), &signs)).unwrap_or_default()
}
