//! One entry of `known-failures`: its keys, their validation, and what it matches.

use std::fmt;

use checker::{Anomaly, AnomalyKind, Finding};
use regex_lite::Regex;
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize};

use super::message;
use crate::text::UPGRADE_HELP;

/// At the end of a cause, it matches any text.
const WILDCARD: &str = "...";
const CAUSE_PREFIXES: [&str; 7] =
    ["lost ", "torn ", "hole in ", "crash ", "restart ", "failed ", "undetected "];

/// A bug that is reported as known, and does not fail the job.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct KnownFailure {
    /// The anomalies that the bug causes in runs, such as `stale read`.
    #[serde(default, deserialize_with = "one_or_many", skip_serializing_if = "Vec::is_empty")]
    #[schemars(with = "OneOrMany")]
    anomaly: Vec<String>,
    /// Its causes in recorded crash states, as `schism crash-points` prints them. A final `...` matches any text.
    #[serde(default, deserialize_with = "one_or_many", skip_serializing_if = "Vec::is_empty")]
    #[schemars(with = "OneOrMany")]
    cause: Vec<String>,
    /// Limits the anomalies to those of one keyspace.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub keyspace: Option<String>,
    /// Regular expressions, of which one must occur in the anomaly's explanation or the crash state's result.
    #[serde(default, deserialize_with = "one_or_many", skip_serializing_if = "Vec::is_empty")]
    #[schemars(with = "OneOrMany")]
    message: Vec<String>,
    /// Checkers that may be unknown in a run that shows the bug.
    #[serde(default, deserialize_with = "one_or_many", skip_serializing_if = "Vec::is_empty")]
    #[schemars(with = "OneOrMany")]
    pub allow_unknown: Vec<String>,
    /// Why the failure is tolerated, such as a link to its bug report.
    pub reason: String,
    /// Whether the job fails if none of its runs shows the bug.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub required: bool,
}

/// A string, or a list of strings.
#[derive(Deserialize, JsonSchema)]
#[serde(untagged, expecting = "expected a string or a list of strings")]
enum OneOrMany {
    One(String),
    Many(Vec<String>),
}

fn one_or_many<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<String>, D::Error> {
    Ok(match OneOrMany::deserialize(deserializer)? {
        OneOrMany::One(text) => vec![text],
        OneOrMany::Many(texts) => texts,
    })
}

/// A mistake in an entry.
#[derive(Debug, thiserror::Error)]
#[error("{key}: {message}")]
#[non_exhaustive]
pub struct EntryError {
    /// The key with the mistake.
    pub key: &'static str,
    /// Describes the error and how to correct it.
    pub message: String,
}

fn refuse(key: &'static str, message: impl Into<String>) -> Result<(), EntryError> {
    Err(EntryError { key, message: message.into() })
}

impl KnownFailure {
    /// Whether it applies to recorded crash states. Otherwise it applies to runs.
    pub fn is_cause(&self) -> bool {
        !self.cause.is_empty()
    }

    /// Returns the first mistake. Custom checkers may give their anomalies any name.
    pub fn validate(&self, has_custom_checkers: bool) -> Result<(), EntryError> {
        if self.reason.trim().is_empty() {
            return refuse("reason", "say why this failure is tolerated");
        }
        for pattern in &self.message {
            match Regex::new(pattern) {
                Err(error) => {
                    return refuse("message", format!("invalid regular expression: {error}"));
                }
                Ok(regex) if regex.is_match("") => {
                    return refuse(
                        "message",
                        format!("`{pattern}` matches an empty text; to match any message, use `.`"),
                    );
                }
                Ok(_) => {}
            }
        }
        match (self.anomaly.is_empty(), self.cause.is_empty()) {
            (false, true) => self.validate_anomalies(has_custom_checkers),
            (true, false) => self.validate_causes(),
            _ => refuse("reason", "an entry needs exactly one of `anomaly` and `cause`"),
        }
    }

    fn validate_anomalies(&self, has_custom_checkers: bool) -> Result<(), EntryError> {
        for name in &self.anomaly {
            let kind = AnomalyKind::from_name(name);
            if !has_custom_checkers && kind.is_none() {
                let nearest = nearest_names(name);
                return refuse(
                    "anomaly",
                    format!(
                        "no anomaly is called `{name}`; the closest names are {nearest} ({UPGRADE_HELP})"
                    ),
                );
            }
            if let Some(node) = self.message.iter().find(|it| is_node_name(it))
                && kind == Some(AnomalyKind::LostAcknowledgedWrite)
            {
                return refuse(
                    "message",
                    format!(
                        "`{node}` also matches the losses of other nodes; use `in the replica at {node}`"
                    ),
                );
            }
            if kind.is_some_and(AnomalyKind::is_generic) && self.message.is_empty() {
                return refuse(
                    "anomaly",
                    format!(
                        "any bug can cause a `{name}`; add a `message` that identifies this one"
                    ),
                );
            }
        }
        Ok(())
    }

    fn validate_causes(&self) -> Result<(), EntryError> {
        if self.keyspace.is_some() || !self.allow_unknown.is_empty() {
            return refuse("cause", "`keyspace` and `allow-unknown` apply only to an `anomaly`");
        }
        for cause in &self.cause {
            if cause == WILDCARD && self.message.is_empty() {
                return refuse("cause", "this matches every failure; add a `message`");
            }
            if cause != WILDCARD && !CAUSE_PREFIXES.iter().any(|it| cause.starts_with(it)) {
                return refuse(
                    "cause",
                    format!(
                        "no cause is called {cause:?}; copy it from the report, as in \"lost `write log`\""
                    ),
                );
            }
        }
        Ok(())
    }

    /// Whether it lists `anomaly`, which belongs to `finding`.
    pub(crate) fn matches(&self, finding: &Finding, anomaly: &Anomaly) -> bool {
        self.anomaly.contains(&anomaly.name)
            && self.keyspace.as_deref().is_none_or(|it| keyspace(finding, anomaly) == Some(it))
            && self.matches_message(&anomaly.because)
    }

    /// Whether it lists the cause with this name.
    pub fn matches_cause(&self, name: &str) -> bool {
        self.cause.iter().any(|cause| {
            cause.strip_suffix(WILDCARD).map_or(name == cause, |prefix| name.starts_with(prefix))
        })
    }

    /// Whether `text` has one of its messages, or it has none.
    pub fn matches_message(&self, text: &str) -> bool {
        // Users, and the command that started a run, see only the masked text.
        let text = secrets::mask(text);
        self.message.is_empty()
            || self
                .message
                .iter()
                .any(|it| Regex::new(it).is_ok_and(|it| message::is_match(&it, &text)))
    }

    pub(super) fn allows_unknown(&self, finding: &Finding) -> bool {
        self.allow_unknown.contains(&finding.checker)
            && self.keyspace.iter().zip(&finding.keyspace).all(|(own, other)| own == other)
    }
}

/// Lists the three names of anomalies that are most like `name`.
fn nearest_names(name: &str) -> String {
    let names = AnomalyKind::names();
    let names: Vec<_> = names.iter().map(String::as_str).collect();
    let nearest = similar::get_close_matches(name, &names, 3, 0.0);
    itertools::join(nearest.iter().map(|it| format!("`{it}`")), ", ")
}

fn is_node_name(text: &str) -> bool {
    text.strip_prefix('n').is_some_and(|number| number.parse::<u32>().is_ok())
}

fn keyspace<'a>(finding: &'a Finding, anomaly: &'a Anomaly) -> Option<&'a str> {
    finding.keyspace.as_deref().or_else(|| Some(anomaly.key.as_ref()?.split_once(':')?.0))
}

impl fmt::Display for KnownFailure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&itertools::join(self.anomaly.iter().chain(&self.cause), " or "))?;
        self.keyspace.iter().try_for_each(|keyspace| write!(f, " in {keyspace}"))
    }
}
