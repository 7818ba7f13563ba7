//! A table of texts that can be written for a terminal, as Markdown and as HTML. Each form escapes its cells.

use askama::Template;
use itertools::Itertools as _;

use crate::markdown::escape;
use crate::printable::is_unprintable;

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
        let lines = || std::iter::once(&self.head).chain(&self.rows);
        let widest = |column: usize| lines().map(|row| row[column].chars().count()).max();
        let widths: Vec<usize> = (0..self.head.len()).filter_map(widest).collect();
        let cell = |(column, cell): (usize, &String)| {
            let (cell, width) =
                (cell.replace(is_unprintable, " "), widths[column].min(u16::MAX.into()));
            if column < self.names { format!("{cell:width$}") } else { format!("{cell:>width$}") }
        };
        let line = |row: &Vec<String>| row.iter().enumerate().map(cell).join("  ");
        lines().map(|row| line(row).trim_end().to_owned() + "\n").collect()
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
