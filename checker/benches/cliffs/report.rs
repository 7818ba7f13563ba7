//! Ranks the cells of the benchmark: wrong verdicts, undecided cells, growth, and then the cost
//! against the best neighbour.

use checker::Verdict;
use serde::{Deserialize, Serialize};

use crate::shape::Shape;

/// The most that ten times the operations may multiply the CPU time and the memory by.
const GROWTH_LIMITS: (f64, f64) = (15.0, 12.0);

/// Smaller CPU times and amounts of memory are too noisy to divide by.
const FLOORS: (f64, f64) = (0.005, 1.0);

/// The result and the cost of one check or command.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Cost {
    pub(crate) verdict: Verdict,
    /// Why the verdict is unknown.
    pub(crate) reason: String,
    pub(crate) seconds: f64,
    pub(crate) megabytes: f64,
}

/// One job at both sizes.
pub(crate) struct Cell {
    /// The model and the check, or the command.
    pub(crate) job: String,
    /// The shape of the history. A command has none.
    pub(crate) shape: Option<Shape>,
    pub(crate) small: Cost,
    /// Absent if the small history already took seconds.
    pub(crate) large: Option<Cost>,
}

impl Cell {
    fn has(&self, verdict: Verdict) -> bool {
        self.small.verdict == verdict || self.large.as_ref().is_some_and(|it| it.verdict == verdict)
    }

    fn is_wrong(&self) -> bool {
        self.has(Verdict::Invalid) && self.shape.is_some_and(|shape| !shape.is_faulty())
    }

    /// Returns the factors by which the CPU time and the memory grow.
    fn growth(&self) -> (f64, f64) {
        let Some(large) = &self.large else { return (f64::INFINITY, f64::INFINITY) };
        let small = &self.small;
        (
            large.seconds / small.seconds.max(FLOORS.0),
            large.megabytes / small.megabytes.max(FLOORS.1),
        )
    }

    /// Returns by which factor the growth exceeds its limits, or 1.
    fn excess_growth(&self) -> f64 {
        let (time, memory) = self.growth();
        (time / GROWTH_LIMITS.0).max(memory / GROWTH_LIMITS.1).max(1.0)
    }

    fn largest(&self) -> &Cost {
        self.large.as_ref().unwrap_or(&self.small)
    }

    /// Returns the CPU time as a multiple of that of the cheapest cell with the most similar shape.
    fn relative_cost(&self, cells: &[Cell]) -> f64 {
        let neighbours = cells
            .iter()
            .filter(|it| it.job == self.job)
            .filter_map(|it| Some((it.shape?.distance(self.shape?), it.large.as_ref()?.seconds)));
        let best = neighbours.filter(|it| it.0 > 0).min_by(|a, b| a.partial_cmp(b).unwrap());
        best.map_or(1.0, |(_, seconds)| self.largest().seconds / seconds.max(FLOORS.0))
    }
}

/// Prints the `count` worst cells, and totals.
pub(crate) fn print(cells: &[Cell], count: usize) {
    let rank = |it: &Cell| {
        (it.is_wrong(), it.has(Verdict::Unknown), it.excess_growth(), it.relative_cost(cells))
    };
    let mut ranked: Vec<_> = cells.iter().map(|cell| (rank(cell), cell)).collect();
    ranked.sort_by(|a, b| b.0.partial_cmp(&a.0).unwrap());
    println!("verdicts         CPU, s      MB  growth: CPU, memory  neighbour  cell");
    for ((is_wrong, _, _, relative_cost), cell) in ranked.into_iter().take(count) {
        let Cost { seconds, megabytes, .. } = cell.largest();
        let large = cell.large.as_ref().map_or("-".to_owned(), |it| it.verdict.to_string());
        let verdicts = format!("{}/{large}", cell.small.verdict);
        let ((time, memory), shape) =
            (cell.growth(), cell.shape.map_or_default(|it| it.to_string()));
        let costs = [&cell.small, cell.largest()];
        let unknown = costs.into_iter().find(|it| it.verdict == Verdict::Unknown);
        let remark = if is_wrong { "WRONG VERDICT" } else { unknown.map_or("", |it| &it.reason) };
        println!(
            "{verdicts:<15} {seconds:>7.3} {megabytes:>7.1} {time:>12.1} {memory:>7.1} \
             {relative_cost:>10.1}  {} {shape}  {remark:.100}",
            cell.job
        );
    }
    let total = |test: fn(&Cell) -> bool| cells.iter().filter(|it| test(it)).count();
    println!(
        "{} cells: {} wrong, {} unknown, {} others grow too fast",
        cells.len(),
        total(Cell::is_wrong),
        total(|it| it.has(Verdict::Unknown)),
        total(|it| !it.has(Verdict::Unknown) && it.excess_growth() > 1.0)
    );
}
