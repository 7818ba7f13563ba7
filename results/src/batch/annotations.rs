//! Selects the annotations of a result on GitHub: the conclusion, the scope, and the first distinct failures.

use super::groups::Group;
use super::{Conclusion, Report, Run, Status, abridged_scope};
use crate::report::annotation::{Annotation, Severity};

/// GitHub shows ten errors of a step, and drops the others without a word.
const ANNOTATIONS_MAX: usize = 10;

impl Report {
    /// Returns the annotations. A valid result has only [those of its scope](Report::scope_annotations).
    pub fn annotations(&self) -> Vec<Annotation> {
        let severity = match self.conclusion {
            Conclusion::Valid | Conclusion::Passed => return self.scope_annotations(),
            Conclusion::Unknown => Severity::Warning,
            Conclusion::Incomplete | Conclusion::Invalid => Severity::Error,
        };
        let failures = self.groups();
        let mut lines = [vec![self.headline()], self.remarks()].concat();
        let scope = self.scope_annotations();
        let room = ANNOTATIONS_MAX - 1 - scope.len();
        if failures.len() > room {
            lines.push("Only the first failures are annotated. See the job summary.".to_owned());
        }
        let whole = Annotation::new(severity, "schism", &lines.join("\n"));
        let failures = failures.iter().take(room).map(Group::annotation);
        [whole].into_iter().chain(failures).chain(scope).collect()
    }

    /// Returns a warning if something was not checked, and a notice if known failures occurred.
    pub fn scope_annotations(&self) -> Vec<Annotation> {
        let scope = self.scope_lines();
        let kinds = [
            (Severity::Warning, "Waived", &scope.waived),
            (Severity::Warning, "Not checked", &scope.not_checked),
            (Severity::Notice, "Known failures", &scope.known),
        ];
        let annotation = |(severity, title, lines): (_, _, &Vec<String>)| {
            let lines = abridged_scope(&[&lines[..], &scope.checked].concat());
            Annotation::new(severity, title, &lines.join("\n"))
        };
        kinds.into_iter().filter(|(_, _, lines)| !lines.is_empty()).map(annotation).collect()
    }
}

impl Group<'_> {
    fn annotation(&self) -> Annotation {
        let mut annotation = self.first.annotation();
        annotation.message.extend(self.recurrence().map(|it| format!("\n{it}")));
        annotation
    }
}

impl Run {
    /// Returns the annotation for a run that is not valid.
    pub fn annotation(&self) -> Annotation {
        let is_error = matches!(self.status, Status::Invalid | Status::Error);
        let severity = if is_error { Severity::Error } else { Severity::Warning };
        let title = format!("{}: {}", self.title(), self.status.word());
        Annotation {
            file: self.file.clone(),
            ..Annotation::new(severity, &title, &self.failure_text(false))
        }
    }
}
