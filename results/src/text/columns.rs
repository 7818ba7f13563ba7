//! Aligns the columns of every table that is printed as text.

use std::ops::Range;

use anstream::adapter::strip_str;
use unicode_width::UnicodeWidthStr;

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

/// Returns how many columns of a terminal `text` occupies. Colours and combining characters occupy none.
pub(crate) fn width(text: &str) -> usize {
    strip_str(text).map(UnicodeWidthStr::width).sum()
}

/// Appends spaces to `text` until it occupies `columns`.
pub(crate) fn pad(text: &str, columns: usize) -> String {
    text.to_owned() + &" ".repeat(columns.saturating_sub(width(text)))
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

    #[test]
    fn wide_and_combining_characters_keep_columns_aligned() {
        let rows = [["発送", "|"], ["e\u{301}", "|"], ["abc", "|"]].map(|it| it.map(str::to_owned));
        assert_eq!(align_columns("", &rows, 0..0), "発送  |\ne\u{301}     |\nabc   |\n");
    }
}
