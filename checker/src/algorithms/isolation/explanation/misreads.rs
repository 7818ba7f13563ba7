//! The sentences for anomalies on one key.

use super::Witness;
use crate::algorithms::isolation::misread::{Misread, MisreadKind};
use crate::algorithms::isolation::table::Key;
use crate::ledger::Datum;

/// Explains `misread` of `key`.
pub(super) fn tell(witness: &Witness<'_>, key: &Key, misread: &Misread) -> String {
    let read = witness.show_read(misread.read, misread.values[0]);
    let [first, second] = misread.values.map(|value| witness.show(value));
    let reader = witness.label(misread.reader);
    let label = |at: usize| misread.others.get(at).map_or("", |txn| witness.label(*txn));
    let (other, third) = (label(0), label(1));
    let is_repeated_row =
        matches!(misread.read, Datum::List(_)) && witness.table.only_selects(misread.reader, key);
    let reason = match misread.kind {
        MisreadKind::Garbage | MisreadKind::Internal if is_repeated_row => {
            "and did so twice in one result".to_owned()
        }
        MisreadKind::Phantom => {
            let verb = if misread.values[0] == key.initial { "missed" } else { "returned" };
            format!("which {other} wrote, although an earlier select of {reader} had {verb} it")
        }
        MisreadKind::Garbage => format!("but no transaction wrote {first} to that key"),
        MisreadKind::Duplicate if misread.others.len() > 1 => {
            format!("which has {first} more often than it was appended")
        }
        MisreadKind::Duplicate => {
            format!("which has {first} twice, although {other} appended it once")
        }
        MisreadKind::Internal if key.is_list => {
            format!("which does not end with its own appends so far, such as {first}")
        }
        MisreadKind::Internal => format!("although it had just written {first} there itself"),
        MisreadKind::Future => format!("although it wrote {first} there only afterwards"),
        MisreadKind::Reordered => {
            format!(
                "which has {first} without {second} before it, although {other} appended {second} first"
            )
        }
        MisreadKind::Incompatible | MisreadKind::IncompatibleOrDirty => {
            format!(
                "which has {first} where the read of {other} has {second}: no single list had both"
            )
        }
        MisreadKind::Aborted => format!("although {other}, which wrote {first}, failed"),
        MisreadKind::DirtyUpdate => format!(
            "so {third} appended {second} to a list with {first} and committed, although {other}, \
             which had appended {first}, failed"
        ),
        MisreadKind::Intermediate => {
            format!(
                "a state within {other}, which wrote {second} after {first} before it committed"
            )
        }
        MisreadKind::NonRepeatable => {
            format!(
                "after it had read {first} there, and no write of its own explains the difference"
            )
        }
        MisreadKind::Stale => format!(
            "although {other} had written {second} before {reader} began, and every write of {read} \
             ended before {other} began, or began after {reader} ended"
        ),
        MisreadKind::LostUpdate => format!(
            "and so did {other}; both then changed the key and committed, each without seeing the other"
        ),
    };
    let level = misread.kind.forbidden_by();
    let observation = witness.tell_read(misread.reader, key, misread.read, misread.values[0]);
    format!("{observation}, {reason}. That rules out {level} and all stronger levels.")
}
