//! `cargo ci`: runs the checks of the project, and builds its packages.

#![expect(clippy::print_stderr, reason = "a command that reports to people")]

use std::io::Write;
use std::path::Path;
use std::process::ExitCode;

use anyhow::{Context, Result};
use ci::gate::STEPS;
use ci::package::{PROFILE, pack_wheel, package};

const EXIT_USAGE: u8 = 254;

fn main() -> ExitCode {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap_or(Path::new("."));
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let words: Vec<&str> = arguments.iter().map(String::as_str).collect();
    let report = |line: &str| eprintln!("{line}");
    let result = match words[..] {
        _ if words.contains(&"--help") || words.contains(&"-h") => {
            report(&usage());
            Ok(())
        }
        ["slow", ..] => ci::slow::run(root, &arguments[1..]),
        ["nightly", ..] => ci::nightly::run(root, &arguments[1..], report),
        ["soak", ..] => ci::nightly::run(root, &ci::nightly::soak_stages(&words[1..]), report),
        ["mutants", ..] => ci::mutants::run(root, &arguments[1..], report),
        ["package", ..] => build_package(root, &words[1..]),
        _ => match words.iter().find(|word| STEPS.iter().all(|step| step.name != **word)) {
            None => run_checks(root, &words),
            Some(unknown) => {
                eprintln!("there is no check `{unknown}`\n\n{}", usage());
                return ExitCode::from(EXIT_USAGE);
            }
        },
    };
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("ci: {error:#}");
            ExitCode::FAILURE
        }
    }
}

fn usage() -> String {
    let checks: Vec<&str> = STEPS.iter().map(|step| step.name).collect();
    format!(
        "\
cargo ci [CHECK…]                      runs these checks, or all: {}
cargo ci slow [FILTER] [OPTION…]       runs the slow tier of tests, with the options of libtest
cargo ci nightly [STAGE[=FILTER,…]…]   runs these stages, or all
    --short                            with fewer seeds, kills and seconds, and without RocksDB
cargo ci mutants [WORD…]               removes conditions from the checkers, and expects tests to fail
    --quick                            unoptimized, with sampled cases
    --test=FILTER                      runs these tests instead of the listed ones
cargo ci package [PROFILE] [--static]  builds an archive and a wheel; the default profile is {PROFILE}

Nightly stages:
{}",
        checks.join(", "),
        ci::nightly::help(),
    )
}

/// Runs the checks with these names, or all if there are none.
fn run_checks(root: &Path, names: &[&str]) -> Result<()> {
    for step in STEPS.iter().filter(|step| names.is_empty() || names.contains(&step.name)) {
        eprintln!("ci: {}", step.name);
        step.run(root).with_context(|| format!("{} failed", step.name))?;
    }
    eprintln!("ci: all checks passed");
    Ok(())
}

/// Builds the packages. Standard output gets only the path of the archive.
fn build_package(root: &Path, arguments: &[&str]) -> Result<()> {
    let profile = arguments.iter().find(|word| **word != "--static").unwrap_or(&PROFILE);
    let archive = package(root, profile, arguments.contains(&"--static"))?;
    match pack_wheel(root, &archive)? {
        Some(wheel) => eprintln!("ci: built {}", wheel.display()),
        None => eprintln!("ci: built no wheel, because python3 is not installed"),
    }
    Ok(writeln!(std::io::stdout(), "{}", archive.display())?)
}
