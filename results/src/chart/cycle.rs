//! The picture of a cycle: a box for each transaction, and an arrow for each dependency.
//!
//! Anti-dependencies (`rw`) decide which isolation levels a cycle breaks, so their arrows are dashed and have a hollow
//! head, and can be told from the others without colour. Steps on the keys of a transaction's arrows are bold.
//! Transactions that only show why an edge exists stand below the cycle.
//!
//! The picture has at most [`SHOWN`] boxes. In a longer cycle the last box counts the transactions that it replaces.

use checker::{Dependency, DependencyKind, Operation};
use itertools::Itertools as _;

use super::ring::{BOX_WIDTH, Ring, Route, Shape};
use super::svg::{Anchor, Rect, Svg, polyline};
use crate::counterexample::cycle::{Cycle, Member};
use crate::counterexample::witness::SHOWN;
use crate::text::plain::shorten;
use crate::text::transaction::{self, Part};
use crate::text::{columns, quantity, wording};

/// Largest number of steps in a box, without the counts of those left out.
const STEPS: usize = 5;
/// Largest numbers of characters that fit: of a step, of the note beside a name, and of the key on an arrow.
const LONGEST_STEP: usize = 35;
const LONGEST_NOTE: usize = 28;
const LONGEST_KEY: usize = 12;
const PADDING: f64 = 12.0;
/// Height of the name of a box, and of each step.
const HEAD: f64 = 32.0;
const LINE: f64 = 18.0;
/// Space above the supporting transactions, for their caption, and below each of them.
const CAPTION: f64 = 40.0;
const GAP: f64 = 10.0;
/// Length and half the width of the head of an arrow.
const ARROWHEAD: (f64, f64) = (11.0, 5.0);

/// The content of a box.
struct Card {
    class: &'static str,
    name: String,
    note: String,
    steps: Vec<Part>,
    tooltip: Option<String>,
}

/// Draws a cycle, and below it the other transactions of its witness.
pub(crate) fn cycle_diagram(cycle: &Cycle<'_>, shape: Shape) -> String {
    let (cards, arrows): (Vec<Card>, Vec<&Dependency>) = on_cycle(cycle).into_iter().unzip();
    let aside = cycle.supporting.iter().take(SHOWN - cards.len());
    let aside: Vec<Card> = aside.map(|member| Card::of(member, "txn aside")).collect();
    let ring = Ring::new(shape, cards.iter().map(Card::height).collect());
    let aside_height = aside.iter().map(Card::height).fold(0.0, f64::max);
    let row_top = |row: usize| ring.height() + CAPTION + row as f64 * (aside_height + GAP);
    let caption = caption(cycle.supporting.len(), aside.len());
    let bottom = if caption.is_some() {
        row_top(aside.len().div_ceil(ring.columns()))
    } else {
        ring.height()
    };
    let listed = cycle.listed().iter().map(|edge| &edge.arrow).join(", ");
    let count = quantity::counted(cycle.edges.len() as u64, "transaction");
    let mut svg = Svg::sized(ring.width(), bottom, &format!("A cycle of {count}: {listed}"));
    svg.rect("backdrop", Rect { x: 0.0, y: 0.0, width: ring.width(), height: bottom }, None);
    for (at, (card, dependency)) in cards.iter().zip(arrows).enumerate() {
        card.draw(&mut svg, ring.place(at));
        draw_arrow(&mut svg, ring.route(at), dependency);
    }
    if let Some(caption) = caption {
        svg.text("txn-note", (ring.left(0), row_top(0) - GAP), Anchor::Start, &caption);
    }
    for (at, card) in aside.iter().enumerate() {
        let (x, y) = (ring.left(at % ring.columns()), row_top(at / ring.columns()));
        card.draw(&mut svg, Rect { x, y, width: BOX_WIDTH, height: aside_height });
    }
    svg.finish()
}

/// Returns the boxes on the cycle, each with the dependency that leaves it.
fn on_cycle<'a>(cycle: &Cycle<'a>) -> Vec<(Card, &'a Dependency)> {
    let drawn = if cycle.edges.len() > SHOWN { SHOWN - 1 } else { cycle.edges.len() };
    let (drawn, rest) = cycle.edges.split_at(drawn);
    let cards = drawn.iter().map(|edge| (Card::of(&edge.from, "txn"), edge.dependency));
    let folded = rest.last().map(|last| {
        let text = format!("the path from {} to {}", rest[0].from.name, last.from.name);
        let card = Card {
            class: "txn aside",
            name: format!("… {} more transactions", quantity::count(rest.len() as u64)),
            note: String::new(),
            steps: vec![Part { text, is_relevant: false }],
            tooltip: None,
        };
        (card, last.dependency)
    });
    cards.chain(folded).collect()
}

/// Returns the line above the supporting transactions, of which there are `all`.
fn caption(all: usize, drawn: usize) -> Option<String> {
    match all - drawn {
        _ if all == 0 => None,
        0 => Some("Not on the cycle, but evidence for an edge:".to_owned()),
        more => Some(format!("Not on the cycle: {all}, of which {more} not drawn")),
    }
}

impl Card {
    fn of(member: &Member<'_>, class: &'static str) -> Card {
        let steps = |operation| {
            let whole = || vec![Part { text: wording::operation(operation), is_relevant: false }];
            transaction::steps(operation, &member.keys, STEPS).unwrap_or_else(whole)
        };
        Card {
            class,
            name: member.name.clone(),
            note: member.operation.map_or_default(note),
            steps: member.operation.map_or_default(steps),
            tooltip: member.operation.map(super::interval::told),
        }
    }

    fn height(&self) -> f64 {
        HEAD + self.steps.len() as f64 * LINE + 6.0
    }

    fn draw(&self, svg: &mut Svg, place: Rect) {
        svg.rect(self.class, place, self.tooltip.as_deref());
        let (left, right, y) = (place.x + PADDING, place.x + place.width - PADDING, place.y + 21.0);
        svg.text("txn-name", (left, y), Anchor::Start, &self.name);
        svg.text("txn-note", (right, y), Anchor::End, &self.note);
        for (at, step) in self.steps.iter().enumerate() {
            let class = if step.is_relevant { "step relevant" } else { "step" };
            let y = place.y + HEAD + at as f64 * LINE + 12.0;
            svg.text(class, (left, y), Anchor::Start, &shorten(&step.text, LONGEST_STEP));
        }
    }
}

/// Returns process and node of a transaction, and its outcome unless that is `ok`: `process 3 @n1 → info`.
fn note(operation: &Operation) -> String {
    let process = format!("process {}", operation.process);
    let outcome = match transaction::outcome(operation) {
        _ if operation.is_ok() => String::new(),
        outcome => format!(" → {outcome}"),
    };
    let room = LONGEST_NOTE.saturating_sub(process.len() + columns::width(&outcome) + 2).max(3);
    let node = operation.node.as_deref().map(|node| format!(" @{}", shorten(node, room)));
    format!("{process}{}{outcome}", node.unwrap_or_default())
}

fn draw_arrow(svg: &mut Svg, route: Route, dependency: &Dependency) {
    let class = match dependency.kind {
        DependencyKind::WriteWrite | DependencyKind::WriteRead => "data",
        DependencyKind::Process | DependencyKind::RealTime => "order",
        DependencyKind::ReadWrite => "anti",
    };
    let Route { mut points, label: (at, anchor) } = route;
    let last = points.len() - 1;
    let (before, end) = (points[last - 1], points[last]);
    let length = (end.0 - before.0).hypot(end.1 - before.1);
    let (dx, dy) = ((end.0 - before.0) / length, (end.1 - before.1) / length);
    let point =
        |back: f64, side: f64| (end.0 - dx * back - dy * side, end.1 - dy * back + dx * side);
    // The tip stays clear of the box, and the line ends where the head begins, which may be hollow.
    let (base, side) = (ARROWHEAD.0 + 2.0, ARROWHEAD.1);
    points[last] = point(base, 0.0);
    svg.path(&format!("edge {class}"), &polyline(&points));
    let head = polyline(&[point(2.0, 0.0), point(base, side), point(base, -side)]) + "Z";
    svg.path(&format!("arrowhead {class}"), &head);
    let key = dependency.key.as_deref().map(|key| format!(", key {}", shorten(key, LONGEST_KEY)));
    let label = format!("{}{}", dependency.kind.name(), key.unwrap_or_default());
    svg.text(&format!("edge-name {class}"), at, anchor, &label);
}
