//! Writes the first suite for a Compose file, for `schism init --compose` and `schism run compose.yaml`.

use std::fmt::Write as _;
use std::path::Path;

use anyhow::{Context, Result, bail, ensure};
use compose::survey::Survey;
use compose::{Kind, Project};
use results::shell_word;
use serde_json::{Value, json};
use workloads::Speaks;

use super::print_error;
use crate::plan::suite::Suite;
use crate::targets::registry::built_in;

/// A word in the name of an image, the built-in target whose client fits it, and a workload for that client.
const KNOWN_IMAGES: &[[&str; 3]] = &[
    ["etcd", "etcd", "register"],
    ["redis", "redis", "set"],
    ["valkey", "redis", "set"],
    ["nats", "nats", "set"],
    ["postgres", "postgres", "set"],
    ["patroni", "postgres", "set"],
    ["mysql", "mysql", "append"],
    ["mariadb", "mysql", "append"],
    ["mongo", "mongodb", "register"],
    ["rabbitmq", "rabbitmq", "queue"],
    ["zookeeper", "zookeeper", "register"],
    ["consul", "consul", "register"],
];
const TEMPLATE_LOAD: &str =
    "{ workload: { test-template: { seconds: 60 } }, clients: 3, rate: 5, arrivals: closed-loop }";
const PHASES: &str = "phases: { warm-up: 2s, faults: 30s, recovery: 10s, quiesce: 60s }";
const PARTITIONS: &str = "  - partition: { shapes: [isolate, halves], every: 6s, lasting: 4s }\n";
const PROCESS_FAULTS: &str =
    "  - kill: { every: 8s, lasting: 2s }\n  - pause: { every: 10s, lasting: 2s }\n";

/// A generated suite.
pub(super) struct Draft {
    pub(super) text: String,
    /// Whether it uses a client that the user has to write.
    pub(super) needs_client: bool,
}

/// Whether `text` is a Compose file.
pub(super) fn is_in(text: &str) -> bool {
    // Only Compose can parse its tags, such as `!reset`.
    let has_key = |key: &str| {
        text.lines().any(|line| {
            line.split_once(':')
                .is_some_and(|(head, _)| head.trim_end().trim_matches(['"', '\'']) == key)
        })
    };
    let is_saved =
        || serde_json::from_str::<Value>(text).is_ok_and(|it| it["services"].is_object());
    !has_key("suite") && (has_key("services") || has_key("include") || is_saved())
}

/// Returns the suite for a file that has a workload of its own.
pub(super) fn default_suite(file: &str) -> Result<Suite> {
    let (survey, init) = (survey(file)?, format!("schism init --compose {}", shell_word(file)));
    if let Some(refusal) = survey.refusals.first() {
        bail!("{file}: {refusal}. `{init}` writes a suite that leaves the service out");
    }
    if survey.options.workload.is_empty() {
        let missing = survey
            .project
            .open_images()
            .err()
            .map(|it| format!(" Not all images could be searched: {it}."));
        bail!(
            "{file} has no workload, so a run would check nothing: no service has a name such as `workload` or `client`, \
             or is the one with tests in /opt/antithesis/test/v1.{}\n`{init}` writes a suite with a client. If a service \
             does test the others, name it there as `compose.workload`",
            missing.unwrap_or_default()
        );
    }
    Ok(Suite::parse(file, &draft(survey, "")?.text)?)
}

pub(super) fn survey(file: &str) -> Result<Survey> {
    let survey = Survey::of(file).with_context(|| file.to_owned())?;
    ensure!(
        !survey.project.nodes().is_empty(),
        "{file}: no service is left to inject faults into. {}",
        survey.refusals.join("; ")
    );
    Ok(survey)
}

/// Writes a suite. `own_client` has the lines of the target for an image that no built-in client fits.
pub(super) fn draft(mut survey: Survey, own_client: &str) -> Result<Draft> {
    let (mut client, mut load, mut needs_client) = (String::new(), TEMPLATE_LOAD.to_owned(), false);
    if survey.options.workload.is_empty()
        && let Some((image, port)) = survey.choose_servers()
    {
        let name = image.rsplit('/').next().unwrap_or_default();
        let known = KNOWN_IMAGES.iter().find(|[word, ..]| name.contains(word));
        let built_in = known.and_then(|[_, target, _]| built_in_client(target));
        needs_client = built_in.is_none();
        let port = if port.is_some() {
            ""
        } else {
            "    port: 7000 # change this to the port on which the servers listen\n"
        };
        client = built_in.unwrap_or(format!("    {own_client}\n{port}"));
        let workload = known.map_or("register", |[.., workload]| workload);
        load =
            format!("{{ workload: {{ {workload}: {{}} }}, clients: 6, rate: 100, timeout: 2s }}");
    }
    let mut text = cluster_text(&survey)?;
    let partitions = if survey.project.nodes().len() > 1 { PARTITIONS } else { "" };
    write!(
        text,
        "{client}workloads:\n  - {load}\n{PHASES}\nfaults: # `schism faults` lists all\n{partitions}{PROCESS_FAULTS}"
    )?;
    Ok(Draft { text, needs_client })
}

/// Returns the start of a suite: its name, and its target without a client.
pub(super) fn cluster_text(survey: &Survey) -> Result<String> {
    let options = &survey.options;
    let mut text = format!(
        "suite: {}\ncluster:\n  target:\n    compose:\n      file: {}\n",
        json!(suite_name(&options.file)),
        json!(options.file)
    );
    for (key, services, comment) in [
        ("servers", &options.servers, "clients connect to these"),
        ("workload", &options.workload, "these test the others, and get no faults"),
        ("jobs", &options.jobs, "these must exit with code 0 before the test"),
        ("no-faults", &options.no_faults, "these run undisturbed"),
        ("without", &options.without, &survey.refusals.join("; ").replace('\n', " ")),
    ] {
        if !services.is_empty() {
            writeln!(
                text,
                "      {key}: {} # {comment}",
                json!(services).to_string().replace(',', ", ")
            )?;
        }
    }
    Ok(text)
}

fn built_in_client(target: &str) -> Option<String> {
    let description = built_in(target)?.description();
    let client = match description.client? {
        Speaks::Command(words) => format!("{{ command: {} }}", json!(words)),
        _ => target.to_owned(),
    };
    Some(format!(
        "    # `schism targets {target}` shows the accounts and tables that this client expects.\n    client: {client}\n    port: {}\n",
        description.port?
    ))
}

fn suite_name(file: &str) -> String {
    Path::new(file)
        .file_stem()
        .unwrap_or_default()
        .to_string_lossy()
        .replace(|it: char| !it.is_ascii_alphanumeric(), "-")
}

/// Says what each service does in the test, and which keys have no effect.
pub(super) fn announce(project: &Project) {
    let setup = if project.await_setup { vec!["`setup_complete`".to_owned()] } else { Vec::new() };
    for (label, names) in [
        ("nodes  ", project.nodes()),
        ("tests  ", project.workloads()),
        ("others ", project.names(|it| it == Kind::Support)),
        ("awaits ", [project.names(|it| it == Kind::Job), setup].concat()),
    ] {
        if !names.is_empty() {
            print_error(&format!("{label} {}", names.join(", ")));
        }
    }
    for key in &project.ignored {
        print_error(&format!("warning: schism does not apply {key}"));
    }
}
