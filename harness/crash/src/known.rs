//! Matches failing states with the test's known failures.
//!
//! Each state is matched by its own cause and result before it is grouped, so a known cause absorbs no other bug.

use checker::{Anomaly, Finding, Verdict};
use itertools::Itertools as _;
use results::known::{KnownFailure, KnownOutcome, SUGGESTION_HEADING};

use crate::report::{Cause, Status};
use crate::{Report, Symptom};

impl Symptom {
    /// Separates the anomalies in a summary, if one state of a server shows several.
    pub const SEPARATOR: &str = "; also ";

    pub(crate) fn results(&self) -> Vec<&str> {
        self.summary.split(Symptom::SEPARATOR).collect()
    }
}

/// Returns those of `entries` that list a result of `symptom`, or none unless all its results are listed.
pub(crate) fn covering<'e>(
    entries: impl Iterator<Item = &'e KnownFailure>,
    symptom: &Symptom,
) -> Vec<KnownFailure> {
    let entries = entries
        .filter(|entry| symptom.results().iter().any(|it| entry.matches_message(it)))
        .cloned()
        .collect_vec();
    let is_covered =
        symptom.results().iter().all(|it| entries.iter().any(|entry| entry.matches_message(it)));
    if is_covered { entries } else { Vec::new() }
}

impl Cause {
    /// Returns the names under which an entry lists this state.
    pub(crate) fn names(&self) -> Vec<String> {
        [&self.title].into_iter().chain(&self.equivalent_title).map(|it| self.qualify(it)).collect()
    }

    /// Returns the entries that make this state a known failure.
    pub(crate) fn matching(
        &self,
        entries: &[KnownFailure],
        symptom: &Symptom,
    ) -> Vec<KnownFailure> {
        let mut names = self.names();
        // A loss that is tolerated with acknowledged data is also tolerated without any, but not the reverse.
        names.extend(Cause { before_first_acknowledgement: false, ..self.clone() }.names());
        covering(
            entries.iter().filter(|entry| names.iter().any(|it| entry.matches_cause(it))),
            symptom,
        )
    }
}

impl Report {
    /// Returns the verdict so far on everything but the known failures.
    pub fn conclusion(&self) -> Verdict {
        self.ruling().verdict()
    }

    /// Returns how many states each entry has matched, or `None` if the test lists no cause.
    pub fn known(&self) -> Option<KnownOutcome> {
        KnownOutcome::new(
            self.conclusion(),
            self.known_failures.iter().filter(|it| it.is_cause()),
            |entry| {
                self.causes.iter().filter(|it| it.known.contains(entry)).map(|it| it.states).sum()
            },
        )
    }

    /// Returns the conclusion as a finding, with an anomaly for each cause that is not listed.
    pub fn unlisted(&self) -> Finding {
        let anomaly = |cause: &Cause| {
            Anomaly::named(cause.heading(), None, Vec::new(), cause.symptom.clone())
        };
        Finding::new("crash-points", "")
            .with_anomalies(self.violations().map(anomaly).collect())
            .with_undecided(self.coverage_ruling().undecided)
    }

    /// Whether states are undecided, or were skipped after a violation.
    pub fn is_incomplete(&self) -> bool {
        self.has_given_up || !self.ruling().undecided.is_empty()
    }

    pub(crate) fn violations(&self) -> impl Iterator<Item = &Cause> {
        self.causes.iter().filter(|it| it.status == Status::Violation)
    }

    pub(crate) fn known_lines(&self) -> Vec<String> {
        self.known().map_or_default(|it| it.lines())
    }

    /// Returns the entries that would list the violations, if there are any.
    pub fn suggestion(&self) -> Option<String> {
        let entries = self.violations().map(|it| it.suggestion.entry()).unique().join("");
        (!entries.is_empty()).then(|| format!("{SUGGESTION_HEADING}{entries}"))
    }
}
