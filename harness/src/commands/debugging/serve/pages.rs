//! Routes the HTTP requests of `schism serve` to the run list, a comparison of two runs, a run's timeline, or a file.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::FileExt as _;
use std::path::Path;
use std::sync::{Mutex, PoisonError};

use batch::read_json;
use checker::Finding;
use percent_encoding::percent_decode_str;
use results::View;
use results::browse::{self, Catalogue, FILES_URL_PREFIX, FileEntry, Query};

use super::difference::comparison_page;
use super::index::RunIndex;
use super::reply::{HttpError, HttpReply};
use super::root::DocumentRoot;

pub(super) const HTML_MEDIA_TYPE: &str = "text/html; charset=utf-8";

/// The served directory, and a cached index of the runs below it.
#[derive(Debug)]
pub(super) struct Site {
    root: DocumentRoot,
    index: Mutex<RunIndex>,
}

impl Site {
    pub(super) fn new(root: DocumentRoot) -> Site {
        Site { root, index: Mutex::default() }
    }

    /// Answers a request. `path` and `query` are still percent-encoded.
    pub(super) fn get(&self, path: &str, query: &str) -> Result<HttpReply, HttpError> {
        let parse_query = || Query::parse(query).map_err(HttpError::bad_request);
        match (path, path.strip_prefix(FILES_URL_PREFIX)) {
            ("/", _) => {
                Ok(HttpReply::Page(browse::run_list_page(&self.catalogue(), &parse_query()?)?))
            }
            ("/compare", _) => {
                comparison_page(&self.root, &self.catalogue(), &parse_query()?).map(HttpReply::Page)
            }
            (_, Some(file)) => self.file(&percent_decode_str(file).decode_utf8_lossy(), query),
            _ => Err(HttpError::not_found(format!("There is no page {path}."))),
        }
    }

    fn catalogue(&self) -> Catalogue {
        // The *catalogue* lists all runs below the root. The index only caches it, so a poisoned lock is harmless.
        self.index.lock().unwrap_or_else(PoisonError::into_inner).catalogue(&self.root)
    }

    fn file(&self, path: &str, query: &str) -> Result<HttpReply, HttpError> {
        let relative = Path::new(path);
        if relative.ends_with("timeline.html")
            && let Ok(history) = self.root.resolve(relative.with_file_name("history.jsonl"))
        {
            return self.timeline(relative, &history, query).map(HttpReply::Page);
        }
        let missing =
            |_| HttpError::not_found(format!("There is no file {path} in {}.", self.root.name));
        let unreadable = |error| HttpError::failure(format!("read {path}: {error}"));
        let resolved = self.root.resolve(relative).map_err(missing)?;
        if !resolved.is_dir() {
            return open(&resolved).map_err(unreadable);
        }
        // A directory's page has relative links, which resolve correctly only if its URL ends with a slash.
        if !path.is_empty() && !path.ends_with('/') {
            return Ok(HttpReply::Redirect(browse::directory_url(path)));
        }
        let entries = self.entries(&resolved).map_err(unreadable)?;
        Ok(HttpReply::Page(browse::directory_page(path, &entries)?))
    }

    /// Renders the timeline from the history instead of sending the saved `timeline.html`, so that the query can select
    /// another time range, and so that runs without that file have a timeline too.
    fn timeline(&self, page: &Path, history: &Path, query: &str) -> Result<String, HttpError> {
        let view = View::parse(query).map_err(HttpError::bad_request)?;
        let findings = self.root.resolve(page.with_file_name("findings.json")).ok();
        // The timeline works without findings, and the run list already reports corrupted ones.
        let findings: Vec<Finding> =
            findings.and_then(|path| read_json(&path).ok()).unwrap_or_default();
        let name = page.parent().and_then(Path::to_str).filter(|name| !name.is_empty());
        let history = results::load_history(history)?;
        Ok(results::timeline(name.unwrap_or(&self.root.name), &history, &findings, Some(&view))?)
    }

    /// Returns the entries of `directory`, sorted, and without links that lead out of the served directory.
    fn entries(&self, directory: &Path) -> io::Result<Vec<FileEntry>> {
        let entry = |entry: fs::DirEntry| {
            let metadata = self.root.resolve(entry.path()).and_then(fs::metadata).ok()?;
            let name = entry.file_name().to_string_lossy().into_owned();
            Some(if metadata.is_dir() {
                FileEntry::Directory(name)
            } else {
                FileEntry::File(name, metadata.len())
            })
        };
        let mut entries: Vec<_> = directory.read_dir()?.flatten().filter_map(entry).collect();
        entries.sort();
        Ok(entries)
    }
}

/// Opens a file and guesses its media type. Unless the extension is known, a NUL in the first 512 bytes marks the file
/// as binary. Any other file is `text/plain`, so that browsers show it inline.
fn open(path: &Path) -> io::Result<HttpReply> {
    let (file, mut head) = (File::open(path)?, [0; 512]);
    let length = file.read_at(&mut head, 0)?;
    let media_type = match path.extension().and_then(|extension| extension.to_str()) {
        Some("html") => HTML_MEDIA_TYPE,
        Some("svg") => "image/svg+xml",
        Some("json") => "application/json",
        _ if head[..length].contains(&0) => "application/octet-stream",
        _ => "text/plain; charset=utf-8",
    };
    Ok(HttpReply::File(file, media_type))
}
