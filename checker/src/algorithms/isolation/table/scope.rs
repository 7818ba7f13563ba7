//! Sorts the operations of a keyspace by what they have to do with its transactions.

use hashbrown::HashMap;

use super::KeyId;
use crate::algorithms::isolation::step::StepParser;
use crate::event::Function;
use crate::histories::prose::steps;
use crate::keyspace::Keyspace;
use crate::ledger::{Ledger, OfKey};

/// The operations that matter to a check of transactions, by their numbers in the ledger.
#[derive(Default)]
pub(super) struct Scope {
    /// Those that count as transactions, ascending.
    pub(super) entries: Vec<u32>,
    /// Others that may have changed a key of the transactions, each with that key.
    pub(super) suspects: Vec<(u32, KeyId)>,
    /// Others that no checker of another keyspace covers.
    pub(super) unchecked: Vec<u32>,
}

impl Scope {
    /// Sorts the operations of `keyspace`, and tells `parser` which keys of events are keys of steps.
    pub(super) fn of(ledger: &Ledger, keyspace: &Keyspace, parser: &mut StepParser<'_>) -> Scope {
        let function = |number: &u32| ledger.function(ledger.entry(*number));
        let mut all = ledger.by_key(keyspace);
        for of in &mut all {
            of.entries.retain(|number| *function(number) != Function::ReadReplica);
        }
        let has_transactions =
            |of: &OfKey| of.entries.iter().any(|it| *function(it) == Function::Txn);
        let has_any = all.iter().any(has_transactions);
        // An operation without a key may concern any database.
        let (databases, others): (Vec<OfKey>, Vec<OfKey>) =
            all.into_iter().partition(|of| !has_any || of.key.is_none() || has_transactions(of));
        let name =
            |of: &OfKey| of.key.map_or("", |key| ledger.words().str(key)).trim_start_matches(':');
        let mut keyspaces: Vec<_> =
            databases.iter().map(|of| name(of).split_once(':').map(|it| it.0)).collect();
        keyspaces.dedup();
        let entries = databases.into_iter().flat_map(|of| of.entries).collect();
        let (mut scope, mut keys) = (Scope { entries, ..Scope::default() }, None);
        for of in others {
            let (keyspace, short) = name(&of).split_once(':').unzip();
            if keyspace.is_some() && keyspaces.iter().all(|own| own.is_some() && *own != keyspace) {
                continue;
            }
            let keys = keys.get_or_insert_with(|| keys_by_name(ledger, &scope.entries, parser));
            let named = |name: &str| keys.get(name).map_or(&[][..], Vec::as_slice);
            if let [(None, key)] = named(name(&of)) {
                parser.plain_keys.insert(of.key, *key);
                scope.entries.extend(of.entries);
                continue;
            }
            for key in [name(&of)].into_iter().chain(short).flat_map(named) {
                scope.suspects.extend(of.entries.iter().map(|number| (*number, *key)));
            }
            scope.unchecked.extend(of.entries);
        }
        scope.entries.sort_unstable();
        scope
    }
}

/// Returns the keys in the steps of `entries`, by the name that they would have as the key of an event.
fn keys_by_name(
    ledger: &Ledger,
    entries: &[u32],
    parser: &StepParser<'_>,
) -> HashMap<String, Vec<KeyId>> {
    let (mut seen, mut keys, mut parsed) =
        (hashbrown::HashSet::new(), HashMap::<_, Vec<_>>::new(), Vec::new());
    for entry in entries.iter().map(|number| ledger.entry(*number)) {
        parser.parse(entry, &mut parsed);
        for key in parsed.iter().map(|step| (entry.key, step.key)).filter(|key| seen.insert(*key)) {
            keys.entry(steps::key(&ledger.value(key.1))).or_default().push(key);
        }
    }
    keys
}
