//! Tests the manual: its links, terms and examples, and the pages that are generated.

mod api;
mod dynamo;
mod examples;
mod generated;
mod init;
mod prose;
mod store;

use std::fs;
use std::path::PathBuf;

use crate::workspace::project;

/// A Markdown file, split at its code fences.
struct Page {
    path: PathBuf,
    prose: String,
    /// The label and the text of each code block.
    blocks: Vec<(String, String)>,
}

impl Page {
    fn read(path: PathBuf) -> Page {
        let text = fs::read_to_string(&path).unwrap();
        let parts = || text.split("```");
        let blocks = parts().skip(1).step_by(2).map(|block| block.split_once('\n').unwrap());
        let blocks = blocks.map(|(label, code)| (label.to_owned(), code.to_owned())).collect();
        Page { path, prose: parts().step_by(2).collect(), blocks }
    }

    fn all() -> Vec<Page> {
        let mut open = Vec::from(
            ["README.md", "CHANGELOG.md", "ARCHITECTURE.md", "docs", "ci/examples/own-server"]
                .map(project),
        );
        let mut pages = Vec::new();
        while let Some(path) = open.pop() {
            if path.is_dir() {
                open.extend(path.read_dir().unwrap().map(|entry| entry.unwrap().path()));
            } else if path.extension().is_some_and(|it| it == "md") {
                pages.push(Page::read(path));
            }
        }
        pages
    }

    fn blocks(&self, label: &str) -> impl Iterator<Item = &str> {
        self.blocks.iter().filter(move |it| it.0 == label).map(|it| it.1.as_str())
    }
}

/// Fails with the errors that `check` returns for any page.
#[track_caller]
fn check_pages(check: impl Fn(&Page) -> Vec<String>) {
    let mut errors = Vec::new();
    for page in Page::all() {
        errors.extend(check(&page).iter().map(|error| format!("{}: {error}", page.path.display())));
    }
    assert!(errors.is_empty(), "{}", errors.join("\n"));
}
