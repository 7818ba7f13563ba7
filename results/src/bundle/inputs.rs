//! Finds the files that a plan needs, and rewrites its paths for another machine.
//!
//! A plan does not declare its files, so each word of its commands that names one counts. Scripts bring the sources
//! that they mention. Hidden files and directories are packed only on request, because they often hold credentials.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::Read;
use std::path::{Component, Path, PathBuf};

use serde_yaml::Value;

use super::secrets::is_secret_file;

const SOURCE_EXTENSIONS: &[&str] =
    &["py", "sh", "bash", "js", "mjs", "ts", "rb", "pl", "lua", "go", "rs", "c", "h", "java"];
/// The files of the build that one of these files belongs to.
const BUILD_FILES: &[&str] = &["go.mod", "go.sum", "Cargo.toml", "Cargo.lock"];
/// Every machine has its own files here.
const SYSTEM_DIRECTORIES: &[&str] =
    &["/bin", "/sbin", "/usr", "/lib", "/etc", "/dev", "/proc", "/sys"];
/// The values of these keys are no commands.
const NAME_KEYS: &[&str] =
    &["about", "like", "keyspace", "name", "script", "marks", "record", "fail-on-log"];

pub(super) struct Inputs {
    /// The working directory of the run, without links.
    root: PathBuf,
    /// The source of each file, by its path in the bundle.
    pub(super) files: BTreeMap<PathBuf, PathBuf>,
    /// The paths that the user has asked for.
    included: Vec<PathBuf>,
    /// The files of Compose secrets.
    pub(super) secrets: Vec<PathBuf>,
    /// What the recipient must provide.
    pub(super) requirements: Vec<String>,
    pub(super) warnings: Vec<String>,
}

impl Inputs {
    pub(super) fn new(root: PathBuf) -> Inputs {
        Inputs {
            root,
            files: BTreeMap::new(),
            included: Vec::new(),
            secrets: Vec::new(),
            requirements: Vec::new(),
            warnings: Vec::new(),
        }
    }

    pub(super) fn include(&mut self, path: &Path) {
        self.included.push(normalize(path));
        self.add(path);
    }

    /// Adds the files that `value` names, and makes their paths relative. `key` is the nearest key above it.
    pub(super) fn adopt(&mut self, key: &str, value: &mut Value) {
        match value {
            _ if NAME_KEYS.contains(&key) => {}
            Value::Mapping(_) if key == "compose" => self.adopt_services(&mut value["resolved"]),
            Value::String(text) if key == "image" => {
                note(&mut self.requirements, format!("the image {text}"));
            }
            Value::String(text) if key != "suite" => *text = self.adopt_text(key, text),
            Value::Sequence(items) => items.iter_mut().for_each(|it| self.adopt(key, it)),
            Value::Mapping(entries) => {
                if key == "cluster" && entries.remove("hosts").is_some() {
                    note(
                        &mut self.warnings,
                        "`hosts` is left out, so the plan runs on one machine".to_owned(),
                    );
                }
                for (name, value) in entries {
                    if key == "environment" {
                        let name = name.as_str().unwrap_or_default();
                        note(
                            &mut self.warnings,
                            format!("the plan has the value that the suite gives to {name}"),
                        );
                    }
                    self.adopt(name.as_str().unwrap_or_default(), value);
                }
            }
            Value::Tagged(tagged) => self.adopt(key, &mut tagged.value),
            _ => {}
        }
    }

    /// The commands of Compose services name files in their images, so only their mounts are files of this machine.
    fn adopt_services(&mut self, project: &mut Value) {
        note(&mut self.warnings, "the plan holds the variables of the Compose services, also those from .env files and your shell".to_owned());
        for container in project["containers"].as_sequence_mut().into_iter().flatten() {
            self.adopt("image", &mut container["image"]);
        }
        for volume in project["volumes"].as_sequence().into_iter().flatten() {
            if let Some(source) = volume["copy-of"].as_str().filter(|_| volume["secret"] == true) {
                self.secrets.extend(self.root.join(source).canonicalize());
            }
        }
        // A directory that the user has included may hold one.
        self.files.retain(|_, it| !self.secrets.contains(it) || self.included.contains(it));
        for volume in project["volumes"].as_sequence_mut().into_iter().flatten() {
            if let Some(variable) = volume["variable"].as_str() {
                note(&mut self.requirements, format!("the variable {variable}"));
            }
            let Some(source) = volume["copy-of"].as_str() else { continue };
            let path = normalize(&self.root.join(source));
            let is_public = volume["secret"] != true && !is_hidden(&self.place(&path));
            if self.included.contains(&path)
                || is_public && path.starts_with(&self.root) && path != self.root
            {
                self.add(&path);
                // An archive has no empty directories, and a volume without a source starts empty.
                let is_empty =
                    path.is_dir() && !self.files.values().any(|it| it.starts_with(&path));
                volume["copy-of"] = if is_empty {
                    Value::Null
                } else {
                    format!("./{}", self.place(&path).display()).into()
                };
            } else {
                note(
                    &mut self.warnings,
                    format!(
                        "the mounted {source} is left out; if it holds no secret, use --include"
                    ),
                );
                note(&mut self.requirements, format!("the files at {source}"));
            }
        }
    }

    fn adopt_text(&mut self, key: &str, text: &str) -> String {
        if self.root.join(text).exists() {
            return self.adopt_word(key, text);
        }
        let is_separator = |it: char| it.is_whitespace() || "\"'`=,;:()<>|&".contains(it);
        let mut adopted = String::new();
        for piece in text.split_inclusive(is_separator) {
            let word = piece.trim_end_matches(is_separator);
            adopted = adopted + &self.adopt_word(key, word) + &piece[word.len()..];
        }
        adopted
    }

    /// Returns the word that replaces `word` in the plan.
    fn adopt_word(&mut self, key: &str, word: &str) -> String {
        let path = normalize(&self.root.join(word));
        let is_inside = path.starts_with(&self.root);
        if word.is_empty() || !is_inside && SYSTEM_DIRECTORIES.iter().any(|it| path.starts_with(it))
        {
            return word.to_owned();
        }
        if path.is_dir() && key != "directory" && !self.included.contains(&path) {
            if key == "build" && is_inside {
                self.add_build(&path);
            } else if is_inside && path.join("__main__.py").exists() {
                self.add_sources(&path, &["py"]);
            } else if word.trim_matches('/').contains('/') || is_inside && path != self.root {
                note(
                    &mut self.warnings,
                    format!("the directory {word} is left out; if it is needed, use --include"),
                );
            }
            return word.to_owned();
        }
        if !path.exists() {
            // As in `python3 -m client`.
            self.add_module(&self.root.clone(), word, "py");
            if is_source(&path) && !word.contains(['{', '}', '$']) {
                note(
                    &mut self.warnings,
                    format!("{word} was not found in {}", self.root.display()),
                );
            }
            return word.to_owned();
        }
        let is_installed = !path.canonicalize().is_ok_and(|it| it.starts_with(&self.root));
        if is_binary(&path) && (key == "program" || is_installed) {
            let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
            note(&mut self.requirements, format!("{name} on the PATH"));
            return name;
        }
        let is_code = is_source(&path) || key == "directory" || starts_with(&path, b"#!");
        if !is_code
            && (is_installed || is_hidden(&self.place(&path)))
            && !self.included.contains(&path)
        {
            note(
                &mut self.warnings,
                format!("{word} is left out; if it holds no secret, use --include"),
            );
            note(&mut self.requirements, format!("the file {word}"));
            return word.to_owned();
        }
        self.add(&path);
        let is_portable = is_inside && !word.starts_with('/') && !word.contains("..");
        if is_portable { word.to_owned() } else { format!("./{}", self.place(&path).display()) }
    }

    /// Adds a file with the sources that it mentions, or a directory without its hidden entries and links to elsewhere.
    fn add(&mut self, path: &Path) {
        let path = normalize(path);
        for entry in path.read_dir().into_iter().flatten().flatten() {
            let (name, entry) = (PathBuf::from(entry.file_name()), entry.path());
            let is_own_file =
                || entry.canonicalize().is_ok_and(|it| it.starts_with(&self.root) && it.is_file());
            if is_hidden(&name) || entry.is_symlink() && !is_own_file() {
                note(
                    &mut self.warnings,
                    format!("{} is left out; if it is needed, use --include", entry.display()),
                );
            } else if !name.ends_with("__pycache__") {
                self.add(&entry);
            }
        }
        if path.read_dir().is_ok_and(|mut it| it.next().is_none()) {
            note(&mut self.warnings, format!("the empty directory {} is left out", path.display()));
        }
        let is_declared_secret = path.canonicalize().is_ok_and(|it| self.secrets.contains(&it));
        if path.is_file()
            && (is_declared_secret || is_secret_file(&path))
            && !self.included.contains(&path)
        {
            let name = self.place(&path).display().to_string();
            note(
                &mut self.warnings,
                format!("{name} looks like a secret and is left out; if it is none, use --include"),
            );
            note(&mut self.requirements, format!("the file {name}"));
        } else if path.is_file() && self.files.insert(self.place(&path), path.clone()).is_none() {
            self.add_dependencies(&path);
        }
    }

    fn add_dependencies(&mut self, file: &Path) {
        let (directory, extension) = (file.parent().unwrap_or(file), extension(file));
        if extension == "go" || file.ends_with("Cargo.toml") {
            return self.add_build(directory);
        }
        if !is_source(file) && !starts_with(file, b"#!") {
            return;
        }
        for line in String::from_utf8_lossy(&fs::read(file).unwrap_or_default()).lines() {
            let is_import = ["import", "require", "mod "].iter().any(|it| line.contains(it));
            for word in line.split(|it: char| !it.is_alphanumeric() && !"._-/".contains(it)) {
                // A script's path to its neighbour often follows a variable.
                let word = word.trim_start_matches('/');
                if is_import {
                    let extension = if extension.is_empty() { "py" } else { extension };
                    self.add_module(directory, word, extension);
                    self.add_module(&self.root.clone(), word, extension);
                }
                for path in [directory.join(word), self.root.join(word)]
                    .into_iter()
                    .filter(|it| word.contains('.') && it.is_file())
                {
                    if is_source(&path) {
                        self.add(&path);
                    } else if !self.files.contains_key(&self.place(&normalize(&path))) {
                        let file = self.place(file);
                        note(
                            &mut self.warnings,
                            format!(
                                "{} mentions {word}; if it is needed, use --include",
                                file.display()
                            ),
                        );
                    }
                }
            }
        }
    }

    fn add_module(&mut self, directory: &Path, name: &str, extension: &str) {
        let name = if extension == "py" {
            name.trim_start_matches('.').replace('.', "/")
        } else {
            name.to_owned()
        };
        for module in
            Path::new(&name).ancestors().filter(|it| it.is_relative() && it.file_name().is_some())
        {
            let module = directory.join(module);
            self.add(&module.with_added_extension(extension));
            if module.join("__init__.py").exists() {
                self.add_sources(&module, &["py"]);
            }
        }
    }

    fn add_build(&mut self, directory: &Path) {
        for name in BUILD_FILES {
            self.add(&directory.join(name));
        }
        self.add_sources(directory, &["go", "rs"]);
        self.add_sources(&directory.join("src"), &["rs"]);
    }

    fn add_sources(&mut self, directory: &Path, extensions: &[&str]) {
        for entry in directory.read_dir().into_iter().flatten().flatten() {
            if extensions.contains(&extension(&entry.path())) {
                self.add(&entry.path());
            }
        }
    }

    /// Returns the path of a file in the bundle.
    fn place(&self, path: &Path) -> PathBuf {
        let outside = || Path::new("external").join(path.strip_prefix("/").unwrap_or(path));
        path.strip_prefix(&self.root).map_or_else(|_| outside(), Path::to_owned)
    }
}

fn note(list: &mut Vec<String>, text: String) {
    if !list.contains(&text) {
        list.push(text);
    }
}

/// Removes `.` and `..` from an absolute path.
fn normalize(path: &Path) -> PathBuf {
    let mut normal = PathBuf::new();
    for component in path.components() {
        if component == Component::ParentDir {
            normal.pop();
        } else {
            normal.push(component);
        }
    }
    normal
}

fn extension(path: &Path) -> &str {
    path.extension().and_then(|it| it.to_str()).unwrap_or_default()
}

pub(super) fn is_source(path: &Path) -> bool {
    SOURCE_EXTENSIONS.contains(&extension(path))
}

pub(super) fn is_hidden(path: &Path) -> bool {
    path.iter().any(|name| name.as_encoded_bytes().starts_with(b"."))
}

pub(super) fn is_binary(path: &Path) -> bool {
    starts_with(path, b"\x7fELF")
}

fn starts_with(path: &Path, magic: &[u8]) -> bool {
    let mut head = vec![0; magic.len()];
    path.is_file()
        && File::open(path).and_then(|mut it| it.read_exact(&mut head)).is_ok()
        && head == magic
}
