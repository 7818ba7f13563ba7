//! Finds the secrets in the files of one run.

use std::io;
use std::path::{Path, PathBuf};

use serde_yaml::Value;
use walkdir::WalkDir;

use super::inventory::Inventory;
use super::layout::{is_evidence, is_masked, parts};
use crate::events::working_directory;

/// Finds the secrets of a run in its files.
pub struct SecretScanner {
    run: PathBuf,
    pub(super) inventory: Inventory,
}

impl SecretScanner {
    /// Also registers the secrets that the run had, as far as their sources still exist.
    pub fn new(run: &Path) -> io::Result<SecretScanner> {
        let directory = working_directory(run).filter(|it| it.is_dir()).unwrap_or_default();
        secrets::add_env_file(&directory.join(".env"));
        let plan = decoding::read_text(run.join("plan.yaml")).unwrap_or_default();
        let missing = register_secrets(&plan, &directory);
        let mut inventory = Inventory::load(run)?;
        // A run that was killed has masked nothing.
        if !["summary.json", "bench.json"].iter().any(|it| run.join(it).exists()) {
            inventory.unsealed_token = inventory.unsealed_token.or(missing);
        }
        Ok(SecretScanner { run: run.to_owned(), inventory })
    }

    /// Returns the name of a secret that `path` held when the run ended, and that is no longer known.
    pub fn unmaskable_secret_in(&self, path: &Path) -> io::Result<Option<&str>> {
        let recorded = self.inventory.secrets.get(path.strip_prefix(&self.run).unwrap_or(path));
        Ok(match recorded {
            Some(name) if search(path)?.is_none() => Some(name),
            _ => None,
        })
    }

    /// Returns the name of a secret in a file or a directory.
    pub fn secret_in(&self, path: &Path) -> io::Result<Option<String>> {
        let mut recorded = self.inventory.secrets.iter();
        match recorded.find(|(part, _)| path.starts_with(self.run.join(part))) {
            Some((_, name)) => Ok(Some(name.clone())),
            None => search(path),
        }
    }

    /// Returns why neither masking nor searching is possible: the run was killed, or ran in a guest.
    pub(crate) fn token_objection(&self) -> Option<String> {
        let name = self.inventory.unsealed_token.as_ref()?;
        Some(format!("may hold the token {name}, whose value is no longer known"))
    }

    /// Returns why a part of the run must not be uploaded.
    pub(super) fn objection(&self, part: &Path) -> Option<String> {
        if self.inventory.private_copies.iter().any(|it| it.starts_with(part)) {
            return Some("has copies of your own files".to_owned());
        }
        match self.secret_in(&self.run.join(part)) {
            Ok(secret) => secret.map(|name| format!("holds the secret {name}")),
            Err(error) => Some(format!("could not be searched for secrets: {error}")),
        }
    }
}

/// Returns the name of a secret of `plan` that was not found.
fn register_secrets(plan: &str, directory: &Path) -> Option<String> {
    let mut references = secrets::references(plan);
    references.retain(|it| it.resolve(directory).is_none());
    let plan: Value = yaml::parse(plan).unwrap_or_default();
    secrets::add_public_name(plan["suite"]["suite"].as_str().unwrap_or_default());
    let project = &plan["suite"]["cluster"]["target"]["compose"]["resolved"];
    for container in project["containers"].as_sequence().into_iter().flatten() {
        secrets::add_public_name(container["name"].as_str().unwrap_or_default());
    }
    let volumes = project["volumes"].as_sequence().into_iter().flatten();
    for volume in volumes.filter(|it| it["secret"] == true) {
        if let Some(file) = volume["copy-of"].as_str() {
            secrets::add_secret_file(&directory.join(file));
        } else if let Some(name) = volume["variable"].as_str() {
            secrets::Reference { name: name.to_owned(), file: None }.resolve(directory);
        }
    }
    references.pop().map(|it| it.name)
}

fn search(path: &Path) -> io::Result<Option<String>> {
    if !path.is_dir() {
        return secrets::find_in_file(path);
    }
    for entry in WalkDir::new(path).min_depth(1).sort_by_file_name() {
        let entry = entry?;
        let target = entry.path().read_link().unwrap_or_default();
        let names = format!("{}\n{}", entry.file_name().display(), target.display());
        if let Some(secret) = secrets::find(&names) {
            return Ok(Some(secret));
        }
        if entry.file_type().is_file()
            && let Some(secret) = secrets::find_in_file(entry.path())?
        {
            return Ok(Some(secret));
        }
    }
    Ok(None)
}

/// Masks the logs of a run, and records which other files hold secrets.
///
/// *Requires* that its verdict is decided, because patterns and checker commands must see the original logs.
pub fn seal(run: &Path) -> io::Result<()> {
    seal_parts(run, is_evidence)
}

/// Like [`seal`], but also searches the nodes' files and the volumes, for secrets that no later process knows.
#[doc(hidden)]
pub fn seal_with_data(run: &Path) -> io::Result<()> {
    seal_parts(run, |_| true)?;
    let mut inventory = Inventory::load(run)?;
    inventory.unsealed_token = None;
    inventory.save(run)
}

fn seal_parts(run: &Path, is_searched: fn(&Path) -> bool) -> io::Result<()> {
    let mut inventory = Inventory::load(run)?;
    for part in parts(run)? {
        let path = run.join(&part);
        if is_masked(&part) && path.is_file() {
            secrets::mask_file(&path)?;
        } else if is_searched(&part)
            // What cannot be read is searched again before it is packed or uploaded.
            && let Ok(Some(name)) = search(&path)
        {
            inventory.secrets.insert(part, name);
        }
    }
    if inventory.secrets.is_empty() { Ok(()) } else { inventory.save(run) }
}
