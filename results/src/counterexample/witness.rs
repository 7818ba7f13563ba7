//! The layout of a witness for tables and text diagrams: its operations in the order of their begin.
//!
//! A witness shows which operations ended before others began; their durations do not matter. So every event has a
//! *rank*, its position among the events of the witness, and bars are drawn from rank to rank. Times are written beside
//! them.
//!
//! An explanation may name operations: `Let W1 = process 2 writes 41 …`. The names are parsed from it, so that text,
//! table and diagram use the same `W1`.

use std::collections::{BTreeMap, VecDeque};

use checker::{Anomaly, Operation, Outcome};
use itertools::Itertools as _;

use crate::text::transaction;
use crate::text::{printable, quantity, wording};

/// Largest number of operations of a witness that are shown. The others are only counted.
pub(crate) const SHOWN: usize = 24;

/// One operation of a witness.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Row<'a> {
    /// Name in the explanation, such as `W1`, or empty.
    pub(crate) name: &'a str,
    /// The operation itself.
    pub(crate) operation: &'a Operation,
    /// Rank of its invocation.
    pub(crate) from: usize,
    /// Rank of its completion; `None` if it may still take effect.
    pub(crate) to: Option<usize>,
    /// The keys that the anomaly is about. A long transaction keeps its steps on them.
    keys: Vec<&'a str>,
}

/// The layout of a witness.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Layout<'a> {
    /// The operations shown, by invocation.
    pub(crate) rows: Vec<Row<'a>>,
    /// Number of events, and so of ranks.
    pub(crate) ranks: usize,
    /// Number of operations that are not shown.
    pub(crate) left_out: usize,
}

impl<'a> Layout<'a> {
    /// Lays out the witness of `anomaly`.
    pub(crate) fn of(anomaly: &'a Anomaly) -> Layout<'a> {
        let mut shown = named(anomaly);
        shown.truncate(SHOWN);
        let mut events: Vec<usize> = Vec::new();
        for (_, operation) in &shown {
            events.push(operation.invoked);
            events.extend(end(operation));
        }
        events.sort_unstable();
        events.dedup();
        let rank = |event: usize| events.partition_point(|earlier| *earlier < event);
        let row = |&(name, operation): &(&'a str, &'a Operation)| Row {
            name,
            operation,
            from: rank(operation.invoked),
            to: end(operation).map(rank),
            keys: keys(anomaly, operation.invoked),
        };
        Layout {
            rows: shown.iter().map(row).collect(),
            ranks: events.len(),
            left_out: anomaly.witness.len() - shown.len(),
        }
    }

    /// Returns when the first operation was invoked, in nanoseconds since the run began. In a history without times
    /// this is its line.
    pub(crate) fn origin(&self) -> u64 {
        self.rows.first().map_or(0, |row| row.operation.began)
    }

    /// Returns whether the history has no times, so that events are identified by their lines.
    pub(crate) fn is_untimed(&self) -> bool {
        self.rows.first().is_some_and(|row| row.operation.untimed)
    }

    /// Returns the unit of the begin and end in [`Row::cells`].
    pub(crate) fn unit(&self) -> &'static str {
        if self.is_untimed() { "line" } else { "ms" }
    }
}

/// Returns all operations of the witness by invocation, each with its name in the explanation or an empty one.
pub(crate) fn named(anomaly: &Anomaly) -> Vec<(&str, &Operation)> {
    let mut operations: Vec<&Operation> = anomaly.witness.iter().collect();
    operations.sort_by_key(|operation| operation.invoked);
    let mut names = names_by_process(&anomaly.because);
    let mut next_name = |process| names.get_mut(&process).and_then(VecDeque::pop_front);
    operations.into_iter().map(|it| (next_name(it.process).unwrap_or(""), it)).collect()
}

/// Returns the keys for which the witness has the operation invoked at line `invoked`: those of its edges, or of all
/// edges if it is not on the cycle. Without a cycle that is the key of the anomaly.
pub(crate) fn keys(anomaly: &Anomaly, invoked: usize) -> Vec<&str> {
    if anomaly.cycle.is_empty() {
        return anomaly.key.as_deref().into_iter().collect();
    }
    let is_outside = anomaly.cycle.iter().all(|edge| edge.from != invoked);
    let edges = anomaly.cycle.iter().filter(|it| is_outside || [it.from, it.to].contains(&invoked));
    edges.filter_map(|edge| edge.key.as_deref()).collect()
}

/// Returns the names that the explanation `because` gives to the operations of each process, in order of invocation.
fn names_by_process(because: &str) -> BTreeMap<u32, VecDeque<&str>> {
    let mut names = BTreeMap::<_, VecDeque<_>>::new();
    for words in because.split_ascii_whitespace().tuple_windows() {
        if let (name, "=", "process", number) = words
            && let Ok(process) = number.parse()
        {
            names.entry(process).or_default().push_back(name);
        }
    }
    names
}

/// Returns the line of the completion, or `None` if the operation may still take effect after it.
fn end(operation: &Operation) -> Option<usize> {
    match operation.outcome {
        Outcome::Info => None,
        Outcome::Ok(_) | Outcome::Fail => operation.completed,
    }
}

impl Row<'_> {
    /// Returns the operation as words between which a line may break, if it is a transaction or belongs to a bank.
    pub(crate) fn words(&self) -> Option<Vec<String>> {
        transaction::words(self.operation, &self.keys)
    }

    /// Returns the cells of the operation's row in a table: name, process, node, operation, begin and end in the
    /// [unit](Layout::unit) of the witness.
    pub(crate) fn cells(&self) -> [String; 6] {
        let operation = self.operation;
        let moment = |moment: u64| {
            if operation.untimed { moment.to_string() } else { quantity::milliseconds(moment) }
        };
        [
            self.name.to_owned(),
            operation.process.to_string(),
            printable::name(operation.node.as_deref().unwrap_or_default()),
            self.words().map_or_else(|| wording::operation(operation), |words| words.join(" ")),
            moment(operation.began),
            operation.ended.map_or_else(|| "–".to_owned(), moment),
        ]
    }

    /// Draws the operation as a bar on a line with `ranks` positions: `  ├──┤`, or `├┄┄┄` if it may still take effect.
    pub(crate) fn bar(&self, ranks: usize) -> String {
        let last = self.to.unwrap_or(ranks);
        let letter = |at: usize| match (at, self.to) {
            (at, _) if at == self.from => '├',
            (at, Some(to)) if at == to => '┤',
            (at, _) if at < self.from || at > last => ' ',
            (_, Some(_)) => '─',
            (_, None) => '┄',
        };
        (0..=ranks).map(letter).collect::<String>().trim_end().to_owned()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use checker::{Function, Value};

    fn operation(invoked: usize, completed: Option<usize>, outcome: Outcome) -> Operation {
        Operation {
            process: 1,
            f: Function::Write,
            key: None,
            argument: Value::Int(1),
            outcome,
            invoked,
            completed,
            began: invoked as u64,
            ended: completed.map(|at| at as u64),
            node: None,
            version: None,
            error: None,
            untimed: false,
            waited: 0,
        }
    }

    fn anomaly(witness: Vec<Operation>) -> Anomaly {
        Anomaly::named(String::new(), None, witness, String::new())
    }

    #[test]
    fn bars_show_which_ended_before_which_began() {
        let ok = || Outcome::Ok(Value::Nil);
        let anomaly = anomaly(vec![
            operation(900, Some(950), ok()),
            operation(10, Some(800), ok()),
            operation(20, Some(30), Outcome::Info),
            operation(40, Some(41), Outcome::Fail),
        ]);
        let layout = Layout::of(&anomaly);
        let bars: Vec<_> = layout.rows.iter().map(|row| row.bar(layout.ranks)).collect();
        assert_eq!(bars, ["├───┤", " ├┄┄┄┄┄┄", "  ├┤", "     ├┤"]);
    }

    #[test]
    fn operations_are_called_what_the_explanation_calls_them() {
        let mut anomaly = anomaly(vec![
            operation(1, Some(2), Outcome::Fail),
            operation(3, Some(4), Outcome::Fail),
            operation(5, Some(6), Outcome::Fail),
        ]);
        anomaly.witness[1].process = 9;
        anomaly.because = "Let W1 = process 1 writes 1, R1 = process 9 reads 1 and W2 = process 1 \
                           writes 2. Then W1 = W2."
            .to_owned();
        let called = |anomaly: &Anomaly| {
            Layout::of(anomaly).rows.iter().map(|row| row.name.to_owned()).collect::<Vec<_>>()
        };
        assert_eq!(called(&anomaly), ["W1", "R1", "W2"]);
        anomaly.because = "There is no order.".to_owned();
        assert_eq!(called(&anomaly), ["", "", ""]);
    }

    #[test]
    fn without_times_events_are_told_by_their_lines() {
        let read = Operation { began: 5, untimed: true, ..operation(4, None, Outcome::Info) };
        let anomaly = anomaly(vec![read]);
        let layout = Layout::of(&anomaly);
        assert_eq!(
            (layout.unit(), &layout.rows[0].cells()[4..]),
            ("line", &["5", "–"].map(str::to_owned)[..])
        );
    }

    #[test]
    fn a_long_witness_is_cut_and_says_so() {
        let all = (0..40).map(|at| operation(2 * at, Some(2 * at + 1), Outcome::Fail)).collect();
        let anomaly = anomaly(all);
        let layout = Layout::of(&anomaly);
        assert_eq!((layout.rows.len(), layout.left_out), (SHOWN, 40 - SHOWN));
    }
}
