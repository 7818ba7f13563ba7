//! The pages of `schism serve`: the list of runs, the difference of two, and the files of a directory.
//!
//! ```text
//! /?suite=smoke&sort=-operations     Catalogue + Query ─► list
//! /compare?run=A&run=B               Difference
//! /files/PATH                        a file, or the entries of a directory
//! ```
//!
//! The pages have no scripts. All that a reader has chosen is in the URL, so that it can be bookmarked.

mod column;
mod difference;
mod files;
mod list;
mod query;
mod run;

use askama::Template;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

pub use self::difference::Difference;
pub use self::files::{FileEntry, directory_page};
pub use self::list::{Catalogue, run_list_page};
pub use self::query::Query;
pub use self::run::{ListedRun, State};

use crate::report::files::RenderError;

/// The beginning of the URL of every file.
pub const FILES_URL_PREFIX: &str = "/files/";

/// The bytes of a path that are escaped in a URL.
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'/').remove(b'-').remove(b'_').remove(b'.');

#[derive(Template)]
#[template(path = "browse/refusal.html")]
struct Refusal<'a> {
    title: &'a str,
    message: &'a str,
}

/// Renders the page for a request that cannot be answered.
pub fn error_page(title: &str, message: &str) -> Result<String, RenderError> {
    Ok(Refusal { title, message }.render()?)
}

/// Returns the URL of the directory at `path` below the served one, with a slash at its end.
pub fn directory_url(path: &str) -> String {
    match path {
        "" | "." => FILES_URL_PREFIX.to_owned(),
        _ => format!("{FILES_URL_PREFIX}{}/", escaped(path)),
    }
}

fn escaped(path: &str) -> String {
    utf8_percent_encode(path, ESCAPED).to_string()
}

/// Returns the query of a URL with these names and values, beginning with `?`.
fn query_of<'a>(pairs: impl IntoIterator<Item = (&'a str, &'a str)>) -> String {
    format!("?{}", form_urlencoded::Serializer::new(String::new()).extend_pairs(pairs).finish())
}
