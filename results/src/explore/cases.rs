//! An exploration as the cases of a command's result.

use std::path::Path;

use checker::Verdict;

use super::{Bug, Exploration};
use crate::Style;
use crate::batch::{Run, Scope, Status};
use crate::text::quantity::counted;

impl Exploration {
    /// Returns a case for each bug of the exploration in `directory`, and one for the search.
    pub fn cases(&self, directory: &Path) -> Vec<Run> {
        let bug = |bug: &Bug| Run {
            case: Some(bug.title()),
            message: bug.because.clone(),
            details: bug
                .facts()
                .iter()
                .map(|(name, it)| Style::PLAIN.wrap(&format!("{name:<11}"), it))
                .collect(),
            fingerprint: Some(bug.fingerprint.clone()),
            anomalies: bug.first_run.iter().map(|it| it.symptom.clone()).collect(),
            directory: Some(directory.join(&bug.directory)),
            ..Run::new(&self.name, self.seed, Status::Invalid, &bug.repeat)
        };
        let gaps = if self.bugs.is_empty() { self.gaps() } else { Vec::new() };
        let status = Verdict::of(false, &gaps).into();
        let mut search = Run {
            case: Some("coverage".to_owned()),
            message: self.effort(),
            details: self.text(Style::PLAIN),
            duration_ms: self.duration_ms,
            directory: Some(directory.to_owned()),
            scope: self.scope_with_unknown_runs(),
            ..Run::new(&self.name, self.seed, status, &self.resume)
        };
        search.set_known(self.known.as_ref());
        self.bugs.iter().map(bug).chain([search]).collect()
    }

    /// A few unknown runs leave an exploration valid, so they count as not checked.
    fn scope_with_unknown_runs(&self) -> Scope {
        let mut scope = self.scope.clone();
        let unknown = self.undecided.iter();
        scope
            .not_checked
            .extend(unknown.map(|it| format!("{}: {}", counted(it.runs, "unknown run"), it.why)));
        scope
    }
}
