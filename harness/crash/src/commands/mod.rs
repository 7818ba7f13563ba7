//! A test without a server: one command makes changes and prints what is durable, and another checks a directory.

mod outside;
mod process;
mod subject;
mod terminal;

use std::time::Duration;

use jiff::fmt::serde::unsigned_duration::friendly::compact::optional as duration;
use results::known::KnownFailure;
use serde::{Deserialize, Serialize};

/// The commands of a test, as in its file.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Commands {
    /// The name in reports.
    pub suite: Option<String>,
    about: Option<String>,
    /// Prepares the directory. Its changes are durable, and are not crashed.
    setup: Option<CommandLine>,
    workload: CommandLine,
    check: CommandLine,
    /// Makes a further change after a recovery, and prints it as the workload does.
    write: Option<CommandLine>,
    #[serde(default, with = "duration")]
    timeout: Option<Duration>,
    /// The exit code by which `check` says that the program has detected a corruption.
    pub corruption_exit_code: Option<std::num::NonZeroU8>,
    /// Whether failures before the first acknowledgement leave the verdict valid.
    #[serde(default)]
    pub accept_first_start_failures: bool,
    /// Whether the check need not notice the loss of an acknowledged change.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub consistency_only: bool,
    crash_recovery: Option<bool>,
    /// Causes that are reported as known, and do not fail the job.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub known_failures: Vec<KnownFailure>,
    /// The gaps that are accepted.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub waive: Vec<checker::Waiver>,
}

/// A script for `sh -e`, or a program with its arguments.
#[derive(Clone, Debug, Serialize)]
#[serde(untagged)]
enum CommandLine {
    Script(String),
    Words(Vec<String>),
}

impl Default for CommandLine {
    fn default() -> CommandLine {
        CommandLine::Words(Vec::new())
    }
}

/// A derived implementation would refuse numbers among the words, and would not say what is wrong.
impl<'de> Deserialize<'de> for CommandLine {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<CommandLine, D::Error> {
        deserializer.deserialize_any(CommandLineVisitor)
    }
}

struct CommandLineVisitor;

impl<'de> serde::de::Visitor<'de> for CommandLineVisitor {
    type Value = CommandLine;

    fn expecting(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("a shell script as a string, or a list with a program and its arguments")
    }

    fn visit_str<E>(self, script: &str) -> Result<CommandLine, E> {
        Ok(CommandLine::Script(script.to_owned()))
    }

    fn visit_seq<A: serde::de::SeqAccess<'de>>(self, mut list: A) -> Result<CommandLine, A::Error> {
        let mut words =
            vec![list.next_element()?.ok_or_else(|| serde::de::Error::invalid_length(0, &self))?];
        while let Some(word) = list.next_element()? {
            words.push(word);
        }
        Ok(CommandLine::Words(words))
    }
}

impl Commands {
    /// Returns the test of two scripts.
    pub fn new(workload: String, check: String) -> Commands {
        Commands {
            workload: CommandLine::Script(workload),
            check: CommandLine::Script(check),
            ..Commands::default()
        }
    }

    pub(crate) fn has_setup(&self) -> bool {
        self.setup.is_some()
    }

    /// Whether `text` is meant to be such a test, and not a suite.
    pub fn is_in(text: &str) -> bool {
        let has = |key: &str| match yaml::parse::<serde_yaml::Value>(text) {
            Ok(document) => document.get(key).is_some(),
            Err(_) => text.lines().any(|line| line.starts_with(&format!("{key}:"))),
        };
        (has("workload") || has("check")) && !has("cluster")
    }

    /// Parses a file.
    pub fn parse(text: &str) -> Result<Commands, serde_yaml::Error> {
        yaml::parse(text)
    }
}
