//! Selects the client and login for a target that YAML describes, and embeds the Python clients of the built-in targets
//! (`BuiltInTarget`). A *role* is a named group of nodes. A `LoginDriver` is a client protocol with its credentials.
//!
//! If a template uses the variable `{{clients}}`, the Python files are written into each node's directory. So commands
//! find them on remote hosts too, and the run directory records which client was used.

use std::path::Path;
use std::process::Command;
use std::sync::LazyLock;

use plan::suite::{Load, Suite, ValidationError, ValidationResult};
use plan::targets::templates::CLIENTS_DIRECTORY;
use plan::targets::{Description, LoginSpec, NodeContext};
use plan::{Plan, registry};
use regex_lite::{Captures, Regex};
use sandbox::clock::find_program;
use workloads::{Login, LoginDriver, Protocol};

use super::{BuiltInTarget, YamlTarget};

/// The placeholder for a target without a client. That suffices for `schism up`, where users bring their own.
pub(super) const NO_CLIENT: Protocol = Protocol::Command(Vec::new());

macro_rules! files {
    ($($name:literal)*) => { &[$(($name, include_str!(concat!("built-in/clients/", $name)))),*] };
}

/// The name and source code of each Python client file.
pub const PYTHON_FILES: &[(&str, &str)] = files!("adapter.py" "cassandra_client.py" "consul_client.py" "couchdb_client.py" "mongodb_admin.py" "mongodb_client.py" "mysql_client.py" "rabbitmq_client.py" "zookeeper_client.py");

static CLIENTS_VARIABLE: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"\{\{\s*clients\s*(\|\s*quote\s*)?\}\}").expect("the pattern is valid")
});

/// PyMySQL needs its `rsa` extra to send a password to MySQL 8 or later without TLS. MariaDB does not require it.
const PYMYSQL_WITH_RSA: &str = "'pymysql[rsa]'";

fn python_script_succeeds(script: &str) -> bool {
    let output = Command::new("python3").args(["-c", script]).output();
    output.is_ok_and(|output| output.status.success())
}

/// Whether `built_in` uses `{{clients}}` outside its `client` key. The `Debug` text is searched to cover all templates.
pub(super) fn uses_python_clients(built_in: &BuiltInTarget) -> bool {
    CLIENTS_VARIABLE
        .is_match(&format!("{:?}", Description { client: None, ..built_in.description() }))
}

/// Returns the shell-quoted pip package that the target's client needs, or `None` if it is installed.
pub fn missing_python_package(built_in: &BuiltInTarget) -> Option<&'static str> {
    missing_package(built_in, /* needs_rsa */ built_in.name == "mysql")
}

fn missing_package(built_in: &BuiltInTarget, needs_rsa: bool) -> Option<&'static str> {
    let package = built_in.python_package?;
    let module = package.trim_end_matches("-driver"); // `cassandra-driver` is imported as `cassandra`.
    let script = format!("import importlib.util as it; exit(not it.find_spec('{module}'))");
    let is_present = python_script_succeeds(&script);
    if package != "pymysql" {
        return (!is_present).then_some(package);
    }
    let is_complete = is_present && (!needs_rsa || python_script_succeeds("import cryptography"));
    (!is_complete).then_some(PYMYSQL_WITH_RSA)
}

impl YamlTarget {
    pub(super) fn require_client(&self, suite: &Suite) -> ValidationResult {
        // A `Load` is an entry of the suite's `workloads`. One that defines its own operations may also bring a client
        // (`connector`) for them. Only its existence matters here, so it is given an empty list of node addresses.
        let needs_client = |entry: &Load| {
            entry.workload.build().own_operations().and_then(|own| own.connector(&[])).is_none()
        };
        if self.client == NO_CLIENT && suite.workloads.iter().any(needs_client) {
            let message =
                "names no `client`: redis, etcd, postgres, or { command: [python3, client.py] }";
            return Err(ValidationError::new("cluster.target", message));
        }
        Ok(())
    }

    /// Returns the pip package to install, if the client is a built-in Python one whose package is missing.
    pub(crate) fn missing_client_package(&self) -> Option<&'static str> {
        let Protocol::Command(argv) = &self.client else { return None };
        let [python, file, ..] = &argv[..] else { return None };
        let is_built_in = python == "python3" && CLIENTS_VARIABLE.is_match(file);
        let name = file.rsplit('/').next()?.strip_suffix("_client.py").filter(|_| is_built_in)?;
        let has_password = self.description.login.as_ref().is_some_and(LoginSpec::has_password);
        missing_package(registry::find_ready_made(name)?, has_password && !self.runs_mariadb())
    }

    /// Whether the server is MariaDB, judged by its image or program. Debian's `mysqld` is a link to `mariadbd`.
    fn runs_mariadb(&self) -> bool {
        self.resolved_role_descriptions.iter().chain([&self.description]).any(|description| {
            let path = description.program.as_ref().and_then(|name| find_program(name.as_ref()));
            let path = path.and_then(|path| path.canonicalize().ok());
            let name = description.image.clone().or(path.map(|path| path.display().to_string()));
            name.is_some_and(|name| name.contains("mariadb"))
        })
    }

    /// Returns the client's credentials. An error matters only to a run: checking a saved history needs no password.
    pub(super) fn login(&self) -> Result<Login, String> {
        self.description.login.clone().unwrap_or_default().resolve(self.compose.as_ref())
    }

    pub(super) fn authenticated_client(&self) -> LoginDriver {
        self.client.with_login(self.login().unwrap_or_default())
    }

    /// Returns the client for the harness's own requests to `node`. A *dependency*, such as a metadata store, is a
    /// server that workloads do not use, so it does not get their credentials.
    pub(super) fn client_of(&self, node: &NodeContext) -> LoginDriver {
        match self.protocol_of(&node.name) {
            protocol if node.group().is_dependency() => protocol.with_login(Login::default()),
            protocol => protocol.with_login(self.login().unwrap_or_default()),
        }
    }

    /// Returns the client protocol for `node`. A role that runs a built-in target (its *base*) has its own protocol.
    pub(super) fn protocol_of(&self, node: &str) -> &Protocol {
        let role_client = self.settings_of_node(node).client.as_ref();
        role_client.filter(|_| self.role_base(node).is_some()).unwrap_or(&self.client)
    }

    /// Returns the path and content of each Python file for a node's directory, or none if no template uses them.
    pub(super) fn client_files(&self, plan: &Plan) -> impl Iterator<Item = (String, String)> {
        let templates = format!("{:?} {:?}", self.description, plan.faults);
        let is_needed = CLIENTS_VARIABLE.is_match(&templates)
            || self.role_bases.iter().flatten().any(uses_python_clients);
        let files = if is_needed { PYTHON_FILES } else { &[] };
        files.iter().map(|(name, text)| (format!("{CLIENTS_DIRECTORY}/{name}"), (*text).to_owned()))
    }

    /// Returns the client, with `{{clients}}` in its command replaced by the path of the Python files in the local
    /// `node_dir`. No other variable is expanded, because a client belongs to no node.
    pub(crate) fn client_for_node_dir(&self, node_dir: &Path) -> LoginDriver {
        let Protocol::Command(argv) = &self.client else { return self.authenticated_client() };
        let directory = node_dir.join(CLIENTS_DIRECTORY).display().to_string();
        let path = |found: &Captures<'_>| match found.get(1) {
            Some(_quote_filter) => results::shell_word(&directory),
            None => directory.clone(),
        };
        let argv = argv.iter().map(|arg| CLIENTS_VARIABLE.replace_all(arg, path).into_owned());
        Protocol::Command(argv.collect()).with_login(self.login().unwrap_or_default())
    }
}
