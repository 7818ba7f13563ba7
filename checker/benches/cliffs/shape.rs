//! The axes along which the benchmark varies a history.

use std::fmt;

use rand::RngExt;
use rand::rngs::ChaCha8Rng;

const AXES: [&[&str]; 5] = [
    &["clients=5", "clients=50", "clients=500"],
    &["timeouts=0", "timeouts=2", "timeouts=20", "timeouts=bursts"],
    &["values=unique", "values=some-repeat", "values=five"],
    &["keys=one", "keys=many"],
    &["system=correct", "system=faulty"],
];

/// One choice on each axis. The default has the first of each.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Shape([usize; 5]);

impl Shape {
    pub(crate) fn all() -> Vec<Shape> {
        let extend = |shapes: Vec<Shape>, axis: usize| {
            let choices =
                move |shape: Shape| (0..AXES[axis].len()).map(move |n| shape.with(axis, n));
            shapes.into_iter().flat_map(choices).collect()
        };
        (0..AXES.len()).fold(vec![Shape::default()], extend)
    }

    pub(crate) fn random(rng: &mut ChaCha8Rng) -> Shape {
        Shape(AXES.map(|choices| rng.random_range(0..choices.len())))
    }

    fn with(mut self, axis: usize, choice: usize) -> Shape {
        self.0[axis] = choice;
        self
    }

    /// Returns on how many axes the two shapes differ.
    pub(crate) fn distance(self, other: Shape) -> usize {
        self.0.iter().zip(other.0).filter(|(own, other)| *own != other).count()
    }

    pub(crate) fn clients(self) -> usize {
        [5, 50, 500][self.0[0]]
    }

    /// Returns the share of operations that time out outside of bursts.
    pub(crate) fn timeouts(self) -> f64 {
        [0.0, 0.02, 0.2, 0.0][self.0[1]]
    }

    pub(crate) fn has_bursts(self) -> bool {
        self.0[1] == 3
    }

    pub(crate) fn has_unique_values(self) -> bool {
        self.0[2] == 0
    }

    /// Returns the value to write in place of the unique `id`.
    pub(crate) fn value(self, id: i64, rng: &mut ChaCha8Rng) -> i64 {
        match self.0[2] {
            1 if rng.random_ratio(1, 100) => rng.random_range((id - 200).max(1)..=id),
            2 => rng.random_range(1..=5),
            _ => id,
        }
    }

    pub(crate) fn keys(self) -> usize {
        [1, 20][self.0[3]]
    }

    pub(crate) fn is_faulty(self) -> bool {
        self.0[4] == 1
    }
}

impl fmt::Display for Shape {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let choices: Vec<&str> = AXES.iter().zip(self.0).map(|(axis, n)| axis[n]).collect();
        f.write_str(&choices.join(" "))
    }
}
