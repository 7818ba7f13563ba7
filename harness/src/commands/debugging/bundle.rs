//! `schism bundle`: packs a run, or a crash state (the files left by a simulated crash), into an archive that someone
//! else can read and replay. Files that contain secrets are left out by default.

use std::fs::{self, File};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use clap::Args;
use results::Bundle;
use store_cli::Failure;

use crate::options::{RecordedRun, UnpackLocation};
use crate::output::{print_error, print_text};

/// Arguments of `schism bundle`
#[derive(Debug, Args)]
#[command(
    after_help = "The archive has a bug report, the plan, the files that the plan names, the reports and the logs.\nA crash state brings its files. Other data, hidden files and private keys stay out.\nRead the logs before you publish them."
)]
pub(crate) struct BundleArguments {
    /// Run directory, crash state or bundle
    run: PathBuf,
    /// The archive, which must not exist [default: SUITE-SEED.tar.gz]
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
    /// Pack this file or directory too; can be repeated
    #[arg(long, value_name = "PATH")]
    include: Vec<PathBuf>,
    /// Pack the run's VM recording and the files it needs, for `replay --exact`
    #[arg(long)]
    recording: bool,
    /// Also pack histories, data files and recordings that hold a secret
    #[arg(long)]
    include_secrets: bool,
}

pub(crate) fn bundle(arguments: &BundleArguments) -> Result<u8, Failure> {
    let absolute_paths = arguments.include.iter().map(|path| {
        ensure!(path.exists(), "--include: {} does not exist", path.display());
        Ok(std::path::absolute(path)?)
    });
    let includes: Result<Vec<_>> = absolute_paths.collect();
    let run = RecordedRun::open(&arguments.run, UnpackLocation::TemporaryDirectory)?;
    let name = run.bundle_name()?;
    let secret_scanner = run.register_secrets()?;
    let mut bundle = run.to_bundle(&includes.map_err(Failure::usage)?, arguments.recording)?;
    if !arguments.include_secrets {
        bundle.withhold_secrets(&secret_scanner).map_err(Failure::usage)?;
    }
    let out = arguments.out.clone().unwrap_or_else(|| format!("{name}.tar.gz").into());
    write(&bundle, &name, &out).map_err(Failure::usage)?;
    print_text(&format!("Bundle  {}", out.display())).map(|()| 0)
}

fn write(bundle: &Bundle, name: &str, out: &Path) -> Result<()> {
    let file = File::create_new(out)
        .with_context(|| format!("failed to create {} (see --out)", out.display()))?;
    // Prints each packed file. Errors are ignored, because a broken stdout also fails the final `Bundle` line.
    let print =
        |path: &Path, bytes: u64| drop(print_text(&format!("{bytes:>10}  {}", path.display())));
    let written = bundle.write(name, &file, &print).inspect_err(|_| drop(fs::remove_file(out)));
    written.with_context(|| format!("failed to write {}", out.display()))?;
    for warning in &bundle.warnings {
        print_error(&format!("warning: {warning}"));
    }
    Ok(())
}
