//! `schism store`: starts and administers clusters of the bundled store, and inspects their data.

use std::path::PathBuf;
use std::sync::Arc;

use anyhow::anyhow;
use clap::{Args, Subcommand};
use store::storage::lsm::vfs::SystemDisk;
use store::storage::lsm::{Inspection, Progress, Start, inspect, verify};

use crate::failure::CORRUPTION_FOUND;
use crate::host::host;
use crate::{Failure, HARNESS_FAILED, access, backup, bail_usage, keyspace, members, recover, up};

/// Arguments of `schism store`
#[derive(Debug, Args)]
#[command(after_help = AFTER_HELP)]
pub struct StoreArguments {
    #[command(subcommand)]
    command: StoreCommand,
}

const AFTER_HELP: &str = "\
`inspect` and `verify` only read and take no lock, so the node may be running. Corruption
is reported with file and byte offset, and the rest is still read.

DIR is the data directory of a node: ./schism-data for `schism node`, and
runs/<suite>/<run>/nodes/<node>/data for a node of a run.

Examples:
  schism store up
  schism store inspect schism-data
  schism store verify runs/smoke/latest/nodes/n1/data
  schism store members 127.0.0.1:7000
  schism store leave 127.0.0.1:7000 n4

A node joins by its configuration: `join: true`.";

#[derive(Debug, Subcommand)]
enum StoreCommand {
    /// Start a cluster on this machine, and run it until Ctrl-C
    Up(up::UpArguments),
    /// List manifest, tables and log, and check whether the storage engine would start
    #[command(after_help = INSPECT_HELP)]
    Inspect(DirectoryArguments),
    /// Read every block of the tables and every record of the log, and report corruption
    #[command(after_help = VERIFY_HELP)]
    Verify(DirectoryArguments),
    #[command(flatten)]
    Data(backup::BackupCommand),
    #[command(flatten)]
    Membership(members::MembershipCommand),
    /// List, add, alter or drop the keyspaces of a running cluster
    #[command(subcommand)]
    Keyspace(keyspace::KeyspaceCommand),
    /// Recover a stopped node after the majority of its cluster was lost
    Recover(recover::RecoverArguments),
    /// Read a password from standard input, and print its hash for a node's configuration
    HashPassword(access::HashArguments),
}

const INSPECT_HELP: &str = "\
A read searches the newest data first: records replayed from the log, then the tables by level.
`removed` counts tombstones. Stored keys begin with \"d\" (data: keyspace, 0x00, key), \"h\" (hints for
a node that was down: node, 0x00, number) or \"m\" (the node's own metadata: name).

The log is read completely, but only the ends of each table. `schism store verify` reads everything.
So does a node when it starts: it exits if a key cannot be read, even if its engine has started.

Exit codes: 0 no corruption was seen, 1 something is corrupted or unreadable, 254 there is no such
directory or no data in it, 255 the directory cannot be listed.";

const VERIFY_HELP: &str = "\
A corrupted block is reported with the range of keys that it may have held. Only other replicas can
restore them; `schism store salvage` recovers the rest. A torn record at the end of the log is not
corruption: a crash leaves one, and its write was never acknowledged.

Exit codes: 0 no corruption, 1 corruption was found, 254 there is no such directory or no data in it,
255 something cannot be read, and the rest is intact.";

#[derive(Debug, Args)]
struct DirectoryArguments {
    /// Data directory of a node
    #[arg(value_name = "DIR")]
    directory: PathBuf,
}

/// Runs the subcommand.
pub fn run_store_command(arguments: &StoreArguments) -> Result<u8, Failure> {
    match &arguments.command {
        StoreCommand::Up(arguments) => up::up(arguments),
        StoreCommand::Inspect(arguments) => inspect_directory(arguments),
        StoreCommand::Verify(arguments) => verify_directory(arguments),
        StoreCommand::Data(command) => backup::run(command),
        StoreCommand::Membership(command) => members::run_command(command),
        StoreCommand::Keyspace(command) => keyspace::keyspace(command),
        StoreCommand::Recover(arguments) => recover::recover(arguments),
        StoreCommand::HashPassword(arguments) => access::hash_password(arguments),
    }
}

fn inspect_directory(arguments: &DirectoryArguments) -> Result<u8, Failure> {
    require_directory(arguments)?;
    let mut report = inspect(Arc::new(SystemDisk), &arguments.directory)
        .map_err(|error| engine_failure(&error))?;
    require_engine(&report)?;
    // These files belong to the node, so the engine reports them as unknown.
    let known = [store::cluster::identity::FILE_NAME, store::node::SEAL_FILE];
    report.strangers.retain(|name| !known.contains(&name.as_str()));
    host().print(&report.to_string())?;
    if matches!(report.start, Start::Succeeds) && report.damage().next().is_some() {
        host().print(
            "A node repairs this corruption from the other replicas when it finds it, or at `KV.REPAIR`.\n\
             If there are none, `schism store salvage` recovers what is readable.\n",
        )?;
    }
    let is_corrupt = report.damage().next().is_some() || matches!(report.start, Start::Fails(_));
    Ok(if is_corrupt { CORRUPTION_FOUND } else { 0 })
}

fn verify_directory(arguments: &DirectoryArguments) -> Result<u8, Failure> {
    require_directory(arguments)?;
    let bar = backup::progress_bar("verifying", 0);
    let mut draw = |progress: Progress| {
        bar.set_length(progress.bytes);
        bar.set_position(progress.bytes_done);
    };
    let report = verify(Arc::new(SystemDisk), &arguments.directory, &mut draw);
    drop(bar);
    let report = report.map_err(|error| engine_failure(&error))?;
    require_engine(&report.inspection)?;
    host().print(&report.to_string())?;
    Ok(match (report.is_sound(), report.is_damaged()) {
        (true, _) => 0,
        (_, true) => CORRUPTION_FOUND,
        _ => HARNESS_FAILED,
    })
}

fn require_directory(arguments: &DirectoryArguments) -> Result<(), Failure> {
    let path = arguments.directory.display();
    match std::fs::metadata(&arguments.directory) {
        Ok(found) if found.is_dir() => Ok(()),
        Ok(_) => bail_usage!("{path} is not a directory"),
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => {
            bail_usage!("there is no directory {path}")
        }
        Err(error) => Err(Failure::harness(anyhow!("failed to access {path}: {error}"))),
    }
}

fn require_engine(report: &Inspection) -> Result<(), Failure> {
    if report.is_engine() {
        return Ok(());
    }
    let path = report.path.display();
    let hint = "it holds neither MANIFEST nor LOCK, nor a log or table";
    bail_usage!("{path} is not the data directory of a node: {hint}")
}

fn engine_failure(error: &store::storage::engine::EngineError) -> Failure {
    Failure::harness(anyhow!("failed to {error}"))
}
