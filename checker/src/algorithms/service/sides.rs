//! The operations that each side of each partition received, grouped by whether the side had to
//! answer or refuse them.
//!
//! The duty of a side depends on the key: with three replicas on five nodes, two partitioned nodes
//! are the majority for some keys and hold no replica of others. So a side has one entry for each
//! duty, with the operations to which it applies.

use std::collections::BTreeMap;

use crate::algorithms::service::cut::Cut;
use crate::histories::prose::enumerate;
use crate::operation::Operation;

/// Fewer reads, or fewer updates, are too few for a verdict on a side.
pub(crate) const ASKED_MIN: usize = 5;

/// What a side must do with requests for a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Duty {
    Answer,
    Refuse,
}

/// Identifies a side with one duty: the fault number of the partition, the index of the side, the
/// duty.
pub(crate) type Side = (u64, usize, Duty);

/// The operations that each side of each partition received.
pub(crate) struct Sides<'h> {
    cuts: Vec<Cut>,
    asked: BTreeMap<Side, Vec<&'h Operation>>,
}

impl<'h> Sides<'h> {
    /// Starts with the sides of `cuts` and no operations.
    pub(crate) fn of(cuts: Vec<Cut>) -> Sides<'h> {
        Sides { cuts, asked: BTreeMap::new() }
    }

    /// Adds those `operations` of one key that one side of a partition decided, if `duty` knows
    /// what that side had to do.
    pub(crate) fn assign(
        &mut self,
        operations: impl Iterator<Item = &'h Operation>,
        duty: impl Fn(&[String]) -> Option<Duty>,
    ) {
        for operation in operations.filter(|it| it.is_coordinated() && !it.is_abandoned()) {
            for cut in &self.cuts {
                let Some(place) = cut.side_of(operation) else { continue };
                let Some(duty) = duty(&cut.sides[place]) else { continue };
                self.asked.entry((cut.fault, place, duty)).or_default().push(operation);
            }
        }
    }

    /// Returns the partitions, ordered by fault number.
    pub(crate) fn cuts(&self) -> &[Cut] {
        &self.cuts
    }

    /// Returns the sides with this duty, each with the operations it received.
    pub(crate) fn with(&self, duty: Duty) -> impl Iterator<Item = (&Side, &[&'h Operation])> {
        let sides = self.asked.iter().filter(move |((_, _, owed), _)| *owed == duty);
        sides.map(|(side, asked)| (side, asked.as_slice()))
    }

    /// Counts the operations for which `fits` holds, over all sides with this duty.
    pub(crate) fn count(&self, duty: Duty, fits: impl Fn(&Operation) -> bool) -> usize {
        self.with(duty).flat_map(|(_, asked)| asked).filter(|operation| fits(operation)).count()
    }

    /// Whether a side received enough reads and enough updates for a verdict.
    pub(crate) fn were_asked_enough(&self, side: Side) -> bool {
        let asked = self.asked.get(&side).map_or(&[][..], Vec::as_slice);
        let updates = asked.iter().filter(|operation| operation.is_update()).count();
        updates >= ASKED_MIN && asked.len() - updates >= ASKED_MIN
    }

    /// Describes a side: `fault 2 cut n1 n2 off from n3 n4 n5`.
    pub(crate) fn told(&self, (fault, place, _): &Side) -> String {
        let cut = self.cuts.iter().find(|cut| cut.fault == *fault);
        let sides = cut.map_or_default(|cut| cut.sides.as_slice());
        let own = sides.get(*place).map_or_default(|side| side.join(" "));
        let others = sides.iter().enumerate().filter(|(at, _)| at != place);
        let others: Vec<String> = others.map(|(_, side)| side.join(" ")).collect();
        format!("fault {fault} partitioned {own} from {}", enumerate(&others))
    }
}
