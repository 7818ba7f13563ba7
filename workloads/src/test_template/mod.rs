//! Test templates: a directory of programs that test the servers and judge the answers themselves, in
//! the layout of Antithesis.
//!
//! | name begins with | is run | beside it run |
//! |---|---|---|
//! | `first_` | one of them, before faults and clients | nothing |
//! | `parallel_driver_` | under faults | other `parallel_driver_`, `anytime_` |
//! | `serial_driver_` | under faults | `anytime_` |
//! | `singleton_driver_` | under faults, as the only driver of the run | `anytime_` |
//! | `anytime_` | under faults | everything but `first_` |
//! | `eventually_` | once each, after the last fault | nothing |
//! | `finally_` | likewise; it cannot fail if an earlier program was stopped | nothing |
//!
//! An exit code other than 0 is a violation, and so is a failed [assertion](crate::antithesis). A
//! program that does not end
//! within its time is stopped, which proves nothing. Each finds the address of its client's node in
//! `SCHISM_NODE`, and all addresses in `SCHISM_NODES`, separated by commas.
//!
//! Source: Antithesis, "Test commands" (test composer reference).

#[doc(hidden)]
pub mod containers;
mod program;
mod quiet;
mod replies;
mod runner;

use std::io;
use std::net::SocketAddr;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use checker::{Budget, Checker, Commands, Function, Gap, History, Value};
use rand::RngExt;
use rand::rngs::ChaCha8Rng;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use self::containers::{Manifest, is_command, is_final_check, runs_under_faults};
pub use self::quiet::{QuietRequest, QuietRequests};
use self::runner::{Runners, Shared};
use crate::antithesis::Assertions;
use crate::client::Connector;
use crate::generator::{Generator, Invocation};
use crate::operation_kind::OperationKind;
use crate::options::OptionsError;
use crate::property::Datatype;
use crate::registry::WorkloadOptions;
use crate::variation::Variation;
use crate::{OwnOperations, RunHooks, Workload, WorkloadInfo};

/// The keyspace of the operations, of which each is the run of a program.
pub(crate) const KEYSPACE: &str = "commands";

const FIRST: &str = "first_";
const PARALLEL: &str = "parallel_driver_";
const SERIAL: &str = "serial_driver_";
const SINGLETON: &str = "singleton_driver_";
const ANYTIME: &str = "anytime_";
const EVENTUALLY: &str = "eventually_";
const FINALLY: &str = "finally_";

/// Options of the `test-template` workload.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct TestTemplateOptions {
    /// The directory with the programs. Without it, they are those in `/opt/antithesis/test/v1` of all containers.
    #[serde(default)]
    pub directory: PathBuf,
    /// How long a program may take, in seconds.
    #[serde(default = "one_minute")]
    #[schemars(range(min = 1, max = 86_400))]
    pub seconds: u64,
}

fn one_minute() -> u64 {
    60
}

impl TestTemplateOptions {
    /// Whether the target provides the programs, so that `directory` is set only during the run.
    pub fn is_in_containers(&self) -> bool {
        self.directory.as_os_str().is_empty()
    }
}

/// Returns the names of all test commands in `directory`, in order.
///
/// A script that lacks the permission to execute is among them, so that a forgotten `chmod` is an
/// error and no skipped check. It is not if it extends the name of an executable, as a backup does.
fn programs(directory: &Path) -> io::Result<Vec<String>> {
    if let Some(manifest) = Manifest::load(directory) {
        return Ok(manifest.commands.into_keys().filter(|it| is_command(it)).collect());
    }
    let (mut names, mut scripts) = (Vec::new(), Vec::new());
    for entry in std::fs::read_dir(directory)? {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().into_owned();
        if !is_command(&name) {
            continue;
        }
        let metadata = std::fs::metadata(entry.path())?;
        if metadata.is_file() && metadata.permissions().mode() & 0o111 != 0 {
            names.push(name);
        } else if metadata.is_file() && std::fs::read(entry.path())?.starts_with(b"#!") {
            scripts.push(name);
        }
    }
    let is_copy = |script: &str, of: &String| {
        script.strip_prefix(of).is_some_and(|it| it.starts_with(['.', '~']))
    };
    scripts.retain(|script| !names.iter().any(|name| is_copy(script, name)));
    names.extend(scripts);
    names.sort();
    Ok(names)
}

impl WorkloadOptions for TestTemplateOptions {
    const NAME: &str = "test-template";
    const SUMMARY: &str =
        "Programs of your own that test the servers and check the answers themselves.";
    const EXAMPLE: &str = r#"{"directory": "template"}"#;

    fn build(&self) -> Arc<dyn Workload> {
        Arc::new(TestTemplate(Arc::new(Shared::new(self.clone()))))
    }

    fn validate(&self) -> Result<(), OptionsError> {
        crate::options::count("seconds", self.seconds, 86_400)?;
        if self.is_in_containers() {
            return Ok(());
        }
        let refuse = |expected: &str| OptionsError {
            option: "directory",
            expected: expected.to_owned(),
            found: self.directory.display().to_string(),
        };
        let programs = programs(&self.directory).map_err(|_| refuse("a directory that exists"))?;
        if programs.iter().any(|it| runs_under_faults(it)) {
            return Ok(());
        }
        Err(refuse(
            "a directory with an executable file named parallel_driver_*, serial_driver_*, \
                    singleton_driver_* or anytime_*",
        ))
    }

    fn vary(&mut self, variation: &mut Variation<'_>) {
        variation.keeps_clients = true;
    }
}

pub(crate) struct TestTemplate(Arc<Shared>);

impl TestTemplate {
    fn with_prefix(&self, prefix: &str) -> Vec<Invocation> {
        let names = programs(&self.0.options.directory).unwrap_or_default();
        names.iter().filter(|name| name.starts_with(prefix)).map(|name| run_of(name)).collect()
    }
}

fn run_of(name: &str) -> Invocation {
    let key = format!("{KEYSPACE}:{name}");
    Invocation { f: Function::Other("run".to_owned()), key, value: Value::Nil }
}

impl Workload for TestTemplate {
    fn describe(&self) -> WorkloadInfo<'_> {
        WorkloadInfo::new(TestTemplateOptions::NAME, KEYSPACE, Datatype::Register, [])
    }

    fn generator(&self, mut rng: ChaCha8Rng) -> Box<dyn Generator> {
        let singletons = self.with_prefix(SINGLETON);
        let mut drivers = self.with_prefix(PARALLEL);
        drivers.extend(self.with_prefix(SERIAL));
        let anytime = self.with_prefix(ANYTIME);
        // A singleton driver has a run of its own, or none if others are chosen.
        let has_singleton = !singletons.is_empty() && (drivers.is_empty() || rng.random_bool(0.5));
        let singleton = has_singleton.then(|| pick(&singletons, &mut rng)).flatten();
        if !has_singleton {
            drivers.extend(anytime.iter().cloned());
        }
        let all = if has_singleton { anytime } else { drivers };
        Box::new(TemplateGenerator { rng, singleton, all })
    }

    fn checkers(&self, _: usize, _: &Budget) -> Vec<Box<dyn Checker>> {
        vec![Box::new(Commands)]
    }

    fn gaps(&self, history: &History) -> Vec<Gap> {
        let (started, directory) = (history.keys(KEYSPACE), &self.0.options.directory);
        let mut commands = programs(directory).unwrap_or_default();
        let entries = std::fs::read_dir(directory).into_iter().flatten().flatten();
        let executable =
            entries.filter(|it| it.metadata().is_ok_and(|it| it.permissions().mode() & 0o111 != 0));
        let mut ignored: Vec<String> =
            executable.map(|it| it.file_name().to_string_lossy().into_owned()).collect();
        ignored.extend(self.0.manifest.commands.keys().cloned());
        ignored.retain(|name| {
            !commands.contains(name)
                && !name.starts_with(['.', '_'])
                && !name.starts_with("helper_")
        });
        ignored.sort();
        let lacks_check =
            !history.faults().is_empty() && !commands.iter().any(|it| is_final_check(it));
        commands.retain(|name| !started.contains(&&*run_of(name).key));
        let lists = [
            ("test commands that this run did not choose", commands),
            ("programs and folders that are not named like a test command or `helper_*`", ignored),
        ];
        let lists = lists.iter().filter(|(_, names)| !names.is_empty());
        let lists = lists.map(|(what, names)| format!("{what}: {}", names.join(", ")));
        let recovery =
            "whether the servers recovered, if drivers ignore errors: add an `eventually_` command";
        lists.chain(lacks_check.then(|| recovery.to_owned())).map(Gap::Scope).collect()
    }

    fn own_operations(&self) -> Option<&dyn OwnOperations> {
        Some(self)
    }
}

impl OwnOperations for TestTemplate {
    fn classify(&self, _: &Function, key: &str, _: &Value) -> Option<OperationKind> {
        let (_, name) = key.split_once(':').filter(|(_, name)| !name.starts_with(FIRST))?;
        Some(if name.starts_with(PARALLEL) || name.starts_with(SERIAL) {
            OperationKind::Driver
        } else if name.starts_with(ANYTIME) {
            OperationKind::Monitor
        } else {
            OperationKind::SingleCommand
        })
    }

    fn connector(&self, nodes: &[SocketAddr]) -> Option<Arc<dyn Connector>> {
        let nodes = nodes.iter().map(SocketAddr::to_string).collect::<Vec<_>>().join(",");
        Some(Arc::new(Runners { shared: Arc::clone(&self.0), nodes }))
    }

    fn hooks(&self) -> Option<&dyn RunHooks> {
        Some(self)
    }
}

impl RunHooks for TestTemplate {
    fn setup(&self, mut rng: ChaCha8Rng) -> Vec<Invocation> {
        pick(&self.with_prefix(FIRST), &mut rng).into_iter().collect()
    }

    fn final_checks(&self) -> Vec<Invocation> {
        // Chance must not skip a command: one that was never drawn, or always lost its container, runs now.
        let has_singleton = self.0.has_singleton();
        let is_repeated = |name: &str| {
            name.starts_with(ANYTIME)
                || !has_singleton && (name.starts_with(PARALLEL) || name.starts_with(SERIAL))
        };
        let names = programs(&self.0.options.directory).unwrap_or_default();
        let missed = names.iter().filter(|it| is_repeated(it) && !self.0.has_run(it));
        missed
            .map(|it| run_of(it))
            .chain(self.with_prefix(EVENTUALLY))
            .chain(self.with_prefix(FINALLY))
            .collect()
    }

    fn quiet_requests(&self) -> Option<&QuietRequests> {
        Some(&self.0.quiet)
    }

    fn keep_output_in(&self, directory: &std::path::Path) {
        self.0.outputs.get_or_init(|| directory.to_owned());
    }

    fn assertions(&self) -> Assertions {
        self.0.assertions()
    }
}

fn pick(all: &[Invocation], rng: &mut ChaCha8Rng) -> Option<Invocation> {
    (!all.is_empty()).then(|| all[rng.random_range(0..all.len())].clone())
}

struct TemplateGenerator {
    rng: ChaCha8Rng,
    /// The only driver of the run, until a client has taken it.
    singleton: Option<Invocation>,
    all: Vec<Invocation>,
}

impl Generator for TemplateGenerator {
    fn next(&mut self, _worker: u32) -> Option<Invocation> {
        self.singleton.take().or_else(|| pick(&self.all, &mut self.rng))
    }
}

#[cfg(test)]
mod tests {
    use rand::SeedableRng;

    use super::*;

    /// Returns a template with programs of these names.
    fn template(names: &[&str]) -> (tempfile::TempDir, TestTemplate) {
        let directory = tempfile::tempdir().expect("a scratch directory");
        for name in names {
            let path = directory.path().join(name);
            std::fs::write(&path, "#!/bin/sh\n").expect("a program");
            std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o755)).expect("mode");
        }
        let options = TestTemplateOptions { directory: directory.path().to_owned(), seconds: 9 };
        (directory, TestTemplate(Arc::new(Shared::new(options))))
    }

    fn drawn(template: &TestTemplate, seed: u64, count: usize) -> Vec<String> {
        let mut generator = template.generator(ChaCha8Rng::seed_from_u64(seed));
        (0..count).map_while(|_| Some(generator.next(0)?.key)).collect()
    }

    #[test]
    fn a_singleton_is_the_only_driver_of_its_run() {
        let names = ["singleton_driver_a", "parallel_driver_b", "anytime_c", "first_d", "helper_e"];
        let (_directory, template) = template(&names);
        let mut seen = [false; 2];
        for seed in 0..20 {
            let keys = drawn(&template, seed, 30);
            let singletons = keys.iter().filter(|key| key.contains("singleton")).count();
            let parallel = keys.iter().any(|key| key.contains("parallel"));
            assert_eq!(singletons, usize::from(!parallel), "{keys:?}");
            assert!(!keys.iter().any(|key| key.contains("first") || key.contains("helper")));
            seen[singletons] = true;
        }
        assert_eq!(seen, [true; 2], "each kind of run must come");
        assert_eq!(template.with_prefix(FIRST).len(), 1);
    }

    #[test]
    fn a_directory_without_drivers_is_refused() {
        let (_directory, with) = template(&["serial_driver_a"]);
        assert_eq!(with.0.options.validate(), Ok(()));
        let (_directory, without) = template(&["first_a", "finally_b"]);
        assert!(
            without.0.options.validate().unwrap_err().to_string().contains("parallel_driver_*")
        );
        let nowhere = TestTemplateOptions { directory: "nowhere".into(), seconds: 9 };
        assert!(nowhere.validate().unwrap_err().to_string().contains("a directory that exists"));
    }
}
