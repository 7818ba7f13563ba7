//! The diagram of a witness: a lane for each process, with a bar for each operation from its invocation to its
//! completion.
//!
//! Distances between events are logarithmic, because a witness can have two operations of a millisecond with ten
//! seconds between them, and only their order matters. Order and overlap are exact, and the axis shows the time of each
//! event. The bar of an operation that may still take effect extends to the right edge.

use checker::{Function, Operation, Outcome};

use super::frame::Run;
use super::svg::{Anchor, Rect, Svg};
use super::{LEFT, WIDTH};
use crate::counterexample::witness::{Layout, Row};
use crate::faults::windows::in_force;
use crate::text::columns;
use crate::text::quantity;
use crate::text::transaction;
use crate::text::wording;

const RIGHT_EDGE: f64 = WIDTH - 16.0;
const TOP: f64 = 26.0;
const ROW: f64 = 40.0;
const BAR: f64 = 14.0;
const BELOW: f64 = 34.0;
const LETTER: f64 = 7.9;
const LONGEST_LABEL: usize = 44;

/// A monotonic map from times to horizontal coordinates. It is linear between neighbouring events of the witness.
struct TimeScale {
    /// Time and coordinate of each event, both ascending.
    knots: Vec<(u64, f64)>,
}

/// Draws the operations of a witness, with the faults that were in force at that time in the background.
pub(crate) fn interval_diagram(layout: &Layout<'_>, run: Run<'_>) -> String {
    let warp = TimeScale::of(layout);
    let lanes = Lanes::of(layout, &warp);
    let height = lanes.rows as f64 * ROW;
    let mut svg =
        Svg::new(TOP + height + BELOW, "The operations of the counterexample in real time");
    draw_faults(&mut svg, &warp, run, height);
    for (process, first, count) in &lanes.of_process {
        let top = TOP + *first as f64 * ROW;
        svg.line("grid", (8.0, top), (RIGHT_EDGE, top));
        let middle = top + *count as f64 * ROW / 2.0;
        svg.text("lane", (LEFT - 14.0, middle + 4.5), Anchor::End, &format!("p{process}"));
    }
    for (row, at) in layout.rows.iter().zip(&lanes.of_row) {
        draw_operation(&mut svg, &warp, row, TOP + *at as f64 * ROW);
    }
    draw_axis(&mut svg, &warp, layout, TOP + height);
    svg.finish()
}

impl TimeScale {
    fn of(layout: &Layout<'_>) -> TimeScale {
        let mut moments: Vec<u64> = Vec::new();
        for row in &layout.rows {
            moments.push(row.operation.began);
            moments.extend(row.to.and(row.operation.ended));
        }
        moments.sort_unstable();
        moments.dedup();
        let gaps = moments.windows(2).map(|pair| ((pair[1] - pair[0]) as f64 / 1e6).ln_1p() + 1.6);
        let mut reached = vec![0.0];
        for gap in gaps {
            reached.push(reached[reached.len() - 1] + gap);
        }
        // The last bar needs space for its label, and more if it extends to the right edge.
        let open = layout.rows.iter().any(|row| row.to.is_none());
        let room = if open { 1.6 } else { 0.9 };
        let whole = (reached[reached.len() - 1] + room).max(4.0);
        let place = |along: f64| LEFT + along / whole * (RIGHT_EDGE - LEFT);
        TimeScale { knots: moments.into_iter().zip(reached.into_iter().map(place)).collect() }
    }

    /// Returns the coordinate of `moment`. Times outside of the witness are drawn at its edges.
    fn at(&self, moment: u64) -> f64 {
        match self.knots.binary_search_by_key(&moment, |knot| knot.0) {
            Ok(exact) => self.knots[exact].1,
            Err(0) => LEFT - 8.0,
            Err(after) if after == self.knots.len() => RIGHT_EDGE,
            Err(after) => {
                let ((m0, x0), (m1, x1)) = (self.knots[after - 1], self.knots[after]);
                x0 + (x1 - x0) * (moment - m0) as f64 / (m1 - m0) as f64
            }
        }
    }
}

/// The row of each operation. Operations of a process are in adjacent rows, and share a row unless their bars or labels
/// would touch.
struct Lanes {
    /// For each process: its number, its first row, and the number of its rows.
    of_process: Vec<(u32, usize, usize)>,
    /// Row of each operation, in the order of the layout.
    of_row: Vec<usize>,
    rows: usize,
}

impl Lanes {
    fn of(layout: &Layout<'_>, warp: &TimeScale) -> Lanes {
        let mut processes: Vec<u32> = Vec::new();
        for row in &layout.rows {
            if !processes.contains(&row.operation.process) {
                processes.push(row.operation.process);
            }
        }
        let mut lanes =
            Lanes { of_process: Vec::new(), of_row: vec![0; layout.rows.len()], rows: 0 };
        for process in processes {
            let mut taken: Vec<f64> = Vec::new();
            for (at, row) in layout.rows.iter().enumerate() {
                if row.operation.process != process {
                    continue;
                }
                let (left, right) = extent(row, warp);
                let free = taken.iter().position(|until| *until < left).unwrap_or(taken.len());
                if free == taken.len() {
                    taken.push(right);
                }
                taken[free] = right;
                lanes.of_row[at] = lanes.rows + free;
            }
            lanes.of_process.push((process, lanes.rows, taken.len()));
            lanes.rows += taken.len();
        }
        lanes
    }
}

/// Returns the left and right edge of an operation, including its label.
fn extent(row: &Row<'_>, warp: &TimeScale) -> (f64, f64) {
    let (left, right) = bar(row, warp);
    let label = columns::width(&label(row)) as f64 * LETTER;
    (left.min(RIGHT_EDGE - label), right.max(left + label) + 6.0)
}

fn bar(row: &Row<'_>, warp: &TimeScale) -> (f64, f64) {
    let left = warp.at(row.operation.began);
    let right = row.to.and(row.operation.ended).map_or(RIGHT_EDGE, |ended| warp.at(ended));
    (left, right.max(left + 3.0))
}

/// Returns the label of an operation, such as `W1 write 42 → ok @n1`. Long ones are shortened.
fn label(row: &Row<'_>) -> String {
    let mut words = wording::operation(row.operation);
    if words.chars().count() > LONGEST_LABEL {
        words = words.chars().take(LONGEST_LABEL - 1).chain(['…']).collect();
    }
    let node = row.operation.node.as_deref().map_or_default(|node| format!(" @{node}"));
    format!("{} {words}{node}", row.name).trim_start().to_owned()
}

fn draw_operation(svg: &mut Svg, warp: &TimeScale, row: &Row<'_>, top: f64) {
    let (left, right) = bar(row, warp);
    let words = label(row);
    let width = columns::width(&words) as f64 * LETTER;
    let (x, anchor) =
        if left + width > RIGHT_EDGE { (RIGHT_EDGE, Anchor::End) } else { (left, Anchor::Start) };
    let operation = row.operation;
    let how = match operation.outcome {
        Outcome::Ok(_) => "did",
        Outcome::Fail => "never",
        Outcome::Info => "may",
    };
    let class = format!("op {how} {}", function_class(operation));
    let place = Rect { x: left, y: top + 20.0, width: right - left, height: BAR };
    svg.rect(&class, place, Some(&told(operation)));
    svg.text("op-name", (x, top + 15.0), anchor, &words);
    // On a phone the whole picture is shown, with names that the table below explains.
    svg.text("op-short", (x, top + 15.0), anchor, row.name);
}

/// Returns the tooltip of an operation.
pub(super) fn told(operation: &Operation) -> String {
    let mut lines = vec![wording::operation(operation)];
    lines.extend(operation.error.clone());
    lines.push(match &operation.node {
        Some(node) => format!("process {}, {node}", operation.process),
        None => format!("process {}", operation.process),
    });
    let ended = operation.ended.map_or_else(|| "no end".to_owned(), quantity::seconds);
    lines.push(format!("{} – {ended} s", quantity::seconds(operation.began)));
    lines.join("\n")
}

/// Returns the CSS class for the colour of an operation: `read` if it only reads, or `write` for all others.
fn function_class(operation: &Operation) -> &'static str {
    let is_read = operation.f == Function::ReadReplica || transaction::is_read_only(operation);
    if is_read { "read" } else { "write" }
}

fn draw_faults(svg: &mut Svg, warp: &TimeScale, run: Run<'_>, height: f64) {
    let (Some(first), Some(last)) = (warp.knots.first(), warp.knots.last()) else { return };
    let mut taken = 0.0;
    for fault in run.faults {
        let Some((begin, end)) = in_force(fault, run.last) else { continue };
        if end <= first.0 || begin >= last.0 {
            continue;
        }
        let (left, right) = (warp.at(begin), warp.at(end));
        let tooltip = format!("fault {}, {}: {}", fault.name(), fault.kind, fault.description);
        let band = Rect { x: left, y: TOP - 4.0, width: right - left, height: height + 4.0 };
        svg.rect("band", band, Some(&tooltip));
        let words = wording::fault_title(fault);
        let right = left + 4.0 + columns::width(&words) as f64 * LETTER;
        if left >= taken && right <= WIDTH {
            svg.text("band-number", (left + 4.0, TOP - 10.0), Anchor::Start, &words);
            taken = right + 8.0;
        }
    }
}

/// Draws a tick for each event. Where there is space, it is labelled with the time since the first event, or with the
/// line of the event if the history has no times.
fn draw_axis(svg: &mut Svg, warp: &TimeScale, layout: &Layout<'_>, y: f64) {
    let origin = layout.origin();
    svg.line("axis", (LEFT, y), (RIGHT_EDGE, y));
    let (mut taken, mut last) = (0.0, String::new());
    for (moment, x) in &warp.knots {
        svg.line("axis", (*x, y), (*x, y + 4.0));
        let words = match moment - origin {
            _ if layout.is_untimed() => format!("line {moment}"),
            0 => format!("{} ms", quantity::milliseconds(origin)),
            since => format!("+{}", quantity::microseconds(since.div_ceil(1000))),
        };
        let half = columns::width(&words) as f64 * LETTER / 2.0;
        let x = x.max(LEFT + half - 16.0);
        // Two ticks with the same text would suggest that the events are simultaneous.
        if x - half >= taken && x + half <= WIDTH && words != last {
            svg.text("tick", (x, y + 18.0), Anchor::Middle, &words);
            (taken, last) = (x + half + 4.0, words);
        }
    }
}
