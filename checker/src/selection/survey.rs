//! Checks the property that decides the verdict, and reports which others of the datatype hold.

use std::cell::LazyCell;

use crate::AnomalyKind;
use crate::finding::{Checker, Finding, Needs, Verdict};
use crate::history::History;
use crate::properties::Property;

/// A property that the history need not have.
pub(super) struct Optional {
    pub(super) property: Property,
    /// `None` if the history is too long to check it without being asked.
    pub(super) checker: Option<Box<dyn Checker>>,
    pub(super) strength: Strength,
    /// The property of the same survey that settles it by holding.
    pub(super) implied_by: Option<Property>,
    /// Those of its anomalies that no correct implementation of the datatype shows.
    pub(super) forbidden: &'static [AnomalyKind],
}

/// How an optional property compares with the required one.
#[derive(PartialEq)]
pub(super) enum Strength {
    /// It is checked only after a violation.
    Weaker,
    /// It is left out if it fares better, because it then ignores some of the evidence.
    Stronger,
    Independent,
}

impl Optional {
    pub(super) fn stronger(self) -> Optional {
        Optional { strength: Strength::Stronger, ..self }
    }

    pub(super) fn weaker(self) -> Optional {
        Optional { strength: Strength::Weaker, ..self }
    }

    pub(super) fn implied_by(self, stronger: Option<Property>) -> Optional {
        Optional { implied_by: stronger, ..self }
    }

    pub(super) fn forbidding(self, forbidden: &'static [AnomalyKind]) -> Optional {
        Optional { forbidden, ..self }
    }
}

struct Survey {
    required: Box<dyn Checker>,
    optional: Vec<Optional>,
}

/// Returns a checker of `required` whose summary ends with the results of `optional`.
pub(super) fn survey(required: Box<dyn Checker>, optional: Vec<Optional>) -> Box<dyn Checker> {
    Box::new(Survey { required, optional })
}

impl Checker for Survey {
    fn name(&self) -> &'static str {
        self.required.name()
    }

    fn needs(&self) -> Needs {
        self.required.needs()
    }

    fn check(&self, history: &History) -> Finding {
        let mut finding = self.required.check(history);
        let is_violated = finding.verdict() == Verdict::Invalid;
        let checks = self.optional.iter().map(|optional| {
            (optional, LazyCell::new(|| optional.checker.as_ref().map(|it| it.check(history))))
        });
        let checks: Vec<_> = checks.collect();
        let satisfied = |property: Property| {
            let stronger = if property.name() == finding.checker {
                Some(&finding)
            } else {
                let check = checks.iter().find(|(optional, _)| optional.property == property);
                check.and_then(|(_, other)| other.as_ref())
            };
            stronger.filter(|it| it.verdict() == Verdict::Valid)
        };
        let mut results = Vec::new();
        for (Optional { property, strength, implied_by, forbidden, .. }, other) in &checks {
            if *strength == Strength::Weaker && !is_violated || property.name() == finding.checker {
                continue;
            }
            let (verdict, anomaly) = if let Some(stronger) = implied_by.and_then(satisfied) {
                (stronger.verdict(), None)
            } else if let Some(other) = &**other {
                if !is_violated && other.anomalies.iter().any(|it| forbidden.contains(&it.kind)) {
                    return other.clone();
                }
                (other.verdict(), other.anomalies.first())
            } else {
                results.push((Verdict::Unknown, property.to_string()));
                continue;
            };
            if *strength != Strength::Stronger || verdict >= finding.verdict() {
                let anomaly = anomaly.map_or_default(|it| format!(" ({})", it.name));
                results.push((verdict, format!("{property}{anomaly}")));
            }
        }
        let violated = if is_violated { "also violated" } else { "violated but not required" };
        for (verdict, label) in [
            (Verdict::Valid, "satisfied"),
            (Verdict::Invalid, violated),
            (Verdict::Unknown, "undecided"),
        ] {
            let names = results.iter().filter(|(own, _)| *own == verdict);
            let names: Vec<_> = names.map(|(_, name)| name.as_str()).collect();
            if !names.is_empty() {
                finding.summary.extend(["; ", label, ": ", &names.join(", ")]);
            }
        }
        finding
    }
}
