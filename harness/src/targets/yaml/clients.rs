//! The Python clients of the ready-made targets.
//!
//! A run that refers to `{{clients}}` writes them into each node's directory. So commands find them on remote hosts
//! too, and the run directory records which client was used.

use std::path::Path;
use std::process::Command;
use std::sync::LazyLock;

use regex_lite::{Captures, Regex};
use workloads::{Login, LoginDriver, Speaks};

use super::{BuiltIn, Definition};
use crate::plan::Plan;
use crate::plan::targets::{Description, NodeContext};
use crate::targets::templates::CLIENTS_DIRECTORY;

macro_rules! files {
    ($($name:literal)*) => { &[$(($name, include_str!(concat!("built-in/clients/", $name)))),*] };
}

/// The name and text of each file.
pub(crate) const FILES: &[(&str, &str)] = files!("adapter.py" "cassandra_client.py" "consul_client.py" "couchdb_client.py" "mongodb_admin.py" "mongodb_client.py" "mysql_client.py" "rabbitmq_client.py" "zookeeper_client.py");

static REFERENCE: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"\{\{\s*clients\s*(\|\s*quote\s*)?\}\}").expect("the pattern is valid")
});

impl BuiltIn {
    /// Whether it needs the Python clients even without a workload, for its checks or its setup.
    pub(super) fn runs_client(&self) -> bool {
        REFERENCE.is_match(&format!("{:?}", Description { client: None, ..self.description() }))
    }

    /// Returns the package that its client needs, unless `python3` finds it.
    pub(crate) fn missing_driver(&self) -> Option<&'static str> {
        self.driver.filter(|name| {
            let module = name.trim_end_matches("-driver");
            let script = format!("import importlib.util as it; exit(not it.find_spec('{module}'))");
            !Command::new("python3")
                .args(["-c", &script])
                .output()
                .is_ok_and(|it| it.status.success())
        })
    }
}

impl Definition {
    /// Returns the missing package of a built-in client that `python3` runs.
    pub(crate) fn missing_driver(&self) -> Option<&'static str> {
        let Speaks::Command(words) = &self.client else { return None };
        let [python, file, ..] = &words[..] else { return None };
        let is_built_in = python == "python3" && REFERENCE.is_match(file);
        let target = file.rsplit('/').next()?.strip_suffix("_client.py").filter(|_| is_built_in)?;
        crate::targets::registry::built_in(target)?.missing_driver()
    }

    /// Returns the client's account. An error stops only a run, because checking a history needs no password.
    pub(super) fn login(&self) -> Result<Login, String> {
        self.description.login.clone().unwrap_or_default().resolve(self.compose.as_ref())
    }

    /// Returns the client with its account, for the harness's own requests.
    pub(super) fn logged_in(&self) -> LoginDriver {
        self.client.with_login(self.login().unwrap_or_default())
    }

    /// Returns the client for the harness's own requests to `node`. A ready-made target in a role has its own.
    pub(super) fn client_of(&self, node: &NodeContext) -> LoginDriver {
        match self.protocol_of(&node.name) {
            protocol if node.group().is_dependency() => protocol.with_login(Login::default()),
            protocol => protocol.with_login(self.login().unwrap_or_default()),
        }
    }

    pub(super) fn protocol_of(&self, node: &str) -> &Speaks {
        let own = self.description_of(node).client.as_ref();
        own.filter(|_| self.role_base(node).is_some()).unwrap_or(&self.client)
    }

    /// Returns the files to write into a node's directory.
    pub(super) fn client_files(&self, plan: &Plan) -> impl Iterator<Item = (String, String)> {
        let templates = format!("{:?} {:?}", self.description, plan.faults);
        let is_needed = REFERENCE.is_match(&templates)
            || self.role_bases.iter().flatten().any(BuiltIn::runs_client);
        let files = if is_needed { FILES } else { &[] };
        files.iter().map(|(name, text)| (format!("{CLIENTS_DIRECTORY}/{name}"), (*text).to_owned()))
    }

    /// Returns the client, with `{{clients}}` below `home`, the directory of a node on this machine.
    /// Its command is no template otherwise, because it belongs to no node.
    pub(crate) fn client_in(&self, home: &Path) -> LoginDriver {
        let Speaks::Command(words) = &self.client else { return self.logged_in() };
        let directory = home.join(CLIENTS_DIRECTORY).display().to_string();
        let path = |found: &Captures<'_>| match found.get(1) {
            Some(_) => results::shell_word(&directory),
            None => directory.clone(),
        };
        Speaks::Command(
            words.iter().map(|word| REFERENCE.replace_all(word, path).into_owned()).collect(),
        )
        .with_login(self.login().unwrap_or_default())
    }
}
