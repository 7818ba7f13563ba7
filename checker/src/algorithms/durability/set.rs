//! Finds acknowledged adds that a replica of a set has lost, and counts the elements by fate.

use super::copies::Copies;
use super::elements::{Element, Elements};
use super::key::Act;
use crate::finding::Anomaly;
use crate::histories::prose::{LabelledOperations, count, enumerate};

/// The elements of a key that each copy holds.
pub(crate) struct Held<'c, 'h> {
    copies: &'c [Act<'h>],
    /// For each copy, whether it holds the element with this index.
    held: Vec<Vec<bool>>,
}

impl<'c, 'h> Held<'c, 'h> {
    /// Builds the table of `elements` in `copies`. Elements that no client added or read are left
    /// out.
    pub(crate) fn of(elements: &Elements<'_, 'h>, copies: &'c Copies<'h>) -> Held<'c, 'h> {
        let marked = |copy: &Act<'h>| {
            let mut held = vec![false; elements.len()];
            let shown = copy.members().unwrap_or_default().iter();
            shown.filter_map(|value| elements.number(*value)).for_each(|at| held[at] = true);
            held
        };
        Held { copies: &copies.held, held: copies.held.iter().map(marked).collect() }
    }

    /// Whether `read` lacks the element of an add that was acknowledged before it.
    pub(crate) fn is_incomplete(elements: &Elements<'_, 'h>, read: &Act<'h>) -> bool {
        let copies = Copies::among([*read]);
        let held = Held::of(elements, &copies);
        elements.iter().enumerate().any(|(number, element)| held.misses(0, number, &element))
    }

    /// Whether copy `at` must hold `element`, whose index is `number`, and does not.
    fn misses(&self, at: usize, number: usize, element: &Element<'_>) -> bool {
        let due = |add: Act<'_>| add.precedes(&self.copies[at]);
        element.acknowledged.is_some_and(due) && !self.held[at][number]
    }

    /// Returns an anomaly for the add acknowledged first whose element is missing from copy `at`.
    pub(crate) fn lost(&self, at: usize, elements: &Elements<'_, 'h>) -> Option<Anomaly> {
        let missed =
            elements.iter().enumerate().filter(|(n, element)| self.misses(at, *n, element));
        let lost: Vec<(usize, Act<'_>)> =
            missed.filter_map(|(number, element)| Some((number, element.acknowledged?))).collect();
        let (number, add) = lost.iter().min_by_key(|(_, add)| add.end())?;
        Some(self.explain(at, *number, add, lost.len() - 1))
    }

    fn explain(&self, at: usize, number: usize, add: &Act<'h>, more: usize) -> Anomaly {
        let (add, copy) = (add.operation(), self.copies[at].operation());
        let cast = LabelledOperations::new([&add, &copy]);
        let (found, element) = (cast.label(&copy), &add.argument);
        let keepers = (0..self.copies.len()).filter(|copy| self.held[*copy][number]);
        let keepers: Vec<String> = keepers.map(|at| self.copies[at].node().to_owned()).collect();
        let elsewhere = match (keepers.as_slice(), copy.is_local_read()) {
            ([], true) => "No replica that answered holds it".to_owned(),
            ([node], true) => format!("Only {node} still holds it"),
            (nodes, true) => format!("Only {} still hold it", enumerate(nodes)),
            ([], false) => "No node that answered returns it".to_owned(),
            (nodes, false) => format!("Only reads through {} return it", enumerate(nodes)),
        };
        let more = match more {
            0 => String::new(),
            1 => " One more element of this key is missing there.".to_owned(),
            more => format!(" {more} more elements of this key are missing there."),
        };
        Anomaly::new(
            super::LOST_WRITE,
            add.key.clone(),
            cast.witness(),
            format!(
                "{} Then {found} must show {element}, because {}, and nothing removes an element. \
                 However {found} misses {element}: a contradiction. {elsewhere}.{more}",
                cast.introduction(),
                cast.before(&add, &copy),
            ),
        )
    }
}

/// The number of elements for each fate.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Classes {
    elements: usize,
    stable: usize,
    stale: usize,
    lost: usize,
    recovered: usize,
    never_read: usize,
}

impl Classes {
    /// Adds the elements that clients of one key tried to add.
    pub(crate) fn count(&mut self, elements: &Elements<'_, '_>, held: &Held<'_, '_>) {
        for (number, element) in elements.iter().enumerate().filter(|(_, e)| e.first_add.is_some())
        {
            let copies = 0..held.copies.len();
            let is_lost = copies.clone().any(|at| held.misses(at, number, &element));
            let is_held = copies.clone().any(|at| held.held[at][number]);
            self.elements += 1;
            match (element.acknowledged.is_some(), is_lost, is_held) {
                (true, true, _) => self.lost += 1,
                (true, false, _) => {
                    self.stable += 1;
                    self.stale += usize::from(was_late(&element));
                }
                (false, _, true) => self.recovered += 1,
                (false, _, false) => self.never_read += 1,
            }
        }
    }

    /// Formats the counts: `40 elements: 39 stable (2 of them stale for a while), 0 lost, 1
    /// recovered, 0 never read`.
    pub(crate) fn summary(&self) -> Option<String> {
        (self.elements > 0).then(|| {
            format!(
                "{}: {} stable ({} of them temporarily stale), {} lost, {} recovered, {} never read",
                count(self.elements, "element"),
                self.stable,
                self.stale,
                self.lost,
                self.recovered,
                self.never_read
            )
        })
    }
}

/// Whether a read that began after the acknowledgement missed the element.
fn was_late(element: &Element<'_>) -> bool {
    let late = element.acknowledged.zip(element.missed);
    late.is_some_and(|(add, missed)| add.precedes(&missed))
}
