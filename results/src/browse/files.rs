//! Renders the entries of a directory.

use askama::Template;

use super::{directory_url, escaped};
use crate::report::files::RenderError;
use crate::text::quantity;

/// An entry of a directory. Directories are ordered before files.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum FileEntry {
    /// A directory with its name.
    Directory(String),
    /// A file with its name and its size in bytes.
    File(String, u64),
}

#[derive(Template)]
#[template(path = "browse/files.html")]
struct Page<'a> {
    path: &'a str,
    /// Name and URL of each directory on the way to this one.
    crumbs: Vec<(&'a str, String)>,
    /// Name, URL and size of each entry.
    rows: Vec<[String; 3]>,
}

/// Renders the directory at `path` below the served one.
pub fn directory_page(path: &str, entries: &[FileEntry]) -> Result<String, RenderError> {
    let names: Vec<&str> = path.split('/').filter(|name| !name.is_empty()).collect();
    let crumb = |depth: usize| (names[depth], directory_url(&names[..=depth].join("/")));
    let row = |entry: &FileEntry| match entry {
        FileEntry::Directory(name) => [format!("{name}/"), escaped(name) + "/", String::new()],
        FileEntry::File(name, bytes) => [name.clone(), escaped(name), quantity::count(*bytes)],
    };
    let (crumbs, rows) = ((0..names.len()).map(crumb).collect(), entries.iter().map(row).collect());
    Ok(Page { path, crumbs, rows }.render()?)
}
