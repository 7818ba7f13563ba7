//! Tests an engine that is killed, loses what it had not synced, and is started again.
//!
//! The writer is another process of this test binary, with a directory in its environment. It
//! writes numbers in order, many at a time, and prints which of them are acknowledged. Its memtable
//! is small, so that power losses also happen while tables are written and merged.

use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::{Arc, mpsc};
use std::thread;
use std::time::Duration;

use plan::fault::{Decay, Point};
use rand::SeedableRng;
use rand::rngs::ChaCha8Rng;
use sandbox::disk::{
    DiskFaultCounts, DiskFaultSettings, FaultyDisk, Lost, Remains, corrupt, lose_power,
};
use store::Sync;
use store::storage::engine::{Batch, Engine};
use store::storage::lsm::{Lsm, Options};

pub(crate) const WRITER: &str = "DISK_WRITER";
const WRITER_SYNC: &str = "DISK_WRITER_SYNC";
const IN_FLIGHT: usize = 16;

fn engine(scratch: &Path, sync: &str) -> Lsm {
    let data = scratch.join("data");
    let disk = FaultyDisk::open(&data, &scratch.join("faults")).unwrap();
    let sync: Sync = sync.parse().unwrap();
    let options = Options { sync, memtable_bytes: 20_000, ..Options::default() };
    Lsm::open_on(Arc::new(disk), &data, options).unwrap()
}

fn numbered(number: usize) -> Batch {
    let entries = vec![
        (format!("n{number:08}").into(), Some(format!("value of {number}").into())),
        ("latest".into(), Some(number.to_string().into())),
    ];
    Batch { entries }
}

/// Returns the last number in the engine. Asserts that all before it exist, and none after it.
fn latest(engine: &Lsm) -> Option<usize> {
    let latest = engine.get(b"latest").unwrap();
    let latest: Option<usize> = latest.map(|it| std::str::from_utf8(&it).unwrap().parse().unwrap());
    let count = latest.map_or(0, |latest| latest + 1);
    for number in 0..count + IN_FLIGHT {
        let value = engine.get(format!("n{number:08}").as_bytes()).unwrap();
        let expected = (number < count).then(|| format!("value of {number}").into());
        assert_eq!(value, expected, "number {number}, while the last one is {latest:?}");
    }
    latest
}

/// The writer process for the tests below.
pub(crate) fn write_forever(scratch: &Path) -> ! {
    let engine = engine(scratch, &std::env::var(WRITER_SYNC).unwrap());
    let mut out = std::io::stdout().lock();
    let (told, answers) = mpsc::channel();
    let send = |number: usize| {
        let told = told.clone();
        let done = move |result: Result<_, _>| told.send((number, result)).unwrap();
        engine.write(numbered(number), Box::new(done));
    };
    let begin = latest(&engine).map_or(0, |latest| latest + 1);
    (begin..begin + IN_FLIGHT).for_each(send);
    loop {
        let (number, result) = answers.recv().unwrap();
        result.unwrap();
        writeln!(out, "acknowledged {number}").unwrap();
        out.flush().unwrap();
        send(number + IN_FLIGHT);
    }
}

/// Runs a writer until `wanted` writes are acknowledged, and kills it. Returns the last
/// acknowledged number.
fn write_and_kill(scratch: &Path, sync: &str, wanted: usize) -> Option<usize> {
    write_until(scratch, sync, wanted, |writer| {
        // The pause is different for each number. Without it, a busy machine would always run this
        // process between two fsyncs of the writer, so that no kill would hit an fsync.
        thread::sleep(Duration::from_micros(wanted as u64 * 50));
        writer.kill().unwrap();
    })
}

/// Runs a writer until `wanted` writes are acknowledged, and ends it by `end`. Returns the last
/// acknowledged number.
fn write_until(
    scratch: &Path,
    sync: &str,
    wanted: usize,
    end: impl FnOnce(&mut Child),
) -> Option<usize> {
    let mut writer = Command::new(std::env::current_exe().unwrap())
        .env(WRITER, scratch)
        .env(WRITER_SYNC, sync)
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let lines = BufReader::new(writer.stdout.take().unwrap()).lines().map_while(Result::ok);
    let mut numbers = lines.filter_map(|line| line.strip_prefix("acknowledged ")?.parse().ok());
    let before = numbers.by_ref().take(wanted).last();
    end(&mut writer);
    let after = numbers.last();
    writer.wait().unwrap();
    after.or(before)
}

#[test]
fn an_engine_that_syncs_always_keeps_what_it_acknowledged_through_any_power_loss() {
    let scratch = tempfile::tempdir().unwrap();
    let mut rng = ChaCha8Rng::seed_from_u64(1);
    let mut acknowledged = None;
    let mut lost = Vec::new();
    let was_idle = |lost: &[Lost]| lost.iter().all(|lost| lost.bytes == 0);
    for round in 0.. {
        if round >= 24 && !was_idle(&lost) {
            break;
        }
        assert!(round < 240, "{round} power losses discarded nothing: {lost:?}");
        // If no writes are wanted, the writer is killed while it starts.
        acknowledged = write_and_kill(scratch.path(), "always", round * 37 % 101).or(acknowledged);
        let remains = [Remains::Nothing, Remains::Some, Remains::All][round % 3];
        lost.push(lose_power(&scratch.path().join("data"), remains, &mut rng).unwrap().total);
        let latest = latest(&engine(scratch.path(), "always"));
        assert!(latest >= acknowledged, "round {round}: {latest:?} is left of {acknowledged:?}");
    }
}

#[test]
fn an_engine_that_ends_at_any_point_of_its_work_keeps_what_it_acknowledged() {
    let mut rng = ChaCha8Rng::seed_from_u64(4);
    for point in Point::ALL {
        let scratch = tempfile::tempdir().unwrap();
        let faults = scratch.path().join("faults");
        for (round, remains) in
            [None, Some(Remains::Nothing), Some(Remains::Some)].iter().enumerate()
        {
            let acknowledged = write_until(scratch.path(), "always", 50, |_| {
                DiskFaultSettings { crash_at: Some(point), ..DiskFaultSettings::default() }
                    .write_to(&faults)
                    .unwrap();
            });
            assert_eq!(
                DiskFaultCounts::read(&faults).unwrap().crashes,
                1 + round as u64,
                "{point}"
            );
            DiskFaultSettings::default().write_to(&faults).unwrap();
            if let Some(remains) = remains {
                lose_power(&scratch.path().join("data"), *remains, &mut rng).unwrap();
            }
            let latest = latest(&engine(scratch.path(), "always"));
            assert!(latest >= acknowledged, "{point}: {latest:?} is left of {acknowledged:?}");
        }
    }
}

#[test]
fn an_engine_that_syncs_late_loses_its_last_writes_and_none_before_them() {
    let scratch = tempfile::tempdir().unwrap();
    let mut rng = ChaCha8Rng::seed_from_u64(2);
    let mut shorter = 0;
    for round in 0..12 {
        let acknowledged = write_and_kill(scratch.path(), "60m", 50 + round * 37 % 101);
        let remains = if round % 2 == 0 { Remains::Nothing } else { Remains::Some };
        let lost = lose_power(&scratch.path().join("data"), remains, &mut rng).unwrap().total;
        let latest = latest(&engine(scratch.path(), "60m"));
        if latest < acknowledged {
            assert!(lost.bytes > 0, "round {round}: {lost:?}");
            shorter += 1;
        }
    }
    assert!(shorter >= 6, "{shorter} of 12 power losses took anything");
}

#[test]
fn what_is_damaged_in_a_table_is_found_and_not_served() {
    for decay in [Decay::BitFlip, Decay::Truncation] {
        let scratch = tempfile::tempdir().unwrap();
        let written = engine(scratch.path(), "never");
        (0..1000).for_each(|number| written.commit(numbered(number)).unwrap());
        written.flush().unwrap();
        written.close().unwrap();
        drop(written);
        let mut rng = ChaCha8Rng::seed_from_u64(3);
        let data = scratch.path().join("data");
        let is_table = |path: &std::path::Path| {
            path.file_name().unwrap().to_string_lossy().starts_with("table")
        };
        let damage = corrupt(&data, &data, &is_table, decay.into(), &mut rng).unwrap();
        let engine = engine(scratch.path(), "never");
        let mut refused = 0;
        for number in 0..1000 {
            match engine.get(format!("n{number:08}").as_bytes()) {
                Ok(value) => assert_eq!(value, Some(format!("value of {number}").into())),
                Err(_) => refused += 1,
            }
        }
        assert!(refused > 0, "a read must find the corruption: {damage:?}");
    }
}
