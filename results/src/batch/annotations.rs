//! Selects the annotations of a batch on GitHub: one for the whole, and one for each of the first failed runs.

use super::{Conclusion, Report, Run, Status};
use crate::report::annotation::{Annotation, Severity};

/// GitHub shows ten errors of a step, and drops the others without a word.
const ANNOTATIONS_MAX: usize = 10;

impl Report {
    /// Returns the annotations. A valid batch has none.
    pub fn annotations(&self) -> Vec<Annotation> {
        let severity = match self.conclusion {
            Conclusion::Valid => return Vec::new(),
            Conclusion::Unknown => Severity::Warning,
            Conclusion::Incomplete | Conclusion::Invalid => Severity::Error,
        };
        let failures = self.failures();
        let mut lines = [vec![self.headline()], self.remarks()].concat();
        if failures.len() >= ANNOTATIONS_MAX {
            lines.push("Only the first failed runs are annotated. See the job summary.".to_owned());
        }
        let whole = Annotation::new(severity, "schism", &lines.join("\n"));
        let runs = failures.into_iter().map(Run::annotation);
        [whole].into_iter().chain(runs).take(ANNOTATIONS_MAX).collect()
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
            ..Annotation::new(severity, &title, &self.account(false))
        }
    }
}
