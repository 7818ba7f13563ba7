//! A table of texts that can be written for a terminal, as Markdown and as HTML. Each form escapes its cells.

use askama::Template;
use itertools::Itertools as _;

use crate::text::columns::align_columns;
use crate::text::markdown::escape;
use crate::text::printable::is_unprintable;

/// A table with names on the left and numbers on the right. Its [`Template`] is the HTML.
#[derive(Template)]
#[template(path = "table.html")]
pub(crate) struct Table {
    head: Vec<String>,
    /// How many columns, the first ones, are aligned to the left.
    names: usize,
    rows: Vec<Vec<String>>,
}

impl Table {
    /// Creates a table. *Requires* that each row has a cell for each of `names` and `numbers`.
    pub(crate) fn new(names: &[&str], numbers: &[&str], rows: Vec<Vec<String>>) -> Table {
        let head: Vec<String> = names.iter().chain(numbers).map(|&it| it.to_owned()).collect();
        assert!(rows.iter().all(|row| row.len() == head.len()), "a row does not fit {head:?}");
        Table { head, names: names.len(), rows }
    }

    /// Formats the table with aligned columns.
    pub(crate) fn text(&self) -> String {
        let escape = |row: &Vec<String>| {
            row.iter().map(|cell| cell.replace(is_unprintable, " ")).collect_vec()
        };
        let rows = std::iter::once(&self.head).chain(&self.rows).map(escape).collect_vec();
        align_columns("", &rows, self.names..self.head.len())
    }

    /// Formats the table as Markdown.
    pub(crate) fn markdown(&self) -> String {
        let line = |row: &Vec<String>| {
            format!("| {} |\n", row.iter().map(|cell| escape(cell)).join(" | "))
        };
        let rule = "---|".repeat(self.names) + &"--:|".repeat(self.head.len() - self.names);
        format!("{}|{rule}\n{}", line(&self.head), self.rows.iter().map(line).collect::<String>())
    }
}
