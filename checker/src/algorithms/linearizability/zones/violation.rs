//! Explains why a key has no valid order: the operations of the witness, and a proof in words.

use super::acts::NONE;
use super::witness::{Plot, Scene, Witness};
use crate::AnomalyKind;
use crate::event::Function;
use crate::event::Value;
use crate::finding::Anomaly;
use crate::histories::prose::{LabelledOperations, began, end, enumerate, shorten};
use crate::ledger::{Datum, Ledger};
use crate::operation::Operation;

/// A violation: the earliest prefix of the history without a valid order, and the fewest of its
/// operations that have none either.
#[derive(Clone, Debug, PartialEq)]
pub struct Violation {
    line: usize,
    numbers: Vec<u32>,
    proof: Proof,
}

/// The roles of the operations in the proof, as numbers of their entries.
#[derive(Clone, Debug, PartialEq)]
enum Proof {
    Unwritten { finder: u32, failed: Option<u32> },
    Future { finder: u32, writer: u32 },
    Cycle,
    Swapped { source: Option<u32>, first: u32, second: u32 },
    Replaced { older: Option<u32>, newer: u32, ended: u32, reader: u32 },
    Torn(Torn),
}

#[derive(Clone, Debug, PartialEq)]
struct Torn {
    older: Option<u32>,
    newer: u32,
    a_ended: Option<u32>,
    begun: u32,
    ended: u32,
    observer: u32,
    /// Whether some of the operations are connected only by compare-and-sets between their values.
    is_linked: bool,
}

impl Violation {
    pub(super) fn of(scene: &Scene<'_>) -> Violation {
        let Witness { acts, plot } = scene.witness();
        let mut numbers: Vec<u32> = acts.iter().map(|act| scene.entries[*act as usize]).collect();
        let proof = proof(scene, &plot);
        if let Proof::Unwritten { failed: Some(failed), .. } = &proof {
            numbers.push(*failed);
            numbers.sort_unstable();
        }
        Violation { line: scene.stop.at as usize - 1, numbers, proof }
    }

    /// Returns the line, from zero, at which the history stops being linearizable.
    pub fn line(&self) -> usize {
        self.line
    }

    /// Returns the numbers of the entries that show the violation, ascending.
    pub fn numbers(&self) -> &[u32] {
        &self.numbers
    }

    /// Returns the kind of the anomaly.
    pub fn kind(&self, ledger: &Ledger) -> AnomalyKind {
        let is = |number: u32, f: Function| *ledger.function(ledger.entry(number)) == f;
        let seen = |observer: u32, ended: u32| match (
            is(observer, Function::Read),
            is(ended, Function::Read),
        ) {
            (false, _) => AnomalyKind::LostUpdate,
            (true, false) => AnomalyKind::StaleRead,
            (true, true) => AnomalyKind::NewOldInversion,
        };
        match &self.proof {
            Proof::Unwritten { failed: Some(_), .. } => AnomalyKind::AbortedRead,
            Proof::Unwritten { finder, .. } if is(*finder, Function::Cas) => {
                AnomalyKind::CasOfValueNeverWritten
            }
            Proof::Unwritten { .. } => AnomalyKind::ReadOfValueNeverWritten,
            Proof::Future { .. } => AnomalyKind::ReadFromFuture,
            Proof::Cycle => AnomalyKind::Cycle,
            Proof::Swapped { .. } => AnomalyKind::LostUpdate,
            Proof::Replaced { ended, reader, .. } => seen(*reader, *ended),
            Proof::Torn(torn) => seen(torn.observer, torn.ended),
        }
    }

    /// Returns the operations with the anomaly's name and an explanation of the contradiction.
    pub fn anomaly(&self, ledger: &Ledger) -> Anomaly {
        let members: Vec<(u32, Operation)> =
            self.numbers.iter().map(|number| (*number, ledger.operation(*number))).collect();
        let cast = LabelledOperations::new(members.iter().map(|(_, operation)| operation));
        let telling = Telling { members: &members, cast: &cast };
        Anomaly::new(
            self.kind(ledger),
            members.first().and_then(|(_, operation)| operation.key.clone()),
            cast.witness(),
            format!("{} Then {}", cast.introduction(), telling.because(&self.proof)),
        )
    }
}

fn proof(scene: &Scene<'_>, plot: &Plot) -> Proof {
    let number = |act: u32| scene.entries[act as usize];
    let writer = |act: u32| {
        let writer = scene.sweep.acts.writer(scene.act(act).value);
        writer.map_or(number(act), number)
    };
    match *plot {
        Plot::Unwritten { finder } => {
            Proof::Unwritten { finder: number(finder), failed: failed(scene, finder) }
        }
        Plot::Future { finder, writer } => {
            Proof::Future { finder: number(finder), writer: number(writer) }
        }
        Plot::Cycle => Proof::Cycle,
        Plot::Swapped { source, first, second } => {
            let (first, second) = (number(first), number(second));
            let [first, second] = [first.min(second), first.max(second)];
            Proof::Swapped { source: source.map(number), first, second }
        }
        Plot::Replaced { older, ended, reader } => Proof::Replaced {
            older: older.map(number),
            newer: writer(ended),
            ended: number(ended),
            reader: number(reader),
        },
        Plot::Torn { older, a_ended, begun, ended, observer } => {
            let value = |act: u32| scene.act(act).value;
            let found = scene.act(observer).from().unwrap_or(value(observer));
            let is_linked = value(begun) != value(ended)
                || a_ended.is_some_and(|act| value(act) != found && found != NONE);
            Proof::Torn(Torn {
                older: older.map(number),
                newer: writer(ended),
                a_ended: a_ended.map(number),
                begun: number(begun),
                ended: number(ended),
                observer: number(observer),
                is_linked,
            })
        }
    }
}

/// Returns the first failed update that would have written what `finder` found.
fn failed(scene: &Scene<'_>, finder: u32) -> Option<u32> {
    let ledger = scene.ledger;
    let pair = |datum: Datum| match datum {
        Datum::List(list) => ledger.words().items(list),
        _ => &[],
    };
    let entry = scene.entry(finder);
    let found = match ledger.function(entry) {
        Function::Cas => *pair(entry.argument).first()?,
        _ => entry.reply,
    };
    let wrote = |number: &u32| {
        let entry = ledger.entry(*number);
        let left = match ledger.function(entry) {
            Function::Write => Some(entry.argument),
            Function::Cas => pair(entry.argument).get(1).copied(),
            _ => None,
        };
        ledger.was_declined(entry) && left == Some(found)
    };
    scene.entries.iter().copied().find(wrote)
}

/// The operations of a witness with their labels.
struct Telling<'w> {
    members: &'w [(u32, Operation)],
    cast: &'w LabelledOperations<'w>,
}

impl<'w> Telling<'w> {
    fn operation(&self, number: u32) -> &'w Operation {
        let found = self.members.iter().find(|(member, _)| *member == number);
        &found.expect("a proof refers only to operations of its witness").1
    }

    fn label(&self, number: u32) -> &str {
        self.cast.label(self.operation(number))
    }

    /// Describes what an operation saw: `returned 1`, or `found 1` for a compare-and-set.
    fn deed(&self, number: u32) -> String {
        let operation = self.operation(number);
        let verb = if operation.f == Function::Cas { "found" } else { "returned" };
        format!("{verb} {}", found(operation))
    }

    fn because(&self, proof: &Proof) -> String {
        match proof {
            Proof::Unwritten { finder, failed } => self.unwritten(*finder, *failed),
            Proof::Future { finder, writer } => self.future(*finder, *writer),
            Proof::Cycle => {
                let swaps = self.members.iter().map(|(_, operation)| operation);
                let swaps = swaps.filter(|operation| operation.f == Function::Cas);
                let labels: Vec<String> =
                    swaps.map(|operation| self.cast.label(operation).to_owned()).collect();
                format!(
                    "each of {} found what another of them left, and no other operation wrote it: \
                     so each comes after itself, a contradiction.",
                    enumerate(&labels)
                )
            }
            Proof::Swapped { source, first, second } => self.swapped(*source, *first, *second),
            Proof::Replaced { older, newer, ended, reader } => {
                let replaced = format!(
                    "because {} lead{} from {} to what {} left",
                    enumerate(&self.swaps()),
                    if self.swaps().len() == 1 { "s" } else { "" },
                    found(self.operation(*reader)),
                    self.label(*newer),
                );
                self.however(*older, *newer, &replaced, *ended, *reader)
            }
            Proof::Torn(torn) => self.torn(torn),
        }
    }

    fn swaps(&self) -> Vec<String> {
        let swaps = self.members.iter().filter(|(_, operation)| operation.f == Function::Cas);
        swaps.map(|(_, operation)| self.cast.label(operation).to_owned()).collect()
    }

    fn unwritten(&self, finder: u32, failed: Option<u32>) -> String {
        let (reader, operation) = (self.label(finder), self.operation(finder));
        let value = found(operation);
        let shows = if operation.f == Function::Cas { "found" } else { "shows" };
        match failed {
            Some(writer) => format!(
                "{} wrote {value} but failed, so it never took effect. However {reader} {shows} \
                 {value}, and no other operation wrote it: a contradiction.",
                self.label(writer)
            ),
            None => format!(
                "{reader} {shows} {value}, however no operation ever wrote {value}: a contradiction."
            ),
        }
    }

    fn future(&self, finder: u32, writer: u32) -> String {
        let (reader, late) = (self.operation(finder), self.operation(writer));
        let (ended, began) = (end(reader), began(late));
        let label = self.label(writer);
        let finder = self.label(finder);
        let value = left(late);
        if reader.f == Function::Read && reader.reply() == Some(&value) {
            let value = shorten(&value);
            return format!(
                "{finder} had returned {value} by {ended}, before {label}, the first to write {value}, \
                 began at {began}: a contradiction."
            );
        }
        let value = shorten(&value);
        format!(
            "{finder} had ended by {ended} and depends on {value}, however {label}, the first to \
             write {value}, began only at {began}: a contradiction."
        )
    }

    fn swapped(&self, source: Option<u32>, first: u32, second: u32) -> String {
        let value = found(self.operation(second));
        let of = source.map_or_else(
            || "which the key held before any write".to_owned(),
            |source| format!("which only {} wrote", self.label(source)),
        );
        let (first, second) = (self.label(first), self.label(second));
        format!(
            "{first} and {second} both found {value}, {of}, and each left something else in its place. \
             However the one that came later cannot have found it any more: a contradiction."
        )
    }

    fn torn(&self, torn: &Torn) -> String {
        let forced = torn.a_ended.map(|a_ended| {
            let begun = self.operation(torn.begun);
            let before = self.cast.before(self.operation(a_ended), begun);
            match begun.reply() {
                Some(value) if begun.f == Function::Read => {
                    format!("because {before} and returned {}, written only once", shorten(value))
                }
                _ => format!("because {before}"),
            }
        });
        let linked = if torn.is_linked {
            format!(
                " ({} come{} right after what was found, so nothing fits in between.)",
                enumerate(&self.swaps()),
                if self.swaps().len() == 1 { "s" } else { "" },
            )
        } else {
            String::new()
        };
        let (newer, ended, observer) = (torn.newer, torn.ended, torn.observer);
        match (torn.older, forced) {
            (Some(older), Some(forced)) => {
                self.however(Some(older), newer, &forced, ended, observer) + &linked
            }
            (Some(_), None) => {
                let shown = self.cast.before(self.operation(ended), self.operation(observer));
                let (newer, reader) = (self.label(newer), self.label(observer));
                format!(
                    "{newer} comes before {reader}, because {shown}. However {reader} {}, to \
                     which {} lead{} without a gap from the key's initial value: a contradiction.",
                    self.deed(observer),
                    enumerate(&self.swaps()),
                    if self.swaps().len() == 1 { "s" } else { "" },
                )
            }
            (None, _) => self.however(None, newer, "", ended, observer) + &linked,
        }
    }

    fn however(
        &self,
        older: Option<u32>,
        newer: u32,
        forced: &str,
        ended: u32,
        observer: u32,
    ) -> String {
        let shown = self.cast.before(self.operation(ended), self.operation(observer));
        let (newer, reader, deed) = (self.label(newer), self.label(observer), self.deed(observer));
        match older.map(|older| self.label(older)) {
            Some(older) => format!(
                "{older} comes before {newer}, {forced}; and {newer} comes before {reader}, because \
                 {shown}. However {reader} {deed}, the value of {older}, as if {newer} had not \
                 happened yet: a contradiction."
            ),
            None => format!(
                "{newer} comes before {reader}, because {shown}. However {reader} {deed}, which \
                 is the key's initial value: a contradiction."
            ),
        }
    }
}

/// Formats the value that `operation` found.
fn found(operation: &Operation) -> String {
    match (&operation.f, operation.reply()) {
        (Function::Cas, _) => shorten(&swapped(&operation.argument).0),
        (_, reply) => reply.map_or_default(shorten),
    }
}

/// Returns the value that `operation` left.
fn left(operation: &Operation) -> Value {
    match operation.f {
        Function::Cas => swapped(&operation.argument).1,
        _ => operation.argument.clone(),
    }
}

/// Returns the two values of a compare-and-set.
fn swapped(argument: &Value) -> (Value, Value) {
    match argument {
        Value::Set(both) if both.len() == 2 => (Value::Int(both[0]), Value::Int(both[1])),
        Value::List(both) if both.len() == 2 => (both[0].clone(), both[1].clone()),
        other => (other.clone(), other.clone()),
    }
}
