//! `schism store salvage`: copies what is readable in a corrupt data directory to an archive.

use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::{Context, Result};
use clap::Args;
use store::backup::{ArchiveWriter, Header, Salvaged};
use store::storage::lsm::vfs::SystemDisk;
use store::storage::lsm::{Owner, inspect};

use super::files::{AtomicOutput, is_stdio, parent};
use super::{CORRUPTION_FOUND, count_keys, progress_bar, refused};
use crate::host::host;

const PROGRESS_STEPS: u64 = 1000;

#[derive(Debug, Args)]
#[command(after_help = "\
DIR is only read. Standard output lists the corruption, what is lost, and the keys of which an older
value may reappear. Afterwards start the node with an empty directory, and load the archive:

  schism store salvage data/n1 n1.backup > n1-losses.txt
  schism store restore --merge 127.0.0.1:7001 n1.backup

Exit codes: 0 the archive is written and there is no corruption, 1 it is written and there is corruption,
254 or 255 it is not written.")]
pub(crate) struct SalvageArguments {
    /// Data directory of a stopped node
    #[arg(value_name = "DIR")]
    directory: PathBuf,
    /// Archive to write, outside of DIR
    #[arg(value_name = "FILE")]
    file: PathBuf,
    /// Replace FILE if it exists, once the new one is complete
    #[arg(long)]
    force: bool,
}

pub(super) fn salvage(
    SalvageArguments { directory, file, force }: &SalvageArguments,
) -> Result<u8> {
    check_paths(directory, file)?;
    let mut output = AtomicOutput::create(file, *force)?;
    let warning = "salvaged from one node: keys may be missing or outdated".to_owned();
    let header = Header::new(format!("directory {}", directory.display()), Some(warning));
    let mut archive = ArchiveWriter::new(&mut output.writer, &header)?;
    let bar = progress_bar("reading", PROGRESS_STEPS);
    let report = |text: &str| match bar.suspend(|| writeln!(io::stdout(), "{text}")) {
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(()),
        result => result,
    };
    let (mut keys, mut outdated, mut is_corrupt) = (0, 0, false);
    let result = store::backup::salvage(directory, &mut |found, fraction_done| {
        bar.set_position((fraction_done * PROGRESS_STEPS as f64) as u64);
        match found {
            Salvaged::Entry(entry) => {
                keys += 1;
                archive.add(entry)?;
            }
            Salvaged::Outdated(key) => {
                outdated += 1;
                report(&format!("may be outdated: \"{}\"", key.escape_ascii()))?;
            }
            Salvaged::Damage(description) => {
                is_corrupt = true;
                report(&description)?;
            }
            _ => {}
        }
        Ok(())
    });
    drop(bar);
    let failed = || format!("failed to write {}", file.display());
    result.and_then(|()| archive.finish()).with_context(failed)?;
    output.commit().with_context(failed)?;
    let state = if is_corrupt {
        format!("{outdated} listed as possibly outdated")
    } else {
        "no corruption found".to_owned()
    };
    host().print_error(&format!(
        "salvaged {}; {state}\nStart the node with an empty directory, then: schism store restore --merge ADDRESS {}",
        count_keys(keys),
        file.display()
    ));
    Ok(if is_corrupt { CORRUPTION_FOUND } else { 0 })
}

fn check_paths(directory: &Path, file: &Path) -> Result<()> {
    let inspection = inspect(Arc::new(SystemDisk), directory);
    let inspection = inspection.map_err(|error| refused(format!("failed to {error}")))?;
    let target = file.canonicalize().or_else(|_| parent(file).canonicalize()).unwrap_or_default();
    let name = directory.display();
    let problem = if !inspection.is_engine() {
        format!("{name} is not the data directory of a node")
    } else if inspection.owner == Owner::Another {
        format!("{name} is in use: stop its node, or use `schism store backup`")
    } else if is_stdio(file) || target.starts_with(directory.canonicalize()?) {
        format!("the archive must be a file outside of {name}")
    } else {
        return Ok(());
    };
    Err(refused(problem))
}
