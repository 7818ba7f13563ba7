//! The workload and the check that all drivers share, as in `../python/commits.py`.
//!
//! The contents of a commit follow from its number, which it stores under key 0. So the check can
//! compute every row that the database must have.

use std::collections::BTreeMap;
use std::path::Path;
use std::process::ExitCode;
use std::{env, io};

use anyhow::{Result, bail};

/// The `corruption-exit-code` of the tests.
const ENGINE_FAILED: u8 = 3;
/// Values fit in a sector, span sectors, or span pages.
const VALUE_BYTES: [usize; 3] = [30, 1500, 6000];

/// Keys with their values.
pub type Rows = BTreeMap<u8, Vec<u8>>;

/// A storage engine under test. Dropping it closes the database.
pub trait Engine: Sized {
    /// Opens, recovers or creates the database in `directory`.
    fn open(directory: &Path) -> Result<Self>;
    /// Returns all rows.
    fn read(&self) -> Result<Rows>;
    /// Writes `rows` atomically and durably.
    fn commit(&self, rows: Rows) -> Result<()>;
    /// Runs a checkpoint or a compaction, if the engine has one.
    fn maintain(&mut self) -> Result<()> {
        Ok(())
    }
}

/// Runs `commit DIRECTORY COUNT`, or `check DIRECTORY` with the acknowledgements as input.
pub fn main<E: Engine>() -> ExitCode {
    run::<E>().unwrap_or_else(|error| {
        eprintln!("{error:#}");
        ExitCode::from(ENGINE_FAILED)
    })
}

fn run<E: Engine>() -> Result<ExitCode> {
    let arguments: Vec<String> = env::args().skip(1).collect();
    match arguments.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        ["commit", directory, count] => commit::<E>(directory.as_ref(), count.parse()?),
        ["check", directory] => check::<E>(directory.as_ref()),
        _ => bail!("expected `commit DIRECTORY COUNT` or `check DIRECTORY`"),
    }
}

fn commit<E: Engine>(directory: &Path, count: u8) -> Result<ExitCode> {
    let mut engine = E::open(directory)?;
    let last = last_commit(&engine.read()?);
    for step in 1..=count {
        engine.commit(changes(last + step))?;
        println!("{}", last + step);
        if step % 3 == 0 {
            engine.maintain()?;
        }
        if step % 5 == 0 {
            drop(engine);
            engine = E::open(directory)?;
        }
    }
    Ok(ExitCode::SUCCESS)
}

fn check<E: Engine>(directory: &Path) -> Result<ExitCode> {
    let output = io::read_to_string(io::stdin())?;
    let acknowledged: u8 = output.lines().last().map_or(Ok(0), str::parse)?;
    let rows = E::open(directory)?.read()?;
    let last = last_commit(&rows);
    if rows != (1..=last).flat_map(changes).collect() {
        eprintln!("wrong data: the rows are not those of commit {last}");
    } else if last < acknowledged {
        eprintln!("lost commits: found {last} of {acknowledged}");
    } else {
        return Ok(ExitCode::SUCCESS);
    }
    Ok(ExitCode::FAILURE)
}

/// Returns the rows that a commit writes: its number, an overwrite and a new row.
fn changes(number: u8) -> Rows {
    Rows::from([
        (0, vec![number]),
        (number.div_ceil(2), value(number + 1)),
        (number, value(number)),
    ])
}

/// Returns bytes that do not compress, so that they keep their size on disk.
fn value(seed: u8) -> Vec<u8> {
    let seed = usize::from(seed);
    let offsets = 0..VALUE_BYTES[seed % VALUE_BYTES.len()];
    offsets.map(|offset| (offset * (offset + seed) % 65_521).to_le_bytes()[0]).collect()
}

fn last_commit(rows: &Rows) -> u8 {
    rows.get(&0).and_then(|value| value.first().copied()).unwrap_or(0)
}
