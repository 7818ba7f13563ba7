//! The table of isolation levels: which of them a history of transactions allows, and what rules out the others.
//!
//! ```text
//!                       any order  process order     real-time order
//!                                  (strong session)  (strong, strict)
//!   read uncommitted    allowed    allowed           allowed
//!   read committed      allowed    allowed           allowed
//!   snapshot isolation  allowed    undecided         G-single-realtime
//!   serializable        G2-item    G2-item           G-single-realtime
//! ```
//!
//! The rows between read committed and snapshot isolation appear only if those two differ.

use std::fmt::Write as _;

use askama::Template;
use checker::{ClientOrder, Finding, Isolation, Level, Verdict};

use crate::text::columns::{align_columns, width};
use crate::text::plain::{Style, fill, replace_control_characters};
use crate::text::wording;

/// The head of each column, in the order of [`ClientOrder::ALL`], and the words with which its levels' names begin.
const ORDERS: [(&str, &str); 3] = [
    ("any order", ""),
    ("process order", "(strong session)"),
    ("real-time order", "(strong, strict)"),
];

/// The sentence that explains the cells.
pub(crate) const LEGEND: &str = "A level is ruled out where a cell names an anomaly.";

/// The verdicts on all levels. Its [`Template`] is the HTML.
#[derive(Template)]
#[template(path = "levels.html")]
pub(crate) struct LevelTable {
    /// The checkers that came to these verdicts, with their keyspace.
    pub(crate) by: String,
    rows: Vec<(&'static str, [Cell; 3])>,
}

/// The verdict on one level.
struct Cell {
    level: Level,
    verdict: Verdict,
    /// `allowed`, `undecided`, or the name of an anomaly.
    text: String,
}

impl LevelTable {
    /// Returns the tables of `findings`. Findings of one keyspace with equal verdicts share a table.
    pub(crate) fn all(findings: &[Finding]) -> Vec<LevelTable> {
        let mut groups: Vec<Vec<&Finding>> = Vec::new();
        for finding in findings.iter().filter(|finding| !finding.levels.is_empty()) {
            let is_same =
                |it: &Finding| it.keyspace == finding.keyspace && it.levels == finding.levels;
            match groups.iter_mut().find(|group| is_same(group[0])) {
                Some(group) => group.push(finding),
                None => groups.push(vec![finding]),
            }
        }
        let table = |group: &Vec<&Finding>| {
            let cell = |isolation, order| Cell::of(group[0], Level { isolation, order });
            let row = |of| (name(of), ClientOrder::ALL.map(|order| cell(of, order)));
            let verdicts = |of| row(of).1.map(|cell| cell.verdict);
            let has_gap = verdicts(Isolation::ReadCommitted) != verdicts(Isolation::Snapshot);
            // A finding need not list every isolation.
            let is_known =
                |of: &Isolation| group[0].levels.iter().any(|it| it.level.isolation == *of);
            let shown = Isolation::all()
                .filter(|of| Isolation::ALL.contains(of) || has_gap && is_known(of));
            LevelTable { by: wording::checkers(group), rows: shown.map(row).collect() }
        };
        groups.iter().map(table).collect()
    }

    /// Formats the table for a terminal, with its title. If every level is allowed, a sentence replaces it.
    pub(crate) fn text(&self, style: Style) -> String {
        let by = format!("by {}", replace_control_characters(&self.by));
        if self.cells().all(|cell| cell.verdict == Verdict::Valid) {
            let all = format!("Isolation levels, {by}: all are allowed, up to the strongest.");
            return style.wrap("", &all);
        }
        let name_columns = self.rows.iter().map(|(name, _)| name.len()).max().unwrap_or(0);
        let room = style.columns().saturating_sub(2 + name_columns) / 3 - 2;
        let has_room = self.cells().all(|cell| width(&cell.text) <= room);
        let row = |name: &str, cells: [String; 3]| [&[name.to_owned()], &cells[..]].concat();
        let mut lines = vec![
            row("", ORDERS.map(|(order, _)| order.to_owned())),
            row("", ORDERS.map(|(_, prefix)| prefix.to_owned())),
        ];
        for (name, cells) in &self.rows {
            let wrapped = cells.each_ref().map(|cell| {
                let text = if has_room { &cell.text } else { cell.without_bracket() };
                fill(replace_control_characters(text).split_ascii_whitespace(), room)
            });
            for line in 0..wrapped.iter().map(Vec::len).max().unwrap_or(0) {
                let text =
                    |at: usize| Some(style.verdict(cells[at].verdict, wrapped[at].get(line)?));
                let texts = std::array::from_fn(|at| text(at).unwrap_or_default());
                lines.push(row(if line == 0 { name } else { "" }, texts));
            }
        }
        let title = format!("{}, {}", style.bold("Isolation levels"), style.dim(&by));
        format!("{title}\n\n{}\n{}", align_columns("  ", &lines, 0..0), style.wrap("  ", LEGEND))
    }

    /// Formats the table as Markdown, without a title. `escape` is applied to each cell.
    pub(crate) fn markdown(&self, escape: impl Fn(&str) -> String) -> String {
        let heads = ORDERS.map(|(order, prefix)| format!("{order} {prefix}").trim_end().to_owned());
        let mut text = format!("| | {} |\n|---|---|---|---|\n", heads.join(" | "));
        for (name, cells) in &self.rows {
            let cells = cells.each_ref().map(|cell| match cell.verdict {
                Verdict::Invalid => format!("**{}**", escape(&cell.text)),
                Verdict::Valid | Verdict::Unknown => escape(&cell.text),
            });
            writeln!(text, "| {name} | {} |", cells.join(" | "))
                .expect("writing to a string cannot fail");
        }
        text
    }

    fn cells(&self) -> impl Iterator<Item = &Cell> {
        self.rows.iter().flat_map(|(_, cells)| cells)
    }
}

impl Cell {
    /// Returns the verdict of `finding` on `level`. A level that the finding does not mention is undecided.
    fn of(finding: &Finding, level: Level) -> Cell {
        let found = finding.levels.iter().find(|it| it.level == level);
        let verdict = found.map_or(Verdict::Unknown, |it| it.verdict);
        let text = match verdict {
            Verdict::Valid => "allowed",
            Verdict::Unknown => "undecided",
            Verdict::Invalid => found.and_then(|it| it.anomaly.as_deref()).unwrap_or("ruled out"),
        };
        Cell { level, verdict, text: text.to_owned() }
    }

    /// Returns `G2-item` for `G2-item (write skew)`.
    fn without_bracket(&self) -> &str {
        self.text.find(" (").map_or(&self.text, |at| &self.text[..at])
    }

    /// Returns `(write skew)` for `G2-item (write skew)`, or an empty text.
    fn bracket(&self) -> &str {
        self.text[self.without_bracket().len()..].trim_start()
    }
}

fn name(isolation: Isolation) -> &'static str {
    match isolation {
        Isolation::ReadUncommitted => "read uncommitted",
        Isolation::ReadCommitted => "read committed",
        Isolation::CursorStability => "cursor stability",
        Isolation::MonotonicAtomicView => "monotonic atomic view",
        Isolation::ReadAtomic => "read atomic",
        Isolation::Causal => "causal",
        Isolation::Prefix => "prefix",
        Isolation::ParallelSnapshot => "parallel snapshot",
        Isolation::Snapshot => "snapshot isolation",
        Isolation::Serializable => "serializable",
    }
}
