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

use super::{Conclusion, Report, left_out};
use crate::text::plain::{Style, replace_control_characters};

/// Largest number of failed runs that are shown. Only the first has its witnesses.
const FAILURES_MAX: usize = 10;

impl Report {
    /// Renders the conclusion, the suites and the first failed runs.
    pub fn text(&self, style: Style) -> String {
        let colour = match self.conclusion {
            Conclusion::Valid => Verdict::Valid,
            Conclusion::Unknown | Conclusion::Incomplete => Verdict::Unknown,
            Conclusion::Invalid => Verdict::Invalid,
        };
        let word = style.verdict(colour, &format!("{}.", self.conclusion.word()));
        let remark = |remark: &String| style.wrap("", &replace_control_characters(remark));
        let remarks: String = self.remarks().iter().map(remark).collect();
        let mut blocks = vec![format!("{word} {}\n{remarks}", self.numbers())];
        if !self.suites.is_empty() {
            let (table, more) = self.table();
            blocks.push(table.text() + &more.map(|more| more + "\n").unwrap_or_default());
        }
        let exercised: String = self.exercised().iter().map(remark).collect();
        blocks.extend(Some(exercised).filter(|it| !it.is_empty()));
        let failures = self.failures();
        for (index, run) in failures.iter().take(FAILURES_MAX).enumerate() {
            let title =
                replace_control_characters(&format!("{}: {}", run.title(), run.status.word()));
            blocks.push(format!("{}\n{}\n", style.bold(&title), run.account(index == 0)));
        }
        blocks.extend(left_out(failures.len(), FAILURES_MAX, "failed run").map(|more| more + "\n"));
        blocks.join("\n")
    }
}
