//! A directory with tiny suites in which `schism` is called, and what a call has printed.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use checker::History;
use serde_json::Value;

/// The binary under test.
pub(crate) const SCHISM: &str = env!("CARGO_BIN_EXE_schism");

pub(crate) struct Workspace(tempfile::TempDir);

/// What a command has printed.
pub(crate) struct Printed {
    pub(crate) out: String,
    pub(crate) err: String,
}

impl Printed {
    /// Returns standard error, followed by standard output.
    pub(crate) fn both(self) -> String {
        self.err + &self.out
    }
}

impl Workspace {
    pub(crate) fn empty() -> Workspace {
        Workspace(tempfile::tempdir().unwrap())
    }

    /// Creates a directory with the suites `good.yaml` and `bad.yaml`, whose runs are valid and invalid.
    pub(crate) fn new() -> Workspace {
        let workspace = Workspace::empty();
        workspace.suite("good", "200ms", "true");
        workspace.suite("bad", "200ms", "echo the balance is wrong; false");
        workspace
    }

    /// Writes `NAME.yaml`, whose one client runs `script` in this directory again and again. A failure of the script is a
    /// violation, so the verdict does not depend on timing.
    pub(crate) fn suite(&self, name: &str, lasting: &str, script: &str) {
        let script = format!("cd '{}'\n{script}", self.0.path().display());
        self.script(&format!("{name}.template/parallel_driver_test"), &script);
        self.script(&format!("{name}.template/finally_test"), &script);
        let suite = format!(
            "suite: {name}
cluster:
  nodes: 1
  keyspaces:
    register: {{ policy: register, n: 1, r: 1, w: 1 }}
workloads:
  - workload: {{ test-template: {{ directory: {name}.template }} }}
    clients: 1
    rate: 20
    timeout: 60s
phases: {{ warm-up: {lasting}, faults: 0s, recovery: 0s, quiesce: 60s }}
"
        );
        self.write(&format!("{name}.yaml"), &suite);
    }

    pub(crate) fn path(&self, file: &str) -> PathBuf {
        self.0.path().join(file)
    }

    #[track_caller]
    pub(crate) fn read(&self, file: &str) -> String {
        fs::read_to_string(self.path(file)).unwrap_or_else(|error| panic!("{file}: {error}"))
    }

    pub(crate) fn write(&self, file: &str, text: &str) {
        fs::create_dir_all(self.path(file).parent().unwrap()).unwrap();
        fs::write(self.path(file), text).unwrap();
    }

    pub(crate) fn script(&self, file: &str, lines: &str) {
        self.write(file, &format!("#!/bin/sh\n{lines}\n"));
        fs::set_permissions(self.path(file), fs::Permissions::from_mode(0o755)).unwrap();
    }

    /// Returns the names in a directory, in order.
    pub(crate) fn list(&self, directory: &str) -> Vec<String> {
        let name = |entry: std::io::Result<fs::DirEntry>| {
            entry.unwrap().file_name().into_string().unwrap()
        };
        itertools::sorted(fs::read_dir(self.path(directory)).unwrap().map(name)).collect()
    }

    /// Returns the record in `directory`.
    pub(crate) fn record(&self, directory: &str) -> Value {
        serde_json::from_str(&self.read(&format!("{directory}/batch.json"))).unwrap()
    }

    /// Returns the totals in `directory` that are not zero: `1 invalid, 2 valid`.
    pub(crate) fn totals(&self, directory: &str) -> String {
        let record = self.record(directory);
        let totals = record["totals"].as_object().unwrap().iter().filter(|(_, runs)| **runs != 0);
        let by_status = itertools::sorted(totals.map(|(status, runs)| (status, runs.to_string())));
        itertools::join(by_status.map(|(status, runs)| format!("{runs} {status}")), ", ")
    }

    /// Returns a command that runs here, as it would outside of cargo and of GitHub.
    pub(crate) fn program(&self, program: impl AsRef<std::ffi::OsStr>) -> Command {
        let mut command = Command::new(program);
        command.current_dir(&self.0).env_remove("CARGO").env("SCHISM_RUN", "pipelines-test");
        command.env_remove("GITHUB_ACTIONS").env_remove("GITHUB_WORKSPACE");
        command
    }

    /// Returns `schism` at a path here. Under sudo, a user namespace has no access to a checkout in a private home.
    pub(crate) fn local_schism(&self) -> String {
        let path = self.path("local/schism");
        if !path.exists() {
            fs::create_dir(self.path("local")).unwrap();
            crate::users::install(SCHISM.as_ref(), &path);
        }
        path.display().to_string()
    }

    pub(crate) fn command(&self, line: &str) -> Command {
        let mut command = self.program(SCHISM);
        command.args(line.split_whitespace());
        command
    }

    /// Calls `schism`, which must end with `code`.
    #[track_caller]
    pub(crate) fn schism(&self, line: &str, code: i32) -> Printed {
        expect(&mut self.command(line), code)
    }

    /// Calls `schism`, and returns its exit code and both output streams.
    pub(crate) fn try_schism(&self, line: &str) -> (Option<i32>, String) {
        let Output { status, stdout, stderr } = self.command(line).output().unwrap();
        (status.code(), String::from_utf8_lossy(&[stderr, stdout].concat()).into_owned())
    }

    /// Runs the suite with this `text`, which must end with `code`. Returns both output streams.
    #[track_caller]
    pub(crate) fn run_suite(&self, text: &str, options: &str, code: i32) -> String {
        self.write("suite.yaml", text);
        self.schism(&format!("run suite.yaml {options}"), code).both()
    }

    /// Sets the known failures of the test in `file` to those that `output` suggests, as required entries.
    #[track_caller]
    pub(crate) fn list_suggested_failures(&self, file: &str, output: &str) {
        let (_, rest) =
            output.split_once("known-failures:\n").unwrap_or_else(|| panic!("{output}"));
        let entries: String =
            rest.split_inclusive('\n').take_while(|it| it.starts_with(' ')).collect();
        let entries = entries.replace("reason: ''", "reason: bug <7>\n    required: true");
        let mut test: Value = serde_yaml::from_str(&self.read(file)).unwrap();
        test["known-failures"] = serde_yaml::from_str(&entries).unwrap();
        self.write(file, &test.to_string());
    }

    /// Returns the history of the latest run of the suite with this `name`.
    #[track_caller]
    pub(crate) fn history(&self, name: &str) -> History {
        History::parse(self.read(&format!("runs/{name}/latest/history.jsonl")).as_bytes()).unwrap()
    }
}

/// Runs `command`, which must end with `code`.
#[track_caller]
pub(crate) fn expect(command: &mut Command, code: i32) -> Printed {
    let Output { status, stdout, stderr } = command.output().unwrap();
    let [out, err] = [stdout, stderr].map(|bytes| String::from_utf8(bytes).unwrap());
    assert_eq!(status.code(), Some(code), "{command:?}\n{err}\n{out}");
    Printed { out, err }
}

#[track_caller]
pub(crate) fn assert_has(text: &str, part: &str) {
    assert!(text.contains(part), "no `{part}` in:\n{text}");
}

/// Returns the path of a file of this project.
pub(crate) fn project(file: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap().join(file)
}
