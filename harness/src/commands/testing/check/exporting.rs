//! `schism check --export`: writes a history in the EDN format of Jepsen and Knossos, with one file for each key.

use std::collections::HashSet;
use std::fs::{self, File};
use std::io::{BufWriter, Write};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use checker::{History, write_subhistory};
use store_cli::OutputGuard;

const FILE_NAME_BYTES_MAX: usize = 100;

/// Writes one file for each key into the directory `path`. With only one key, `path` may name the file itself.
pub(super) fn export(history: &History, path: &Path, guard: &OutputGuard) -> Result<()> {
    let keys = history.ledger().keys(); // The empty key stands for operations that have no key.
    let name = path.display();
    let is_directory = keys.len() > 1 || path.is_dir();
    ensure!(
        !is_directory || !path.is_file(),
        "{name} is a file, and the history has {} keys: name a directory, which gets a file for each",
        keys.len()
    );
    let mut taken = HashSet::new();
    let files: Vec<_> = if is_directory {
        keys.into_iter().map(|key| (key, unique_file_for_key(key, path, &mut taken))).collect()
    } else {
        vec![(keys.first().copied().unwrap_or_default(), path.to_owned())]
    };
    // An existing file may be a history that the user needs, so it is overwritten only with identical content.
    for (key, file) in &files {
        let is_identical = || has_identical_export(history, key, file);
        guard.check_overwrite("--export", file, "an export of this history", is_identical)?;
    }
    if is_directory {
        fs::create_dir_all(path).with_context(|| format!("failed to create {name}"))?;
    }
    files.iter().try_for_each(|(key, file)| write(history, key, file))
}

fn has_identical_export(history: &History, key: &str, path: &Path) -> bool {
    let mut text = Vec::new();
    write_subhistory(history, Some(key).filter(|key| !key.is_empty()), &mut text).is_ok()
        && fs::read(path).is_ok_and(|saved| saved == text)
}

/// Returns a path in `directory` for `key`, with a name that is not yet in `taken`, and adds the name to `taken`. Names
/// are compared in lower case, because some file systems ignore case.
fn unique_file_for_key(key: &str, directory: &Path, taken: &mut HashSet<String>) -> PathBuf {
    let is_plain = |letter: char| letter.is_ascii_alphanumeric() || matches!(letter, '-' | '_');
    let sanitize = |letter: char| if is_plain(letter) { letter } else { '-' };
    let name: String = key.chars().map(sanitize).take(FILE_NAME_BYTES_MAX).collect();
    let name = if name.is_empty() { "without-key".to_owned() } else { name };
    let numbered = (2..).map(|number| format!("{name}-{number}"));
    let mut names = std::iter::once(name.clone()).chain(numbered);
    let free = names.find(|name| taken.insert(name.to_lowercase()));
    directory.join(free.unwrap_or(name)).with_extension("edn")
}

fn write(history: &History, key: &str, path: &Path) -> Result<()> {
    let name = path.display();
    let file = File::create(path).with_context(|| format!("failed to create {name}"))?;
    let mut out = BufWriter::new(file);
    let key = Some(key).filter(|key| !key.is_empty());
    let written = write_subhistory(history, key, &mut out).and_then(|()| out.flush());
    written.with_context(|| format!("failed to write {name}"))
}
