//! Removes pieces of text from a witness about a key-value key, together with the updates that
//! wrote them.
//!
//! A reply is a concatenation of pieces, each initial, put or appended. If all updates of a
//! piece are removed from an order of the whole history, the piece disappears from every reply and
//! the rest of each reply stays. Three kinds of updates must not be removed: the put that a reply
//! begins with, a delete after which a reply may begin, and an update of an initial piece.
//!
//! This requires knowing the pieces of each text. They are known if the text can be split in
//! exactly one way into pieces that updates wrote, or that the key began with.

use std::collections::BTreeSet;

use hashbrown::HashSet;

use super::object::Item;
use crate::event::{Function, Value};
use crate::operation::{Operation, Outcome};

/// Returns `few` without the pieces of the updates in `struck`, or one of these updates that `few`
/// depend on.
pub(super) fn without<'h>(
    initial: &Value,
    updates: &[&'h Operation],
    struck: &[&'h Operation],
    few: Vec<Operation>,
) -> Result<Vec<Operation>, &'h Operation> {
    let replies: Vec<Value> = few
        .iter()
        .filter(|operation| operation.f == Function::Read)
        .filter_map(|operation| operation.reply().cloned())
        .collect();
    // A piece that none of the few shows was not there when they read, so removing it changes
    // nothing.
    let is_shown = |update: &&&Operation| {
        leaves_a_piece(update) && replies.iter().any(|reply| is_part(&update.argument, reply))
    };
    let gone: HashSet<_> =
        struck.iter().filter(is_shown).map(|one| Item::of(&one.argument)).collect();
    let initial = Item::pieces(initial);
    let known: HashSet<_> =
        updates.iter().map(|one| Item::of(&one.argument)).chain(initial.clone()).collect();
    let is_halved = |update: &&&Operation| {
        let is_initial = initial.contains(&Item::of(&update.argument));
        (is_initial || few.iter().any(|one| one.argument == update.argument)) && is_shown(update)
    };
    if let Some(half) = struck.iter().find(is_halved) {
        return Err(half);
    }
    let removal = struck.iter().find(|update| !leaves_a_piece(update)).copied();
    let mut rest = Vec::new();
    for mut operation in few {
        let shown = operation.reply().filter(|_| operation.f == Function::Read).cloned();
        let Some(reply) = shown else {
            rest.push(operation);
            continue;
        };
        let harmful =
            |update: &&&Operation| !leaves_a_piece(update) || is_part(&update.argument, &reply);
        let Some(harmful) = struck.iter().find(harmful) else {
            rest.push(operation);
            continue;
        };
        let mut pieces = match split_into_pieces(&reply, &known) {
            Splits::One(pieces) => pieces,
            Splits::None => {
                rest.push(operation);
                continue;
            }
            Splits::Several => return Err(harmful),
        };
        if let Some(removal) = removal
            && !is_surely_put(pieces.first(), updates)
        {
            return Err(removal);
        }
        let puts_first = |update: &&&Operation| {
            update.f == Function::Write && pieces.first() == Some(&update.argument)
        };
        if let Some(put) = struck.iter().find(puts_first) {
            return Err(put);
        }
        pieces.retain(|piece| !gone.contains(&Item::of(piece)));
        operation.outcome = Outcome::Ok(Value::List(pieces));
        rest.push(operation);
    }
    Ok(rest)
}

/// Whether later replies can show what `update` wrote. They cannot for a delete or an empty put.
fn leaves_a_piece(update: &Operation) -> bool {
    let is_empty = matches!(&update.argument, Value::Text(text) if text.is_empty());
    let writes = matches!(update.f, Function::Write | Function::Append);
    writes && !is_empty && !update.argument.is_nil()
}

/// Whether a reply that begins with `first` must begin with a put.
fn is_surely_put(first: Option<&Value>, updates: &[&Operation]) -> bool {
    let Some(first) = first else { return false };
    !updates.iter().any(|update| update.f == Function::Append && update.argument == *first)
}

fn is_part(piece: &Value, reply: &Value) -> bool {
    match (piece, reply) {
        (Value::Text(piece), Value::Text(reply)) => reply.contains(piece.as_str()),
        (Value::Int(piece), Value::Set(reply)) => reply.contains(piece),
        (piece, Value::List(reply)) => reply.contains(piece),
        (piece, reply) => piece == reply,
    }
}

/// The number of ways in which a reply can be split into pieces.
enum Splits {
    /// No way: no order of the whole history explains the reply, whatever is left out.
    None,
    /// Exactly one way, into these pieces.
    One(Vec<Value>),
    /// Several ways.
    Several,
}

/// Splits `reply` into `known` pieces.
fn split_into_pieces(reply: &Value, known: &HashSet<Item<'_>>) -> Splits {
    let Value::Text(text) = reply else {
        let pieces = listed(reply);
        let is_written = |piece: &Value| known.contains(&Item::of(piece));
        return if pieces.iter().all(is_written) { Splits::One(pieces) } else { Splits::None };
    };
    let pieces: HashSet<&str> = known.iter().filter_map(written).collect();
    let lengths: BTreeSet<usize> = pieces.iter().map(|piece| piece.len()).collect();
    // For each offset in the text: the number of ways to split the text before it, and the last
    // piece of one of them.
    let mut ways: Vec<(usize, &str)> = vec![(0, ""); text.len() + 1];
    ways[0].0 = 1;
    for place in 0..text.len() {
        let (before, _) = ways[place];
        let candidates = lengths.iter().filter_map(|length| text.get(place..place + length));
        for piece in candidates.filter(|piece| pieces.contains(piece)) {
            let after = &mut ways[place + piece.len()];
            *after = (after.0.saturating_add(before), if before > 0 { piece } else { after.1 });
        }
    }
    match ways[text.len()].0 {
        0 => return Splits::None,
        1 => {}
        _ => return Splits::Several,
    }
    let (mut place, mut cut) = (text.len(), Vec::new());
    while place > 0 {
        let piece = ways[place].1;
        cut.push(Value::Text(piece.to_owned()));
        place -= piece.len();
    }
    cut.reverse();
    Splits::One(cut)
}

fn written<'h>(piece: &Item<'h>) -> Option<&'h str> {
    match *piece {
        Item::Text(text) if !text.is_empty() => Some(text),
        _ => None,
    }
}

/// Returns the members of a list in order. Any other value is one piece, and nil is none.
fn listed(reply: &Value) -> Vec<Value> {
    match reply {
        Value::Nil => Vec::new(),
        Value::Set(numbers) => numbers.iter().copied().map(Value::Int).collect(),
        Value::List(values) => values.clone(),
        one => vec![one.clone()],
    }
}
