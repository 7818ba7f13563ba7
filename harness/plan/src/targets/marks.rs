//! Validates *coverage marks*, which show that a run reached a certain code path, such as a snapshot transfer. A target
//! defines each by a log pattern or a Prometheus counter. This module also compiles the log patterns that fail a run.

use std::fmt;

use regex_lite::Regex;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::Description;
use crate::suite::{ValidationError, ValidationResult, bail_at, yaml_path};

/// How a server shows that it has reached a mark.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", expecting = "{ log: PATTERN } or { metric: NAME }")]
pub enum MarkSource {
    /// A line of its output matches this regular expression.
    Log(String),
    /// The counter of this name rises, with any labels.
    Metric(String),
}

impl fmt::Display for MarkSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            MarkSource::Log(pattern) => write!(f, "The log has: {pattern}"),
            MarkSource::Metric(name) => write!(f, "{name} rises."),
        }
    }
}

impl Description {
    /// Rejects marks with an invalid pattern or metric name, and metric marks without a `metrics` URL.
    pub fn validate_marks(&self) -> Result<(), String> {
        let url = self.metrics.as_deref().unwrap_or_default();
        let has_metrics = url.starts_with("http://") || url.starts_with("https://");
        self.marks.iter().try_for_each(|(name, source)| match source {
            MarkSource::Log(pattern) => Regex::new(pattern).map(drop).map_err(|error| {
                format!("the pattern of `{name}` is not a regular expression: {error}")
            }),
            MarkSource::Metric(metric) if metric.contains('{') => {
                Err(format!("the metric of `{name}` must be a name without labels"))
            }
            MarkSource::Metric(_) if has_metrics => Ok(()),
            MarkSource::Metric(_) => {
                Err(format!("`{name}` needs `metrics`, an http:// URL of each node"))
            }
        })
    }
}

/// Compiles the patterns of `fail-on-log`. A server's log line that matches one makes the run invalid.
pub fn compile_fatal_patterns(patterns: &[String]) -> ValidationResult<Vec<Regex>> {
    let compile = |(index, pattern): (usize, &String)| {
        let path = yaml_path!["cluster", "target", "fail-on-log", index];
        match Regex::new(pattern) {
            Ok(regex) if !regex.is_match("") => Ok(regex),
            Ok(_) => Err(ValidationError::at(path, "matches even an empty line")),
            Err(error) => bail_at!(path, "is not a regular expression: {error}"),
        }
    };
    patterns.iter().enumerate().map(compile).collect()
}
