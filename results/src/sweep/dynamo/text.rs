//! The sentences that the terminal, Markdown and the page share, and the first two of these forms.

use itertools::Itertools as _;

use super::Tradeoffs;
use super::availability::{Availability, Served};
use crate::sweep::served::{ServedTable, UNEXPECTED};
use crate::text::markdown::escape;
use crate::text::plain::Style;
use crate::text::quantity::duration;
use crate::text::table::Table;

pub(super) const QUESTIONS: [&str; 4] = [
    "Who is served during a partition or an outage?",
    "What does consistency cost?",
    "How eventual is eventual?",
    "What is lost?",
];

/// The answer to one question.
struct Section {
    question: &'static str,
    tables: Vec<Table>,
    sentences: Vec<String>,
}

impl Tradeoffs {
    /// Formats the results for a terminal. The recommendations come last, where they stay visible.
    pub fn text(&self, style: Style) -> String {
        let mut parts = vec![style.wrap("", &self.conditions())];
        for Section { question, tables, sentences } in self.sections() {
            let tables = tables.iter().map(Table::text);
            let mut body = tables.chain(sentences.iter().map(|it| style.wrap("", it)));
            parts.push(format!("{}\n{}", style.bold(question), body.join("\n")));
        }
        parts.extend(self.warnings.iter().chain(&self.omissions()).map(|it| style.wrap("", it)));
        for (heading, reason) in self.conclusions() {
            parts.push(format!("{}\n{}", style.bold(&heading), style.wrap("  ", &reason)));
        }
        parts.join("\n")
    }

    pub(super) fn markdown(&self) -> String {
        let paragraph = |text: &String| format!("{}\n", escape(text));
        let mut parts =
            vec![format!("# {}\n", escape(&self.title())), paragraph(&self.conditions())];
        for (heading, reason) in self.conclusions() {
            parts.push(format!("**{}.** {}\n", escape(&heading), escape(&reason)));
        }
        parts.extend(self.warnings.iter().chain(&self.omissions()).map(paragraph));
        for Section { question, tables, sentences } in self.sections() {
            parts.push(format!("## {question}\n"));
            parts.extend(tables.iter().map(Table::markdown).chain(sentences.iter().map(paragraph)));
        }
        parts.join("\n")
    }

    pub(super) fn title(&self) -> String {
        let target = self.setup.target.as_ref().map(|name| format!(" for {name}"));
        format!("Which R and W{}?", target.unwrap_or_default())
    }

    pub(super) fn conditions(&self) -> String {
        format!("{} ± gives 95% confidence intervals.", self.setup.describe())
    }

    /// Names the questions that are left out.
    pub(super) fn omissions(&self) -> Option<String> {
        let mut all = self.left_out.iter().map(|it| format!("{}: {}.", it.question, it.reason));
        (!self.left_out.is_empty()).then(|| format!("Left out. {}", all.join(" ")))
    }

    /// Says how the availability agrees with theory, and when the servers noticed each fault.
    pub(super) fn findings_on_availability(&self) -> Vec<String> {
        let places = self.availability.iter().flat_map(Availability::lasting);
        let tiles =
            places.filter(|it| it.has_quorum.is_some()).flat_map(Served::tiles).collect_vec();
        let when = if self.setup.detection_ms.is_some() { "After failure detection, " } else { "" };
        let theory = (!tiles.is_empty()).then(|| {
            format!(
                "{when}{} of {} shares are as theory predicts for strict quorums: all operations where \
                 the quorum is reachable, and none elsewhere. {UNEXPECTED} marks a share that differs.",
                tiles.iter().filter(|it| !it.is_unexpected).count(),
                tiles.len()
            )
        });
        theory.into_iter().chain(self.describe_timeouts()).collect()
    }

    fn describe_timeouts(&self) -> Option<String> {
        let detection_ms = self.setup.detection_ms?;
        let last_timeout_ms = |fault: &String| {
            let keyspaces = self.availability.iter().filter(|it| it.fault == *fault);
            keyspaces.filter_map(|it| it.detection.as_ref()?.last_timeout_ms).max()
        };
        let faults = self.availability.iter().map(|it| &it.fault).unique();
        let faults = faults.filter_map(|it| Some((it, last_timeout_ms(it)?))).collect_vec();
        let is_late = faults.iter().map(|it| it.1).max()? > detection_ms;
        Some(format!(
            "The last request that timed out was due this long into the fault: {}.{}",
            faults.iter().map(|(fault, ms)| format!("{} ({fault})", duration(*ms))).join(", "),
            if is_late {
                " So some requests still waited after the time for failure detection."
            } else {
                ""
            }
        ))
    }

    /// Says which registers lost acknowledged writes. With conflict policies, the carts tell more.
    pub(super) fn describe_losses(&self) -> Option<String> {
        // Only complete measurements show that nothing was lost.
        if self.setup.facts.has_policies || !self.gaps.is_empty() && self.losses.is_empty() {
            return None;
        }
        let faults = self.losses.iter().map(|it| &it.fault).unique();
        let mut faults = faults.map(|fault| {
            let losses = self.losses.iter().filter(|it| it.fault == *fault);
            format!("{} ({fault})", losses.map(|it| it.keyspace.quorum_label()).join(", "))
        });
        Some(match faults.join("; ").as_str() {
            "" => "No acknowledged write was lost in these runs, which had no power loss and no \
                   clock skew."
                .to_owned(),
            list => format!(
                "In the end, acknowledged writes were missing on at least one replica: {list}."
            ),
        })
    }

    fn conclusions(&self) -> Vec<(String, String)> {
        if !self.gaps.is_empty() {
            return vec![("No recommendation".to_owned(), self.gaps.join(" "))];
        }
        self.recommendations
            .iter()
            .map(|it| (format!("{}: {}", it.need, it.choice), it.reason.clone()))
            .collect()
    }

    /// Returns the questions that have measurements.
    fn sections(&self) -> Vec<Section> {
        let served = self.served_tables().into_iter().chain(self.undetected_tables());
        let eventual = [self.freshness_table(), self.tail_table(), self.convergence_table()];
        let answers = [
            (served.map(|it| ServedTable::plain(&it)).collect(), self.findings_on_availability()),
            (self.cost_tables(), Vec::new()),
            (eventual.into_iter().flatten().collect(), Vec::new()),
            (self.cart_table().into_iter().collect(), self.describe_losses().into_iter().collect()),
        ];
        let sections = QUESTIONS.into_iter().zip(answers);
        let sections =
            sections.map(|(question, (tables, sentences))| Section { question, tables, sentences });
        sections.filter(|it| !it.tables.is_empty() || !it.sentences.is_empty()).collect()
    }
}
