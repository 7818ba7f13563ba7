//! Builds a linearization of a valid queue history, for certificates.
//!
//! Of the values whose enqueue may come next, the one that can leave first is taken. Every
//! operation then takes effect as early as that order of values and the empty dequeues allow.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use super::{Element, Point, QueueHistory};

impl<'h> QueueHistory<'h> {
    /// Returns the numbers of the ledger's entries in a valid order. *Requires* that there is no
    /// [violation](QueueHistory::violation).
    pub(crate) fn order(&self) -> Vec<u32> {
        let (mut points, mut empties) = (Vec::new(), self.empty_points().peekable());
        let (mut enqueue_line, mut dequeue_line) = (0, 0);
        for element in self.elements_in_queue_order() {
            dequeue_line = element.queued_until().max(dequeue_line);
            while let Some(empty) = empties.next_if(|empty| empty.line < dequeue_line) {
                enqueue_line = empty.line;
                points.push(empty);
            }
            enqueue_line = element.enqueue.invoked.max(enqueue_line);
            points.push(Point { line: enqueue_line, operation: element.enqueue });
            points.extend(element.dequeue.map(|operation| Point { line: dequeue_line, operation }));
        }
        points.extend(empties);
        // The sort must be stable, because operations share lines.
        points.sort_by_key(|point| point.line);
        points.iter().map(|point| point.operation.entry).collect()
    }

    fn elements_in_queue_order(&self) -> Vec<Element<'h>> {
        let elements = &self.elements;
        let invoked = |index: &usize| elements[*index].enqueue.invoked;
        let mut waiting: Vec<usize> = (0..elements.len()).collect();
        waiting.sort_by_key(|index| Reverse(invoked(index)));
        let (mut candidates, mut order) = (BinaryHeap::new(), Vec::new());
        let mut is_placed = vec![false; elements.len()];
        for (due, element) in elements.iter().enumerate() {
            while let Some(index) = waiting.pop_if(|it| invoked(it) <= element.enqueue.returned) {
                candidates.push(Reverse((elements[index].queued_until(), index)));
            }
            while !is_placed[due] {
                let Reverse((_, index)) = candidates.pop().expect("the due element is a candidate");
                is_placed[index] = true;
                order.push(elements[index]);
            }
        }
        order
    }
}
