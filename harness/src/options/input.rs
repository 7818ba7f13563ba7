//! Loads the suites and plans that a command line names, and suggests the right command for a file of the wrong kind. A
//! suite is a test definition, in a file or embedded in this program. A plan is a suite with all random choices fixed.

use std::path::Path;

use anyhow::{Context, Result, anyhow};
use bench::definition::Benchmark;
use itertools::Itertools as _;
use plan::Plan;
use plan::suite::variables::VariableValues;
use plan::suite::{EmbeddedSuite, Suite, SuiteError, store_options};
use rand::TryRng;
use store_cli::{Failure, bail_usage};

use super::compose;

pub(crate) fn read_suite_text(name: &str) -> Result<String> {
    match EmbeddedSuite::named(name) {
        Some(embedded) => Ok(embedded.text.to_owned()),
        None => decoding::read_text(Path::new(name))
            .with_context(|| format!("failed to read {name} (a file, or one of `schism suites`)")),
    }
}

pub(crate) fn read_plan(path: &Path) -> Result<Plan, Failure> {
    let name = path.display().to_string();
    let not_a_plan = || Failure::usage(anyhow!("{name} is a suite: `schism run {name}`"));
    let text = match decoding::read_text(path) {
        Err(_) if EmbeddedSuite::named(&name).is_some() => return Err(not_a_plan()),
        text => text.with_context(|| format!("failed to read {name}")).map_err(Failure::usage)?,
    };
    Plan::parse(&name, &text).map_err(|error| match Suite::parse(&name, &text) {
        Ok(_) => not_a_plan(),
        Err(_) => Failure::usage(error),
    })
}

pub(crate) fn load_suite(name: &str, values: &VariableValues) -> Result<Suite, Failure> {
    let embedded = EmbeddedSuite::named(name).map(|embedded| embedded.text.to_owned());
    let wrong_kind = |kind: &str, command: &str| {
        Failure::usage(anyhow!("{name} is a {kind}: `schism {command} {name}`"))
    };
    if embedded.is_none() && Path::new(name).join("plan.yaml").is_file() {
        return Err(wrong_kind("run directory, not a suite", "replay"));
    }
    let read_result = embedded.map_or_else(|| decoding::read_text(Path::new(name)), Ok);
    let text = read_result.with_context(|| {
        let known = plan::suite::STORE_SUITES.iter().map(|suite| suite.name).join(", ");
        format!("failed to read the suite {name} (a file, or one of the embedded suites: {known})")
    });
    let text = text.map_err(Failure::usage)?;
    if compose::is_compose_file(&text) {
        if !values.is_empty() {
            bail_usage!("--set needs a suite, but {name} is a Compose file");
        }
        return compose::default_suite(name).map_err(Failure::usage);
    }
    let parsed = Suite::parse_with(name, &text, values).and_then(|suite| {
        let checked = store_options::reject_ignored_options(&text, &suite.cluster);
        checked.map(|()| suite).map_err(|error| SuiteError::semantic(name, &text, error))
    });
    if text.len() > yaml::BYTES_MAX / 8 {
        // Parsing a large file again just to suggest a command would be slow. The error already names the file.
        return parsed.map_err(Failure::usage);
    }
    parsed.map_err(|error| match Plan::parse(name, &text) {
        Ok(_) => wrong_kind("plan, not a suite", "replay"),
        Err(_) if Benchmark::is_benchmark_file(&text) => wrong_kind("benchmark", "bench"),
        Err(_) if crash::Commands::is_in(&text) => wrong_kind("crash test", "crash-points"),
        Err(_) => Failure::usage(error),
    })
}

pub(crate) fn seed_or_random(requested: Option<u64>) -> Result<u64, Failure> {
    if let Some(seed) = requested {
        return Ok(seed);
    }
    // 32 bits keep the seed short enough to type.
    let random = rand::rngs::SysRng.try_next_u32().context("failed to generate a seed");
    Ok(u64::from(random.map_err(Failure::harness)?))
}
