//! Aligns the columns of every table that is printed as text.

use std::ops::Range;

/// Formats `rows` as lines that begin with `indent`, with two spaces between columns.
///
/// The columns in `right` are right-aligned. Columns without any text are left out, and rows may differ in length.
/// ANSI colour sequences have no width. Cells are not escaped.
pub fn align_columns(indent: &str, rows: &[impl AsRef<[String]>], right: Range<usize>) -> String {
    let widest =
        |column: usize| rows.iter().filter_map(|row| Some(width(row.as_ref().get(column)?))).max();
    let widths: Vec<usize> = (0..usize::MAX).map_while(widest).collect();
    let mut text = String::new();
    for row in rows {
        let mut line = indent.to_owned();
        for (column, cell) in row.as_ref().iter().enumerate().filter(|it| widths[it.0] > 0) {
            let padding = &" ".repeat(widths[column] - width(cell));
            let [first, second] =
                if right.contains(&column) { [padding, cell] } else { [cell, padding] };
            line.extend([first, second, "  "]);
        }
        text.extend([line.trim_end(), "\n"]);
    }
    text
}

fn width(cell: &str) -> usize {
    let colours = cell.split("\u{1b}[").skip(1).filter_map(|rest| rest.split_once('m'));
    cell.chars().count()
        - colours.map(|(code, _)| code.chars().count() + "\u{1b}[m".len()).sum::<usize>()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Style;

    #[test]
    fn a_column_is_as_wide_as_its_widest_cell_without_colours() {
        let bold = Style::PLAIN.coloured().bold("a");
        let rows = [["", &bold, "1", "x"], ["", "b →", "22", ""]].map(|it| it.map(str::to_owned));
        assert_eq!(align_columns(" ", &rows, 2..3), format!(" {bold}     1  x\n b →  22\n"));
    }
}
