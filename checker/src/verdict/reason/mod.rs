//! Why a verdict is unknown: the [`Reason`], and the detail of one occurrence.
//!
//! The fields of a [`Finding`] are a stable interface, so its summary names the reasons in a tag such as
//! `[reason: starved, no-final-read]`. Only this module writes and parses that tag, and `cargo ci tidy`
//! refuses other code that makes a finding unknown.

mod table;

use std::collections::BTreeSet;
use std::fmt;

pub use self::table::Reason;
use crate::finding::{Finding, Verdict};

const TAG_START: &str = " [reason: ";

impl Reason {
    /// Returns the reason with this [`name`](Reason::name).
    pub fn from_name(name: &str) -> Option<Reason> {
        Reason::ALL.iter().copied().find(|it| it.name() == name)
    }

    /// Adds what happened in this case, as a clause.
    pub fn because(self, detail: impl Into<String>) -> Undecided {
        Undecided { reason: self, detail: detail.into() }
    }

    /// Returns the verdict and the summary of a finding that is unknown for this reason.
    pub fn unknown(self, detail: impl Into<String>) -> (Verdict, String) {
        self.because(detail).verdict_and_summary()
    }
}

impl fmt::Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// Why one check could not be decided. It is displayed and serialized as its detail and its tag.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub struct Undecided {
    /// What happened, as a clause.
    pub detail: String,
    /// The kind of cause, which determines the remedy.
    pub reason: Reason,
}

impl Undecided {
    /// Parses the summary of an unknown finding. Of several reasons, the first is kept.
    pub fn from_summary(summary: &str) -> Undecided {
        let (detail, reasons) = split_tags(summary);
        reasons.first().copied().unwrap_or(Reason::Unnamed).because(detail)
    }

    /// Puts `text` before the detail.
    #[must_use]
    pub fn preceded_by(self, text: &str) -> Undecided {
        self.reason.because(format!("{text}{}", self.detail))
    }

    /// Puts `text` after the detail.
    #[must_use]
    pub fn followed_by(self, text: &str) -> Undecided {
        self.reason.because(self.detail + text)
    }

    /// Returns the verdict and the summary of a finding that has no other result.
    pub fn verdict_and_summary(&self) -> (Verdict, String) {
        (Verdict::Unknown, self.to_string())
    }
}

impl fmt::Display for Undecided {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{TAG_START}{}]", self.detail, self.reason)
    }
}

impl serde::Serialize for Undecided {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> serde::Deserialize<'de> for Undecided {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Undecided, D::Error> {
        Ok(Undecided::from_summary(&String::deserialize(deserializer)?))
    }
}

impl Finding {
    /// Creates an unknown finding about all keys.
    pub fn unknown(checker: &str, why: &Undecided) -> Finding {
        let (verdict, summary) = why.verdict_and_summary();
        Finding::new(checker, verdict, summary)
    }

    /// Replaces the result with an unknown one of the same checker and keyspace.
    #[must_use]
    pub fn into_unknown(self, why: &Undecided) -> Finding {
        Finding { keyspace: self.keyspace, ..Finding::unknown(&self.checker, why) }
    }

    /// Adds `reasons` to the summary. If there are any, a valid finding becomes unknown.
    #[must_use]
    pub fn at_best_unknown(self, reasons: impl IntoIterator<Item = Reason>) -> Finding {
        let mut reasons = BTreeSet::from_iter(reasons);
        if reasons.is_empty() {
            return self;
        }
        let (text, earlier) = split_tags(&self.summary);
        reasons.extend(earlier);
        let names: Vec<_> = reasons.into_iter().map(Reason::name).collect();
        let summary = format!("{text}{TAG_START}{}]", names.join(", "));
        Finding { verdict: self.verdict.max(Verdict::Unknown), summary, ..self }
    }

    /// Returns an unknown finding if this one is unknown, or left something undecided beside its violations. A key
    /// was decided even if its initial value had to be assumed.
    #[doc(hidden)]
    pub fn undecided_part(&self) -> Option<Finding> {
        let reasons = self.reasons();
        let why = Undecided::from_summary(&self.summary);
        let is_undecided = self.verdict == Verdict::Unknown
            || reasons.iter().any(|it| *it != Reason::InitialValue);
        is_undecided.then(|| self.clone().into_unknown(&why).at_best_unknown(reasons))
    }

    /// Returns why the finding is unknown, or why some keys of an invalid one are. An unknown finding has at least
    /// one reason, and a valid one has none.
    pub fn reasons(&self) -> Vec<Reason> {
        let (_, reasons) = split_tags(&self.summary);
        match self.verdict {
            Verdict::Valid => Vec::new(),
            Verdict::Unknown if reasons.is_empty() => vec![Reason::Unnamed],
            Verdict::Unknown | Verdict::Invalid => reasons.into_iter().collect(),
        }
    }
}

/// Returns `summary` without its tags, and their reasons. A tag with a name of a later release stays in the text.
fn split_tags(summary: &str) -> (String, BTreeSet<Reason>) {
    let mut parts = summary.split(TAG_START);
    let (mut text, mut reasons) = (parts.next().unwrap_or_default().to_owned(), BTreeSet::new());
    for part in parts {
        match parse_tag(part) {
            Some((named, rest)) => {
                reasons.extend(named);
                text += rest;
            }
            None => text.extend([TAG_START, part]),
        }
    }
    (text, reasons)
}

/// Parses `a, b]`, and also returns the text after it.
fn parse_tag(text: &str) -> Option<(Vec<Reason>, &str)> {
    let (names, rest) = text.split_once(']')?;
    Some((names.split(", ").map(Reason::from_name).collect::<Option<_>>()?, rest))
}
