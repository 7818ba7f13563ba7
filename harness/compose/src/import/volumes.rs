//! Collects the volumes, bind mounts, secrets and configs of services.

use std::path::{Path, PathBuf};

use anyhow::{Result, ensure};
use serde_json::Value;

use super::{items, text, words};
use crate::project::{Mount, Volume};

pub(super) struct Volumes<'a> {
    config: &'a Value,
    /// The source of each bind mount, and whether it is writable.
    binds: Vec<(PathBuf, bool)>,
    pub(super) all: Vec<Volume>,
    /// What identifies each of `all` in the file.
    identities: Vec<String>,
}

impl<'a> Volumes<'a> {
    pub(super) fn new(config: &'a Value, services: &[(&String, &Value)]) -> Volumes<'a> {
        let mut binds = Vec::new();
        for (_, keys) in services {
            for mount in items(&keys["volumes"]).iter().filter(|it| it["type"] == "bind") {
                binds
                    .push((canonical(text(&mount["source"]).as_ref()), mount["read_only"] != true));
            }
        }
        Volumes { config, binds, all: Vec::new(), identities: Vec::new() }
    }

    pub(super) fn mounts(&mut self, container: &str, keys: &Value) -> Result<Vec<Mount>> {
        let mut mounts = Vec::new();
        for entry in items(&keys["volumes"]) {
            let (source, target) = (text(&entry["source"]), text(&entry["target"]));
            let mut mount = Mount {
                target: Path::new("/").join(target),
                read_only: entry["read_only"] == true,
                ..Mount::default()
            };
            match text(&entry["type"]) {
                // The usual way to blank a file of the image.
                "bind" if source == "/dev/null" => {
                    let empty = Volume {
                        name: "null".to_owned(),
                        text: Some(String::new()),
                        ..Volume::default()
                    };
                    mount.volume = self.add(format!("{container} {target}"), empty);
                }
                "bind" => {
                    ensure!(
                        entry["bind"]["create_host_path"] != false || Path::new(source).exists(),
                        "{source} does not exist"
                    );
                    (mount.volume, mount.subpath) = self.add_bind(&canonical(source.as_ref()));
                }
                "volume" => {
                    let name = if source.is_empty() {
                        format!("{container}{target}")
                    } else {
                        source.to_owned()
                    };
                    mount.volume =
                        self.add(format!("volume {name}"), Volume { name, ..Volume::default() });
                    mount.subpath = text(&entry["volume"]["subpath"]).into();
                    mount.from_image =
                        entry["volume"]["nocopy"] != true && mount.subpath.as_os_str().is_empty();
                }
                _ => continue,
            }
            mounts.push(mount);
        }
        for (kind, directory) in [("secrets", "/run/secrets"), ("configs", "/")] {
            for entry in items(&keys[kind]) {
                let source = text(&entry["source"]);
                let target = Path::new(directory).join(entry["target"].as_str().unwrap_or(source));
                mounts.push(Mount {
                    volume: self.add_file(kind, source)?,
                    target,
                    read_only: true,
                    ..Mount::default()
                });
            }
        }
        Ok(mounts)
    }

    /// Returns the volume and the path in it. Nested sources are one volume, so that they see each other's writes.
    fn add_bind(&mut self, source: &Path) -> (String, PathBuf) {
        let is_mounted = |path: &Path| self.binds.iter().any(|(other, _)| other == path);
        let is_written = |path: &Path| {
            self.binds.iter().any(|(other, is_writable)| *is_writable && other.starts_with(path))
        };
        let outermost = source
            .ancestors()
            .filter(|it| is_mounted(it) && is_written(it))
            .last()
            .unwrap_or(source);
        let name = outermost.file_name().unwrap_or_default().display().to_string();
        // Docker creates a missing source as an empty directory.
        let volume = Volume {
            name,
            copy_of: outermost.exists().then(|| portable(outermost)),
            ..Volume::default()
        };
        let subpath = source.strip_prefix(outermost).expect("it is an ancestor").to_owned();
        (self.add(outermost.display().to_string(), volume), subpath)
    }

    fn add_file(&mut self, kind: &str, name: &str) -> Result<String> {
        let field = |key: &str| self.config[kind][name][key].as_str().map(str::to_owned);
        let (file, variable) = (field("file"), field("environment"));
        let text = field("content").filter(|_| variable.is_none());
        ensure!(
            file.is_some() || variable.is_some() || text.is_some(),
            "`{kind}.{name}` needs `file`, `environment` or `content`; `external` is not supported"
        );
        let copy_of = file.map(|it| portable(&canonical(it.as_ref())));
        Ok(self.add(
            format!("{kind} {name}"),
            Volume { name: name.to_owned(), copy_of, text, variable, secret: kind == "secrets" },
        ))
    }

    /// Adds a volume unless it is known, and returns its name, which is unique and can name a directory.
    fn add(&mut self, identity: String, volume: Volume) -> String {
        if let Some(index) = self.identities.iter().position(|it| *it == identity) {
            return self.all[index].name.clone();
        }
        let mut name =
            volume.name.replace(|it: char| !it.is_ascii_alphanumeric() && !"._".contains(it), "-");
        while self.all.iter().any(|it| it.name == name) {
            name = format!("{name}-{}", self.all.len() + 1);
        }
        self.identities.push(identity);
        self.all.push(Volume { name: name.clone(), ..volume });
        name
    }
}

pub(super) fn tmpfs(keys: &Value) -> Vec<String> {
    let mut paths = words(&keys["tmpfs"]);
    for path in &mut paths {
        path.truncate(path.find(':').unwrap_or(path.len()));
    }
    for mount in items(&keys["volumes"]).iter().filter(|it| it["type"] == "tmpfs") {
        paths.push(text(&mount["target"]).to_owned());
    }
    paths
}

/// Resolves the symbolic links in the part of `path` that exists.
fn canonical(path: &Path) -> PathBuf {
    let missing = || Some(canonical(path.parent()?).join(path.file_name()?));
    path.canonicalize().ok().or_else(missing).unwrap_or_else(|| path.to_owned())
}

/// Makes a path relative if it is below the working directory, so that the plan replays in another checkout.
fn portable(path: &Path) -> PathBuf {
    Path::new(".").join(path.strip_prefix(canonical(".".as_ref())).unwrap_or(path))
}
