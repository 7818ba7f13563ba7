//! The result of a checker: its anomalies, each with the fewest operations that show it, and what it could not decide.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

pub use super::checker::Checker;
pub use super::needs::{AwaitedData, Needs, ReplicaReads};
use super::ruling::Ruling;
pub use super::ruling::Verdict;
use super::waiver::{Waived, Waiver};
use crate::AnomalyKind;
use crate::gaps::gap::Gap;
use crate::gaps::reason::{Reason, Undecided};
use crate::keyspace::Keyspace;
use crate::level::Level;
use crate::operation::Operation;

/// The name of every [`ModelChecker`](crate::ModelChecker).
pub(crate) const CUSTOM_MODEL: &str = "custom-model";

/// The result of one checker. Its [verdict](Finding::verdict) follows from its fields.
#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(remote = "Self")]
pub struct Finding {
    /// Name of the checker, [`Checker::name`].
    pub checker: String,
    /// The keyspace checked, if the checker was limited to one.
    #[serde(default)]
    pub keyspace: Option<String>,
    /// One sentence with what was checked and the result (`37 keys, 10 512 operations: all …`).
    pub summary: String,
    /// Violations, worst or earliest first.
    #[serde(default)]
    pub anomalies: Vec<Anomaly>,
    /// What could not be decided: the first case of each reason and node.
    #[serde(default)]
    pub undecided: Vec<Undecided>,
    /// What could not be decided, and was accepted by a waiver.
    #[serde(default)]
    pub waived: Vec<Waived>,
    /// For transactions, the verdict on every isolation level, in the order of [`Level::all`].
    #[serde(default)]
    pub levels: Vec<LevelVerdict>,
}

impl Finding {
    /// Creates a finding about all keys. It is valid until it gets anomalies or something undecided.
    pub fn new(checker: &str, summary: impl Into<String>) -> Finding {
        Finding {
            checker: checker.to_owned(),
            keyspace: None,
            summary: summary.into(),
            anomalies: Vec::new(),
            undecided: Vec::new(),
            waived: Vec::new(),
            levels: Vec::new(),
        }
    }

    /// Creates an unknown finding about all keys.
    pub fn unknown(checker: &str, why: &Undecided) -> Finding {
        Finding::new(checker, &why.detail).with_undecided([why.clone()])
    }

    /// Creates a finding about all keys from its summary, or from why there is none.
    pub fn of(checker: &str, result: Result<String, Undecided>) -> Finding {
        result.map_or_else(|why| Finding::unknown(checker, &why), |it| Finding::new(checker, it))
    }

    /// Limits this finding to `keyspace`.
    #[must_use]
    pub fn in_keyspace(self, keyspace: &Keyspace) -> Finding {
        Finding { keyspace: keyspace.name().map(str::to_owned), ..self }
    }

    /// Sets the violations that were found.
    #[must_use]
    pub fn with_anomalies(self, anomalies: Vec<Anomaly>) -> Finding {
        Finding { anomalies, ..self }
    }

    /// Adds what could not be decided.
    #[must_use]
    pub fn with_undecided(mut self, undecided: impl IntoIterator<Item = Undecided>) -> Finding {
        for why in undecided {
            if self.undecided.iter().all(|it| (it.reason, &it.node) != (why.reason, &why.node)) {
                self.undecided.push(why);
            }
        }
        self
    }

    /// Replaces the result with an unknown one of the same checker and keyspace.
    #[must_use]
    pub fn into_unknown(self, why: &Undecided) -> Finding {
        Finding { keyspace: self.keyspace, ..Finding::unknown(&self.checker, why) }
    }

    /// Moves what `waivers` accept from `undecided` to `waived`.
    pub fn waive(&mut self, waivers: &[Waiver]) {
        let ruling = Ruling::of(false, self.undecided.drain(..).map(Gap::from), waivers);
        self.undecided = ruling.undecided;
        self.waived.extend(ruling.waived);
    }

    /// Returns `Invalid` if it has an anomaly, or else `Unknown` if anything is undecided.
    pub fn verdict(&self) -> Verdict {
        Verdict::of(!self.anomalies.is_empty(), &self.undecided)
    }

    /// Whether it is valid only because of a waiver, so that its property is not known to hold.
    pub fn is_waived(&self) -> bool {
        self.verdict() == Verdict::Valid && !self.waived.is_empty()
    }

    /// Returns why the finding is unknown, or why some keys of an invalid one are, in the order of the manual.
    pub fn reasons(&self) -> Vec<Reason> {
        self.undecided.iter().map(|it| it.reason).collect::<BTreeSet<_>>().into_iter().collect()
    }

    /// Returns the summary with its reasons, as in `… [reason: starved, no-final-read]`.
    pub fn summary_with_reasons(&self) -> String {
        match self.reasons().into_iter().map(Reason::name).collect::<Vec<_>>().join(", ").as_str() {
            "" => self.summary.clone(),
            names => format!("{} [reason: {names}]", self.summary),
        }
    }

    /// Returns an unknown finding if this one is unknown, or left something undecided beside its violations. A key
    /// was decided even if its initial value had to be assumed.
    #[doc(hidden)]
    pub fn undecided_part(&self) -> Option<Finding> {
        let is_undecided = self.verdict() == Verdict::Unknown
            || self.undecided.iter().any(|it| it.reason != Reason::InitialValue);
        is_undecided.then(|| Finding { anomalies: Vec::new(), levels: Vec::new(), ..self.clone() })
    }

    /// Whether a [`ModelChecker`](crate::ModelChecker) made this finding. No certificate can prove
    /// it, because the verifier knows only the built-in models.
    pub fn uses_custom_model(&self) -> bool {
        self.checker == CUSTOM_MODEL
    }

    /// Whether all its anomalies, if it has any, are of this `kind`.
    pub(crate) fn has_only(&self, kind: AnomalyKind) -> bool {
        self.anomalies.iter().all(|anomaly| anomaly.kind == kind)
    }
}

/// Also writes the verdict, for the programs of users.
impl Serialize for Finding {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        #[derive(Serialize)]
        #[serde(rename = "Finding")]
        struct Written<'f> {
            checker: &'f str,
            #[serde(skip_serializing_if = "Option::is_none")]
            keyspace: Option<&'f str>,
            verdict: Verdict,
            summary: &'f str,
            #[serde(skip_serializing_if = "<[_]>::is_empty")]
            anomalies: &'f [Anomaly],
            #[serde(skip_serializing_if = "<[_]>::is_empty")]
            undecided: &'f [Undecided],
            #[serde(skip_serializing_if = "<[_]>::is_empty")]
            waived: &'f [Waived],
            #[serde(skip_serializing_if = "<[_]>::is_empty")]
            levels: &'f [LevelVerdict],
        }

        let Finding { checker, keyspace, summary, anomalies, undecided, waived, levels } = self;
        let (keyspace, verdict) = (keyspace.as_deref(), self.verdict());
        Written { checker, keyspace, verdict, summary, anomalies, undecided, waived, levels }
            .serialize(serializer)
    }
}

/// Whether a history of transactions keeps one isolation level.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct LevelVerdict {
    /// The level.
    pub level: Level,
    /// `Valid` if the history allows the level, `Invalid` if it rules the level out.
    pub verdict: Verdict,
    /// The name of the worst anomaly that rules the level out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub anomaly: Option<String>,
}

/// One violation of a property, with its counterexample.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub struct Anomaly {
    /// What kind of violation it is. Files have only the name.
    #[serde(skip)]
    pub kind: AnomalyKind,
    /// The name that reports show: that of its kind, or a more specific one such as `G2-item (write skew)`.
    pub name: String,
    /// The key on which the anomaly occurred.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    /// The fewest operations that show the anomaly, sorted by invocation.
    #[serde(rename = "counterexample")]
    pub witness: Vec<Operation>,
    /// One paragraph that explains why these operations contradict each other.
    pub because: String,
    /// For a cycle of transactions, its edges in order: each begins where the one before it ends.
    /// The witness may have further transactions, which show why an edge exists.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub cycle: Vec<Dependency>,
    /// When it happened, in nanoseconds since the run began, if it has no operations that show this.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub time: Option<u64>,
}

impl Anomaly {
    /// Creates an anomaly with the name of its `kind`.
    pub fn new(
        kind: AnomalyKind,
        key: Option<String>,
        witness: Vec<Operation>,
        because: String,
    ) -> Anomaly {
        Anomaly {
            kind,
            name: kind.name().to_owned(),
            key,
            witness,
            because,
            cycle: Vec::new(),
            time: None,
        }
    }

    /// Returns when it became certain, for sorting. One without a time counts as found at the end.
    pub fn occurred_at(&self) -> u64 {
        let shown = |it: &Operation| it.ended.filter(|_| it.is_ok()).unwrap_or(it.began);
        self.time.or_else(|| self.witness.iter().map(shown).max()).unwrap_or(u64::MAX)
    }

    /// Creates the anomaly of a custom checker, with any `name`. Its kind is [`AnomalyKind::Custom`] unless the name is a built-in one.
    pub fn named(
        name: impl Into<String>,
        key: Option<String>,
        witness: Vec<Operation>,
        because: String,
    ) -> Anomaly {
        let name = name.into();
        let kind = AnomalyKind::from_name(&name).unwrap_or_default();
        Anomaly { kind, name, key, witness, because, cycle: Vec::new(), time: None }
    }
}

/// An edge of a cycle: one transaction of a witness must come before another.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Dependency {
    /// The earlier transaction, by its [`Operation::invoked`].
    pub from: usize,
    /// The later transaction, by its [`Operation::invoked`].
    pub to: usize,
    /// Why `from` comes first.
    pub kind: DependencyKind,
    /// The key that both transactions use; absent for the orders of clients.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    /// The reason as a clause: `T2 read [1 2] from key x, and T1 appended 2`.
    pub because: String,
}

/// Why one transaction comes before another. Source: Adya, "Weak Consistency", 1999, §3.1.4.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum DependencyKind {
    /// The later transaction wrote a later version of a key.
    #[serde(rename = "ww")]
    WriteWrite,
    /// The later transaction read what the earlier one wrote.
    #[serde(rename = "wr")]
    WriteRead,
    /// One process ran both, in this order.
    #[serde(rename = "process")]
    Process,
    /// The earlier transaction was acknowledged before the later one began.
    #[serde(rename = "realtime")]
    RealTime,
    /// The later transaction replaced a version that the earlier one read: an anti-dependency.
    #[serde(rename = "rw")]
    ReadWrite,
}

impl DependencyKind {
    /// Returns the usual short name: `ww`, `wr`, `rw`, `process` or `realtime`.
    pub fn name(self) -> &'static str {
        match self {
            DependencyKind::WriteWrite => "ww",
            DependencyKind::WriteRead => "wr",
            DependencyKind::Process => "process",
            DependencyKind::RealTime => "realtime",
            DependencyKind::ReadWrite => "rw",
        }
    }
}
