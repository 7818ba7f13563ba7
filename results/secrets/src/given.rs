//! Registers the secrets of suites and command lines, and hands them to the processes of schism that this one starts.
//!
//! They travel in one variable of their own. Under their own names, they would reach every server and client.

use std::path::{Path, PathBuf};

use serde_yaml::Value;

use crate::env_file;
use crate::literal::{self, Literal};
use crate::registry::{Registry, Variable};

/// Holds a YAML list of the name, file and value of each secret.
pub(crate) const VARIABLE: &str = "SCHISM_SECRETS";

type Entry = (String, Option<PathBuf>, String);

impl Registry {
    /// The names of a file depend only on that file, so that a later process finds the same ones.
    fn add_literals(&mut self, literals: Vec<Literal>, file: Option<&Path>) {
        for Literal { name, value } in literals {
            let rivals =
                || self.variables.iter().filter(|it| file.is_none() || it.file.as_deref() == file);
            if rivals().any(|it| it.is_secret && it.value == value) {
                continue;
            }
            let numbered = (2..=u32::MAX).map(|number| format!("{name}_{number}"));
            let mut names = std::iter::once(name.clone()).chain(numbered);
            let name = names.find(|name| rivals().all(|it| it.name != *name)).unwrap_or_default();
            self.add_given((name, file.map(Path::to_owned), value));
        }
    }

    fn add_given(&mut self, (name, file, value): Entry) {
        self.variables.push(Variable { name, value, file, is_secret: true, is_given: true });
        self.mark_secret(self.variables.len() - 1);
    }

    pub(crate) fn inherit(&mut self, list: &str) {
        let entries: Vec<Entry> = serde_yaml::from_str(list).unwrap_or_default();
        for entry in entries {
            self.add_given(entry);
        }
    }

    /// Returns the path under which its secrets are registered, if it is a YAML file.
    pub(crate) fn add_yaml_file(&mut self, path: &Path) -> Option<PathBuf> {
        path.extension().filter(|it| ["yaml", "yml", "json"].iter().any(|known| it == known))?;
        let path = std::path::absolute(path).ok()?;
        if self.variables.iter().all(|it| it.file.as_ref() != Some(&path)) {
            let text = env_file::read(&path)?;
            let documents = serde_yaml::Deserializer::from_str(&text);
            let documents = documents.map_while(|it| serde::Deserialize::deserialize(it).ok());
            let documents: Vec<Value> = documents.filter(Value::is_mapping).collect();
            documents.first()?;
            self.add_literals(literal::in_document(&documents.into()), Some(&path));
        }
        Some(path)
    }
}

/// Registers the secrets of a suite or Compose file, if it exists. Plans refer to that file for them.
pub fn add_yaml_file(path: &Path) {
    Registry::update(|it| it.add_yaml_file(path));
}

/// Registers the further secrets of a document, such as a suite whose variables were replaced.
pub fn add_document(document: &Value) {
    let literals = literal::in_document(document);
    if !literals.is_empty() {
        Registry::update(|it| it.add_literals(literals, None));
    }
}

/// Registers the secrets of a text that is not valid YAML, which its syntax error will quote.
pub fn add_malformed_yaml(text: &str) {
    Registry::update(|it| it.add_literals(literal::in_malformed_yaml(text), None));
}

/// Registers the secrets of a command line.
pub fn add_arguments(words: &[String]) {
    Registry::update(|it| it.add_literals(literal::in_arguments(words), None));
}

/// Takes the secrets of the parent process out of the environment, which servers and clients inherit.
///
/// *Requires* that the process has a single thread.
#[expect(unsafe_code, reason = "env::remove_var")]
pub fn take_inherited() {
    if std::env::var_os(VARIABLE).is_some() {
        drop(Registry::current());
        let threads = std::fs::read_dir("/proc/self/task").map_or(1, Iterator::count);
        assert_eq!(threads, 1, "the environment must not change while other threads may read it");
        // SAFETY: no other thread exists.
        unsafe { std::env::remove_var(VARIABLE) };
    }
}

/// Returns the variable with which another process of schism knows the secrets of this one's suites and arguments.
pub fn for_child() -> Option<(String, String)> {
    let registry = Registry::current();
    let given = registry.variables.iter().filter(|it| it.is_given);
    let entries: Vec<_> = given.map(|it| (&it.name, &it.file, &it.value)).collect();
    entries.first()?;
    Some((VARIABLE.to_owned(), serde_yaml::to_string(&entries).ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn different_secrets_get_different_names_and_leave_the_environment_alone() {
        let mut registry = Registry::default();
        registry.add_variable("PASSWORD", "made-up-0", None);
        let document = "[{ PASSWORD: made-up-1 }, { PASSWORD: made-up-2 }, { TOKEN: made-up-1 }, { TOKEN: made-up-0 }]";
        registry.add_literals(literal::in_document(&serde_yaml::from_str(document).unwrap()), None);
        let names = registry.variables.iter().map(|it| format!("{}={}", it.name, it.value));
        assert_eq!(
            names.collect::<Vec<_>>(),
            ["PASSWORD=made-up-0", "PASSWORD_2=made-up-1", "PASSWORD_3=made-up-2"]
        );
    }
}
