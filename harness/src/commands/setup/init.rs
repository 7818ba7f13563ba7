//! `schism init`: writes a starter project with a suite, a client, an example server and a CI workflow. Options select
//! other contents: a server with bugs for the tutorial, a suite for a Docker Compose file, or a pytest fixture.

use std::fs::{self, File};
use std::io::Write as _;
use std::path::{Path, PathBuf};

use ::compose::survey::{Subject, neighbouring_override};
use anyhow::{Context, Result, ensure};
use clap::{Args, ValueEnum};
use plan::registry::find_ready_made;
use results::shell_word;
use store_cli::{Failure, bail_usage};

use crate::options::compose;
use crate::output::help::manual_location;
use crate::output::{print_error, print_text};

macro_rules! template {
    ($name:literal) => {
        include_str!(concat!("../../../templates/init/", $name))
    };
}

const PYTHON_ADAPTER: &str = include_str!("../../../targets/src/yaml/built-in/clients/adapter.py");
const WORKFLOW: &str =
    include_str!("../../../../ci/examples/own-server/.github/workflows/schism.yml");
const WORKFLOW_PATH: &str = ".github/workflows/schism.yml";

/// `--tutorial` replaces this line of the example server with `STALE_READ`, to plant a stale-read bug.
const CORRECT_READ: &str = "    return forward(request)\n";
const STALE_READ: &str = r#"    reply = forward(request)
    if reply == "UNAVAILABLE" and request.startswith("GET"):
        return execute(request)  # keeps reads available
    return reply
"#;
/// `--tutorial` removes these lines from the example server, to plant a missing-fsync bug.
const LOG_SYNC: &str = "    log.flush()\n    os.fsync(log)\n";

/// Arguments of `schism init`
#[derive(Debug, Args)]
#[command(
    after_help = "The example server needs python3. Existing files are never overwritten.\n\n\
    Example:\n  schism init mydb && cd mydb && schism run suite.yaml"
)]
pub(crate) struct InitArguments {
    /// Directory of the project; created if necessary
    #[arg(default_value = ".", value_name = "DIR")]
    directory: PathBuf,
    /// Language of the client; python by default
    #[arg(long, aliases = ["language", "lang"], value_enum, ignore_case = true)]
    client: Option<Language>,
    /// What the server guarantees; linearizable by default
    #[arg(long, value_enum, conflicts_with_all = ["tutorial", "compose", "pytest"])]
    guarantee: Option<Guarantee>,
    /// For an eventual guarantee: which earlier updates an update must win over; wall-clock by default
    #[arg(long, value_name = "RULE", value_parser = checker::Conflicts::NAMES)]
    conflicts: Option<String>,
    /// Write the starting point of the tutorial: a server with a bug, and a suite without faults
    #[arg(long)]
    tutorial: bool,
    /// Write a suite for the services of this Compose file, without an example server
    #[arg(long, value_name = "FILE", conflicts_with = "tutorial")]
    compose: Option<String>,
    /// Write only conftest.py, with a pytest fixture that injects faults under `schism up`
    #[arg(long, conflicts_with_all = ["tutorial", "compose", "client"])]
    pytest: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, ValueEnum)]
enum Guarantee {
    /// Every read returns the latest write, as with Raft or a single primary
    Linearizable,
    /// No acknowledged update is lost and the replicas converge, as in Cassandra or Riak
    Eventual,
}

#[derive(Clone, Copy, Debug, Default, ValueEnum)]
enum Language {
    #[default]
    Python,
    Go,
    Rust,
}

struct ClientTemplate {
    /// The path and content of each file. Users edit the first one; the second is the adapter that talks to schism.
    files: &'static [(&'static str, &'static str)],
    /// The lines of the suite that build and start the client.
    suite: &'static str,
}

impl Language {
    fn template(self) -> ClientTemplate {
        match self {
            Language::Python => ClientTemplate {
                files: &[("client.py", template!("client.py")), ("adapter.py", PYTHON_ADAPTER)],
                suite: "client: { command: [python3, client.py] }",
            },
            Language::Go => ClientTemplate {
                files: &[
                    ("client/main.go", template!("client.go")),
                    ("client/adapter.go", template!("adapter.go")),
                    ("client/go.mod", "module client\n\ngo 1.18\n"),
                    ("client/.gitignore", "/client\n"),
                ],
                suite: "build: [sh, -c, cd client && GOWORK=off go build -buildvcs=false]\n    \
                        client: { command: [client/client] }",
            },
            Language::Rust => ClientTemplate {
                files: &[
                    ("client/src/main.rs", template!("client.rs")),
                    ("client/src/adapter.rs", template!("adapter.rs")),
                    ("client/Cargo.toml", template!("client.toml")),
                    ("client/.gitignore", "/target\n"),
                ],
                suite: "build: [cargo, build, --manifest-path=client/Cargo.toml, --target-dir=client/target]\n    \
                        client: { command: [client/target/debug/client] }",
            },
        }
    }
}

pub(crate) fn init(arguments: &InitArguments) -> Result<u8, Failure> {
    let directory = &arguments.directory;
    let client = arguments.client.unwrap_or_default().template();
    let is_eventual = arguments.guarantee == Some(Guarantee::Eventual);
    if arguments.conflicts.is_some() && !is_eventual {
        bail_usage!("--conflicts needs --guarantee eventual");
    }
    if arguments.pytest {
        write_files(directory, &[("conftest.py", template!("conftest.py"))])
            .map_err(Failure::usage)?;
        print_text(&format!(
            "Created {} with the fixture `cluster`.\nRun your tests: {}schism up TARGET -- pytest",
            directory.join("conftest.py").display(),
            cd_prefix(directory)
        ))?;
        return Ok(0);
    }
    if let Some(file) = &arguments.compose {
        let next_steps = write_compose_suite(file, directory, arguments.client);
        return print_text(&next_steps.map_err(Failure::usage)?).map(|()| 0);
    }
    let conflicts = arguments.conflicts.as_deref().unwrap_or("wall-clock");
    let (suite, server, advice) = if is_eventual {
        let advice = format!(
            "Set `replicas` in suite.yaml, and `conflicts` unless your server's are {conflicts}.\n"
        );
        (template!("leaderless.yaml"), template!("leaderless.py"), advice)
    } else {
        let advice = "For a store without a leader, use: schism init --guarantee eventual\n";
        (template!("suite.yaml"), template!("server.py"), advice.to_owned())
    };
    let suite = suite.replace("CONFLICTS", conflicts);
    let mut suite = suite.replace("client: { command: [CLIENT] }", client.suite);
    let mut server = server.to_owned();
    if arguments.tutorial {
        suite = tutorial_suite(&suite);
        server = server.replace(CORRECT_READ, STALE_READ).replace(LOG_SYNC, "");
    }
    let suite = fit_to_machine(suite);
    let mut files =
        vec![("suite.yaml", &*suite), ("server.py", &server), (WORKFLOW_PATH, WORKFLOW)];
    files.extend(client.files);
    if !exists(&directory.join(".gitignore")) {
        files.push((".gitignore", "/results\n/runs\n__pycache__\n"));
    }
    write_files(directory, &files).map_err(Failure::usage)?;
    let cd_prefix = cd_prefix(directory);
    let workflow_note = if WORKFLOW.contains("OWNER") {
        "The workflow cannot run yet, because schism has no public repository: push a copy of\n\
         schism to GitHub, and replace OWNER in the workflow with your account.\n\n"
    } else {
        ""
    };
    print_text(&format!(
        "Created in {}:\n  \
         suite.yaml                    cluster, workload and faults; `start` runs your server\n  \
         {:30}the operations; call your driver here\n  \
         {:30}the protocol loop, which needs no changes\n  \
         server.py                     an example server, until you use yours\n  \
         {WORKFLOW_PATH:30}runs the suite on GitHub\n\n\
         {workflow_note}{advice}Manual: {}\nRun it: {cd_prefix}schism run suite.yaml",
        directory.display(),
        client.files[0].0,
        client.files[1].0,
        manual_location(),
    ))?;
    Ok(0)
}

/// Keeps the cluster section of `suite`, and replaces the rest with the tutorial's single workload.
fn tutorial_suite(suite: &str) -> String {
    let (cluster, _) = suite.split_once("# With `per-node`").expect("it precedes the workloads");
    let lines = cluster.split_inclusive('\n').filter(|line| !line.contains("must-elect-within"));
    lines.chain([template!("tutorial.yaml")]).collect()
}

/// Warns if this machine lacks network namespaces. Without FUSE, replaces the suite's disk faults with kills.
fn fit_to_machine(suite: String) -> String {
    if let Ok(Some(why)) = sandbox::doctor::namespace_obstacle() {
        print_error(&format!(
            "warning: the suite needs network namespaces, but schism {why}; see `schism doctor`"
        ));
    }
    if sandbox::disk::has_fuse() || !suite.contains("power-loss") {
        return suite;
    }
    print_error(
        "warning: this machine cannot inject power loss without /dev/fuse, so the suite kills all \
         nodes instead, which tests neither fsync nor a full disk; see `schism doctor`",
    );
    let kill =
        "# With /dev/fuse, make this a `power-loss`, and restore that in the scenarios.\n  - kill:";
    let suite = suite.replace("{ power-loss:", "{ kill:").replace("stop: power-loss", "stop: kill");
    let names = ["power-loss", "full-disks", "crash-during"];
    names.iter().fold(suite.replace("- power-loss:", kill), |suite, name| {
        let scenario = format!("- scenario: {{ name: {name}");
        suite.replace(&scenario, &format!("# {scenario}"))
    })
}

/// Writes a suite for the Compose `file`, and returns instructions for the user. `survey` holds the guessed role of
/// each service, and `subject` says what the suite tests.
fn write_compose_suite(file: &str, directory: &Path, language: Option<Language>) -> Result<String> {
    let client = language.unwrap_or_default().template();
    let mut survey =
        compose::survey_with_overrides(file, Vec::from_iter(neighbouring_override(file)))?;
    for refusal in &survey.refusals {
        print_error(&format!("warning: {refusal}, so the suite leaves it out"));
    }
    let subject = match survey.choose_subject() {
        Subject::Application(app) if language.is_some() => {
            Subject::UnknownServers { port: Some(app.port) }
        }
        subject => subject,
    };
    for warning in survey.warnings(&subject) {
        print_error(&format!("warning: {warning}"));
    }
    // Paths in the suite are relative to the suite's directory.
    for path in survey.options.overrides.iter_mut().chain([&mut survey.options.file]) {
        *path = relative_to(directory, path)?;
    }
    let suite = compose::suite_yaml(&survey, &subject, client.suite)?;
    let mut files = vec![("suite.yaml", &*suite)];
    let next = match subject {
        Subject::UnknownServers { .. } => {
            files.extend(client.files);
            let (client_file, _) = client.files[0];
            format!("No built-in client fits these images: call your driver in {client_file}.")
        }
        Subject::Application(app) => format!(
            "It checks only that `{}` serves HTTP again after each fault. To check data, or for another protocol, \
             `--client python` writes a client to edit.",
            app.service
        ),
        Subject::Database(database)
            if let Some(package) = find_ready_made(database.target)
                .and_then(targets::yaml::clients::missing_python_package) =>
        {
            format!("Its client needs python3 with {package}: pip install {package}")
        }
        Subject::OwnTests | Subject::Database(_) => {
            "Check what it says of each service.".to_owned()
        }
    };
    write_files(directory, &files)?;
    Ok(format!(
        "Created {}:\n\n{suite}\n{next}\nRun it: {}schism run suite.yaml",
        directory.join("suite.yaml").display(),
        cd_prefix(directory)
    ))
}

fn relative_to(directory: &Path, file: &str) -> Result<String> {
    let file = std::path::absolute(file)?;
    let directory = std::path::absolute(directory)?;
    let is_plain = |path: &Path| !path.is_symlink() && !path.ends_with("..");
    let mut ancestors = directory.ancestors().take_while(|dir| is_plain(dir)).enumerate();
    let relative = ancestors.find_map(|(up, dir)| {
        Some(Path::new(&"../".repeat(up)).join(file.strip_prefix(dir).ok()?))
    });
    Ok(relative.unwrap_or(file).display().to_string())
}

fn cd_prefix(dir: &Path) -> String {
    if dir == Path::new(".") { String::new() } else { format!("cd {} && ", shell_word(dir)) }
}

/// Unlike [`Path::exists`], this counts a dangling link.
fn exists(path: &Path) -> bool {
    path.symlink_metadata().is_ok()
}

/// Creates all `files`, or none if one of them exists or a directory cannot be created.
fn write_files(directory: &Path, files: &[(&str, &str)]) -> Result<()> {
    let paths: Vec<PathBuf> = files.iter().map(|(name, _)| directory.join(name)).collect();
    for path in &paths {
        ensure!(
            !exists(path),
            "{} exists, so nothing was written; name another directory: schism init DIR",
            path.display()
        );
    }
    for parent in paths.iter().filter_map(|path| path.parent()) {
        fs::create_dir_all(parent)
            .with_context(|| format!("failed to create {}", parent.display()))?;
    }
    paths.iter().zip(files).try_for_each(|(path, (_, text))| {
        let written = File::create_new(path).and_then(|mut file| file.write_all(text.as_bytes()));
        written.with_context(|| format!("failed to write {}", path.display()))
    })
}
