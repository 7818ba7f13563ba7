//! `schism completions` and `schism man` generate shell completions and man pages.

use std::path::{Path, PathBuf};
use std::{fs, io};

use anyhow::Context;
use clap::{Args, Command};
use clap_complete::Shell;
use store_cli::Failure;

use crate::output::print_verbatim;

/// Arguments of `schism completions`
#[derive(Debug, Args)]
#[command(
    after_help = "Example, in effect from the next bash on:\n  mkdir -p ~/.local/share/bash-completion/completions\n  schism completions bash > ~/.local/share/bash-completion/completions/schism"
)]
pub(crate) struct CompletionsArguments {
    /// Shell to generate the script for
    shell: Shell,
}

/// Arguments of `schism man`
#[derive(Debug, Args)]
#[command(
    after_help = "Example:\n  schism man ~/.local/share/man/man1 && man -M ~/.local/share/man schism-check"
)]
pub(crate) struct ManArguments {
    /// Directory for the pages: one for `schism`, and one for each command
    #[arg(value_name = "DIR")]
    directory: PathBuf,
}

pub(crate) fn completions(
    arguments: &CompletionsArguments,
    mut command: Command,
) -> Result<u8, Failure> {
    let mut text = Vec::new();
    clap_complete::generate(arguments.shell, &mut command, "schism", &mut text);
    print_verbatim(&String::from_utf8_lossy(&text)).map(|()| 0)
}

/// Renames each page's EXTRA section (clap's `after_help`) to NOTES. Roff's `.nf` and `.fi` keep its line breaks.
fn preserve_notes_layout(directory: &Path) -> io::Result<()> {
    for page in fs::read_dir(directory)? {
        let path = page?.path();
        let name = path.file_name().and_then(|name| name.to_str()).unwrap_or_default();
        if name.starts_with("schism") && name.ends_with(".1") {
            let text = fs::read_to_string(&path)?;
            let with_notes = text.replace(".SH EXTRA\n", ".SH NOTES\n.nf\n");
            fs::write(&path, with_notes.replace(".SH VERSION\n", ".fi\n.SH VERSION\n"))?;
        }
    }
    Ok(())
}

pub(crate) fn man(arguments: &ManArguments, command: Command) -> Result<u8, Failure> {
    let directory = &arguments.directory;
    fs::create_dir_all(directory)
        .and_then(|()| clap_mangen::generate_to(command, directory))
        .and_then(|()| preserve_notes_layout(directory))
        .with_context(|| format!("failed to write man pages to {}", directory.display()))
        .map_err(Failure::harness)?;
    Ok(0)
}
