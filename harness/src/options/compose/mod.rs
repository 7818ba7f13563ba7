//! Generates a starter suite from a Docker Compose file, for `schism init --compose` and `schism run compose.yaml`. A
//! `Survey` is the parsed file, with a guess of what each service is: a server, a one-off job, or a test of the others.
//! Its `refusals` are messages that say why a service cannot run under schism.

mod draft;

use std::fmt::Write as _;
use std::path::Path;

use anyhow::{Context, Result, bail, ensure};
use compose::survey::{Subject, Survey, neighbouring_override};
use plan::suite::Suite;
use results::shell_word;
use serde_json::{Value, json};

use self::draft::inline_yaml;
pub(crate) use self::draft::suite_yaml;
use crate::output::print_error;

pub(crate) fn is_compose_file(text: &str) -> bool {
    // This scans lines instead of parsing YAML, because Compose files may have custom tags such as `!reset`.
    let keys =
        || text.lines().filter_map(|line| line.split_once(':')).map(|(key, _)| key.trim_end());
    let has_key = |name: &str| keys().any(|key| key.trim_matches(['"', '\'']) == name);
    let is_json_config =
        || serde_json::from_str::<Value>(text).is_ok_and(|json| json["services"].is_object());
    !has_key("suite") && (has_key("services") || has_key("include") || is_json_config())
}

/// Returns the suite for a Compose file in which one service tests the others. Fails if it has no such service.
pub(crate) fn default_suite(file: &str) -> Result<Suite> {
    let (survey, init) = (survey(file)?, format!("schism init --compose {}", shell_word(file)));
    if let Some(refusal) = survey.refusals.first() {
        bail!("{file}: {refusal}. `{init}` writes a suite that leaves the service out");
    }
    if !survey.has_tests() {
        let error = survey.project.open_images().err();
        let missing = error.map(|error| format!(" Not all images could be searched: {error}."));
        bail!(
            "{file} has no workload, so a run would check nothing: no service has a name such as `workload` or `client`, \
             or has tests in /opt/antithesis/test/v1.{}\n`{init}` writes a suite with a client. If a service \
             does test the others, name it there as `compose.workload`",
            missing.unwrap_or_default()
        );
    }
    Ok(Suite::parse(file, &suite_yaml(&survey, &Subject::OwnTests, /* user_client */ "")?)?)
}

/// Parses `file` alone, as `docker compose --file` does. Warns if a file such as `compose.override.yaml` is beside it.
pub(crate) fn survey(file: &str) -> Result<Survey> {
    if let Some(other) = neighbouring_override(file) {
        print_error(&format!(
            "warning: {other} is not merged; `schism init --compose` writes a suite that lists it"
        ));
    }
    survey_with_overrides(file, Vec::new())
}

pub(crate) fn survey_with_overrides(file: &str, overrides: Vec<String>) -> Result<Survey> {
    let survey = Survey::read(file, overrides).with_context(|| file.to_owned())?;
    ensure!(
        !survey.project.nodes().is_empty(),
        "{file}: no service is left to inject faults into. {}",
        survey.refusals.join("; ")
    );
    Ok(survey)
}

/// Returns the first lines of the suite's YAML: its name and `cluster.target`. The caller appends the client, if any.
pub(crate) fn cluster_yaml(survey: &Survey) -> Result<String> {
    let options = &survey.options;
    let mut text = format!(
        "suite: {}\ncluster:\n  target:\n    compose:\n      file: {}\n",
        json!(suite_name(&options.file)),
        json!(options.file)
    );
    for (key, services, comment) in [
        ("overrides", &options.overrides, "merged over the file, as by `docker compose up`"),
        ("servers", &options.servers, "clients connect to these"),
        ("workload", &options.workload, "these test the others, and get no faults"),
        ("jobs", &options.jobs, "these must exit with code 0 before the test"),
        ("no-faults", &options.no_faults, "these run undisturbed"),
        ("may-exit", &options.may_exit, "these may exit, because their policy restarts them"),
        ("without", &options.without, &survey.refusals.join("; ").replace('\n', " ")),
    ] {
        if !services.is_empty() {
            writeln!(text, "      {key}: {} # {comment}", inline_yaml(&json!(services)))?;
        }
    }
    let restarted = survey.restarted_services();
    if options.may_exit.is_empty() && !restarted.is_empty() {
        let comment = "if these exit on purpose, and count on their restart policy";
        writeln!(text, "      # may-exit: {} # {comment}", inline_yaml(&json!(restarted)))?;
    }
    Ok(text)
}

fn suite_name(file: &str) -> String {
    let stem = Path::new(file).file_stem().unwrap_or_default().to_string_lossy();
    stem.replace(|c: char| !c.is_ascii_alphanumeric(), "-")
}
