//! Reads a history from files or standard input for `schism check`, and measures the time and size for `--stats`.

use std::fs::File;
use std::io::{BufRead, BufReader, IsTerminal, Read};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use checker::{Format, History, HistoryError, Independent, Options, Order};

use crate::output::{print_error, profile};

const PROGRESS_INTERVAL: Duration = Duration::from_secs(2);

/// Above either limit, a debug build warns that it is slow. The second limit catches compressed files.
const LARGE_BYTES: u64 = 10_000_000;
const LARGE_OPERATIONS: usize = 50_000;

const STANDARD_INPUT: &str = "-";

/// Separates concatenated files, in case one lacks its final newline.
const SEPARATOR: &[u8] = b"\n";

pub(super) struct TimedHistory {
    pub(super) history: History,
    pub(super) bytes: u64,
    pub(super) read_time: Duration,
}

impl TimedHistory {
    /// Returns the line for `--stats`:
    /// `2000000 operations (167 MB) read in 0.240 s, checked in 0.130 s; at most 178 MB of memory`.
    pub(super) fn stats(&self, check_time: Duration) -> String {
        let operations = self.history.ledger().entries().len();
        let megabytes = self.bytes / 1_000_000;
        let (read, checked) = (self.read_time.as_secs_f64(), check_time.as_secs_f64());
        let peak = peak_memory_mb().map_or_default(|peak| format!("; at most {peak} MB of memory"));
        format!(
            "{operations} operations ({megabytes} MB) read in {read:.3} s, checked in {checked:.3} s{peak}"
        )
    }
}

fn peak_memory_mb() -> Option<u64> {
    let kilobytes = procfs::process::Process::myself().ok()?.status().ok()?.vmhwm?;
    Some(kilobytes * 1024 / 1_000_000)
}

/// Reads one history from the concatenated `files`. `order` says whether line order or timestamps order its events. A
/// missing `format` is detected. `independent` says whether values are `[key value]` tuples (`jepsen.independent`).
pub(super) fn read(
    order: Order,
    files: &[PathBuf],
    format: Option<Format>,
    independent: Independent,
) -> Result<TimedHistory> {
    let name = files.first().map_or_default(|file| file.display().to_string());
    let read_in =
        |order| read_once(files, &Options { format, name: Some(&name), independent, order });
    if matches!(order, Order::Times) {
        ensure!(can_reread(files), "pass it as a file to check it in timestamp order as well");
        return read_in(order);
    }
    read_in(order).or_else(|error| {
        let is_unsorted = matches!(error.downcast_ref(), Some(HistoryError::Order { .. }));
        let in_line_order =
            if is_unsorted && can_reread(files) { read_in(Order::Lines).ok() } else { None };
        // schism's own format rejects timestamps that go backwards. If that was the error, trust the order of lines.
        in_line_order.filter(|timed| timed.history.times_go_back()).ok_or(error)
    })
}

/// Whether the files can be read more than once, unlike standard input.
pub(super) fn can_reread(files: &[PathBuf]) -> bool {
    files.iter().all(|file| file.is_file())
}

fn read_once(files: &[PathBuf], options: &Options<'_>) -> Result<TimedHistory> {
    let start = Instant::now();
    let mut reader = ProgressReader { source: open(files)?, bytes: 0, last_report: start };
    let history = History::read(BufReader::with_capacity(1 << 16, &mut reader), options)
        .map_err(|error| locate_error(error, files))?;
    if history.ledger().entries().len() > LARGE_OPERATIONS {
        profile::warn_if_unoptimized_for_large_history();
    }
    Ok(TimedHistory { history, bytes: reader.bytes, read_time: start.elapsed() })
}

/// Adds the file name to `error`, and converts its line number in the concatenated input to a line of that file.
fn locate_error(mut error: HistoryError, mut files: &[PathBuf]) -> anyhow::Error {
    if let HistoryError::Read { line, .. }
    | HistoryError::Syntax { line, .. }
    | HistoryError::Truncated { line } = &mut error
    {
        while let [first, _, ..] = files
            && let Some(lines) = count_lines(first).ok().filter(|lines| *lines < *line)
        {
            *line -= lines;
            files = &files[1..];
        }
    }
    anyhow::Error::new(error).context(format!("failed to read {} as a history", files[0].display()))
}

fn count_lines(file: &Path) -> std::io::Result<usize> {
    let mut lines = BufReader::new(File::open(file)?.chain(SEPARATOR)).split(b'\n');
    lines.try_fold(0, |count, line| line.map(|_| count + 1))
}

pub(super) fn open(files: &[PathBuf]) -> Result<Box<dyn Read>> {
    let mut all: Option<Box<dyn Read>> = None;
    for file in files {
        let name = file.display().to_string();
        let source: Box<dyn Read> = if name == STANDARD_INPUT {
            Box::new(std::io::stdin().lock())
        } else {
            Box::new(File::open(file).with_context(|| format!("failed to open {name}"))?)
        };
        all = Some(match all {
            Some(before) => Box::new(before.chain(SEPARATOR).chain(source)),
            None => source,
        });
    }
    all.context("a history has at least one file")
}

struct ProgressReader {
    source: Box<dyn Read>,
    bytes: u64,
    last_report: Instant,
}

impl Read for ProgressReader {
    fn read(&mut self, buffer: &mut [u8]) -> std::io::Result<usize> {
        let read = self.source.read(buffer)?;
        self.bytes += read as u64;
        if self.bytes > LARGE_BYTES {
            profile::warn_if_unoptimized_for_large_history();
        }
        if self.last_report.elapsed() > PROGRESS_INTERVAL && std::io::stderr().is_terminal() {
            self.last_report = Instant::now();
            print_error(&format!("… {} MB read", self.bytes / 1_000_000));
        }
        Ok(read)
    }
}
