//! Recognizes the datatypes that no linearizability model describes.

use hashbrown::HashSet;

use crate::checkers::objects::{lock, log, watch};
use crate::event::Function;
use crate::histories::results::returns_number;
use crate::keyspace::Keyspace;
use crate::ledger::{Datum, Entry, Ledger};
use crate::properties::Property;

/// Recognizes one datatype.
struct Rule {
    /// The operations that `infer` can recognize. Histories without them are not scanned.
    inferred_from: &'static [&'static str],
    /// Returns the properties that an operation suggests. The longest result in a keyspace is used.
    infer: fn(&Ledger, &Entry) -> &'static [Property],
}

/// The first rule that recognizes an operation of a keyspace applies.
const RULES: &[Rule] = &[
    Rule {
        inferred_from: &["send", "poll", "txn"],
        infer: |ledger, entry| {
            if log::is_log_operation(ledger, entry) { &[Property::Log] } else { &[] }
        },
    },
    Rule {
        inferred_from: &["watch"],
        infer: |ledger, entry| {
            if watch::is_watch(ledger, entry) { &[Property::Watch] } else { &[] }
        },
    },
    Rule {
        inferred_from: &["acquire"],
        // A token that is no integer makes `fencing` unknown, which is better than unchecked.
        infer: |ledger, entry| match (lock::is_leased(ledger, entry), lock::has_token(entry)) {
            (true, true) => &[Property::Leases, Property::Fencing],
            (true, false) => &[Property::Leases],
            (false, _) => &[],
        },
    },
];

/// Returns the properties of the object type that `keyspace` holds, if it holds one.
pub(super) fn infer_properties(ledger: &Ledger, keyspace: &Keyspace) -> &'static [Property] {
    let entries = ledger.entries().iter().filter(|entry| keyspace.covers(ledger.key(entry)));
    let inferred = RULES.iter().find_map(|rule| {
        ledger.functions().iter().find(|f| rule.inferred_from.contains(&f.name()))?;
        let suggested = entries.clone().map(|entry| (rule.infer)(ledger, entry));
        suggested
            .filter(|properties| !properties.is_empty())
            .max_by_key(|properties| properties.len())
    });
    // These properties would reject such operations, which a model can check.
    let needs_model = |entry: &Entry| {
        matches!(ledger.function(entry), Function::Read | Function::Cas)
            || lock::is_plain_release(ledger, entry)
    };
    inferred.filter(|_| !entries.clone().any(needs_model)).unwrap_or_default()
}

/// Whether the acquires of locks without leases return numbers that are neither a status code nor
/// the client's own number.
pub(super) fn has_fencing_tokens(ledger: &Ledger, keyspace: &Keyspace) -> bool {
    let entries = ledger.entries().iter().filter(|entry| keyspace.covers(ledger.key(entry)));
    let results = entries.filter(|entry| returns_number(ledger, entry, &Function::Acquire));
    let keys: HashSet<_> = results.map(|entry| entry.key).collect();
    // On these keys, a number that equals the argument is no echo either.
    let grants = || {
        ledger.entries().iter().filter(|entry| {
            keys.contains(&entry.key)
                && *ledger.function(entry) == Function::Acquire
                && entry.replied().is_some_and(|reply| ledger.is_number(reply))
        })
    };
    let may_be_no_tokens = grants().all(|grant| matches!(grant.reply, Datum::Int(0 | 1)))
        || grants().all(|grant| grant.reply == Datum::Int(grant.process.into()));
    let is_ascending = grants().is_sorted_by(|one, next| one.reply.number() < next.reply.number());
    grants().next().is_some() && (is_ascending || !may_be_no_tokens)
}
