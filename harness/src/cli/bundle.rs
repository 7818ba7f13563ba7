//! `schism bundle`: packs a run into an archive that someone else can read and replay.

use std::fs::{self, File};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use clap::Args;
use results::{Bundle, RunDirectory};
use vm::Recording;

use super::{Failure, print_error, say};

/// Arguments of `schism bundle`
#[derive(Debug, Args)]
#[command(
    after_help = "The archive has a bug report, the plan, the files that the plan names, the reports and the logs.\nData directories, hidden files and private keys stay out. Read the logs before you publish them."
)]
pub(crate) struct BundleArguments {
    /// Run directory
    run: PathBuf,
    /// The archive, which must not exist [default: SUITE-SEED.tar.gz]
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
    /// Pack this file or directory too; can be repeated
    #[arg(long, value_name = "PATH")]
    include: Vec<PathBuf>,
    /// Pack the recording and all files that it needs, for `replay --exact`
    #[arg(long)]
    recording: bool,
}

pub(crate) fn bundle(arguments: &BundleArguments) -> Result<u8, Failure> {
    let out = write(arguments).map_err(Failure::usage)?;
    say(&format!("Bundle  {}", out.display())).map(|()| 0)
}

fn write(arguments: &BundleArguments) -> Result<PathBuf> {
    let run = RunDirectory::open(&arguments.run)?;
    ensure!(
        run.summary().exists(),
        "{} is not the directory of a finished run",
        run.path().display()
    );
    let mut includes = Vec::new();
    for path in &arguments.include {
        ensure!(path.exists(), "--include: {} does not exist", path.display());
        includes.push(std::path::absolute(path)?);
    }
    let (mut bundle, info) = (Bundle::collect(&run, &includes)?, results::load_info(&run)?);
    if arguments.recording {
        Recording::open(run.path())?.add_to(&mut bundle)?;
    } else if Recording::is_in(run.path()) {
        bundle.warnings.push("the recording is left out; --recording adds it".to_owned());
    }
    let name = format!("{}-{}", info.suite.replace('/', "-"), info.seed);
    let out = arguments.out.clone().unwrap_or_else(|| format!("{name}.tar.gz").into());
    let file = File::create_new(&out)
        .with_context(|| format!("failed to create {} (see --out)", out.display()))?;
    // An error of standard output is reported with the last line.
    let list = |path: &Path, bytes: u64| drop(say(&format!("{bytes:>10}  {}", path.display())));
    let written = bundle.write(&name, &file, &list).inspect_err(|_| drop(fs::remove_file(&out)));
    written.with_context(|| format!("failed to write {}", out.display()))?;
    for warning in &bundle.warnings {
        print_error(&format!("warning: {warning}"));
    }
    Ok(out)
}
