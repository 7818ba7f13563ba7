//! The third part of the benchmark: how much throughput it costs to record coverage marks.
//!
//! ```text
//! each round: start two clusters ── fill ── without, with, with, without, … ── answers of each
//! ```
//!
//! The difference is far smaller than the drift of a shared machine from one second to the next. So both clusters
//! run during the whole round, and get the load in short turns of `schism bench`.
//!
//! Each round has new processes, because one process can be a little faster than another of the same program.
//! The sides start first in turn, so use an even number of rounds. Most marks of a healthy cluster are hit when
//! operations meet on a key, so few keys are the worst case.
//!
//! *Limitations*: both sides run the same program, so both pay for the test whether marks are recorded. What a cluster
//! does in the background can fall into a turn of the other.

use std::fmt::Write as _;
use std::io::{self, Write as _};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use bench::compare::Ratio;
use store::Policy;
use store::mark::{Mark, hits_in};

use super::arguments::Arguments;
use super::cell::Cell;
use super::durability::Durability;
use super::system::System;
use crate::commands::SCHISM;
use crate::commands::local_cluster::LocalCluster;
use crate::commands::process::{Process, command};

const MARKS_VARIABLE: &str = "SCHISM_MARKS";
const MARKS_FILE: &str = "marks";
const TURN: Duration = Duration::from_millis(40);
const WARM_UP: Duration = Duration::from_millis(5);
const CONFIDENCE: f64 = 0.95;
/// The indexes of the two sides.
const WITHOUT: usize = 0;
const WITH: usize = 1;

/// The result of a round.
struct Round {
    /// The answers of each side, in equal time.
    answers: [u64; 2],
    /// The hits that the side with marks has recorded.
    hits: u64,
}

/// A filled cluster of a round.
struct Side {
    _nodes: Process,
    cluster: LocalCluster,
}

/// Measures every load on every policy of our store, and returns the table.
pub(crate) async fn run(arguments: &Arguments, systems: &[System]) -> Result<String> {
    let mut report = format!(
        "## Recording coverage marks\n\nThree nodes, {} keys, {} rounds of {} s for each side, in turns of {TURN:?}.\n\n\
         | load | system | sync | with : without | 95 % interval | hits an operation, at least |\n\
         |---|---|---|---:|---:|---:|\n",
        arguments.keys(),
        arguments.rounds(),
        arguments.length().as_secs_f64(),
    );
    let ours = systems.iter().filter(|system| system.is_ours());
    for (system, policy) in ours.filter_map(|system| Some((system, system.policy()?))) {
        for (durability, cell) in itertools::iproduct!(arguments.durabilities(), arguments.cells())
        {
            let (mut without, mut with, mut hits) = (Vec::new(), Vec::new(), 0.0);
            for number in 0..arguments.rounds() {
                let round = round(arguments, policy, durability, cell, number % 2).await?;
                let answers = round.answers;
                writeln!(io::stderr(), "sync {durability}, {system}, {cell}: {answers:?} answers")?;
                without.push(answers[WITHOUT] as f64);
                with.push(answers[WITH] as f64);
                hits += round.hits as f64;
            }
            let Ratio { value, low, high } = Ratio::from_paired(&without, &with, CONFIDENCE)
                .context("the cost of marks needs at least three rounds")?;
            // Hits of the warm-up are counted, and its answers are not.
            let hits = hits / with.iter().sum::<f64>() * TURN.div_duration_f64(TURN + WARM_UP);
            let ratio = format!("{value:.3} | {low:.3} to {high:.3} | {hits:.2}");
            writeln!(report, "| {cell} | {system} | {durability} | {ratio} |")?;
        }
    }
    Ok(report)
}

/// Measures one round. Side `first` starts first, and has the first turn.
async fn round(
    arguments: &Arguments,
    policy: Policy,
    durability: Durability,
    cell: Cell,
    first: usize,
) -> Result<Round> {
    let mut sides = Vec::new();
    for side in [first, 1 - first] {
        sides.push(Side::start(arguments, policy, durability, side == WITH).await?);
    }
    // From the order of their starts to the order of their indexes.
    sides.rotate_left(first);
    let load =
        format!("--skip-load {} {}", arguments.record_options(), cell.options(WARM_UP, TURN));
    let pairs = arguments.length().div_duration_f64(TURN).ceil() as usize;
    let mut answers = [0; 2];
    for pair in 0..pairs {
        let leader = (first + pair) % 2;
        for side in [leader, 1 - leader] {
            let run = sides[side].cluster.bench(&format!("{load} --seed {pair}"))?;
            answers[side] += run.finish().await?.latencies.len();
        }
    }
    ensure!(!answers.contains(&0), "nothing was answered in {:?}", arguments.length());
    Ok(Round { answers, hits: sides[WITH].hits()? })
}

impl Side {
    async fn start(
        arguments: &Arguments,
        policy: Policy,
        durability: Durability,
        records_marks: bool,
    ) -> Result<Side> {
        let cluster = LocalCluster::new(&arguments.dir, policy, durability.ours())?;
        let mut schism = command(SCHISM);
        schism.env_remove(MARKS_VARIABLE);
        if records_marks {
            schism.env(MARKS_VARIABLE, cluster.path().join(MARKS_FILE));
        }
        let side = Side { _nodes: cluster.start(&mut schism).await?, cluster };
        side.cluster.load(&arguments.record_options()).await?;
        Ok(side)
    }

    /// Returns the hits that the nodes have recorded so far, which is more than half of all.
    fn hits(&self) -> Result<u64> {
        let text = std::fs::read_to_string(self.cluster.path().join(MARKS_FILE));
        let text = text.context("failed to read the marks of the nodes")?;
        Ok(Mark::ALL.iter().map(|mark| hits_in(&text, *mark)).sum())
    }
}
