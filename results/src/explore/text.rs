//! The words of an exploration, for the terminal and the page.

use checker::Verdict;
use itertools::Itertools as _;

use super::{Bug, Exploration, Replays};
use crate::Style;
use crate::gaps;
use crate::text::quantity::{count, counted, duration};

impl Exploration {
    /// Returns one line on how far it has got.
    pub fn progress(&self) -> String {
        let (runs, bugs) = (counted(self.runs(), "run"), counted(self.bugs.len() as u64, "bug"));
        format!("{}: {runs}, {bugs}, {}", duration(self.duration_ms), self.coverage.headline())
    }

    /// Formats the results for a terminal.
    pub fn text(&self, style: Style) -> String {
        let bugs = self.bugs.iter().map(|bug| {
            let facts = bug
                .facts()
                .into_iter()
                .map(|(name, it)| style.wrap(&format!("  {name:<11}"), &it))
                .join("");
            let suggestion = bug.suggestion.as_deref().unwrap_or_default();
            format!("{}\n{facts}  {}\n{suggestion}\n", style.bold(&bug.title()), bug.repeat)
        });
        let undecided = self.undecided.iter().map(|it| {
            style.wrap(
                "Unknown  ",
                &format!("{}, such as {}: {}", counted(it.runs, "run"), it.directory, it.why),
            )
        });
        let never = self.coverage.never().map(|mark| &mark.name).join(", ");
        let never = (!never.is_empty()).then(|| style.wrap("Marks never reached: ", &never));
        let known = self.known_lines().into_iter().map(|it| style.wrap("", &it));
        let waived = gaps::waived(&self.scope.waived).into_iter().map(|it| style.wrap("", &it));
        let remedies = gaps::remedies_text(&self.symptoms(), checker::WaiverSyntax::Option, style);
        let verdict = style.verdict(self.conclusion(), &self.headline());
        format!(
            "{}\n{verdict}. {}\n",
            bugs.chain(known)
                .chain(undecided)
                .chain(waived)
                .chain([remedies])
                .chain(never)
                .join(""),
            self.effort()
        )
    }

    pub(super) fn known_lines(&self) -> Vec<String> {
        self.known.iter().flat_map(crate::known::KnownOutcome::lines).collect()
    }

    pub(super) fn headline(&self) -> String {
        match self.conclusion() {
            Verdict::Valid if self.verdict() == Verdict::Invalid => {
                "Only known failures".to_owned()
            }
            Verdict::Valid => "No bug found".to_owned(),
            Verdict::Unknown => "Unknown".to_owned(),
            Verdict::Invalid => counted(self.bugs.len() as u64, "bug"),
        }
    }

    pub(super) fn effort(&self) -> String {
        let time = duration(self.duration_ms);
        if self.runs() == 0 {
            return format!("No run has ended within {time}.");
        }
        let [valid, failing, undecided] =
            [self.valid, self.failing_runs(), self.undecided_runs()].map(count);
        let (runs, marks) = (counted(self.runs(), "run"), self.coverage.headline());
        let idle = self.faults_without_effect().join(", ");
        let idle = if idle.is_empty() {
            idle
        } else {
            format!(" Faults that never left evidence: {idle}.")
        };
        format!(
            "{runs} in {time}: {valid} valid, {failing} invalid, {undecided} unknown; {marks}.{idle}"
        )
    }
}

impl Bug {
    /// Returns its anomaly, checker and fingerprint.
    pub fn title(&self) -> String {
        format!("{} ({}, {})", self.anomaly_name(), self.checker, self.fingerprint)
    }

    pub(super) fn anomaly_name(&self) -> &str {
        self.anomaly.as_str()
    }

    pub(super) fn facts(&self) -> Vec<(&'static str, String)> {
        let pending = || "not yet".to_owned();
        let replays = |Replays { shown, of }| format!("in {shown} of {of} replays");
        let mut facts = vec![
            (
                "Seen",
                format!(
                    "in {}, first after {}",
                    counted(self.runs, "run"),
                    duration(self.found_after_ms)
                ),
            ),
            ("First run", self.setting.clone()),
            ("Repeated", self.replays.map_or_else(pending, replays)),
            ("Shrunk", self.smallest.clone().unwrap_or_else(pending)),
        ];
        let own = format!("{} ({})", self.anomaly, self.checker);
        let all = self.symptoms.values().chain(&self.anomalies);
        let others = all.filter(|it| **it != own).unique().join(", ");
        facts.extend((!others.is_empty()).then_some(("Also shows", others)));
        facts
    }
}
