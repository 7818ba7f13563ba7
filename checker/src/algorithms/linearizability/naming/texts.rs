//! Names the anomalies of texts and lists that are appended to.
//!
//! | name | what happened |
//! |---|---|
//! | stale read | a read misses an append that was acknowledged before the read began |
//! | incomparable reads | neither of two texts begins with the other, although nothing was overwritten |
//! | duplicated append | a text shows a piece twice that was written once |
//! | reordered appends | a text shows two pieces in another order than they were acknowledged |
//!
//! Source: Kingsbury and Alvaro, "Elle", VLDB 2020, §6 (incompatible orders, duplicates).

use crate::AnomalyKind;
use crate::algorithms::linearizability::backjumping::Accesses;
use crate::algorithms::linearizability::explanation::{Explained, Witness};
use crate::event::Function;
use crate::finding::Anomaly;
use crate::ledger::Datum;
use crate::model::{KeyValue, Model, key_value};
use crate::operation::Operation;
use crate::search::Interval;

/// A read, with the pieces of the witness that it returned.
type Sight<'w> = (&'w Operation, Vec<Datum>);

impl Explained for KeyValue {
    fn accesses(&self, calls: &[Interval<key_value::Call>]) -> Option<Accesses> {
        Some(Accesses::of_key_value(self, calls))
    }

    fn named(&self, witness: &Witness<'_, key_value::Call>) -> Option<Anomaly> {
        let overwrites =
            |operation: &Operation| matches!(operation.f, Function::Write | Function::Delete);
        if witness.operations().any(overwrites) {
            return None;
        }
        let sight = |call: &key_value::Call| match call {
            key_value::Call::Get(node) => self.pieces(*node),
            _ => None,
        };
        let sights: Vec<Sight<'_>> = witness
            .members
            .iter()
            .filter_map(|(operation, interval)| Some((operation, sight(&interval.call)?)))
            .collect();
        let piece = |call: &key_value::Call| match call {
            key_value::Call::Append(piece) => Some(*piece),
            _ => None,
        };
        let appends: Vec<(&Operation, Datum)> = witness
            .members
            .iter()
            .filter_map(|(operation, interval)| Some((operation, piece(&interval.call)?)))
            .collect();
        // A reply may have such a piece from the initial value, which the explanations do not consider.
        if appends.iter().any(|(_, piece)| self.is_initial(*piece)) {
            return None;
        }
        missing(witness, &sights, &appends)
            .or_else(|| duplicated(witness, &sights, &appends))
            .or_else(|| reordered(witness, &sights, &appends))
            .or_else(|| incomparable(witness, &sights))
    }
}

fn missing(
    witness: &Witness<'_, key_value::Call>,
    sights: &[Sight<'_>],
    appends: &[(&Operation, Datum)],
) -> Option<Anomaly> {
    let (cast, [(append, piece)]) = (witness.cast(), appends) else { return None };
    let [(read, shown)] = sights else { return None };
    let resets =
        |call: &key_value::Call| matches!(call, key_value::Call::Put(_) | key_value::Call::Delete);
    let is_reset = witness.members.iter().any(|(_, call)| resets(&call.call));
    if shown.contains(piece) || !append.precedes(read) || is_reset {
        return None;
    }
    let sentence = format!(
        "Then {append} comes before {read}, because {}, and nothing overwrites the key. However \
         {read} does not show {piece}: a contradiction.",
        cast.before(append, read),
        piece = witness.ledger.value(*piece),
        append = cast.label(append),
        read = cast.label(read),
    );
    Some(witness.anomaly(AnomalyKind::StaleRead, &sentence))
}

fn duplicated(
    witness: &Witness<'_, key_value::Call>,
    sights: &[Sight<'_>],
    appends: &[(&Operation, Datum)],
) -> Option<Anomaly> {
    let (cast, [(append, piece)]) = (witness.cast(), appends) else { return None };
    let [(read, shown)] = sights else { return None };
    let times = shown.iter().filter(|own| *own == piece).count();
    if times < 2 {
        return None;
    }
    let sentence = format!(
        "Then {} appended {piece}, and no other operation did. However {} shows it {times} times: \
         a contradiction.",
        cast.label(append),
        cast.label(read),
        piece = witness.ledger.value(*piece),
    );
    Some(witness.anomaly(AnomalyKind::DuplicatedAppend, &sentence))
}

fn reordered(
    witness: &Witness<'_, key_value::Call>,
    sights: &[Sight<'_>],
    appends: &[(&Operation, Datum)],
) -> Option<Anomaly> {
    let ([(read, shown)], [(early, one), (late, two)]) = (sights, appends) else { return None };
    let place = |piece: &Datum| shown.iter().position(|own| own == piece);
    if !early.precedes(late) || place(two)? > place(one).unwrap_or(usize::MAX) {
        return None;
    }
    let cast = witness.cast();
    let sentence = format!(
        "Then {} comes before {}, because {}. However {} shows {} without {} in front of it: a \
         contradiction.",
        cast.label(early),
        cast.label(late),
        cast.before(early, late),
        cast.label(read),
        witness.ledger.value(*two),
        witness.ledger.value(*one),
    );
    Some(witness.anomaly(AnomalyKind::ReorderedAppends, &sentence))
}

fn incomparable(witness: &Witness<'_, key_value::Call>, sights: &[Sight<'_>]) -> Option<Anomaly> {
    let [(one, shown), (two, other)] = sights else { return None };
    let cast = witness.cast();
    let (one, two) = (*one, *two);
    let (kind, sentence) = if shown.starts_with(other) && one.precedes(two) {
        let sentence = format!(
            "Then what {} shows came before {}, because {}. However {} shows less: a contradiction.",
            cast.label(one),
            cast.label(two),
            cast.before(one, two),
            cast.label(two),
        );
        (AnomalyKind::NewOldInversion, sentence)
    } else if !shown.starts_with(other) && !other.starts_with(shown) {
        let sentence = format!(
            "Then of {} and {} one comes before the other, and what it shows stays at the beginning. \
             However neither begins with what the other shows: a contradiction.",
            cast.label(one),
            cast.label(two),
        );
        (AnomalyKind::IncomparableReads, sentence)
    } else {
        return None;
    };
    Some(witness.anomaly(kind, &sentence))
}
