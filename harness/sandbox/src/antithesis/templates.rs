//! Finds the test templates in the file system of a container.

use std::fs::{self, File};
use std::io::Read;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use serde::{Deserialize, Serialize};

use super::{FIRST_TEMPLATES, shared_directory};
use crate::home::resolve;
use crate::isolation::exec::process_directory;

/// The directory of all templates.
pub const TEMPLATES: &str = "/opt/antithesis/test/v1";

/// A file in a template that is meant to be run.
#[derive(Debug, Serialize, Deserialize)]
pub struct Program {
    /// The name of the template. It is empty for a file beside the templates.
    pub template: String,
    /// The file name.
    pub name: String,
}

/// Returns the programs in the container of the node at `home`. If it is not running, they are those of its first start.
pub fn programs_of(home: &Path) -> Vec<Program> {
    let current = process_directory(home).ok().map(|it| programs_in(&it.join("root")));
    current
        .filter(|_| process_directory(home).is_ok_and(|it| it.join("root").exists()))
        .unwrap_or_else(|| {
            let list = fs::read(shared_directory(home).join(FIRST_TEMPLATES));
            serde_json::from_slice(&list.unwrap_or_default()).unwrap_or_default()
        })
}

pub(super) fn programs_in(root: &Path) -> Vec<Program> {
    let mut programs = Vec::new();
    for template in templates_in(root).into_iter().chain([String::new()]) {
        let directory = Path::new(TEMPLATES).join(&template);
        let names = entries(root, &directory);
        for name in &names {
            if resolve(root, &directory.join(name)).is_ok_and(|it| is_program(&it, name, &names)) {
                programs.push(Program { template: template.clone(), name: name.clone() });
            }
        }
    }
    programs
}

/// A dangling link or a script without the permission to execute counts, so that it gives an error instead of a
/// skipped check. The backup of a sibling does not.
fn is_program(file: &Path, name: &str, siblings: &[String]) -> bool {
    let Ok(metadata) = file.metadata() else { return true };
    if !metadata.is_file() || metadata.permissions().mode() & 0o111 != 0 {
        return metadata.is_file();
    }
    let extends =
        |other: &String| name.strip_prefix(other).is_some_and(|it| it.starts_with(['.', '~']));
    let mut head = [0; 2];
    let has_shebang =
        File::open(file).and_then(|mut it| it.read_exact(&mut head)).is_ok() && head == *b"#!";
    !siblings.iter().any(extends)
        && (has_shebang || file.extension().is_none_or(|it| it == "sh" || it == "py"))
}

/// Returns the names of the templates in the file system at `root`.
pub fn templates_in(root: &Path) -> Vec<String> {
    let mut names = entries(root, TEMPLATES.as_ref());
    names.retain(|it| !entries(root, &Path::new(TEMPLATES).join(it)).is_empty());
    names
}

/// Returns the sorted names in a directory, without those of helpers.
fn entries(root: &Path, directory: &Path) -> Vec<String> {
    let Ok(Ok(entries)) = resolve(root, directory).map(fs::read_dir) else { return Vec::new() };
    let mut names: Vec<_> =
        entries.filter_map(|it| it.ok()?.file_name().into_string().ok()).collect();
    names.retain(|it| !it.starts_with(['.', '_']) && !it.starts_with("helper_"));
    names.sort();
    names
}
