//! The third part of the benchmark: how much throughput it costs to record coverage marks.
//!
//! ```text
//! each round: start two clusters ── fill ── without, with, with, without, … ── answers of each
//! ```
//!
//! The difference is far smaller than the drift of a shared machine from one second to the next. So both clusters
//! run during the whole round, and get the load in short turns. Each round has new processes, because one process
//! can be a little faster than another of the same program. The sides start first in turn, so use an even number of
//! rounds. Most marks of a healthy cluster are hit when operations meet on a key, so few keys are the worst case.
//!
//! *Limitations*: both sides run the same program, so both pay for the test whether marks are recorded. What a cluster
//! does in the background can fall into a turn of the other.

use std::fmt::Write as _;
use std::io::{self, Write as _};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use harness::Ratio;
use harness::plan::seed::Seed;
use store::Policy;

use super::answer::{self, Ledger};
use super::arguments::Arguments;
use super::cell::Cell;
use super::cluster::{Cluster, Size};
use super::drive::{Pace, fill, load};
use super::durability::Durability;
use super::ground::Ground;
use super::ours::{self, Program};
use super::system::System;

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
    cluster: Cluster,
    ledger: Arc<Ledger>,
    ground: Ground,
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
            let Ratio { value, low, high } = Ratio::of_pairs(&without, &with, CONFIDENCE)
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
        sides.push(Side::start(arguments, policy, durability, cell, side == WITH).await?);
    }
    // From the order of their starts to the order of their indexes.
    sides.rotate_left(first);
    let pace = Pace { warm_up: WARM_UP, length: TURN, keys: arguments.keys() };
    let pairs = arguments.length().div_duration_f64(TURN).ceil() as usize;
    let mut answers = [0; 2];
    for pair in 0..pairs {
        let leader = (first + pair) % 2;
        for side in [leader, 1 - leader] {
            let Side { cluster, ledger, .. } = &sides[side];
            let (answered, _) = load(cluster, cell, pace, ledger, Seed(pair as u64)).await?;
            answers[side] += answered.len();
        }
    }
    ensure!(!answers.contains(&0), "nothing was answered in {:?}", arguments.length());
    Ok(Round { answers, hits: ours::hits(&sides[WITH].ground)? })
}

impl Side {
    async fn start(
        arguments: &Arguments,
        policy: Policy,
        durability: Durability,
        cell: Cell,
        records_marks: bool,
    ) -> Result<Side> {
        let ground = Ground::new(&arguments.dir)?;
        let program = Program { path: arguments.program(System::OursRegister), records_marks };
        let mut cluster = ours::start(program, policy, Size::Three, durability, &ground).await?;
        if !arguments.spread {
            cluster.gather();
        }
        let ledger = Arc::new(Ledger::new(cell.clients, arguments.value_bytes));
        fill(&cluster, &ledger, arguments.keys(), answer::key).await?;
        Ok(Side { cluster, ledger, ground })
    }
}
