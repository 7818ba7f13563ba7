//! The table of who is served: the shares of reads and writes that each configuration answered at each place.

use askama::Template;

use super::Share;
use super::figures::table;
use crate::text::table::Table;

/// Follows a share that differs from quorum theory.
pub(super) const UNEXPECTED: &str = "≠";

/// Its [`Template`] is the HTML, which needs `sweep.css`.
#[derive(Template)]
#[template(path = "served.html")]
pub(super) struct ServedTable {
    pub(super) caption: String,
    pub(super) places: Vec<String>,
    pub(super) rows: Vec<ServedRow>,
}

pub(super) struct ServedRow {
    pub(super) name: String,
    /// The reads and the writes of each place.
    pub(super) answered: Vec<[Tile; 2]>,
    pub(super) stale: Share,
}

#[derive(Clone, Copy)]
pub(super) struct Tile {
    pub(super) share: Share,
    pub(super) is_unexpected: bool,
}

impl Tile {
    pub(super) fn of(share: Share) -> Tile {
        Tile { share, is_unexpected: false }
    }

    fn mark(self) -> &'static str {
        if self.is_unexpected { UNEXPECTED } else { "" }
    }
}

impl ServedTable {
    fn has_stale_reads(&self) -> bool {
        self.rows.iter().any(|it| it.stale.total > 0)
    }

    /// Returns the form for a terminal and for Markdown.
    pub(super) fn plain(&self) -> Table {
        let rows = self.rows.iter().map(|row| {
            let places = row.answered.iter().map(|tiles| {
                let [reads, writes] = tiles.map(|it| format!("{}{}", it.share, it.mark()));
                format!("{reads} / {writes:>8}")
            });
            [row.name.clone()].into_iter().chain(places).chain([row.stale.to_string()]).collect()
        });
        let title = format!("{}: reads / writes answered", self.caption);
        let headings: Vec<_> = self.places.iter().map(String::as_str).chain(["stale"]).collect();
        table(&[&title], &headings, rows.collect())
    }
}
