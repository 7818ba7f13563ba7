//! The Python clients of the ready-made targets.
//!
//! A run that refers to `{{clients}}` writes them into each node's directory. So commands find them on remote hosts
//! too, and the run directory records which client was used.

use std::path::Path;
use std::process::Command;
use std::sync::LazyLock;

use plan::suite::{Suite, ValidationError};
use plan::targets::templates::CLIENTS_DIRECTORY;
use plan::targets::{Description, LoginSpec, NodeContext};
use plan::{Plan, registry};
use regex_lite::{Captures, Regex};
use sandbox::clock::find_program;
use workloads::{Login, LoginDriver, Protocol};

use super::{ReadyMadeTarget, YamlTarget};

/// A placeholder for when users bring their own clients, as under `schism up`.
pub(super) const NO_CLIENT: Protocol = Protocol::Command(Vec::new());

macro_rules! files {
    ($($name:literal)*) => { &[$(($name, include_str!(concat!("built-in/clients/", $name)))),*] };
}

/// The name and text of each file.
pub const FILES: &[(&str, &str)] = files!("adapter.py" "cassandra_client.py" "consul_client.py" "couchdb_client.py" "mongodb_admin.py" "mongodb_client.py" "mysql_client.py" "rabbitmq_client.py" "zookeeper_client.py");

static REFERENCE: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"\{\{\s*clients\s*(\|\s*quote\s*)?\}\}").expect("the pattern is valid")
});

/// Without TLS, PyMySQL needs this extra to send a password to MySQL 8 or later. MariaDB does without.
const PYMYSQL_WITH_RSA: &str = "'pymysql[rsa]'";

fn runs_in_python(script: &str) -> bool {
    Command::new("python3").args(["-c", script]).output().is_ok_and(|it| it.status.success())
}

/// Whether it needs the Python clients even without a workload, for its checks or its setup.
pub(super) fn runs_client(target: &ReadyMadeTarget) -> bool {
    REFERENCE.is_match(&format!("{:?}", Description { client: None, ..target.description() }))
}

/// Returns the package that its client needs, as a word for a shell, unless `python3` finds it.
pub fn missing_driver(target: &ReadyMadeTarget) -> Option<&'static str> {
    missing_package(target, target.name == "mysql")
}

fn missing_package(target: &ReadyMadeTarget, needs_rsa: bool) -> Option<&'static str> {
    let package = target.driver?;
    let module = package.trim_end_matches("-driver");
    let script = format!("import importlib.util as it; exit(not it.find_spec('{module}'))");
    let is_present = runs_in_python(&script);
    if package != "pymysql" {
        return (!is_present).then_some(package);
    }
    let is_complete = is_present && (!needs_rsa || runs_in_python("import cryptography"));
    (!is_complete).then_some(PYMYSQL_WITH_RSA)
}

impl YamlTarget {
    /// Returns an error if a workload of `suite` needs a client, and the target has none.
    pub(super) fn require_client(&self, suite: &Suite) -> Result<(), ValidationError> {
        let mut workloads = suite.workloads.iter().map(|it| it.workload.build());
        if self.client == NO_CLIENT
            && workloads.any(|it| it.own_operations().and_then(|it| it.connector(&[])).is_none())
        {
            return Err(ValidationError::new(
                "cluster.target",
                "names no `client`: redis, etcd, postgres, or { command: [python3, client.py] }",
            ));
        }
        Ok(())
    }

    /// Returns the missing package of a built-in client that `python3` runs.
    pub(crate) fn missing_driver(&self) -> Option<&'static str> {
        let Protocol::Command(words) = &self.client else { return None };
        let [python, file, ..] = &words[..] else { return None };
        let is_built_in = python == "python3" && REFERENCE.is_match(file);
        let target = file.rsplit('/').next()?.strip_suffix("_client.py").filter(|_| is_built_in)?;
        let has_password = self.description.login.as_ref().is_some_and(LoginSpec::has_password);
        missing_package(registry::built_in(target)?, has_password && !self.runs_mariadb())
    }

    /// Whether the name of an image or a program says so. Debian's `mysqld` is a link to `mariadbd`.
    fn runs_mariadb(&self) -> bool {
        self.by_role.iter().chain([&self.description]).any(|it| {
            let path =
                it.program.as_ref().and_then(|it| find_program(it.as_ref())?.canonicalize().ok());
            let name = it.image.clone().or(path.map(|it| it.display().to_string()));
            name.is_some_and(|it| it.contains("mariadb"))
        })
    }

    /// Returns the client's account. An error stops only a run, because checking a history needs no password.
    pub(super) fn login(&self) -> Result<Login, String> {
        self.description.login.clone().unwrap_or_default().resolve(self.compose.as_ref())
    }

    /// Returns the client with its account, for the harness's own requests.
    pub(super) fn authenticated_client(&self) -> LoginDriver {
        self.client.with_login(self.login().unwrap_or_default())
    }

    /// Returns the client for the harness's own requests to `node`. A ready-made target in a role has its own.
    pub(super) fn client_of(&self, node: &NodeContext) -> LoginDriver {
        match self.protocol_of(&node.name) {
            protocol if node.group().is_dependency() => protocol.with_login(Login::default()),
            protocol => protocol.with_login(self.login().unwrap_or_default()),
        }
    }

    pub(super) fn protocol_of(&self, node: &str) -> &Protocol {
        let own = self.description_of(node).client.as_ref();
        own.filter(|_| self.role_base(node).is_some()).unwrap_or(&self.client)
    }

    /// Returns the files to write into a node's directory.
    pub(super) fn client_files(&self, plan: &Plan) -> impl Iterator<Item = (String, String)> {
        let templates = format!("{:?} {:?}", self.description, plan.faults);
        let is_needed =
            REFERENCE.is_match(&templates) || self.role_bases.iter().flatten().any(runs_client);
        let files = if is_needed { FILES } else { &[] };
        files.iter().map(|(name, text)| (format!("{CLIENTS_DIRECTORY}/{name}"), (*text).to_owned()))
    }

    /// Returns the client, with `{{clients}}` below `home`, the directory of a node on this machine.
    /// Its command is no template otherwise, because it belongs to no node.
    pub(crate) fn client_in(&self, home: &Path) -> LoginDriver {
        let Protocol::Command(words) = &self.client else { return self.authenticated_client() };
        let directory = home.join(CLIENTS_DIRECTORY).display().to_string();
        let path = |found: &Captures<'_>| match found.get(1) {
            Some(_) => results::shell_word(&directory),
            None => directory.clone(),
        };
        let words = words.iter().map(|word| REFERENCE.replace_all(word, path).into_owned());
        Protocol::Command(words.collect()).with_login(self.login().unwrap_or_default())
    }
}
