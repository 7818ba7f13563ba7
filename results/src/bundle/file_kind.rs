//! Tells sources, programs and hidden files apart, by their paths and first bytes.

use std::fs::File;
use std::io::Read;
use std::path::{Component, Path, PathBuf};

const SOURCE_EXTENSIONS: &[&str] =
    &["py", "sh", "bash", "js", "mjs", "ts", "rb", "pl", "lua", "go", "rs", "c", "h", "java"];

/// Removes `.` and `..` from an absolute path.
pub(super) fn normalize(path: &Path) -> PathBuf {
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

pub(super) fn extension(path: &Path) -> &str {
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

pub(super) fn is_program(path: &Path) -> bool {
    path.is_file() && is_source(path) || starts_with(path, b"#!") || is_binary(path)
}

pub(super) fn starts_with(path: &Path, magic: &[u8]) -> bool {
    let mut head = vec![0; magic.len()];
    path.is_file()
        && File::open(path).and_then(|mut it| it.read_exact(&mut head)).is_ok()
        && head == magic
}
