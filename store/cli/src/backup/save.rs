//! `schism store backup` and `export`: copy all keys to a file.

use std::io::{self, IsTerminal};
use std::path::PathBuf;

use anyhow::{Context, Result, anyhow};
use clap::Args;
use resp::Endpoint;
use store::backup::{ArchiveReader, ArchiveWriter, BackupError, Cluster, ClusterSnapshot, Entry};

use super::files::{AtomicOutput, RereadableInput, is_stdio};
use super::{count_keys, json_lines, progress_bar, refused, warn_if_incomplete};
use crate::OutputGuard;
use crate::access::{AccessArguments, ServerArguments};
use crate::host::host;

#[derive(Debug, Args)]
#[command(after_help = "\
The archive contains every write that was acknowledged before the backup began. Clients keep
working. FILE appears only when it is complete.

Example:
  schism store backup 127.0.0.1:7001 monday.backup")]
pub(crate) struct BackupArguments {
    #[command(flatten)]
    server: ServerArguments,
    /// Archive to write; `-` for standard output
    #[arg(value_name = "FILE")]
    file: PathBuf,
    #[command(flatten)]
    options: SaveOptions,
}

#[derive(Debug, Args)]
#[command(after_help = json_lines::HELP)]
pub(crate) struct ExportArguments {
    /// Client address of any member, or an archive
    #[arg(value_name = "SOURCE")]
    source: PathBuf,
    #[command(flatten)]
    access: AccessArguments,
    /// File to write; `-` for standard output
    #[arg(value_name = "FILE", default_value = "-")]
    file: PathBuf,
    #[command(flatten)]
    options: SaveOptions,
}

#[derive(Debug, Args)]
struct SaveOptions {
    /// Leave out members that are down, and with them the writes that only they hold
    #[arg(long, value_name = "NODE", value_delimiter = ',')]
    without: Vec<String>,
    /// Replace FILE if it exists, once the new one is complete
    #[arg(long)]
    force: bool,
}

pub(super) fn backup(BackupArguments { server, file, options }: &BackupArguments) -> Result<()> {
    if is_stdio(file) && io::stdout().is_terminal() {
        return Err(refused("an archive is binary: redirect standard output, or name a file"));
    }
    let guard = OutputGuard::new(server.access.files());
    guard.spare_inputs("FILE", file).map_err(|it| refused(it.to_string()))?;
    let mut output = AtomicOutput::create(file, options.force)?;
    let write = || {
        let snapshot = take_snapshot(&server.endpoint()?, &options.without)?;
        let mut archive = ArchiveWriter::new(&mut output.writer, snapshot.header())?;
        let keys = copy_entries(snapshot, |entry| Ok(archive.add(entry)?))?;
        archive.finish()?;
        output.commit()?;
        anyhow::Ok(keys)
    };
    let keys = write().with_context(|| format!("failed to back up to {}", file.display()))?;
    host().print_error(&format!("backed up {}", count_keys(keys)));
    Ok(())
}

pub(super) fn export(arguments: &ExportArguments) -> Result<()> {
    let is_closed_pipe = |error: &io::Error| error.kind() == io::ErrorKind::BrokenPipe;
    match write_lines(arguments) {
        Ok(keys) => host().print_error(&format!("exported {}", count_keys(keys))),
        // As with `| head`.
        Err(error) if error.downcast_ref().is_some_and(is_closed_pipe) => {}
        Err(error) => return Err(error.context("failed to export")),
    }
    Ok(())
}

fn write_lines(ExportArguments { source, access, file, options }: &ExportArguments) -> Result<u64> {
    let guard = OutputGuard::new(access.files().chain([source]));
    guard.spare_inputs("FILE", file).map_err(|it| refused(it.to_string()))?;
    let mut output = AtomicOutput::create(file, options.force)?;
    let mut write = |entry: Entry| {
        Ok(json_lines::write(&mut output.writer, &entry.key, &entry.values, entry.expires_ms)?)
    };
    let mut keys = 0;
    if let Some(address) =
        source.to_str().filter(|_| !source.exists()).and_then(|it| it.parse().ok())
    {
        let snapshot = take_snapshot(&access.options()?.endpoint(address), &options.without)?;
        keys = copy_entries(snapshot, write)?;
    } else {
        let input =
            RereadableInput::open(source).context("SOURCE must be HOST:PORT or an archive")?;
        if !options.without.is_empty() {
            return Err(refused("--without applies only to a cluster"));
        }
        if source.canonicalize().is_ok_and(|it| file.canonicalize().is_ok_and(|file| it == file)) {
            return Err(refused("FILE would replace the archive"));
        }
        let mut archive = ArchiveReader::new(input.read("reading")?)?;
        warn_if_incomplete(archive.header());
        while let Some(entry) = archive.next_entry()? {
            write(entry)?;
            keys += 1;
        }
    }
    output.commit()?;
    Ok(keys)
}

fn take_snapshot(server: &Endpoint, without: &[String]) -> Result<ClusterSnapshot> {
    let snapshot =
        ClusterSnapshot::take(&Cluster::connect_to(server)?, without).map_err(add_advice)?;
    warn_if_incomplete(snapshot.header());
    Ok(snapshot)
}

/// Returns the number of keys.
fn copy_entries(
    mut snapshot: ClusterSnapshot,
    mut write: impl FnMut(Entry) -> Result<()>,
) -> Result<u64> {
    let (bar, mut keys) = (progress_bar("reading", snapshot.progress().1), 0_u64);
    while let Some(entry) = snapshot.next_entry().map_err(add_advice)? {
        write(entry)?;
        keys += 1;
        if keys.is_multiple_of(256) {
            bar.set_position(snapshot.progress().0);
        }
    }
    Ok(keys)
}

fn add_advice(error: BackupError) -> anyhow::Error {
    match error {
        BackupError::Cluster(problem) => anyhow!(
            "{problem}. It may hold the only copy of a write: try again when it works, or leave it \
             out with --without NODE"
        ),
        other => other.into(),
    }
}
