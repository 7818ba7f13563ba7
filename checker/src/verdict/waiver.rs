//! A waiver: the user's statement that one named gap is acceptable, and why.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use crate::gaps::reason::{Reason, Undecided};

/// Accepts the gaps of one name. It never accepts a violation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "Entry")]
#[non_exhaustive]
pub struct Waiver {
    /// The name of the gap.
    pub gap: Reason,
    /// If there are any, only the gaps of these nodes are accepted.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub nodes: Vec<String>,
    /// Why the gap is acceptable.
    pub reason: String,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields, expecting = "a waiver such as { gap: no-local-reads, reason: … }")]
struct Entry {
    gap: String,
    #[serde(default)]
    nodes: Vec<String>,
    reason: String,
}

/// A mistake in a waiver.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum WaiverError {
    /// The name is not that of a [`Reason`].
    #[error("there is no gap `{0}`; docs/reference/unknown.md lists the names")]
    UnknownGap(String),
    /// See [`Reason::can_be_waived`].
    #[error("`{0}` cannot be waived, because such a result may hide any violation. {remedy}", remedy = .0.remedy())]
    NotWaivable(Reason),
    /// The reason is empty.
    #[error("say why `{0}` is acceptable")]
    NoReason(Reason),
    /// The option's value has no `=`.
    #[error("expected GAP=REASON or GAP@NODE,NODE=REASON")]
    Syntax,
}

/// Where a user writes a waiver.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WaiverSyntax {
    /// The key `waive` of a suite.
    Key,
    /// The option `--waive`.
    Option,
}

impl Reason {
    /// Whether a waiver may accept it. A result that is incomplete or unreadable never counts as valid.
    pub fn can_be_waived(self) -> bool {
        use Reason::{
            CommandFailed, FinalReadsCutShort, Interrupted, MalformedNote, NoWorkload,
            ResultsDiskFull,
        };
        !matches!(
            self,
            CommandFailed
                | Interrupted
                | FinalReadsCutShort
                | MalformedNote
                | NoWorkload
                | ResultsDiskFull
        )
    }
}

impl Waiver {
    /// Whether it accepts `why`.
    pub fn covers(&self, why: &Undecided) -> bool {
        self.gap == why.reason
            && (self.nodes.is_empty()
                || why.node.as_ref().is_some_and(|it| self.nodes.contains(it)))
    }

    /// Returns the narrowest waiver for the `gaps` with this `reason`, to be pasted, if there can be one.
    pub fn suggest(reason: Reason, gaps: &[Undecided], syntax: WaiverSyntax) -> Option<String> {
        let nodes = gaps.iter().filter(|it| it.reason == reason).map(|it| it.node.as_deref());
        let mut nodes: Vec<&str> = nodes.collect::<Option<_>>().unwrap_or_default();
        nodes.sort_unstable();
        nodes.dedup();
        reason.can_be_waived().then(|| match (syntax, nodes.is_empty()) {
            (WaiverSyntax::Key, true) => format!("waive: [{{ gap: {reason}, reason: WHY }}]"),
            (WaiverSyntax::Key, false) => {
                format!("waive: [{{ gap: {reason}, nodes: [{}], reason: WHY }}]", nodes.join(", "))
            }
            (WaiverSyntax::Option, true) => format!("--waive '{reason}=WHY'"),
            (WaiverSyntax::Option, false) => format!("--waive '{reason}@{}=WHY'", nodes.join(",")),
        })
    }
}

impl TryFrom<Entry> for Waiver {
    type Error = WaiverError;

    fn try_from(Entry { gap, nodes, reason }: Entry) -> Result<Waiver, WaiverError> {
        let gap = Reason::from_name(&gap).ok_or(WaiverError::UnknownGap(gap))?;
        match reason.trim() {
            _ if !gap.can_be_waived() => Err(WaiverError::NotWaivable(gap)),
            "" => Err(WaiverError::NoReason(gap)),
            reason => Ok(Waiver { gap, nodes, reason: reason.to_owned() }),
        }
    }
}

/// Parses `GAP=REASON` or `GAP@NODE,NODE=REASON`.
impl FromStr for Waiver {
    type Err = WaiverError;

    fn from_str(text: &str) -> Result<Waiver, WaiverError> {
        let (name, reason) = text.split_once('=').ok_or(WaiverError::Syntax)?;
        let (gap, nodes) = match name.split_once('@') {
            Some((gap, nodes)) => (gap, nodes.split(',').map(|it| it.trim().to_owned()).collect()),
            None => (name, Vec::new()),
        };
        Entry { gap: gap.trim().to_owned(), nodes, reason: reason.to_owned() }.try_into()
    }
}

/// A gap that a waiver has accepted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Waived {
    /// The gap.
    #[serde(flatten)]
    pub gap: Undecided,
    /// The reason that the waiver gives.
    pub waiver: String,
}

/// `no-local-reads (the reason of the waiver): the detail of the gap`.
impl fmt::Display for Waived {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ({}): {}", self.gap.reason, self.waiver, self.gap.detail)
    }
}
