//! The box of one operation in a timeline: its place, its label, and the details that it shows on hover.

use std::ops::Range;

use checker::Operation;
use itertools::Itertools as _;

use super::witnesses::Roles;
use crate::text::plain::shorten;
use crate::text::transaction;
use crate::text::{quantity, wording};

/// Largest numbers of characters of a label, of a key, and of a line of details. They bound the size of a page.
const LABEL_MAX: usize = 80;
const KEY_MAX: usize = 40;
const DETAIL_MAX: usize = 300;

/// From so many rows on, a box has room to wrap its label.
const WRAP_ROWS: usize = 4;

/// An operation as the template draws it.
pub(super) struct Tile {
    /// The line of its invocation in the history, from one.
    pub(super) line: usize,
    /// Whether it begins in this window. Only that box is the target of links, because others may repeat it.
    pub(super) begins: bool,
    pub(super) column: usize,
    pub(super) rows: Range<usize>,
    /// CSS classes for its outcome, its ends outside the window, its height, and its part in an anomaly.
    pub(super) classes: String,
    pub(super) label: String,
    pub(super) key: String,
    /// Its name in the witness of an anomaly, such as `W1`; empty if it has none.
    pub(super) name: String,
    pub(super) details: String,
}

impl Tile {
    /// Creates the box of `operation` in a window of so many `rows`. `first` and `last` are the rows of its invocation
    /// and of its completion, if these are in the window.
    pub(super) fn new(
        operation: &Operation,
        column: usize,
        (first, last): (Option<usize>, Option<usize>),
        rows: usize,
        roles: &Roles,
    ) -> Tile {
        let (text, role) = (wording::operation(operation), roles.get(&operation.invoked));
        let rows = first.unwrap_or(0)..last.map_or(rows, |last| last + 1);
        let classes = [
            Some(transaction::outcome(operation)),
            first.is_none().then_some("earlier"),
            last.is_none().then_some("later"),
            (rows.len() >= WRAP_ROWS).then_some("tall"),
            role.map(|_| "witness"),
        ];
        let anomaly = role.map(|role| role.anomaly.clone());
        let details = [Some(text.clone()), Some(origin(operation)), Some(span(operation))];
        let details = details.into_iter().chain([operation.error.clone(), anomaly]).flatten();
        Tile {
            line: operation.line(),
            begins: first.is_some(),
            column,
            rows,
            classes: classes.into_iter().flatten().join(" "),
            label: shorten(&text, LABEL_MAX),
            key: shorten(operation.key.as_deref().unwrap_or_default(), KEY_MAX),
            name: role.map_or_default(|role| role.name.clone()),
            details: details.map(|line| shorten(&line, DETAIL_MAX)).join("\n"),
        }
    }
}

/// Formats key, process, node and line: `register:7, process 3, n2, line 120`.
fn origin(operation: &Operation) -> String {
    let (process, line) =
        (format!("process {}", operation.process), format!("line {}", operation.line()));
    let parts = [operation.key.as_ref(), Some(&process), operation.node.as_ref(), Some(&line)];
    parts.into_iter().flatten().join(", ")
}

/// Formats begin, end and duration: `5690.100 to 5691.300 ms, took 1.20 ms`.
fn span(operation: &Operation) -> String {
    let began = quantity::milliseconds(operation.began);
    let Some(ended) = operation.ended else { return format!("from {began} ms, never ended") };
    let took = quantity::microseconds(ended.saturating_sub(operation.began) / 1_000);
    format!("{began} to {} ms, took {took}", quantity::milliseconds(ended))
}
