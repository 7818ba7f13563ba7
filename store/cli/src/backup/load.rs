//! `schism store restore` and `import`: check a whole file, then write its keys to a cluster.

use std::path::PathBuf;

use anyhow::{Context, Result};
use clap::Args;
use store::backup::{ArchiveReader, Cluster, Import, Restore, RestoreOptions};

use super::files::RereadableInput;
use super::{count_keys, json_lines, warn_if_incomplete};
use crate::access::ServerArguments;
use crate::host::host;

const UNCHANGED: &str = "nothing was written";
const INCOMPLETE: &str = "only some keys were written; run the command again";

#[derive(Debug, Args)]
#[command(after_help = "\
The whole archive and the cluster are checked before anything is written. All members must be up.
To complete an interrupted restore, run it again; add --merge if clients have written meanwhile.

Exit codes: 0 restored, 1 the archive is corrupted, 254 it does not fit the cluster, 255 a node failed.")]
pub(crate) struct RestoreArguments {
    #[command(flatten)]
    load: LoadArguments,
    /// Accept a cluster that has keys, and restore only those that have no value
    #[arg(long)]
    merge: bool,
    /// Accept that keys get another keyspace or policy, unless that loses siblings
    #[arg(long)]
    convert: bool,
    /// Restore only these keyspaces
    #[arg(long, value_name = "NAME", value_delimiter = ',')]
    keyspace: Vec<String>,
}

#[derive(Debug, Args)]
#[command(after_help = json_lines::HELP)]
pub(crate) struct ImportArguments {
    #[command(flatten)]
    load: LoadArguments,
}

#[derive(Debug, Args)]
struct LoadArguments {
    #[command(flatten)]
    server: ServerArguments,
    /// File to read; `-` for standard input
    #[arg(value_name = "FILE")]
    file: PathBuf,
    /// Check everything, and write nothing
    #[arg(long)]
    dry_run: bool,
}

pub(super) fn restore(arguments: &RestoreArguments) -> Result<()> {
    let LoadArguments { server, file, dry_run } = &arguments.load;
    let mut options = RestoreOptions::default();
    (options.merge, options.convert) = (arguments.merge, arguments.convert);
    options.keyspaces.clone_from(&arguments.keyspace);
    let input = RereadableInput::open(file)?;
    let archive = ArchiveReader::new(input.read("checking")?).context(UNCHANGED)?;
    let header = archive.header().clone();
    let restore = Cluster::connect_to(&server.endpoint()?)
        .and_then(|it| Restore::check(it, archive, options));
    let restore = restore.context(UNCHANGED)?;
    let created = jiff::Timestamp::from_second(header.created_seconds.cast_signed())?;
    let keys = count_keys(restore.keys());
    host().print_error(&format!("{keys} of {}, from {created}", header.source));
    warn_if_incomplete(&header);
    if *dry_run {
        host().print_error(&format!("the archive is intact and fits the cluster; {UNCHANGED}"));
        return Ok(());
    }
    let kept = restore.run(ArchiveReader::new(input.read("restoring")?)?).context(INCOMPLETE)?;
    host().print_error(&format!("restored {}", count_keys(restore.keys().saturating_sub(kept))));
    if kept > 0 {
        host().print_error(&format!("skipped {} that had a value", count_keys(kept)));
    }
    Ok(())
}

pub(super) fn import(arguments: &ImportArguments) -> Result<()> {
    let LoadArguments { server, file, dry_run } = &arguments.load;
    let input = RereadableInput::open(file)?;
    let mut import = Import::new(Cluster::connect_to(&server.endpoint()?).context(UNCHANGED)?);
    let keys = json_lines::read(input.read("checking")?, |(key, values, ms)| {
        import.check(&key, &values, ms)
    });
    let keys = keys.context(UNCHANGED)?;
    if *dry_run {
        host().print_error(&format!("{} can be imported; {UNCHANGED}", count_keys(keys)));
        return Ok(());
    }
    json_lines::read(input.read("importing")?, |(key, values, ms)| {
        import.add_expiring(key, values, ms)
    })
    .context(INCOMPLETE)?;
    import.flush().context(INCOMPLETE)?;
    host().print_error(&format!("imported {}", count_keys(keys.saturating_sub(import.expired()))));
    if import.expired() > 0 {
        host().print_error(&format!("skipped {} that had expired", count_keys(import.expired())));
    }
    Ok(())
}
