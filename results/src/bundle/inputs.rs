//! Finds the files that a plan needs, and rewrites its paths for another machine.
//!
//! A plan does not declare its files, so each word of its commands that names one counts. Scripts bring the sources
//! that they mention. Hidden files and directories are packed only on request, because they often hold credentials.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use secrets::is_secret_file;
use serde_yaml::Value;
use walkdir::WalkDir;

use super::file_kind::{
    extension, is_binary, is_hidden, is_program, is_source, normalize, starts_with,
};
use super::{Bundle, layout};
use crate::directory::refused;
use crate::{DirectoryError, RunDirectory};

/// The files of the build that one of these files belongs to.
const BUILD_FILES: &[&str] = &["go.mod", "go.sum", "Cargo.toml", "Cargo.lock"];
/// Every machine has its own files here.
const SYSTEM_DIRECTORIES: &[&str] =
    &["/bin", "/sbin", "/usr", "/lib", "/etc", "/dev", "/proc", "/sys"];
/// The values of these keys are no commands.
const NAME_KEYS: &[&str] = &[
    "about",
    "like",
    "keyspace",
    "name",
    "script",
    "marks",
    "record",
    "fail-on-log",
    "known-failures",
];

pub(super) struct Inputs {
    /// The working directory of the run, without links.
    root: PathBuf,
    /// How a rewritten path names the top of the bundle.
    pub(super) anchor: &'static str,
    /// Whether the project's own build of the server is packed too.
    pub(super) packs_programs: bool,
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
    /// Starts with `includes`, and with the files of the bundle that `run` may belong to.
    pub(super) fn new(
        run: &RunDirectory,
        working_directory: Option<&Path>,
        includes: &[PathBuf],
    ) -> Result<Inputs, DirectoryError> {
        let bundle = Bundle::root_of(run);
        let root = bundle.as_deref().or(working_directory.filter(|it| it.is_dir()));
        let root = root.unwrap_or(Path::new("."));
        let mut paths = bundle.as_deref().map_or_default(layout::packed_inputs);
        paths.extend(includes.iter().map(|it| normalize(it)));
        let mut inputs = Inputs {
            root: root.canonicalize().map_err(|error| refused("open", root, error))?,
            anchor: ".",
            packs_programs: false,
            files: BTreeMap::new(),
            included: paths.clone(),
            secrets: Vec::new(),
            requirements: Vec::new(),
            warnings: Vec::new(),
        };
        for path in &paths {
            inputs.add(path);
        }
        Ok(inputs)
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
                    if key == "environment"
                        && value.as_str().is_none_or(|it| secrets::references(it).is_empty())
                    {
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
        note(
            &mut self.warnings,
            "the plan holds the variables of the Compose services, except recognized secrets"
                .to_owned(),
        );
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
            let is_anchored = is_inside && self.packs_programs && self.root != Path::new("/");
            return if is_anchored { self.portable(word, &path) } else { word.to_owned() };
        }
        if !path.exists() {
            // As in `$OLDPWD/check` and `"$HERE"/check`.
            if let Some((_, rest)) = word.split_once('/').filter(|_| word.starts_with(['$', '/']))
                && Path::new(rest).is_relative()
                && is_program(&self.root.join(rest))
            {
                self.adopt_word(key, rest);
                return word.to_owned();
            }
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
        let is_own_build = !is_installed || !word.starts_with('/') && !path.is_symlink();
        let is_wanted = self.packs_programs && is_own_build || self.included.contains(&path);
        if is_binary(&path) && (key == "program" || is_installed) && !is_wanted {
            let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
            note(&mut self.requirements, format!("{name} on the PATH"));
            return name;
        }
        let is_code = is_program(&path) || key == "directory";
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
        self.portable(word, &path)
    }

    /// Returns the word that names `path` in the bundle.
    fn portable(&self, word: &str, path: &Path) -> String {
        if !word.starts_with('/') && !word.contains("..") {
            return word.to_owned();
        }
        let slash = if word.ends_with('/') { "/" } else { "" };
        format!("{}/{}{slash}", self.anchor, self.place(path).display())
    }

    /// Adds a file with the sources that it mentions, or a directory without its hidden entries and links to elsewhere.
    fn add(&mut self, path: &Path) {
        let mut walk = WalkDir::new(normalize(path)).into_iter();
        while let Some(entry) = walk.next() {
            let Ok(entry) = entry else { continue };
            if entry.depth() == 0 || self.accepts(entry.path()) {
                self.add_entry(entry.path());
            } else if entry.file_type().is_dir() {
                walk.skip_current_dir();
            }
        }
    }

    /// Whether an entry of a directory is added with it. Warns about one that the user might miss.
    fn accepts(&mut self, entry: &Path) -> bool {
        let is_own_file =
            || entry.canonicalize().is_ok_and(|it| it.starts_with(&self.root) && it.is_file());
        if is_hidden(Path::new(entry.file_name().unwrap_or_default()))
            || entry.is_symlink() && !is_own_file()
        {
            note(
                &mut self.warnings,
                format!("{} is left out; if it is needed, use --include", entry.display()),
            );
            return false;
        }
        !entry.ends_with("__pycache__")
    }

    fn add_entry(&mut self, path: &Path) {
        if path.read_dir().is_ok_and(|mut it| it.next().is_none()) {
            note(&mut self.warnings, format!("the empty directory {} is left out", path.display()));
        }
        let is_declared_secret = path.canonicalize().is_ok_and(|it| self.secrets.contains(&it));
        if path.is_file()
            && (is_declared_secret || is_secret_file(path))
            && !self.included.contains(&path.to_owned())
        {
            let name = self.place(path).display().to_string();
            note(
                &mut self.warnings,
                format!("{name} looks like a secret and is left out; if it is none, use --include"),
            );
            note(&mut self.requirements, format!("the file {name}"));
        } else if path.is_file() && self.files.insert(self.place(path), path.to_owned()).is_none() {
            self.add_dependencies(path);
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
        for line in String::from_utf8_lossy(&decoding::read(file).unwrap_or_default()).lines() {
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
                    if is_source(&path) || self.packs_programs && is_program(&path) {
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

pub(super) fn note(list: &mut Vec<String>, text: String) {
    if !list.contains(&text) {
        list.push(text);
    }
}
