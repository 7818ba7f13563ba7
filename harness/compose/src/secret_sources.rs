//! Registers the files and variables from which services get secrets.
//!
//! The output of Compose has the values of env files but not their paths, so those come from the Compose files.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use serde_yaml::Value;

use crate::{Options, Project};

/// Registers `.env`, each `env_file`, and the Compose files themselves. *Requires* that Compose has accepted the files.
pub(crate) fn register_env_files(options: &Options) {
    for file in std::env::var("COMPOSE_ENV_FILES").unwrap_or_default().split(',') {
        secrets::add_env_file(file.as_ref());
    }
    let mut visited = BTreeSet::new();
    for file in [&options.file].into_iter().chain(&options.overrides) {
        visit(file.as_ref(), parent(options.file.as_ref()), &mut visited);
    }
}

/// Paths in `file` are relative to `directory`.
fn visit(file: &Path, directory: &Path, visited: &mut BTreeSet<PathBuf>) {
    if !file.canonicalize().is_ok_and(|it| visited.insert(it)) {
        return;
    }
    secrets::add_env_file(&directory.join(".env"));
    secrets::add_yaml_file(file);
    let text = decoding::read_text(file).unwrap_or_default();
    for document in serde_yaml::Deserializer::from_str(&text) {
        let Ok(document) = serde::Deserialize::deserialize(document) else { return };
        search(&document, directory, visited);
    }
}

fn search(value: &Value, directory: &Path, visited: &mut BTreeSet<PathBuf>) {
    for path in paths(&value["env_file"], directory) {
        secrets::add_env_file(&path);
    }
    for other in [&value["include"], &value["extends"]["file"]] {
        for path in paths(other, directory) {
            visit(&path, parent(&path), visited);
        }
    }
    let fields = value.as_mapping().into_iter().flat_map(serde_yaml::Mapping::values);
    for child in fields.chain(value.as_sequence().into_iter().flatten()) {
        search(child, directory, visited);
    }
}

/// Reads `PATH`, `{ path: … }`, or a list of these.
fn paths(value: &Value, directory: &Path) -> Vec<PathBuf> {
    match value {
        Value::String(path) => {
            let in_home = path.strip_prefix("~/").map(|it| format!("$HOME/{it}"));
            vec![directory.join(secrets::interpolate(in_home.as_ref().unwrap_or(path)))]
        }
        Value::Sequence(items) => items.iter().flat_map(|it| paths(it, directory)).collect(),
        Value::Mapping(_) => paths(&value["path"], directory),
        Value::Tagged(tagged) => paths(&tagged.value, directory),
        _ => Vec::new(),
    }
}

fn parent(file: &Path) -> &Path {
    file.parent().unwrap_or(file)
}

impl Project {
    /// Registers the secrets that containers get through mounts and variables.
    pub(crate) fn register_secrets(&self) {
        for volume in &self.volumes {
            match (&volume.copy_of, &volume.variable) {
                (Some(file), _) if volume.secret => secrets::add_secret_file(file),
                (Some(file), _) if file.is_file() && is_env_file(file) => {
                    secrets::add_env_file(file);
                }
                (Some(directory), _) => secrets::add_env_file(&directory.join(".env")),
                (_, Some(name)) if volume.secret => drop(secret_variable(name)),
                _ => {}
            }
        }
        for (name, value) in self.containers.iter().flat_map(|it| &it.environment) {
            secrets::add_service_variable(name, value);
        }
    }
}

/// Returns a variable of the environment or of `.env`, and registers it as a secret.
fn secret_variable(name: &str) -> Option<String> {
    secrets::Reference { name: name.to_owned(), file: None }.resolve(Path::new("."))
}

fn is_env_file(path: &Path) -> bool {
    path.file_name().unwrap_or_default().to_string_lossy().split('.').any(|it| it == "env")
}
