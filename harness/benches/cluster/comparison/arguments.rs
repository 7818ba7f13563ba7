//! The command line of the benchmark.

use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Result, ensure};
use clap::{Parser, ValueEnum};

use super::cell::{Cell, Mix};
use super::durability::Durability;
use super::machine::Versions;
use super::system::System;

/// Runs the same load on clusters of our store, etcd and Redis, and prints tables of the results.
#[derive(Debug, Parser)]
#[command(name = "cluster")]
pub(crate) struct Arguments {
    /// Number of rounds; each figure is their median.
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u32).range(1..))]
    rounds: u32,
    /// How long each load is measured, in seconds.
    #[arg(long, default_value_t = 3.0, value_parser = seconds)]
    seconds: f64,
    /// Number of keys, which are used with equal probability and loaded before each measurement.
    #[arg(long, default_value_t = 10_000, value_parser = clap::value_parser!(u64).range(1..))]
    keys: u64,
    /// Size of every value in bytes.
    #[arg(long, default_value_t = 100, value_parser = clap::value_parser!(u16).range(40..=8192))]
    pub(crate) value_bytes: u16,
    /// Numbers of clients, with a row for each.
    #[arg(long, value_delimiter = ',', default_values_t = [1, 16, 64], value_parser = clap::value_parser!(u16).range(1..=1000))]
    clients: Vec<u16>,
    /// Has no effect: `schism bench` always spreads its clients over the nodes.
    #[arg(long, hide = true)]
    spread: bool,
    /// A small run: 200 keys, one round, a fifth of a second for each load.
    #[arg(long)]
    quick: bool,
    /// Only this part.
    #[arg(long, value_name = "PART", value_delimiter = ',')]
    only: Vec<Part>,
    /// Only these mixes of reads and writes.
    #[arg(long, value_name = "MIX", value_delimiter = ',')]
    mix: Vec<Mix>,
    /// Only this sync mode: `1s` or `always`.
    #[arg(long, value_name = "SYNC", value_delimiter = ',')]
    sync: Vec<Durability>,
    /// Only these systems.
    #[arg(long, value_name = "SYSTEM", value_delimiter = ',')]
    system: Vec<System>,
    /// Also measure the store of another release, with the `schism bench` of this program.
    #[arg(long, value_name = "PROGRAM")]
    pub(crate) before: Option<PathBuf>,
    /// Where a temporary directory for the data is created; should not be in memory.
    #[arg(long, value_name = "DIRECTORY", default_value_os_t = std::env::temp_dir())]
    pub(crate) dir: PathBuf,
    /// An option that `cargo bench` adds.
    #[arg(long, hide = true)]
    bench: bool,
}

/// A part of the benchmark.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Part {
    /// Three servers of each system.
    Cluster,
    /// One server of our store and of Redis, with and without pipelining.
    Single,
    /// Three servers of our store, with and without recording coverage marks. Not run unless it is named.
    Marks,
}

const QUICK_KEYS: u64 = 200;
const QUICK_SECONDS: f64 = 0.2;

impl Arguments {
    pub(crate) fn keys(&self) -> u64 {
        if self.quick { QUICK_KEYS } else { self.keys }
    }

    /// Returns the options of `schism bench` that describe the records.
    pub(crate) fn record_options(&self) -> String {
        format!("--records {} --value-bytes {}", self.keys(), self.value_bytes)
    }

    pub(crate) fn rounds(&self) -> usize {
        if self.quick { 1 } else { self.rounds as usize }
    }

    /// Returns how long each load is measured.
    pub(crate) fn length(&self) -> Duration {
        Duration::from_secs_f64(if self.quick { QUICK_SECONDS } else { self.seconds })
    }

    /// Returns how long each load runs before it is measured.
    pub(crate) fn warm_up(&self) -> Duration {
        self.length() / 3
    }

    pub(crate) fn parts(&self) -> Vec<Part> {
        let named =
            if self.only.is_empty() { &[Part::Cluster, Part::Single] } else { &self.only[..] };
        chosen(Part::value_variants(), named)
    }

    pub(crate) fn durabilities(&self) -> Vec<Durability> {
        chosen(&Durability::ALL, &self.sync)
    }

    /// Returns the loads, which are the rows of the tables.
    pub(crate) fn cells(&self) -> Vec<Cell> {
        let mixes = chosen(Mix::value_variants(), &self.mix);
        let row = |mix| self.clients.iter().map(move |&clients| Cell { mix, clients, pipeline: 1 });
        mixes.into_iter().flat_map(row).collect()
    }

    /// Returns the program of our store that `system` runs.
    pub(crate) fn program(&self, system: System) -> &Path {
        match &self.before {
            Some(before) if system.is_before() => before,
            _ => Path::new(crate::commands::SCHISM),
        }
    }

    /// Returns the selected systems that are installed.
    pub(crate) fn systems(&self, versions: &Versions) -> Result<Vec<System>> {
        let mut systems = chosen(System::value_variants(), &self.system);
        for (system, package) in systems.iter().filter_map(|it| Some((*it, it.package()?))) {
            if versions.of(system).is_none() {
                writeln!(io::stderr(), "skipped: {system} is not installed (Debian: {package})")?;
            }
        }
        systems.retain(|system| versions.of(*system).is_some());
        ensure!(!systems.is_empty(), "none of the selected systems is installed");
        let can_compare = self.rounds() >= 3 && systems.iter().any(|system| system.is_ours());
        ensure!(
            can_compare || !self.parts().contains(&Part::Marks),
            "--only marks needs our store, and at least three rounds"
        );
        Ok(systems)
    }
}

/// Returns the elements of `all` that were asked for, or all of them if none were.
fn chosen<T: Copy + PartialEq>(all: &[T], asked: &[T]) -> Vec<T> {
    all.iter().copied().filter(|it| asked.is_empty() || asked.contains(it)).collect()
}

fn seconds(text: &str) -> Result<f64, String> {
    let seconds: f64 = text.parse().map_err(|_| format!("`{text}` is no number"))?;
    let allowed = (0.05..=3600.0).contains(&seconds);
    if allowed { Ok(seconds) } else { Err("from 0.05 to 3600".to_owned()) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_command_line_chooses_rows_in_the_order_of_the_table() {
        let parse = |line: &str| Arguments::try_parse_from(line.split(' '));
        let all = parse("cluster --bench").unwrap();
        assert_eq!(all.cells().len(), 9);
        assert_eq!(all.durabilities(), Durability::ALL);
        assert_eq!(all.parts(), [Part::Cluster, Part::Single]);
        let some = parse("cluster --quick --mix get,set --clients 4,2 --only single --sync always");
        let some = some.unwrap();
        let rows: Vec<String> = some.cells().iter().map(Cell::to_string).collect();
        assert_eq!(rows, ["set, 4 clients", "set, 2 clients", "get, 4 clients", "get, 2 clients"]);
        assert_eq!(some.parts(), [Part::Single]);
        assert_eq!(some.durabilities(), [Durability::Always]);
        for wrong in ["--seconds nan", "--seconds 0", "--clients 0", "--sync 2s", "--mix all"] {
            assert!(parse(&format!("cluster {wrong}")).is_err(), "{wrong}");
        }
    }

    #[test]
    fn who_is_not_installed_takes_no_part() {
        let arguments = Arguments::parse_from(["cluster"]);
        let systems = arguments.systems(&Versions::default()).unwrap();
        assert_eq!(systems, [System::OursRegister, System::OursLww]);
        let arguments = Arguments::parse_from(["cluster", "--system", "etcd"]);
        assert!(arguments.systems(&Versions::default()).is_err());
    }

    #[test]
    fn too_few_rounds_for_marks_are_refused_before_anything_runs() {
        let arguments = Arguments::parse_from(["cluster", "--only", "cluster,marks", "--quick"]);
        assert!(arguments.systems(&Versions::default()).is_err());
    }
}
