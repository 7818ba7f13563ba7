//! A report as the cases of a command's result.

use checker::{Signature, Verdict};
use itertools::Itertools as _;
use results::Style;
use results::batch::Run;

use crate::Report;
use crate::report::{Cause, Status};

impl Report {
    /// Returns a case for the search, which `repeat` repeats, and one for each cause that is not known.
    pub fn cases(&self, repeat: &str) -> Vec<Run> {
        let is_undecided = self.conclusion() == Verdict::Unknown;
        let verdict = if is_undecided { Verdict::Unknown } else { Verdict::Valid };
        let mut search = Run {
            case: Some("coverage".to_owned()),
            message: self.unknown.iter().map(ToString::to_string).chain([self.effort()]).join("; "),
            details: self.text(Style::PLAIN),
            duration_ms: self.duration_ms,
            ..Run::new(&self.suite, 0, verdict.into(), repeat)
        };
        let [points, _] = self.point_names();
        search.scope.checked =
            vec![format!("{} {points}", self.points), format!("{} systematic states", self.states)];
        search.scope.not_checked = self.not_checked.iter().cloned().collect();
        search.set_known(self.known().as_ref());
        self.causes.iter().filter_map(|cause| self.case(cause)).chain([search]).collect()
    }

    fn case(&self, cause: &Cause) -> Option<Run> {
        let verdict = match cause.status {
            Status::Known => return None,
            Status::Violation => Verdict::Invalid,
            Status::Unconfirmed => Verdict::Unknown,
            Status::Accepted => Verdict::Valid,
        };
        Some(Run {
            case: Some(cause.heading()),
            message: cause.symptom.clone(),
            details: cause.text(Style::PLAIN),
            fingerprint: Some(
                Signature::new("crash-points", &cause.heading()).fingerprint(&self.suite),
            ),
            directory: Some(cause.directory.clone()),
            ..Run::new(&self.suite, 0, verdict.into(), &cause.repeat)
        })
    }
}
