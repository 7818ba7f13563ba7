//! A report as the cases of a command's result.

use checker::{Signature, WaiverSyntax};
use itertools::Itertools as _;
use results::Style;
use results::batch::Run;

use crate::Report;
use crate::report::{Cause, Status};

impl Report {
    /// Returns a case for the search, which `repeat` repeats, and one for each cause that is not known.
    pub fn cases(&self, repeat: &str) -> Vec<Run> {
        let ruling = self.coverage_ruling();
        let mut search = Run::new(&self.suite, 0, ruling.verdict().into(), repeat);
        search.apply_ruling(&ruling, WaiverSyntax::Option);
        search.case = Some("coverage".to_owned());
        search.message =
            ruling.undecided.iter().map(ToString::to_string).chain([self.effort()]).join("; ");
        (search.details, search.duration_ms) = (self.text(Style::PLAIN), self.duration_ms);
        let [points, _] = self.point_names();
        search.scope.checked =
            vec![format!("{} {points}", self.points), format!("{} systematic states", self.states)];
        search.set_known(self.known().as_ref());
        self.causes.iter().filter_map(|cause| self.case(cause)).chain([search]).collect()
    }

    fn case(&self, cause: &Cause) -> Option<Run> {
        if cause.status == Status::Known {
            return None;
        }
        let verdict = self.finding(cause).verdict();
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
