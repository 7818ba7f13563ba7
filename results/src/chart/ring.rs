//! Places the boxes of a cycle, and routes the arrows between them so that none cross.
//!
//! ```text
//! Shape::Ring              Shape::Column
//!
//! [0] ──► [1]              ┌► [0]
//!  ▲       ▼               │   ▼
//! [4]     [2]              │  [1]
//!  ▲       ▼               │   ▼
//!  └───── [3]              │  [2]
//!                          └───┘
//! ```
//!
//! Both shapes grow downwards only, so text keeps its size however long the cycle is.

use super::svg::{Anchor, Rect};

/// Width of every box.
pub(super) const BOX_WIDTH: f64 = 288.0;
/// Space between the columns of a ring, for an arrow with its label.
const ACROSS: f64 = 196.0;
/// Space between two rows, for an arrow.
const DOWN: f64 = 48.0;
/// Space left of a column, for the arrow that closes the cycle.
const LANE: f64 = 28.0;
/// Distance of vertical arrows from the left edge of a box. The longest label still ends before its right edge.
const INDENT: f64 = 96.0;
/// Space around the picture, for the width of its strokes.
const MARGIN: f64 = 4.0;

/// How the boxes of a cycle are arranged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Shape {
    /// Clockwise in two columns.
    Ring,
    /// From top to bottom in one column, which fits a phone.
    Column,
}

/// The places of the boxes of one cycle.
pub(super) struct Ring {
    shape: Shape,
    boxes: usize,
    /// The height that each box needs.
    heights: Vec<f64>,
}

/// The route of an arrow.
pub(super) struct Route {
    /// Tail, corners and tip. Every segment is horizontal or vertical.
    pub(super) points: Vec<(f64, f64)>,
    /// Where the label goes.
    pub(super) label: ((f64, f64), Anchor),
}

impl Ring {
    /// Arranges boxes that need these `heights`. Those of a row get the same height. *Requires* at least one.
    pub(super) fn new(shape: Shape, heights: Vec<f64>) -> Ring {
        let boxes = heights.len();
        assert!(boxes > 0, "a cycle must have a transaction");
        Ring { shape: if boxes == 1 { Shape::Column } else { shape }, boxes, heights }
    }

    /// Returns the number of columns.
    pub(super) fn columns(&self) -> usize {
        match self.shape {
            Shape::Ring => 2,
            Shape::Column => 1,
        }
    }

    /// Returns the left edge of the boxes in `column`.
    pub(super) fn left(&self, column: usize) -> f64 {
        match self.shape {
            Shape::Ring => MARGIN + column as f64 * (BOX_WIDTH + ACROSS),
            Shape::Column => LANE,
        }
    }

    /// Returns the width of the picture.
    pub(super) fn width(&self) -> f64 {
        self.left(self.columns() - 1) + BOX_WIDTH + MARGIN
    }

    /// Returns the height of boxes and arrows.
    pub(super) fn height(&self) -> f64 {
        let closing = if self.shape == Shape::Column { DOWN } else { 0.0 };
        self.top(self.rows()) - DOWN + closing + MARGIN
    }

    /// Returns the place of box `at`.
    pub(super) fn place(&self, at: usize) -> Rect {
        let (column, row) = self.cell(at);
        Rect {
            x: self.left(column),
            y: self.top(row),
            width: BOX_WIDTH,
            height: self.row_height(row),
        }
    }

    /// Returns the route from box `at` to the next one, or from the last one to the first.
    pub(super) fn route(&self, at: usize) -> Route {
        let next = (at + 1) % self.boxes;
        let ((column, row), (next_column, next_row)) = (self.cell(at), self.cell(next));
        let (from, to) = (self.place(at), self.place(next));
        let x = to.x + INDENT;
        let beside = |gap_top: f64| ((x + 12.0, gap_top + DOWN / 2.0 + 4.0), Anchor::Start);
        let between = |y: f64| ((self.left(1) - ACROSS / 2.0, y), Anchor::Middle);
        let (below, middle) = (from.y + from.height, from.y + from.height / 2.0);
        // The two arrows between the only two boxes must not cover each other.
        let apart = if self.boxes == 2 { 10.0 } else { 0.0 };
        let (points, label) = if self.shape == Shape::Column && next == 0 {
            let (y, entry) = (below + DOWN - 8.0, to.y + to.height / 2.0);
            (vec![(x, below), (x, y), (MARGIN, y), (MARGIN, entry), (to.x, entry)], beside(below))
        } else if column == next_column && row < next_row {
            (vec![(x, below), (x, to.y)], beside(below))
        } else if column == next_column {
            (vec![(x, from.y), (x, to.y + to.height)], beside(to.y + to.height))
        } else if column < next_column {
            let y = middle - apart;
            (vec![(from.x + BOX_WIDTH, y), (to.x, y)], between(y - 9.0))
        } else if row == next_row {
            let y = middle + apart;
            (vec![(from.x, y), (to.x + BOX_WIDTH, y)], between(y + 19.0))
        } else {
            (vec![(from.x, middle), (x, middle), (x, to.y + to.height)], between(middle + 19.0))
        };
        Route { points, label }
    }

    fn rows(&self) -> usize {
        self.boxes.div_ceil(self.columns())
    }

    fn top(&self, row: usize) -> f64 {
        (0..row).fold(MARGIN, |top, above| top + self.row_height(above) + DOWN)
    }

    fn row_height(&self, row: usize) -> f64 {
        let in_row = (0..self.boxes).filter(|at| self.cell(*at).1 == row);
        in_row.map(|at| self.heights[at]).fold(0.0, f64::max)
    }

    /// Returns column and row of box `at`.
    fn cell(&self, at: usize) -> (usize, usize) {
        match self.shape {
            Shape::Column => (0, at),
            Shape::Ring if (1..=self.rows()).contains(&at) => (1, at - 1),
            Shape::Ring => (0, (self.boxes - at) % self.boxes),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Whether `point` is in `rect` after that has grown by `by` on each side.
    fn is_within(rect: Rect, by: f64, (x, y): (f64, f64)) -> bool {
        (rect.x - by..=rect.x + rect.width + by).contains(&x)
            && (rect.y - by..=rect.y + rect.height + by).contains(&y)
    }

    #[test]
    fn every_arrow_joins_its_two_boxes_and_crosses_none() {
        for (shape, boxes) in itertools::iproduct!([Shape::Ring, Shape::Column], 1..=24) {
            let ring = Ring::new(shape, [56.0, 160.0, 74.0].repeat(8)[..boxes].to_vec());
            let picture = Rect { x: 0.0, y: 0.0, width: ring.width(), height: ring.height() };
            let places: Vec<Rect> = (0..boxes).map(|it| ring.place(it)).collect();
            for at in 0..boxes {
                let (points, case) = (ring.route(at).points, format!("{shape:?}, {at} of {boxes}"));
                assert!(is_within(ring.place(at), 0.1, points[0]), "{case}");
                let tip = points[points.len() - 1];
                assert!(is_within(ring.place((at + 1) % boxes), 0.1, tip), "{case}");
                for (two, step) in itertools::iproduct!(points.windows(2), 0..=100) {
                    let along = |from: f64, to: f64| from + (to - from) * f64::from(step) / 100.0;
                    let point = (along(two[0].0, two[1].0), along(two[0].1, two[1].1));
                    assert!(is_within(picture, 0.0, point), "{case}");
                    assert!(places.iter().all(|it| !is_within(*it, -0.1, point)), "{case}");
                }
            }
        }
    }
}
