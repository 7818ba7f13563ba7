//! The Python clients of the ready-made targets.
//!
//! A run that refers to `{{clients}}` writes them into each node's directory. So commands find them on remote hosts
//! too, and the run directory records which client was used.

use std::path::Path;
use std::process::Command;
use std::sync::LazyLock;

use regex_lite::{Captures, Regex};
use workloads::Speaks;

use super::{BuiltIn, Definition};
use crate::plan::Plan;
use crate::targets::templates::CLIENTS_DIRECTORY;

macro_rules! files {
    ($($name:literal)*) => { &[$(($name, include_str!(concat!("built-in/clients/", $name)))),*] };
}

/// The name and text of each file.
pub(crate) const FILES: &[(&str, &str)] = files!("adapter.py" "consul_client.py" "mongodb_admin.py" "mongodb_client.py" "mysql_client.py" "rabbitmq_client.py" "zookeeper_client.py");

static REFERENCE: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"\{\{\s*clients\s*(\|\s*quote\s*)?\}\}").expect("the pattern is valid")
});

impl BuiltIn {
    /// Returns the package that its client needs, unless `python3` finds it.
    pub(crate) fn missing_driver(&self) -> Option<&'static str> {
        self.driver.filter(|name| {
            let script = format!("import importlib.util as it; exit(not it.find_spec('{name}'))");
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
        let is_built_in = matches!(&words[..], [python, file, ..] if python == "python3" && REFERENCE.is_match(file));
        self.base.filter(|_| is_built_in)?.missing_driver()
    }

    /// Returns the files to write into a node's directory.
    pub(super) fn client_files(&self, plan: &Plan) -> impl Iterator<Item = (String, String)> {
        let templates = format!("{:?} {:?}", self.description, plan.faults);
        let files = if REFERENCE.is_match(&templates) { FILES } else { &[] };
        files.iter().map(|(name, text)| (format!("{CLIENTS_DIRECTORY}/{name}"), (*text).to_owned()))
    }

    /// Returns the client, with `{{clients}}` below `home`, the directory of a node on this machine.
    /// Its command is no template otherwise, because it belongs to no node.
    pub(crate) fn client_in(&self, home: &Path) -> Speaks {
        let Speaks::Command(words) = &self.client else { return self.client.clone() };
        let directory = home.join(CLIENTS_DIRECTORY).display().to_string();
        let path = |found: &Captures<'_>| match found.get(1) {
            Some(_) => results::shell_word(&directory),
            None => directory.clone(),
        };
        Speaks::Command(
            words.iter().map(|word| REFERENCE.replace_all(word, path).into_owned()).collect(),
        )
    }
}
