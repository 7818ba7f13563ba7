//! The third part of the benchmark: how much throughput it costs to record coverage marks.
//!
//! ```text
//! each round: start two clusters ── fill ── without, with, with, without, … ── one rate each
//! ```
//!
//! The difference is far smaller than the drift of a shared machine from one second to the next. So both clusters
//! run during the whole round, and get the load in short turns. Each round has new processes, because one process
//! can be a little faster than another of the same program.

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
const CONFIDENCE: f64 = 0.95;

/// A filled cluster of a round.
struct Side {
    cluster: Cluster,
    ledger: Arc<Ledger>,
    ground: Ground,
}

/// Measures every load on every policy of our store, and returns the table.
pub(crate) async fn run(arguments: &Arguments, systems: &[System]) -> Result<String> {
    let mut report = format!(
        "## Coverage marks\n\nThree nodes, {} keys, {} rounds of {} s for each side, in turns of {TURN:?}.\n\n\
         | load | system | sync | with : without | 95 % interval |\n|---|---|---|---:|---:|\n",
        arguments.keys(),
        arguments.rounds(),
        arguments.length().as_secs_f64(),
    );
    let ours = systems.iter().filter(|system| system.is_ours());
    for (system, policy) in ours.filter_map(|system| Some((system, system.policy()?))) {
        for (durability, cell) in itertools::iproduct!(arguments.durabilities(), arguments.cells())
        {
            let (mut without, mut with) = (Vec::new(), Vec::new());
            for number in 0..arguments.rounds() {
                let rates = round(arguments, policy, durability, cell, number % 2).await?;
                writeln!(io::stderr(), "sync {durability}, {system}, {cell}: {rates:.0?}/s")?;
                without.push(rates[0]);
                with.push(rates[1]);
            }
            let Ratio { value, low, high } = Ratio::of_pairs(&without, &with, CONFIDENCE)
                .context("the cost of marks needs at least three rounds")?;
            let ratio = format!("{value:.3} | {low:.3} to {high:.3}");
            writeln!(report, "| {cell} | {system} | {durability} | {ratio} |")?;
        }
    }
    Ok(report)
}

/// Returns the rates of one round, without marks and with them. Side `first` starts first, and has the first turn.
async fn round(
    arguments: &Arguments,
    policy: Policy,
    durability: Durability,
    cell: Cell,
    first: usize,
) -> Result<[f64; 2]> {
    let mut sides = Vec::new();
    for side in [first, 1 - first] {
        sides.push(Side::start(arguments, policy, durability, cell, side == 1).await?);
    }
    sides.rotate_left(first);
    let pace = Pace { warm_up: TURN / 8, length: TURN, keys: arguments.keys() };
    let turns = arguments.length().div_duration_f64(TURN).ceil();
    let mut rates = [0.0; 2];
    for turn in 0..2 * turns as usize {
        let side = (first + turn.div_ceil(2)) % 2;
        let Side { cluster, ledger, .. } = &sides[side];
        let (answered, _) = load(cluster, cell, pace, ledger, Seed(turn as u64 / 2)).await?;
        rates[side] += answered.len() as f64 / (turns * TURN.as_secs_f64());
    }
    let have_marks: Vec<bool> = sides.iter().map(|side| ours::has_marks(&side.ground)).collect();
    ensure!(have_marks == [false, true], "marks must be recorded on one side only: {have_marks:?}");
    Ok(rates)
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
