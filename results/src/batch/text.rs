//! Renders the result of a batch for a terminal.
//!
//! ```text
//! Invalid. 20 runs: 1 invalid, 19 valid.
//!
//! suite     runs  invalid  valid
//! accounts    20        1     19
//!
//! accounts, seed 7: invalid
//! A promise was broken: stale read of register:5.
//! …
//! Repeat  schism run accounts.yaml --seed 7
//! ```

use checker::Verdict;

use super::groups::Group;
use super::{Conclusion, Report, abridged_scope, left_out};
use crate::text::plain::{Style, replace_control_characters};

/// Largest number of distinct failures that are shown. Only the first has its counterexamples.
const FAILURES_MAX: usize = 10;
/// Largest number of further runs with the same failure whose commands are shown.
const REPEATS_MAX: usize = 2;

impl Report {
    /// Renders the conclusion, the suites and the first failed runs.
    pub fn text(&self, style: Style) -> String {
        let colour = match self.conclusion {
            Conclusion::Valid | Conclusion::Passed => Verdict::Valid,
            Conclusion::Unknown | Conclusion::Incomplete => Verdict::Unknown,
            Conclusion::Invalid => Verdict::Invalid,
        };
        let word = style.verdict(colour, &format!("{}.", self.conclusion.word()));
        let remark = |remark: &String| style.wrap("", &replace_control_characters(remark));
        let remarks: String = self.remarks().iter().map(remark).collect();
        let mut blocks = vec![format!("{word} {}\n{remarks}", self.numbers())];
        if !self.suites.is_empty() {
            let (table, more) = self.table();
            blocks.push(table.text() + &more.map_or_default(|more| more + "\n"));
        }
        let scope = self.scope_lines();
        for lines in [scope.checked, self.exercised(), scope.waived, scope.not_checked, scope.known]
        {
            blocks.push(abridged_scope(&lines).iter().map(remark).collect());
        }
        let groups = self.groups();
        let shown = groups.iter().take(FAILURES_MAX).enumerate();
        blocks.extend(shown.map(|(index, group)| failure(group, index == 0, style)));
        blocks.extend(left_out(groups.len(), FAILURES_MAX, "failure").map(|more| more + "\n"));
        blocks.retain(|block| !block.is_empty());
        blocks.join("\n")
    }
}

fn failure(group: &Group<'_>, with_details: bool, style: Style) -> String {
    let Group { first, others } = group;
    let title = replace_control_characters(&format!("{}: {}", first.title(), first.status.word()));
    let mut lines = vec![first.failure_text(with_details)];
    lines.extend(group.recurrence());
    let others = others.iter().filter(|run| run.repeat != first.repeat).take(REPEATS_MAX);
    lines.extend(others.map(|run| format!("Repeat  {}", run.repeat)));
    format!("{}\n{}\n", style.bold(&title), replace_control_characters(&lines.join("\n")))
}
