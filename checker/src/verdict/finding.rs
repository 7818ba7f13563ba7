//! The result of a checker: a verdict, the anomalies by name, and the fewest operations that show
//! each.

use serde::{Deserialize, Serialize};

use super::obligation::Obligation;
use crate::AnomalyKind;
use crate::history::History;
use crate::keyspace::Keyspace;
use crate::level::Level;
use crate::notes::RoundKind;
use crate::operation::Operation;

/// The name of every [`ModelChecker`](crate::ModelChecker).
pub(crate) const CUSTOM_MODEL: &str = "custom-model";

/// The verdict on a history, ordered by severity, so that the maximum combines several verdicts:
/// `Invalid` outranks `Unknown`, and `Unknown` outranks `Valid`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Verdict {
    /// Every promise checked was kept.
    Valid,
    /// No violation was found, but not everything could be decided. [`Finding::reasons`] says why.
    Unknown,
    /// A promise was broken, and a witness shows it.
    Invalid,
}

impl Verdict {
    /// Returns the most severe of `verdicts`; `Unknown` if there are none, because nothing was
    /// checked.
    pub fn worst(verdicts: impl IntoIterator<Item = Verdict>) -> Verdict {
        verdicts.into_iter().max().unwrap_or(Verdict::Unknown)
    }
}

impl std::fmt::Display for Verdict {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Verdict::Valid => "valid",
            Verdict::Unknown => "unknown",
            Verdict::Invalid => "invalid",
        })
    }
}

/// Checks a history against one property. Deterministic: the same history gives the same finding.
///
/// The provided methods tell the harness how to end a run, and a wrapper should forward them.
pub trait Checker: Send + Sync {
    /// The name of this checker in suites, findings and reports.
    fn name(&self) -> &'static str;
    /// Checks `history` and returns the finding.
    fn check(&self, history: &History) -> Finding;
    /// Returns the data that it expects at the end of a run, and that a correct database may return
    /// late. The harness repeats its reads while that data is missing. By default there is none.
    fn awaited_data(&self) -> Option<AwaitedData> {
        None
    }
    /// Whether `finding`, which is not valid, shows nothing worse than missing data. If so, a drain
    /// is repeated, and an interruption of the repeated reads makes the finding unknown. By default
    /// this is true if the checker has [`awaited_data`](Checker::awaited_data).
    fn is_missing_data(&self, _finding: &Finding) -> bool {
        self.awaited_data().is_some()
    }
    /// Whether its verdict is unknown unless every replica answers the final replica reads. The
    /// harness then also waits for followers. False by default.
    fn needs_all_replicas(&self) -> bool {
        false
    }
    /// Whether it checks that enough operations succeeded, so that its workload needs no other such
    /// check. False by default.
    fn checks_activity(&self) -> bool {
        false
    }
    /// Returns its obligation for each key that the rounds of one `kind` have read. With `None` it has
    /// none there, or only the one that [`awaited_data`](Checker::awaited_data) implies.
    #[doc(hidden)]
    fn obligations(&self, _history: &History, _kind: RoundKind) -> Option<Vec<Obligation>> {
        None
    }
    /// Whether it checks linearizability, whose counterexamples can be checked again in isolation.
    #[doc(hidden)]
    fn checks_linearizability(&self) -> bool {
        false
    }
}

/// The data that a [`Checker`] expects at the end of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum AwaitedData {
    /// Messages that the drain consumes, as from a queue. The nodes of the workload's placement are
    /// drained first, and the others only if messages are missing.
    Messages,
    /// Records that the drain leaves in place, as in a log. Every node is drained.
    Records,
    /// Writes that the final transactions must show.
    Writes,
    /// Elements that the reads of clients must show. Ordinary final reads are then recorded as `read`.
    Elements,
}

/// The result of one checker.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Finding {
    /// Name of the checker, [`Checker::name`].
    pub checker: String,
    /// The keyspace checked, if the checker was limited to one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub keyspace: Option<String>,
    /// The worst verdict of all keys.
    pub verdict: Verdict,
    /// One sentence with what was checked and the result (`37 keys, 10 512 operations: all …`).
    pub summary: String,
    /// Violations, worst or earliest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub anomalies: Vec<Anomaly>,
    /// For transactions, the verdict on every isolation level, in the order of [`Level::all`].
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub levels: Vec<LevelVerdict>,
}

impl Finding {
    /// Whether a [`ModelChecker`](crate::ModelChecker) made this finding. No certificate can prove
    /// it, because the verifier knows only the built-in models.
    pub fn uses_custom_model(&self) -> bool {
        self.checker == CUSTOM_MODEL
    }

    /// Whether all its anomalies, if it has any, are of the kind `name`.
    pub(crate) fn has_only(&self, name: &str) -> bool {
        self.anomalies.iter().all(|anomaly| anomaly.name == name)
    }

    /// Creates a finding about all keys, without anomalies.
    pub(crate) fn new(checker: &str, verdict: Verdict, summary: String) -> Finding {
        let (checker, anomalies, levels) = (checker.to_owned(), Vec::new(), Vec::new());
        Finding { checker, keyspace: None, verdict, summary, anomalies, levels }
    }

    /// Limits this finding to `keyspace`.
    pub(crate) fn in_keyspace(self, keyspace: &Keyspace) -> Finding {
        Finding { keyspace: keyspace.name().map(str::to_owned), ..self }
    }

    /// Sets the violations that were found.
    pub(crate) fn with_anomalies(self, anomalies: Vec<Anomaly>) -> Finding {
        Finding { anomalies, ..self }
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

/// One violation of a promise, with its witness.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub struct Anomaly {
    /// The established name of the anomaly: `stale read`, `lost acknowledged write`, `divergent
    /// replicas`, …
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
}

impl Anomaly {
    /// Returns its kind, or `None` if a custom checker has named it.
    pub fn kind(&self) -> Option<AnomalyKind> {
        AnomalyKind::from_name(&self.name)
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
