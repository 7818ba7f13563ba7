//! Takes apart and formats the arguments and results of operations.

use crate::gaps::reason::{Reason, Undecided};
use crate::histories::prose::{phrase, steps};
use crate::ledger::{Datum, Entry, Ledger};
use crate::operation::Operation;

pub(super) fn operation(ledger: &Ledger, entry: &Entry) -> Operation {
    ledger.operation(ledger.entries().partition_point(|other| other.invoked < entry.invoked) as u32)
}

pub(super) fn show(ledger: &Ledger, value: Datum) -> String {
    steps::shown(&ledger.value(value))
}

pub(super) fn unsupported(ledger: &Ledger, entry: &Entry) -> Undecided {
    Reason::UnsupportedOperation
        .because(format!("unsupported operation: {}", phrase(&operation(ledger, entry))))
}

/// Returns a string, or a keyword without its colon.
pub(super) fn name(ledger: &Ledger, datum: Datum) -> Option<&str> {
    Some(ledger.words().str(datum.spelling()?).trim_start_matches(':'))
}

/// Returns the members of a list. Any other value has none.
pub(super) fn members(ledger: &Ledger, datum: Datum) -> &[Datum] {
    ledger.words().members(datum).unwrap_or_default()
}

pub(super) fn pair(ledger: &Ledger, datum: Datum) -> Option<[Datum; 2]> {
    members(ledger, datum).try_into().ok()
}

/// Returns a field of a map, which histories store as a list of pairs.
pub(super) fn field(ledger: &Ledger, map: Datum, wanted: &str) -> Option<Datum> {
    let mut fields = members(ledger, map).iter().filter_map(|field| pair(ledger, *field));
    fields.find_map(|[key, value]| (name(ledger, key) == Some(wanted)).then_some(value))
}
