//! Looks for cliffs: histories that are one step from an ordinary one, and are undecided or cost
//! far more. Prints the worst cells first.
//!
//! `cargo bench -p checker --bench cliffs -- [WORD…] [OPTION=VALUE…]`
//!
//! A cell is a [model](models), a check and a [shape](shape), at two sizes a factor of ten apart.
//! By default each check gets the plainest shape, all shapes that differ from it on one axis, and
//! some random ones. Words select the cells that have all of them, among all shapes, as in
//! `register causal timeouts=20`.
//!
//! | option | default | meaning |
//! |---|---|---|
//! | `seed` | 1 | selects the histories and the random shapes |
//! | `operations` | 2000 | the smaller size |
//! | `random` | 6 | the number of random shapes for each check, or `all` for every shape |
//! | `show` | 40 | the number of cells to print |
//! | `schism` | | a program whose `run`, `report`, `logs`, `merge`, `shrink` and planning are measured too |
//! | `keep` | | a directory in which to keep the histories |
//!
//! `check CHECK FILE` checks any file, where CHECK is `inferred`, properties, or `model:NAME`.

#![expect(clippy::print_stdout, reason = "a benchmark prints what it measured")]
#![expect(clippy::unwrap_used, reason = "a benchmark stops at the first error")]

mod check;
mod commands;
mod history;
mod models;
#[expect(dead_code, reason = "other benchmarks use the rest")]
#[path = "../process.rs"]
mod process;
mod report;
mod shape;
#[expect(dead_code, reason = "other benchmarks use the rest")]
#[path = "../simulator.rs"]
mod simulator;

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{BufWriter, Write};
use std::path::Path;

use rand::SeedableRng;
use rand::rngs::ChaCha8Rng;

use self::models::{MODELS, Model};
use self::report::{Cell, Cost};
use self::shape::Shape;

const OPTIONS: [&str; 6] = ["schism", "seed", "operations", "random", "show", "keep"];

/// The larger history is left out if the smaller took longer than this.
const SMALL_SECONDS_MAX: f64 = 1.0;

#[derive(Default)]
struct Arguments {
    options: BTreeMap<String, String>,
    words: Vec<String>,
}

fn main() {
    let given: Vec<String> = std::env::args().skip(1).filter(|it| it != "--bench").collect();
    if let [word, check, file] = &given[..]
        && word == check::CHECK
    {
        return check::run(check, Path::new(file));
    }
    let mut arguments = Arguments::default();
    for word in given {
        match word.split_once('=').filter(|(name, _)| OPTIONS.contains(name)) {
            Some((name, value)) => drop(arguments.options.insert(name.into(), value.into())),
            None => arguments.words.push(word),
        }
    }
    let rng = &mut ChaCha8Rng::seed_from_u64(arguments.number("seed", 1));
    let mut cells = Vec::new();
    for (model, name, checks) in MODELS {
        for check in checks.split_whitespace() {
            let job = format!("{name} {check}");
            let shapes = arguments.shapes(rng).into_iter().filter(|shape| {
                let may_repeat = model.may_repeat_values() && !check.contains("at-most-once");
                (may_repeat || shape.has_unique_values())
                    && arguments.selects(&format!("{job} {shape}"))
            });
            cells.extend(shapes.map(|shape| arguments.measure(model, check, &job, shape)));
        }
    }
    if let Some(program) = arguments.options.get("schism") {
        cells.extend(commands::measure(Path::new(program)));
    }
    report::print(&cells, arguments.number("show", 40) as usize);
}

impl Arguments {
    fn number(&self, name: &str, default: u64) -> u64 {
        self.options.get(name).map_or(default, |text| text.parse().unwrap())
    }

    fn selects(&self, cell: &str) -> bool {
        self.words.iter().all(|word| cell.split(' ').any(|it| it == word))
    }

    fn shapes(&self, rng: &mut ChaCha8Rng) -> BTreeSet<Shape> {
        let names_axis = self.words.iter().any(|word| word.contains('='));
        if names_axis || self.options.get("random").is_some_and(|it| it == "all") {
            return Shape::all().into_iter().collect();
        }
        let near = Shape::all().into_iter().filter(|it| it.distance(Shape::default()) <= 1);
        near.chain((0..self.number("random", 6)).map(|_| Shape::random(rng))).collect()
    }

    fn measure(&self, model: Model, check: &str, job: &str, shape: Shape) -> Cell {
        let cost = |operations: u64| -> Cost {
            let seed = self.number("seed", 1);
            let file = process::Removed::new();
            let mut out = BufWriter::new(File::create(&file.0).unwrap());
            for event in history::generate(model, shape, check, operations.cast_signed(), seed) {
                serde_json::to_writer(&mut out, &event).unwrap();
                writeln!(out).unwrap();
            }
            out.flush().unwrap();
            if let Some(directory) = self.options.get("keep") {
                let name = format!("{job} {shape} {operations}.jsonl").replace(' ', "_");
                std::fs::copy(&file.0, Path::new(directory).join(name)).unwrap();
            }
            check::measure(check, &file.0)
        };
        let operations = self.number("operations", 2_000);
        let small = cost(operations);
        let large = (small.seconds < SMALL_SECONDS_MAX).then(|| cost(10 * operations));
        Cell { job: job.to_owned(), shape: Some(shape), small, large }
    }
}
