//! Which known failures have occurred, and the verdict on everything else.

use checker::{Anomaly, Finding, Verdict};
use itertools::Itertools as _;
use serde::{Deserialize, Serialize};

use super::{KnownFailure, recheck};

/// The result of comparing a run, a crash search or a whole job with its known failures.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
#[non_exhaustive]
pub struct KnownOutcome {
    /// The verdict on everything that is not listed. It ignores `required`.
    pub conclusion: Verdict,
    /// Every entry that applies, also if it did not occur.
    pub entries: Vec<Occurrences>,
}

/// How often an entry has matched.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Occurrences {
    /// The entry.
    pub entry: KnownFailure,
    /// The number of reported anomalies, or of crash states.
    pub count: usize,
}

impl KnownOutcome {
    /// Counts each of `entries`. Returns `None` if there are none.
    pub fn new<'e>(
        conclusion: Verdict,
        entries: impl Iterator<Item = &'e KnownFailure>,
        count: impl Fn(&KnownFailure) -> usize,
    ) -> Option<KnownOutcome> {
        let entries =
            entries.map(|it| Occurrences { entry: it.clone(), count: count(it) }).collect_vec();
        (!entries.is_empty()).then_some(KnownOutcome { conclusion, entries })
    }

    /// Matches the findings of a run. Returns `None` if no entry applies to runs.
    pub fn of_run(
        entries: &[KnownFailure],
        findings: &[Finding],
        is_interrupted: bool,
    ) -> Option<KnownOutcome> {
        let count = |entry: &KnownFailure| findings.iter().map(|it| count_matches(entry, it)).sum();
        let cut =
            is_interrupted.then(|| checker::Reason::Interrupted.because("the run ended early"));
        let best = Verdict::of(false, cut.as_slice());
        let mut outcome =
            KnownOutcome::new(best, entries.iter().filter(|it| !it.is_cause()), count)?;
        outcome.conclusion = best.max(Verdict::worst(
            outcome.unexpected_findings(findings).iter().map(Finding::verdict),
        ));
        Some(outcome)
    }

    /// Returns the entries that have matched.
    pub fn occurred(&self) -> impl Iterator<Item = &KnownFailure> {
        self.entries.iter().filter(|it| it.count > 0).map(|it| &it.entry)
    }

    pub(crate) fn lists(&self, finding: &Finding, anomaly: &Anomaly) -> bool {
        self.occurred().any(|it| it.matches(finding, anomaly))
    }

    /// Returns the required entries that have not matched.
    pub fn missing(&self) -> impl Iterator<Item = &KnownFailure> {
        self.entries.iter().filter(|it| it.count == 0 && it.entry.required).map(|it| &it.entry)
    }

    /// Adds the outcome of another run.
    pub fn merge(&mut self, other: &KnownOutcome) {
        self.conclusion = self.conclusion.max(other.conclusion);
        for added in &other.entries {
            match self.entries.iter_mut().find(|it| it.entry == added.entry) {
                Some(own) => own.count += added.count,
                None => self.entries.push(added.clone()),
            }
        }
    }

    /// Returns the conclusion of a whole job, which also fails if a required entry is missing.
    pub fn job_verdict(&self) -> Verdict {
        match self.conclusion {
            Verdict::Valid if self.missing().next().is_some() => Verdict::Invalid,
            conclusion => conclusion,
        }
    }

    /// Returns a line of plain text for each entry.
    pub fn lines(&self) -> Vec<String> {
        let line = |Occurrences { entry, count }: &Occurrences| {
            let status = match (count, entry.required) {
                (0, true) => "Required known failure did not occur",
                (0, false) => "Known failure did not occur",
                _ => "Known failure",
            };
            format!("{status}: {entry}: {}", entry.reason.trim())
        };
        self.entries.iter().map(line).collect()
    }

    /// Returns the run's `findings` without what is listed. A finding with nothing else becomes valid.
    pub fn unexpected_findings(&self, findings: &[Finding]) -> Vec<Finding> {
        findings.iter().map(|it| self.unlisted_part(it)).collect()
    }

    fn unlisted_part(&self, finding: &Finding) -> Finding {
        let mut rest = finding.clone();
        rest.anomalies.retain(|anomaly| !self.lists(finding, anomaly));
        let mut entries = self.occurred().filter(|it| count_matches(it, finding) > 0).collect_vec();
        if !rest.anomalies.is_empty() || entries.is_empty() && finding.verdict() != Verdict::Unknown
        {
            return rest;
        }
        if let Some(undecided) = finding.undecided_part() {
            let Some(entry) = self.occurred().find(|it| it.allows_unknown(finding)) else {
                return undecided;
            };
            entries.push(entry);
        }
        let reasons = entries.iter().map(|it| it.reason.trim()).unique().join("; ");
        Finding {
            summary: format!("known failure: {reasons}"),
            undecided: Vec::new(),
            levels: Vec::new(),
            ..rest
        }
    }

    /// Returns what the run's known failures have kept from being checked.
    pub(crate) fn not_checked(&self, findings: &[Finding]) -> Vec<String> {
        let mut gaps = Vec::new();
        for finding in findings {
            let checker = crate::text::wording::checker(finding);
            if finding.undecided_part().is_some()
                && self.occurred().any(|it| it.allows_unknown(finding))
            {
                gaps.push(format!("{checker}, which is unknown beside a known failure"));
            }
            let mut known = finding.anomalies.iter().filter(|anomaly| self.lists(finding, anomaly));
            if known.any(|it| recheck::ends_check(finding, it)) {
                gaps.push(format!(
                    "further violations of {checker} on the keys with a known failure"
                ));
            }
        }
        gaps.into_iter().unique().collect()
    }
}

fn count_matches(entry: &KnownFailure, finding: &Finding) -> usize {
    finding.anomalies.iter().filter(|it| entry.matches(finding, it)).count()
}
