//! Measures each load on each system with `schism bench`, which also starts the servers.

use std::fmt::Write as _;
use std::io::{self, Write as _};

use anyhow::{Context, Result, ensure};
use itertools::{Itertools as _, iproduct};
use tempfile::NamedTempFile;

use super::arguments::Arguments;
use super::cell::{Cell, Mix};
use super::durability::Durability;
use super::figures::Figures;
use super::system::System;
use super::tally::Tally;
use crate::commands::bench::{BenchRun, Measurement};

pub(crate) async fn three_nodes(arguments: &Arguments, systems: &[System]) -> Result<String> {
    let name = |system| match system {
        System::Redis => "redis + WAIT 1".to_owned(),
        _ => system.to_string(),
    };
    let tables = tables(arguments, systems, 3, &arguments.cells(), name).await?;
    Ok(format!(
        "## Three nodes\n\nOurs: N=3 R=2 W=2. etcd: linearizable reads, and an fsync for each write in \
         both sync modes. The clients of both are spread over the nodes. Redis: two replicas, `WAIT 1` \
         after each write, reads from the primary. {tables}"
    ))
}

pub(crate) async fn one_node(arguments: &Arguments, systems: &[System]) -> Result<String> {
    let systems = systems.iter().copied().filter(|system| *system != System::Etcd).collect_vec();
    if systems.is_empty() {
        return Ok(String::new());
    }
    // 50 clients are the default of `redis-benchmark`.
    let cells = iproduct!([Mix::Set, Mix::Get], [1, 16])
        .map(|(mix, pipeline)| Cell { mix, clients: 50, pipeline })
        .collect_vec();
    let tables = tables(arguments, &systems, 1, &cells, |system| system.to_string()).await?;
    Ok(format!("## One node\n\nOurs: N=1 R=1 W=1. Redis: an append-only file. {tables}"))
}

async fn tables(
    arguments: &Arguments,
    systems: &[System],
    nodes: u8,
    cells: &[Cell],
    name: fn(System) -> String,
) -> Result<String> {
    let mut report = format!(
        "{} keys, values of {} B, {:?} after {:.1?} of warm-up, median of {}. CPU time is per \
         operation. A ratio above 1 means that ours is faster.\n",
        arguments.keys(),
        arguments.value_bytes,
        arguments.length(),
        arguments.warm_up(),
        arguments.rounds(),
    );
    for durability in arguments.durabilities() {
        let mut tally = Tally::new(systems.to_vec(), name);
        for (round, &cell, turn) in iproduct!(0..arguments.rounds(), cells, 0..systems.len()) {
            let system = systems[(turn + round) % systems.len()];
            let label = format!("sync {durability}, {}, {cell}", name(system));
            let figures = measure(arguments, system, nodes, durability, cell).await;
            let figures = figures.with_context(|| format!("failed to measure {label}"))?;
            writeln!(io::stderr(), "{label}: {:.0}/s", figures.rate)?;
            tally.add(cell, system, figures);
        }
        write!(report, "\n### Operations a second, sync {durability}\n\n{}", tally.rates())?;
        write!(report, "\n### Microseconds, sync {durability}\n\n{}", tally.latencies())?;
    }
    Ok(report)
}

async fn measure(
    arguments: &Arguments,
    system: System,
    nodes: u8,
    durability: Durability,
    cell: Cell,
) -> Result<Figures> {
    let mut suite = NamedTempFile::new()?;
    write!(suite, "suite: bench\ncluster: {}", system.cluster(nodes, durability))?;
    let length = arguments.length();
    let options = format!(
        "--seed 0 {} {}",
        arguments.record_options(),
        cell.options(arguments.warm_up(), length)
    );
    let run = BenchRun::start(arguments.program(system), suite.path(), &options, &arguments.dir)?;
    let Measurement { step, latencies } = run.finish().await?;
    ensure!(step.ok_per_second > 0.0, "no operation was answered in {length:?}");
    let client_micros = Some(step.generator_busy * 1e6 / step.ok_per_second);
    Ok(Figures { client_micros, ..Figures::of(&latencies, step.ok_per_second) })
}
